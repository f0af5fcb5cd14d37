#include "host/relay/relay_host.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "host/relay/discovery_host.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

namespace {

using State = StreamStep::State;

constexpr std::uint64_t kSlotMask = 0xffffffffU;
constexpr int kEventsMax = 32;   // Per turn, which keeps a turn within a few milliseconds.
constexpr int kAcceptsMax = 64;  // In one turn.
constexpr std::size_t kPiecesMax = 64;
constexpr rlim_t kOtherDescriptors = 64 + kAcceptsMax;  // Besides those of clients, who may make room a turn later.
constexpr base::Duration kAcceptPause = std::chrono::milliseconds(500);
constexpr base::Duration kDeadlineSlack = std::chrono::milliseconds(500);

// How many of these clients the process's limit of open files leaves room for.
std::size_t clients_that_fit(std::size_t clients) {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return clients;
    return std::min<std::size_t>(clients, std::max(limit.rlim_cur, kOtherDescriptors + 1) - kOtherDescriptors);
}

void set_relay_option(int fd, int level, int name, int value) {
    ::setsockopt(fd, level, name, &value, sizeof value);
}

base::Result<Fd> bound_listener(const base::SocketAddr& addr) {
    const NativeAddr native = to_native(addr);
    const int family = native.get()->sa_family;
    Fd fd(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!fd.valid()) return tl::unexpected(system_error(addr.text(), "cannot make a socket", errno));
    set_relay_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
    if (family == AF_INET6) set_relay_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (::bind(fd.get(), native.get(), native.length) != 0)
        return tl::unexpected(system_error(addr.text(), "cannot listen there", errno));
    return fd;
}

base::Status begin_listening(int epoll, int fd, std::size_t listener, const base::SocketAddr& addr) {
    if (::listen(fd, SOMAXCONN) != 0) return tl::unexpected(system_error(addr.text(), "cannot listen there", errno));
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = listener;  // Refs of clients are larger than all slots.
    ::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    return {};
}

StreamStep write_plain(int fd, std::span<const base::ByteView> pieces) {
    std::array<iovec, kPiecesMax> vectors{};
    for (std::size_t i = 0; i < pieces.size(); ++i)
        vectors[i] = {const_cast<std::uint8_t*>(pieces[i].data()), pieces[i].size()};
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = pieces.size();
    const ssize_t sent = ::sendmsg(fd, &message, MSG_NOSIGNAL);
    if (sent >= 0) return {State::done, static_cast<std::size_t>(sent), {}};
    return {errno == EAGAIN || errno == EINTR ? State::want_write : State::failed, 0, {}};
}

}  // namespace

struct RelayHost::Socket {
    Ref ref;
    Fd fd;
    std::unique_ptr<TlsServerStream> tls;  // Null for plain TCP.
    std::uint32_t wanted = EPOLLIN;
    bool ready = false;    // The TLS handshake is over.
    bool blocked = false;  // The send buffer is full.
    ConnectionRoom room{1};
};

RelayHost::RelayHost(Runtime& runtime, RelayHostConfig config)
    : runtime_(runtime), config_(std::move(config)), server_(config_.server, seeded_rng()) {}

base::Result<std::unique_ptr<RelayHost>> RelayHost::start(Runtime& runtime, RelayHostConfig config) {
    config.server.clients_max = clients_that_fit(config.server.clients_max);
    std::unique_ptr<RelayHost> host(new RelayHost(runtime, std::move(config)));
    if (const auto status = host->open(); !status) return tl::unexpected(status.error());
    return host;
}

RelayHost::~RelayHost() {
    for (const auto& task : {timer_, accept_task_, gone_task_})
        if (task) runtime_.cancel(*task);
    if (watch_) runtime_.unwatch(*watch_);
}

base::Status RelayHost::open() {
    if (!config_.certificate_file.empty()) {
        auto loaded = ServedCertificate::load(runtime_, config_.certificate_file, config_.key_file,
                                              [this] { on_certificate_changed(); });
        if (!loaded) return tl::unexpected(loaded.error());
        certificate_ = std::move(*loaded);
        on_certificate_changed();
    }
    events_ = Fd(::epoll_create1(EPOLL_CLOEXEC));
    if (!events_.valid()) return tl::unexpected(system_error("relay", "cannot wait for sockets", errno));
    for (const base::SocketAddr& addr : config_.listen)
        if (const auto status = listen(addr); !status) return status;
    const auto watch = runtime_.watch(events_.get(), [this] { on_events(); });
    if (!watch) return tl::unexpected(watch.error());
    watch_ = *watch;
    return {};
}

