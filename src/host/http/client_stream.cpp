#include "host/http/client_stream.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "platform/net/interfaces.hpp"
#include "platform/net/tcp.hpp"

namespace grapevine::host {

ClientStream::ClientStream(io::Runtime& runtime, HttpServer server, Options options, Listener listener)
    : runtime_(runtime),
      server_(std::move(server)),
      options_(std::move(options)),
      listener_(std::move(listener)),
      resolver_(runtime, options_.resolver) {}

std::unique_ptr<ClientStream> ClientStream::to_same_server(Listener listener) const {
    return std::make_unique<ClientStream>(runtime_, server_, options_, std::move(listener));
}

void ClientStream::open(base::TimePoint deadline, std::optional<Proxy> proxy) {
    close();
    deadline_ = deadline;
    proxy_ = std::move(proxy);
    state_ = State::resolving;
    resolver_.lookup(proxy_ ? proxy_->host : server_.host, proxy_ ? proxy_->port : server_.port, deadline,
                     [this](auto found) { on_addresses(std::move(found)); });
}

void ClientStream::close() {
    resolver_.cancel();
    if (state_ == State::open) stream_->close();
    drop_socket();
    state_ = State::closed;
}

void ClientStream::drop_socket() {
    timer_.cancel();
    stream_.reset();
    watch_.reset();
    fd_.reset();
}

void ClientStream::fail(HttpFailure failure, std::string why) {
    close();
    const bool is_on_the_way = failure == HttpFailure::resolve || failure == HttpFailure::connect;
    if (proxy_ && is_on_the_way) why = proxy_->text() + ": " + why;
    if (proxy_ && failure == HttpFailure::proxy) why = proxy_->text() + ' ' + why;
    if (proxy_ && failure == HttpFailure::timeout) why += " through " + proxy_->text();
    const auto failed = listener_.failed;  // Copied, because the callback may destroy this stream.
    failed({failure, std::move(why)});
}

void ClientStream::on_addresses(base::Result<std::vector<base::SocketAddr>> addresses) {
    if (!addresses) return fail(HttpFailure::resolve, addresses.error().message);
    addresses_ = std::move(*addresses);
    next_address_ = 0;
    error_ = {};
    was_taken_ = false;
    try_next_address();
}

void ClientStream::try_next_address() {
    drop_socket();
    while (next_address_ < addresses_.size()) {
        state_ = State::connecting;
        std::string why = dial(addresses_[next_address_++]);
        if (why.empty()) return start_timer();
        note(HttpFailure::connect, std::move(why));
        drop_socket();
    }
    fail(error_.failure, error_.message);
}

// Keeps the more informative error: a failed handshake outranks a failed connect to a later address.
void ClientStream::note(HttpFailure failure, std::string why) {
    const bool is_taken = state_ != State::connecting;
    if (was_taken_ && !is_taken) return;
    was_taken_ = is_taken;
    error_ = {failure, std::move(why)};
}

// Returns an error message, or an empty string on success.
std::string ClientStream::dial(const base::SocketAddr& address) {
    if (options_.refuses && !proxy_)
        if (std::string why = options_.refuses(address); !why.empty()) return why;
    auto socket = io::connect_tcp(address, has_small_segments_ ? kSmallSegment : 0, options_.counted_as);
    if (!socket) return socket.error().message;
    fd_ = std::move(*socket);
    auto watch = runtime_.watch(fd_.get(), [this] { on_event(); });
    if (!watch) return watch.error().message;
    watch_ = std::move(*watch);
    await_writable();
    return {};
}

void ClientStream::start_timer() {
    const auto shares = static_cast<std::int64_t>(addresses_.size() - next_address_ + 1);
    base::Duration share = std::max((deadline_ - runtime_.now()) / shares, base::Duration(0));
    if (state_ == State::connecting) share = std::min(share, options_.connect_within);
    timer_.after(runtime_, share, std::chrono::milliseconds(10), [this] {
        note(HttpFailure::timeout,
             state_ == State::handshaking ? "the TLS handshake did not finish" : "the connection attempt timed out");
        try_next_address();
    });
}

bool ClientStream::is_orphaned() const {
    const auto addr = io::local_addr(fd_);
    return addr && !addr->is_unspecified() && !io::is_on_this_machine(*addr);
}

void ClientStream::await_writable() {
    watch_.when_writable([this] { on_event(); });
}

void ClientStream::on_event() {
    if (state_ == State::open) return listener_.ready();
    if (state_ == State::connecting && !finish_connect()) return;
    if (state_ == State::tunnelling && !make_tunnel()) return;
    if (state_ == State::handshaking) shake_hands();
}

// Returns false if the connect failed or is still in progress.
bool ClientStream::finish_connect() {
    const int error = io::connect_result(fd_.get());
    if (error == EINPROGRESS) return false;
    if (error != 0) {
        note(HttpFailure::connect, io::errno_text(error));
        try_next_address();
        return false;
    }
    stream_ = std::make_unique<io::PlainStream>(fd_.get());
    const bool tunnels = proxy_ && (server_.https || options_.plain_proxy == Options::PlainProxy::tunnel);
    state_ = tunnels ? State::tunnelling : State::handshaking;
    start_timer();
    if (!tunnels) return begin_handshake();
    to_proxy_ = connect_request(*proxy_, server_.host, server_.port);
    from_proxy_.clear();
    return true;
}

// Returns false if the tunnel failed or is not ready yet.
bool ClientStream::make_tunnel() {
    io::StreamStep step{io::StreamStep::State::done, 0, {}};
    while (!to_proxy_.empty() && step.state == io::StreamStep::State::done) {
        step = stream_->write(to_proxy_, io::More::no);
        to_proxy_.erase(0, step.bytes);
    }
    ConnectAnswer answer;
    while (step.state == io::StreamStep::State::done && answer.state == ConnectAnswer::State::incomplete) {
        std::array<std::uint8_t, 1024> room{};
        step = stream_->read(room);
        from_proxy_.append(base::as_text(base::ByteView(room).first(step.bytes)));
        answer = read_connect_answer(*proxy_, from_proxy_);
    }
    if (answer.state == ConnectAnswer::State::open) return begin_handshake();
    if (answer.state == ConnectAnswer::State::server_away)
        fail(HttpFailure::connect, std::move(answer.why));
    else if (answer.state == ConnectAnswer::State::refused)
        fail(HttpFailure::proxy, std::move(answer.why));
    else if (step.state == io::StreamStep::State::want_write)
        await_writable();
    else if (step.state != io::StreamStep::State::want_read)
        fail(HttpFailure::proxy, "closes the connection without an answer");
    return false;
}

bool ClientStream::begin_handshake() {
    state_ = State::handshaking;
    if (!server_.https) return true;
    auto stream = open_tls_client(fd_.get(), server_.host, server_.tls);
    if (!stream) {
        fail(HttpFailure::tls, stream.error().message);
        return false;
    }
    stream_ = std::move(*stream);
    return true;
}

void ClientStream::shake_hands() {
    io::StreamStep step = stream_->handshake();
    if (step.state == io::StreamStep::State::want_read) return;
    if (step.state == io::StreamStep::State::want_write) return await_writable();
    if (step.state == io::StreamStep::State::closed)
        return fail(HttpFailure::closed, "closed during the TLS handshake");
    if (step.state != io::StreamStep::State::done) return fail(HttpFailure::tls, std::move(step.error));
    timer_.cancel();
    state_ = State::open;
    const auto opened = listener_.opened;  // Copied, because the callback may destroy this stream.
    opened();
}

}  // namespace grapevine::host
