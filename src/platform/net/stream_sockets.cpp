#include "platform/net/stream_sockets.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace grapevine::io {
namespace {

constexpr int kAcceptsAtOnce = 64;
// Polling interval for conditions that have no event: a free descriptor, or room in a Unix socket's backlog.
constexpr base::Duration kSocketRetry = std::chrono::milliseconds(50);

Fd new_socket(int family, int type = SOCK_STREAM) {
    return Fd(::socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

// Returns false if the socket's descriptor is among the last few, which are reserved. The kernel always assigns the
// lowest free one.
bool prepare_connection(const Fd& socket) {
    set_option(socket.get(), SOL_SOCKET, SO_LINGER, linger{1, 0});
    set_option(socket.get(), SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);  // A Unix socket ignores it.
    rlimit limit{};
    return ::getrlimit(RLIMIT_NOFILE, &limit) != 0 ||
           static_cast<rlim_t>(socket.get()) + kDescriptorsKept < limit.rlim_cur;
}

NativeAddr unix_addr(const std::string& path) {
    sockaddr_un addr{AF_UNIX, {}};
    NativeAddr out;
    out.length =
        static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.copy(addr.sun_path, sizeof addr.sun_path - 1));
    std::memcpy(&out.storage, &addr, sizeof addr);
    return out;
}

NativeAddr marker_of(const NativeAddr& listener) {
    const std::string prefix = std::string(1, '\0') + "grapevine-forward ";
    if (const auto ip = from_native(*listener.get())) return unix_addr(prefix + ip->text());
    struct stat file{};
    ::stat(reinterpret_cast<const sockaddr_un*>(&listener.storage)->sun_path, &file);
    return unix_addr(prefix + std::to_string(file.st_dev) + ' ' + std::to_string(file.st_ino));
}

bool is_marked(const NativeAddr& listener) {
    const NativeAddr marker = marker_of(listener);
    return ::connect(new_socket(AF_UNIX, SOCK_DGRAM).get(), marker.get(), marker.length) == 0;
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

bool is_forward(const NativeAddr& backend) {
    const auto given = from_native(*backend.get());
    if (!given) return is_marked(backend);
    const base::SocketAddr ip = destination_of(*given);
    if (is_marked(to_native(ip))) return true;
    const NativeAddr host = to_native({ip.family, ip.ip, 0});  // Only a local address can be bound.
    return is_marked(to_native({ip.family, {}, ip.port})) &&
           ::bind(new_socket(host.storage.ss_family, SOCK_DGRAM).get(), host.get(), host.length) == 0;
}

void remove_if_stale(const std::string& path) {
    struct stat file{};
    if (::lstat(path.c_str(), &file) != 0 || !S_ISSOCK(file.st_mode)) return;
    const NativeAddr addr = unix_addr(path);
    const Fd probe = new_socket(AF_UNIX, SOCK_DGRAM);  // The type is wrong on purpose, so that no listener notices.
    if (::connect(probe.get(), addr.get(), addr.length) != 0 && errno == ECONNREFUSED) ::unlink(path.c_str());
}

}  // namespace

int take_error(const Fd& socket) {
    return get_option(socket.get(), SOL_SOCKET, SO_ERROR);
}

void close_in_order(Fd socket) {
    set_option(socket.get(), SOL_SOCKET, SO_LINGER, linger{0, 0});
}

base::Result<std::unique_ptr<ForwardListener>> ForwardListener::open(Runtime& runtime, const wire::StreamAddr& addr,
                                                                     Accepted accepted) {
    const auto failure = [&] { return tl::unexpected(system_error("forward " + addr.text(), "cannot listen", errno)); };
    std::unique_ptr<ForwardListener> listener(new ForwardListener(runtime, std::move(accepted)));
    if (addr.is_unix()) remove_if_stale(addr.host);
    const NativeAddr native = addr.is_unix() ? unix_addr(addr.host) : to_native(*base::SocketAddr::parse(addr.text()));
    const Fd& socket = listener->socket_ = new_socket(native.storage.ss_family);
    if (!socket.valid()) return failure();
    set_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
    set_option(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    ::fchmod(socket.get(), S_IRUSR | S_IWUSR);  // The mode of the file that bind() makes.
    if (::bind(socket.get(), native.get(), native.length) != 0) return failure();
    if (addr.is_unix()) listener->file_ = addr.host;
    const NativeAddr marker = marker_of(native);
    listener->marker_ = new_socket(AF_UNIX, SOCK_DGRAM);
    if (!listener->marker_.valid()) return failure();
    if (::bind(listener->marker_.get(), marker.get(), marker.length) != 0 && errno != EADDRINUSE) return failure();
    if (::listen(socket.get(), SOMAXCONN) != 0) return failure();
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
        NativeAddr from{{}, sizeof from.storage};
        Fd client(::accept4(socket_.get(), reinterpret_cast<sockaddr*>(&from.storage), &from.length,
                            SOCK_NONBLOCK | SOCK_CLOEXEC));
        if (!client.valid()) {
            if (errno == EAGAIN || errno == ECONNABORTED) return;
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
        left_ = {ip ? to_native(*ip) : unix_addr(backend.host)};
        next_.defer(runtime, [this] { connect(); });
        return;
    }
    resolver_ = std::make_unique<Resolver>(runtime);
    resolver_->lookup(backend.host, backend.port, deadline,
                      [this](const base::Result<std::vector<base::SocketAddr>>& found) {
                          for (const base::SocketAddr& addr : found.value_or(std::vector<base::SocketAddr>()))
                              left_.push_back(to_native(addr));
                          next_.defer(runtime_, [this] { connect(); });
                      });
}

void BackendDial::connect() {
    if (left_.empty()) return finish(base::fail("its host name is not known"));
    const NativeAddr& addr = left_.front();
    if (is_forward(addr)) return finish(base::fail("it is the listener of a forward, which could cause a loop"));
    socket_ = new_socket(addr.storage.ss_family);
    if (!socket_.valid()) return on_result(errno);
    if (!prepare_connection(socket_)) return on_result(EMFILE);
    if (::connect(socket_.get(), addr.get(), addr.length) == 0) return on_result(0);
    if (errno == EAGAIN) {
        next_.after(runtime_, kSocketRetry, {}, [this] { connect(); });
        return;
    }
    if (errno != EINPROGRESS) return on_result(errno);
    auto watch = runtime_.watch(socket_.get(), [] {});
    if (!watch) return finish(tl::unexpected(watch.error()));
    watch_ = std::move(*watch);
    watch_.pause_reading();
    watch_.when_writable([this] {
        int unread = 0;  // If the backend sent data, the connect succeeded, even if it has since closed.
        on_result(::ioctl(socket_.get(), FIONREAD, &unread) == 0 && unread > 0 ? 0 : take_error(socket_));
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
