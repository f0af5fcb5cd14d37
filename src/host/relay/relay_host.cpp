#include "host/relay/relay_host.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "host/relay/discovery_host.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/net/tcp.hpp"
#include "platform/process/process.hpp"

namespace grapevine::host {

namespace {

using State = io::StreamStep::State;

constexpr std::uint64_t kSlotMask = 0xffffffffU;
constexpr int kAcceptsMax = 64;  // Connections accepted per turn.
constexpr std::size_t kOtherDescriptors =
    64 + kAcceptsMax;  // Descriptors for other uses, and for evicted clients that close a turn later.
constexpr base::Duration kAcceptPause = std::chrono::milliseconds(500);
constexpr base::Duration kDeadlineSlack = std::chrono::milliseconds(500);

// Returns `clients`, capped to fit the process's limit on open files.
std::size_t clients_that_fit(std::size_t clients) {
    return std::min<std::size_t>(clients, std::max(io::descriptor_limit(), kOtherDescriptors + 1) - kOtherDescriptors);
}

// A listener's key in the SocketSet is its index. Clients have larger keys.
base::Status begin_listening(io::SocketSet& events, const io::Fd& socket, std::size_t listener) {
    base::Status listening = io::listen_on(socket);
    if (listening) events.add(socket, listener);
    return listening;
}

io::StreamStep write_plain(int fd, std::span<const base::ByteView> pieces) {
    const io::Transfer sent = io::send_gathered(fd, pieces);
    return {sent.would_block ? State::want_write : sent.error != 0 ? State::failed : State::done, sent.bytes, {}};
}

}  // namespace

struct RelayHost::Socket {
    Ref ref;
    io::Fd fd;
    std::unique_ptr<TlsSession> tls;  // Null for plain TCP.
    io::SocketSet::Events wanted{.in = true};
    bool ready = false;    // The TLS handshake is over.
    bool blocked = false;  // The send buffer is full.
    io::ConnectionRoom room{1};
};

RelayHost::RelayHost(io::Runtime& runtime, RelayHostConfig config)
    : runtime_(runtime),
      config_(std::move(config)),
      server_(config_.server, io::seeded_rng()),
      events_(runtime, {.visit =
                            [this](std::uint64_t key, io::SocketSet::Events events) {
                                key < listeners_.size() ? accept_from(key) : on_event(Ref{key}, events);
                            },
                        .after_visits =
                            [this] {
                                finish();
                                advise();
                            }}) {}

base::Result<std::unique_ptr<RelayHost>> RelayHost::start(io::Runtime& runtime, RelayHostConfig config) {
    config.server.clients_max = clients_that_fit(config.server.clients_max);
    std::unique_ptr<RelayHost> host(new RelayHost(runtime, std::move(config)));
    if (const auto status = host->open(); !status) return tl::unexpected(status.error());
    return host;
}

RelayHost::~RelayHost() = default;

base::Status RelayHost::open() {
    if (!config_.certificate_file.empty()) {
        auto loaded = ServedCertificate::load(runtime_, config_.certificate_file, config_.key_file,
                                              [this] { on_certificate_changed(); });
        if (!loaded) return tl::unexpected(loaded.error());
        certificate_ = std::move(*loaded);
        on_certificate_changed();
    }
    if (auto opened = events_.open(); !opened) return opened;
    for (const base::SocketAddr& addr : config_.listen)
        if (const auto status = listen(addr); !status) return status;
    return {};
}

bool is_taken_for_relay(const base::SocketAddr& addr) {
    const auto fd = io::bind_tcp(addr);
    return !fd && fd.error().code == base::ErrorCode::busy;
}

base::Status RelayHost::listen(const base::SocketAddr& addr) {
    auto fd = io::bind_tcp(addr);
    if (!fd) return tl::unexpected(fd.error());
    bound_.push_back(io::local_addr(*fd).value_or(addr));
    listeners_.push_back(std::move(*fd));
    return begin_listening(events_, listeners_.back(), listeners_.size() - 1);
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
        runtime_.log().write(io::LogLevel::warn, "io.relay", "%s", text.c_str());
    };
    if (is_due(about_url_, server_.counters().wrong_signatures))
        warn(
            "a client has signed a URL that this relay does not know as its own, as happens behind a reverse proxy or "
            "a forwarded port: give `grapevine relay` each URL that clients use with --url, or a node with "
            "--serve-relay its public address with --advertise");
    if (is_due(about_upgrade_, server_.counters().lost_upgrades))
        warn("a client's request came without its header Upgrade: " + std::string(relay::kPassUpgrade));
    // Do not warn about an expired certificate, which has been logged already.
    if (is_due(about_certificate_, certificates_refused_) && !certificate_->is_invalid())
        warn("a client has refused the certificate '" + config_.certificate_file +
             "': it must be for the name in the relay's URL, and from an authority that clients trust");
}

void RelayHost::accept_from(std::size_t listener) {
    for (int i = 0; i < kAcceptsMax; ++i) {
        auto client = io::accept_on(listeners_[listener]);
        if (!client) return pause_accepting(client.error());
        if (!client->socket.valid()) return;
        add_client(std::move(client->socket), client->from);
    }
}