bool is_taken_for_relay(const base::SocketAddr& addr) {
    const auto fd = bound_listener(addr);
    return !fd && fd.error().code == base::ErrorCode::busy;
}

base::Status RelayHost::listen(const base::SocketAddr& addr) {
    auto fd = bound_listener(addr);
    if (!fd) return tl::unexpected(fd.error());
    sockaddr_storage own{};
    socklen_t length = sizeof own;
    ::getsockname(fd->get(), reinterpret_cast<sockaddr*>(&own), &length);
    bound_.push_back(from_native(reinterpret_cast<const sockaddr&>(own)).value_or(addr));
    listeners_.push_back(std::move(*fd));
    return begin_listening(events_.get(), listeners_.back().get(), listeners_.size() - 1, addr);
}

base::Status RelayHost::serve_discovery(const base::SocketAddr& addr) {
    if (!discovery_)
        discovery_ =
            std::make_unique<DiscoveryHost>(runtime_, certificate_ ? certificate_->identity() : self_signed_identity());
    return discovery_->listen(addr);
}

std::vector<base::SocketAddr> RelayHost::discovery_bound() const {
    return discovery_ ? discovery_->bound() : std::vector<base::SocketAddr>();
}

void RelayHost::on_certificate_changed() {
    if (discovery_) discovery_->set_identity(certificate_->identity());
    server_.set_certificate(
        {certificate_->validity().ends, !certificate_->problem().empty(), certificate_->is_invalid()});
}

void RelayHost::refresh_certificate() {
    files_seen_ = runtime_.now();
    if (certificate_) certificate_->refresh();
}

bool RelayHost::is_due(Advice& advice, std::uint64_t failures) const {
    if (std::exchange(advice.failures, failures) == failures) return false;
    if (advice.given_at && runtime_.now() - *advice.given_at < kAdviceInterval) return false;
    advice.given_at = runtime_.now();
    return true;
}

void RelayHost::advise() {
    const auto warn = [this](const std::string& text) {
        runtime_.log().write(LogLevel::warn, "io.relay", "%s", text.c_str());
    };
    if (is_due(about_url_, server_.counters().wrong_signatures))
        warn(
            "a client has signed a URL that this relay does not know as its own, as happens behind a reverse proxy or "
            "a forwarded port: give `grapevine relay` each URL that clients use with --url, or a node with "
            "--serve-relay its public address with --advertise");
    if (is_due(about_upgrade_, server_.counters().lost_upgrades))
        warn("a client's request came without its header Upgrade: " + std::string(relay::kPassUpgrade));
    // That the certificate has expired is in the log already.
    if (is_due(about_certificate_, certificates_refused_) && !certificate_->is_invalid())
        warn("a client has refused the certificate '" + config_.certificate_file +
             "': it must be for the name in the relay's URL, and from an authority that clients trust");
}

void RelayHost::on_events() {
    std::array<epoll_event, kEventsMax> events{};
    const int count = ::epoll_wait(events_.get(), events.data(), kEventsMax, 0);
    for (int i = 0; i < count; ++i) {
        const epoll_event& event = events[static_cast<std::size_t>(i)];
        if (event.data.u64 < listeners_.size())
            accept_from(event.data.u64);
        else
            on_event(Ref{event.data.u64}, event.events);
    }
    finish();
    advise();
}

void RelayHost::accept_from(std::size_t listener) {
    for (int i = 0; i < kAcceptsMax; ++i) {
        sockaddr_storage from{};
        socklen_t length = sizeof from;
        auto* const native = reinterpret_cast<sockaddr*>(&from);
        const int fd = ::accept4(listeners_[listener].get(), native, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            add_client(Fd(fd), from_native(*native).value_or(base::SocketAddr{}));
            continue;
        }
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) pause_accepting();
        if (errno != EINTR && errno != ECONNABORTED) return;
    }
}

// The kernel would report the waiting connection again and again.
void RelayHost::pause_accepting() {
    runtime_.log().write(LogLevel::error, "io.relay", "cannot accept connections: %s", errno_text(errno).c_str());
    if (accept_task_) return;
    const auto set = [this](std::uint32_t wanted) {
        for (std::size_t i = 0; i < listeners_.size(); ++i) {
            epoll_event event{};
            event.events = wanted;
            event.data.u64 = i;
            ::epoll_ctl(events_.get(), EPOLL_CTL_MOD, listeners_[i].get(), &event);
        }
    };
    set(0);
    accept_task_ = runtime_.at(runtime_.now() + kAcceptPause, kAcceptPause / 4, [this, set] {
        accept_task_.reset();
        set(EPOLLIN);
    });
}

