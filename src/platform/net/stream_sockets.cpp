#include "platform/net/stream_sockets.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

#include "platform/files/file_calls.hpp"
#include "platform/net/unix_sockets.hpp"
#include "platform/process/process.hpp"

namespace grapevine::io {
namespace {

constexpr int kAcceptsAtOnce = 64;
// Polling interval for conditions that have no event: a free descriptor, or room in a Unix socket's backlog.
constexpr base::Duration kSocketRetry = std::chrono::milliseconds(50);

// Returns false if the socket's descriptor is among the last few, which are reserved. The kernel always assigns the
// lowest free one.
bool prepare_connection(const Fd& socket) {
    set_option(socket.get(), SOL_SOCKET, SO_LINGER, linger{1, 0});
    set_option(socket.get(), SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);  // A Unix socket ignores it.
    return static_cast<std::size_t>(socket.get()) + kDescriptorsKept < descriptor_limit();
}

std::string mark_of_file(const std::string& path) {
    const FileId file = file_id(path);
    return std::to_string(file.device) + ' ' + std::to_string(file.number);
}

// Normalises the address as connect() would.
base::SocketAddr destination_of(base::SocketAddr ip) {
    constexpr std::array<std::uint8_t, 12> kMapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    if (std::equal(kMapped.begin(), kMapped.end(), ip.ip.begin()))
        ip = base::SocketAddr::v4(ip.ip[12], ip.ip[13], ip.ip[14], ip.ip[15], ip.port);
    if (!ip.is_unspecified()) return ip;
    ip.ip.back() = 1;
    return ip.family == base::IpFamily::v6 ? ip : base::SocketAddr::v4(127, 0, 0, 1, ip.port);
}

bool is_forward(const base::SocketAddr& backend) {
    const base::SocketAddr ip = destination_of(backend);
    if (is_marked(ip.text())) return true;
    const NativeAddr host = to_native({ip.family, ip.ip, 0});  // Only a local address can be bound.
    return is_marked(base::SocketAddr{ip.family, {}, ip.port}.text()) &&
           bind_socket(open_socket(host.storage.ss_family, SOCK_DGRAM), host) == 0;
}

}  // namespace

int take_error(const Fd& socket) {
    return socket_errno(get_option(socket.get(), SOL_SOCKET, SO_ERROR));
}

void close_in_order(Fd socket) {
    set_option(socket.get(), SOL_SOCKET, SO_LINGER, linger{0, 0});
}

base::Result<std::unique_ptr<ForwardListener>> ForwardListener::open(Runtime& runtime, const wire::StreamAddr& addr,
                                                                     Accepted accepted) {
    const std::string subject = "forward " + addr.text();
    const auto failure = [&](int error) { return tl::unexpected(system_error(subject, "cannot listen", error)); };
    std::unique_ptr<ForwardListener> listener(new ForwardListener(runtime, std::move(accepted)));
    if (addr.is_unix()) remove_if_stale(addr.host);
    const auto native = addr.is_unix() ? unix_addr(addr.host) : to_native(*base::SocketAddr::parse(addr.text()));
    if (!native) return base::invalid(subject + ": " + native.error().message);
    const Fd& socket = listener->socket_ = open_socket(native->storage.ss_family, SOCK_STREAM);
    if (!socket.valid()) return failure(errno);
    allow_rebinding(socket.get());
    set_option(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (const int error = addr.is_unix() ? bind_privately(socket, *native) : bind_socket(socket, *native); error != 0)
        return failure(error);
    if (addr.is_unix()) listener->file_ = addr.host;
    auto mark = hold_mark(addr.is_unix() ? mark_of_file(addr.host) : from_native(*native->get())->text());
    if (!mark) return base::fail(subject + ": cannot listen: " + mark.error().message);
    listener->marker_ = std::move(*mark);
    if (::listen(socket.get(), SOMAXCONN) != 0) return failure(socket_errno());
    auto watch = runtime.watch(socket.get(), [self = listener.get()] { self->accept(); });
    if (!watch) return tl::unexpected(watch.error());
    listener->watch_ = std::move(*watch);
    return listener;
}

ForwardListener::~ForwardListener() {
    watch_.reset();
    socket_.reset();
    if (!file_.empty()) remove_if_stale(file_);
}

void ForwardListener::pause() {
    is_paused_ = true;
    watch_.pause_reading();
}

void ForwardListener::resume() {
    retry_.cancel();
    if (std::exchange(is_paused_, false)) watch_.resume_reading();
}

void ForwardListener::accept() {
    for (int i = 0; i < kAcceptsAtOnce && !is_paused_; ++i) {
        NativeAddr from = NativeAddr::room();
        Fd client = accept_socket(socket_, from);
        if (!client.valid()) {
            if (errno == EAGAIN || errno == ECONNABORTED || errno == ECONNRESET) return;
            accepted_(base::fail(errno_text(errno)), "");
            pause();
            retry_.after(runtime_, kSocketRetry, {}, [this] { resume(); });
            return;
        }
        const auto ip = from_native(*from.get());
        const std::string text = ip ? ip->text() : file_;
        if (prepare_connection(client))
            accepted_(std::move(client), text);
        else
            accepted_(base::fail(errno_text(EMFILE)), text);
    }
}

BackendDial::BackendDial(Runtime& runtime, const wire::StreamAddr& backend, Done done)
    : runtime_(runtime), done_(std::move(done)) {
    const base::TimePoint deadline = runtime.now() + kBackendDialMax;
    timeout_.at(runtime, deadline, {},
                [this] { finish(base::fail(left_.empty() ? "no name server answers" : errno_text(ETIMEDOUT))); });
    if (const auto ip = base::SocketAddr::parse(backend.text()); ip || backend.is_unix()) {
        left_ = {ip.value_or(base::SocketAddr())};
        if (!ip) path_ = backend.host;
        next_.defer(runtime, [this] { connect(); });
        return;
    }
    resolver_ = std::make_unique<Resolver>(runtime);
    resolver_->lookup(backend.host, backend.port, deadline,
                      [this](const base::Result<std::vector<base::SocketAddr>>& found) {
                          left_ = found.value_or(std::vector<base::SocketAddr>());
                          next_.defer(runtime_, [this] { connect(); });
                      });
}

void BackendDial::connect() {
    if (left_.empty()) return finish(base::fail("its host name is not known"));
    const auto addr = path_.empty() ? to_native(left_.front()) : unix_addr(path_);
    if (!addr) return finish(tl::unexpected(addr.error()));
    if (path_.empty() ? is_forward(left_.front()) : is_marked(mark_of_file(path_)))
        return finish(base::fail("it is the listener of a forward, which could cause a loop"));
    socket_ = open_socket(addr->storage.ss_family, SOCK_STREAM);
    if (!socket_.valid()) return on_result(errno);
    if (!prepare_connection(socket_)) return on_result(EMFILE);
    const int error = connect_socket(socket_, *addr);
    if (error == EAGAIN) return next_.after(runtime_, kSocketRetry, {}, [this] { connect(); });
    if (error != EINPROGRESS) return on_result(error);
    auto watch = runtime_.watch(socket_.get(), [] {});
    if (!watch) return finish(tl::unexpected(watch.error()));
    watch_ = std::move(*watch);
    watch_.pause_reading();
    watch_.when_writable([this] {
        // If the backend sent data, the connect succeeded, even if it has since closed.
        on_result(unread_bytes(socket_.get()) > 0 ? 0 : take_error(socket_));
    });
}

void BackendDial::on_result(int error) {
    watch_.reset();
    if (error == 0) return finish(std::move(socket_));
    left_.erase(left_.begin());
    left_.empty() ? finish(base::fail(errno_text(error))) : connect();
}

void BackendDial::finish(base::Result<Fd> result) {
    std::exchange(done_, nullptr)(std::move(result));
}

}  // namespace grapevine::io