// Without a pause, the kernel would keep reporting the pending connection, and the loop would spin.
void RelayHost::pause_accepting(const base::Error& cause) {
    runtime_.log().write(io::LogLevel::error, "io.relay", "cannot accept connections: %s", cause.message.c_str());
    if (accept_task_.is_pending()) return;
    const auto set = [this](io::SocketSet::Events wanted) {
        for (std::size_t i = 0; i < listeners_.size(); ++i)
            events_.change(listeners_[i], i, wanted);
    };
    set({});
    accept_task_.after(runtime_, kAcceptPause, kAcceptPause / 4, [set] { set({.in = true}); });
}

void RelayHost::add_client(io::Fd fd, const base::SocketAddr& from) {
    const auto ref = server_.connect(runtime_.now(), from);
    if (!ref) return;
    io::limit_unsent(fd, kKernelBytesMax);
    auto socket = std::make_unique<Socket>();
    socket->ref = *ref;
    socket->ready = !certificate_;
    if (certificate_) {
        if (runtime_.now() - files_seen_ >= kFilesInterval) refresh_certificate();
        socket->tls = std::make_unique<TlsSession>(fd.get(), certificate_->identity(), TlsSide::server, &tls_spare_);
    }
    events_.add(fd, ref->value);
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

void RelayHost::on_event(Ref ref, io::SocketSet::Events events) {
    Socket* const socket = find(ref);
    if (socket == nullptr) return;
    if (events.out) socket->blocked = socket->tls && socket->tls->flush() == State::want_write;
    if (!socket->ready && !shake_hands(*socket)) return;
    if (events.out) write(*socket);
    if (events.in) read(*socket);
    want(*socket);
}

bool RelayHost::shake_hands(Socket& socket) {
    const io::StreamStep step = socket.tls->handshake();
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
    const io::Transfer got = io::receive_some(socket.fd.get(), scratch);
    if (got.bytes > 0) put(socket, scratch.first(got.bytes));
    if (got.is_end()) close(socket.ref);
}

void RelayHost::read_tls(Socket& socket) {
    const Ref ref = socket.ref;
    const std::span<std::uint8_t> scratch = runtime_.scratch(2 * kReadBytes);
    const std::span<std::uint8_t> plain = scratch.first(kReadBytes);
    const io::StreamStep step = socket.tls->read(scratch.subspan(kReadBytes, kReadBytes), plain);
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

io::StreamStep RelayHost::write_pieces(Socket& socket, std::span<const base::ByteView> pieces) {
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
        std::array<base::ByteView, io::kGatheredPiecesMax> room;
        const std::span pieces(room.data(), server_.gather(socket.ref, room));
        const io::StreamStep step = write_pieces(socket, pieces);
        if (step.state == State::failed) return close(socket.ref);
        server_.sent(socket.ref, step.bytes);
        socket.blocked = step.state == State::want_write || (socket.tls && socket.tls->has_unsent());
        if (socket.blocked) want(socket);
    }
}

void RelayHost::want(Socket& socket) {
    const io::SocketSet::Events wanted{!server_.is_paused(socket.ref), socket.blocked};
    if (std::exchange(socket.wanted, wanted) != wanted) events_.change(socket.fd, socket.ref.value, wanted);
}

void RelayHost::drop(Ref ref) {
    Socket* const socket = find(ref);
    server_.disconnect(ref, runtime_.now());
    if (socket == nullptr) return;
    if (socket->tls && socket->ready) socket->tls->close();
    events_.remove(ref.value);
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
    if (!next || (timer_.is_pending() && timer_when_ <= *next)) return;  // An early timer just re-arms.
    timer_when_ = *next;
    timer_.at(runtime_, *next, kDeadlineSlack, [this] {
        server_.on_deadline(runtime_.now());
        finish();
    });
}

void RelayHost::close_all() {
    for (const auto& socket : sockets_)
        if (socket) close(socket->ref);
    finish();
}

void RelayHost::close_listener(std::size_t listener) {
    events_.remove(listener);
    listeners_[listener].reset();
}

// During `shut`, non-listening sockets hold the ports, so connections are refused. After `drop`, both sides have lost
// parts of frames, so existing connections are unusable.
void RelayHost::set_fault(RelayFault fault) {
    const RelayFault before = std::exchange(fault_, fault);
    if (before == fault) return;
    for (std::size_t i = 0; i < listeners_.size(); ++i) {
        base::Status done;
        if (fault == RelayFault::shut) close_listener(i);
        if (!listeners_[i].valid()) {
            auto fd = io::bind_tcp(bound_[i]);
            if (fd)
                listeners_[i] = std::move(*fd);
            else
                done = tl::unexpected(fd.error());
        }
        if (done && before == RelayFault::shut) done = begin_listening(events_, listeners_[i], i);
        if (!done) runtime_.log().write(io::LogLevel::error, "io.relay", "%s", done.error().message.c_str());
    }
    if (fault != RelayFault::drop) close_all();
}

void RelayHost::restart(base::Duration patience, std::function<void()> done) {
    for (std::size_t i = 0; i < listeners_.size(); ++i)
        close_listener(i);
    listeners_.clear();
    discovery_.reset();  // The next process needs the port.
    server_.restart(runtime_.now());
    gone_ = std::move(done);
    gone_task_.after(runtime_, patience, {}, [this] {
        if (gone_) std::exchange(gone_, nullptr)();
    });
    finish();
}

}  // namespace grapevine::host