void RelayHost::add_client(Fd fd, const base::SocketAddr& from) {
    const auto ref = server_.connect(runtime_.now(), from);
    if (!ref) return;
    set_relay_option(fd.get(), IPPROTO_TCP, TCP_NODELAY, 1);
    set_relay_option(fd.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, kKernelBytesMax);
    auto socket = std::make_unique<Socket>();
    socket->ref = *ref;
    socket->ready = !certificate_;
    if (certificate_) {
        if (runtime_.now() - files_seen_ >= kFilesInterval) refresh_certificate();
        socket->tls = std::make_unique<TlsServerStream>(fd.get(), certificate_->identity(), tls_spare_);
    }
    epoll_event event{};
    event.events = socket->wanted;
    event.data.u64 = ref->value;
    ::epoll_ctl(events_.get(), EPOLL_CTL_ADD, fd.get(), &event);
    socket->fd = std::move(fd);
    const std::size_t slot = ref->value & kSlotMask;
    if (sockets_.size() <= slot) sockets_.resize(slot + 1);
    sockets_[slot] = std::move(socket);
}

RelayHost::Socket* RelayHost::find(Ref ref) {
    const std::size_t slot = ref.value & kSlotMask;
    Socket* const socket = slot < sockets_.size() ? sockets_[slot].get() : nullptr;
    return socket != nullptr && socket->ref == ref ? socket : nullptr;
}

void RelayHost::on_event(Ref ref, std::uint32_t events) {
    Socket* const socket = find(ref);
    if (socket == nullptr) return;
    if ((events & EPOLLOUT) != 0) socket->blocked = socket->tls && socket->tls->flush() == State::want_write;
    if (!socket->ready && !shake_hands(*socket)) return;
    if ((events & EPOLLOUT) != 0) write(*socket);
    if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0) read(*socket);
    want(*socket);
}

bool RelayHost::shake_hands(Socket& socket) {
    const StreamStep step = socket.tls->handshake();
    socket.ready = step.state == State::done;
    socket.blocked = socket.tls->has_unsent();
    if (step.state == State::failed && socket.tls->was_certificate_refused()) ++certificates_refused_;
    if (step.state == State::closed || step.state == State::failed)
        close(socket.ref);
    else if (!socket.ready)
        want(socket);
    return socket.ready;
}

void RelayHost::read(Socket& socket) {
    if (socket.tls) return read_tls(socket);
    const std::span<std::uint8_t> scratch = runtime_.scratch(kReadBytes).first(kReadBytes);
    const ssize_t got = ::recv(socket.fd.get(), scratch.data(), scratch.size(), 0);
    if (got > 0) return put(socket, scratch.first(static_cast<std::size_t>(got)));
    if (got == 0 || (errno != EAGAIN && errno != EINTR)) close(socket.ref);
}

void RelayHost::read_tls(Socket& socket) {
    const Ref ref = socket.ref;
    const std::span<std::uint8_t> scratch = runtime_.scratch(2 * kReadBytes);
    const std::span<std::uint8_t> plain = scratch.first(kReadBytes);
    const StreamStep step = socket.tls->read(scratch.subspan(kReadBytes, kReadBytes), plain);
    if (step.bytes > 0) put(socket, plain.first(step.bytes));
    if (step.state == State::closed || step.state == State::failed) close(ref);
}

void RelayHost::put(Socket& socket, std::span<std::uint8_t> input) {
    if (fault_ == RelayFault::drop) return;
    server_.put(socket.ref, input, runtime_.now());
    for (const Ref ref : server_.fresh())
        if (server_.waiting_bytes(ref) >= kDirectBytes || server_.lacks_room(ref))
            if (Socket* const receiver = find(ref)) write(*receiver);
    server_.settle();
}

StreamStep RelayHost::write_pieces(Socket& socket, std::span<const base::ByteView> pieces) {
    if (fault_ == RelayFault::drop) {
        std::size_t lost = 0;
        for (const base::ByteView piece : pieces)
            lost += piece.size();
        return {State::done, lost, {}};
    }
    return socket.tls ? socket.tls->write(pieces) : write_plain(socket.fd.get(), pieces);
}

void RelayHost::write(Socket& socket) {
    while (!socket.blocked && socket.ready && server_.waiting_bytes(socket.ref) > 0) {
        std::array<base::ByteView, kPiecesMax> room;
        const std::span pieces(room.data(), server_.gather(socket.ref, room));
        const StreamStep step = write_pieces(socket, pieces);
        if (step.state == State::failed) return close(socket.ref);
        server_.sent(socket.ref, step.bytes);
        socket.blocked = step.state == State::want_write || (socket.tls && socket.tls->has_unsent());
        if (socket.blocked) want(socket);
    }
}

// What epoll should report.
void RelayHost::want(Socket& socket) {
    const std::uint32_t in = server_.is_paused(socket.ref) ? 0U : static_cast<std::uint32_t>(EPOLLIN);
    const std::uint32_t wanted = in | (socket.blocked ? static_cast<std::uint32_t>(EPOLLOUT) : 0U);
    if (wanted == socket.wanted) return;
    socket.wanted = wanted;
    epoll_event event{};
    event.events = wanted;
    event.data.u64 = socket.ref.value;
    ::epoll_ctl(events_.get(), EPOLL_CTL_MOD, socket.fd.get(), &event);
}

void RelayHost::drop(Ref ref) {
    Socket* const socket = find(ref);
    server_.disconnect(ref, runtime_.now());
    if (socket == nullptr) return;
    if (socket->tls && socket->ready) socket->tls->close();
    sockets_[ref.value & kSlotMask].reset();
}

void RelayHost::finish() {
    while (true) {
        const std::vector<Ref> waiting = server_.take_waiting();
        std::vector<Ref> closing = server_.take_ended();
        closing.insert(closing.end(), closing_.begin(), closing_.end());
        closing_.clear();
        if (waiting.empty() && closing.empty()) break;
        for (const Ref ref : waiting)
            if (Socket* const socket = find(ref)) write(*socket);
        for (const Ref ref : closing)
            drop(ref);
    }
    for (const Ref ref : server_.take_resumed())
        if (Socket* const socket = find(ref)) want(*socket);
    arm();
    if (gone_ && server_.connections() == 0) std::exchange(gone_, nullptr)();
}

void RelayHost::arm() {
    const auto next = server_.next_deadline();
    if (!next || (timer_ && timer_when_ <= *next)) return;  // An early timer just re-arms.
    if (timer_) runtime_.cancel(*timer_);
    timer_when_ = *next;
    timer_ = runtime_.at(*next, kDeadlineSlack, [this] {
        timer_.reset();
        server_.on_deadline(runtime_.now());
        finish();
    });
}

void RelayHost::close_all() {
    for (const auto& socket : sockets_)
        if (socket) close(socket->ref);
    finish();
}

// During `shut`, non-listening sockets hold the ports, so connections are refused. After `drop`, both sides have lost
// parts of frames, so existing connections are unusable.
void RelayHost::set_fault(RelayFault fault) {
    const RelayFault before = std::exchange(fault_, fault);
    if (before == fault) return;
    for (std::size_t i = 0; i < listeners_.size(); ++i) {
        base::Status done;
        if (fault == RelayFault::shut) listeners_[i].reset();
        if (!listeners_[i].valid()) {
            auto fd = bound_listener(bound_[i]);
            if (fd)
                listeners_[i] = std::move(*fd);
            else
                done = tl::unexpected(fd.error());
        }
        if (done && before == RelayFault::shut)
            done = begin_listening(events_.get(), listeners_[i].get(), i, bound_[i]);
        if (!done) runtime_.log().write(LogLevel::error, "io.relay", "%s", done.error().message.c_str());
    }
    if (fault != RelayFault::drop) close_all();
}

void RelayHost::restart(base::Duration patience, std::function<void()> done) {
    for (const Fd& listener : listeners_)
        ::epoll_ctl(events_.get(), EPOLL_CTL_DEL, listener.get(), nullptr);
    listeners_.clear();
    discovery_.reset();  // The next process needs the port.
    server_.restart(runtime_.now());
    gone_ = std::move(done);
    gone_task_ = runtime_.at(runtime_.now() + patience, base::Duration(0), [this] {
        gone_task_.reset();
        if (gone_) std::exchange(gone_, nullptr)();
    });
    finish();
}

}  // namespace grapevine::io
