#include "tools/battery/visitor.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

#include "base/encoding.hpp"
#include "cli/shared/numbers.hpp"
#include "kernel/transport/session_types.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;

constexpr const char* kOwnMesh = "battery";  // No such mesh exists, so this client is a visitor everywhere.
constexpr std::uint32_t kTimeLeftMs = 5000;  // The deadline given to each message.

base::TimePoint visitor_clock() {
    return base::TimePoint(
        std::chrono::duration_cast<base::Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

quic::Config visitor_config() {
    quic::Config config;
    config.alpns = {std::string(wire::kMeshAlpn)};
    return config;
}

// Binds to loopback if all of the node's addresses are loopback.
base::SocketAddr own_addr(const std::vector<base::SocketAddr>& node) {
    const bool is_local = std::all_of(node.begin(), node.end(), [](const auto& addr) { return addr.is_loopback(); });
    return is_local ? base::SocketAddr::v4(127, 0, 0, 1, 0) : base::SocketAddr::v4(0, 0, 0, 0, 0);
}

}  // namespace

Visitor::Visitor(Host host, std::unique_ptr<io::UdpSocket> socket, base::Duration patience)
    : host_(std::move(host)),
      patience_(patience),
      socket_(std::move(socket)),
      scratch_(io::UdpSocket::kScratchBytes),
      rng_(io::seeded_rng()),
      endpoint_(visitor_config(), base::SecretKey::generate(), rng_, ledger_) {}

// Closes the connection explicitly, so that the node notices immediately.
Visitor::~Visitor() {
    endpoint_.close(connection_, 0, "done", visitor_clock());
    endpoint_.flush(visitor_clock(), [this](const quic::Transmit& batch) { socket_->send(batch); });
}

base::Result<std::unique_ptr<Visitor>> Visitor::greet(Host host, const IssueAdmissionTicket& ticket,
                                                      base::Duration patience) {
    std::vector<base::SocketAddr> addrs = host.addr.direct();
    std::erase_if(addrs, [](const base::SocketAddr& addr) { return addr.family != base::IpFamily::v4; });
    if (addrs.empty()) return base::fail(host.name + ": has no IPv4 address");
    auto socket = io::UdpSocket::bind(own_addr(addrs));
    if (!socket) return tl::unexpected(socket.error());
    std::unique_ptr<Visitor> visitor(new Visitor(std::move(host), std::move(*socket), patience));
    const auto connection = visitor->endpoint_.connect(visitor->host_.addr.id, addrs, wire::kMeshAlpn, visitor_clock());
    if (!connection) return tl::unexpected(connection.error());
    visitor->connection_ = *connection;
    if (const auto met = visitor->wait([&] { return visitor->is_connected_; }); !met)
        return tl::unexpected(met.error());
    if (const auto greeted = visitor->say_hello(ticket); !greeted) return tl::unexpected(greeted.error());
    return visitor;
}

base::Status Visitor::say_hello(const IssueAdmissionTicket& ticket) {
    auto shown = ticket(endpoint_.id());
    if (!shown) return tl::unexpected(shown.error());
    const auto answer = ask(wire::Hello{1, kOwnMesh, "visitor", rng_.next() | 1U, std::move(*shown)});
    if (!answer) return tl::unexpected(answer.error());
    if (const auto* refused = std::get_if<wire::Refused>(&*answer))
        return base::fail(base::ErrorCode::denied, host_.name + ": refused a visitor: " + refused->text);
    if (!std::holds_alternative<wire::Hello>(*answer)) return base::invalid(host_.name + ": answered no hello");
    return {};
}

template <typename Frame, typename Reader>
base::Result<Frame> Visitor::next_frame(quic::StreamRef stream, Reader& reader) {
    while (true) {
        Heard& all = heard(stream);
        reader.feed(std::exchange(all.bytes, {}));
        auto frame = reader.next();
        if (!frame) return base::invalid(host_.name + ": sent an invalid frame: " + frame.error().message);
        if (*frame) return std::move(**frame);
        if (all.is_over()) return base::fail(host_.name + ": ended a stream without an answer");
        if (const auto more = wait([&] { return !all.bytes.empty() || all.is_over(); }); !more)
            return tl::unexpected(more.error());
    }
}

base::Result<quic::StreamRef> Visitor::open(base::ByteView bytes, node::Last last) {
    auto stream = endpoint_.open_stream(connection_, quic::Direction::bidirectional);
    if (stream) write(*stream, bytes, last);
    return stream;
}

void Visitor::write(quic::StreamRef stream, base::ByteView bytes, node::Last last) {
    Stream& one = streams_[stream];
    one.unsent.insert(one.unsent.end(), bytes.begin(), bytes.end());
    one.finishes = last == node::Last::yes;
    push(stream);
}

void Visitor::push(quic::StreamRef stream) {
    const auto it = streams_.find(stream);
    if (it == streams_.end()) return;
    Stream& one = it->second;
    const auto taken = endpoint_.write(connection_, stream, one.unsent, one.finishes);
    if (taken) one.unsent.erase(one.unsent.begin(), one.unsent.begin() + static_cast<std::ptrdiff_t>(*taken));
}

std::size_t Visitor::unsent(quic::StreamRef stream) const {
    const auto it = streams_.find(stream);
    return it == streams_.end() ? 0 : it->second.unsent.size();
}

base::Result<wire::MeshFrame> Visitor::ask(const wire::MeshFrame& frame) {
    const auto stream = open(wire::encode(frame), node::Last::yes);
    if (!stream) return tl::unexpected(stream.error());
    wire::MeshFrameReader reader;
    auto answer = next_frame<wire::MeshFrame>(*stream, reader);
    forget(*stream);
    return answer;
}

base::Status Visitor::check() {
    const wire::Ping ping{rng_.next()};
    const auto answer = ask(ping);
    if (!answer) return tl::unexpected(answer.error());
    const auto* pong = std::get_if<wire::Pong>(&*answer);
    if (pong == nullptr || pong->nonce != ping.nonce) return base::invalid(host_.name + ": answered a ping wrongly");
    return {};
}

base::Result<wire::Outcome> Visitor::outcome(quic::StreamRef stream, wire::DeliveryFrameReader& reader,
                                             wire::MessageSequence sequence) {
    while (true) {
        auto frame = next_frame<wire::DeliveryFrame>(stream, reader);
        if (!frame) return tl::unexpected(frame.error());
        if (std::holds_alternative<wire::Window>(*frame)) continue;
        auto* outcome = std::get_if<wire::Outcome>(&*frame);
        if (outcome == nullptr || outcome->sequence != sequence)
            return base::invalid(host_.name + ": answered a message with the wrong frame");
        return std::move(*outcome);
    }
}

base::Result<wire::Outcome> Visitor::deliver(wire::Deliver message) {
    message.sequence = {++sequence_};
    message.settled = {sequence_ - 1};
    message.time_left_ms = kTimeLeftMs;
    const base::Bytes frame = wire::encode(message);
    if (deliveries_) {
        write(*deliveries_, frame, node::Last::no);
    } else {
        const auto stream = open(frame, node::Last::no);
        if (!stream) return tl::unexpected(stream.error());
        deliveries_ = *stream;
    }
    return outcome(*deliveries_, outcomes_, message.sequence);
}

base::Result<wire::Outcome> Visitor::deliver_large(wire::Deliver message) {
    message.sequence = {++sequence_};
    message.time_left_ms = kTimeLeftMs;
    const base::Bytes payload = std::exchange(message.payload, {});
    const wire::MessageSequence sequence = message.sequence;
    const auto stream =
        open(wire::encode(wire::DeliverLarge{std::move(message), static_cast<std::uint32_t>(payload.size())}),
             node::Last::no);
    if (!stream) return tl::unexpected(stream.error());
    write(*stream, payload, node::Last::yes);
    wire::DeliveryFrameReader reader;
    auto ended = outcome(*stream, reader, sequence);
    forget(*stream);
    return ended;
}

base::Result<quic::StreamRef> Visitor::open_bytes(const std::string& name) {
    const wire::MessageSequence sequence{++sequence_};
    const auto stream = open(wire::encode(wire::OpenStream{sequence, kTimeLeftMs, name}), node::Last::no);
    if (!stream) return tl::unexpected(stream.error());
    wire::DeliveryFrameReader reader;
    const auto opened = outcome(*stream, reader, sequence);
    if (!opened) return tl::unexpected(opened.error());
    if (opened->code != wire::OutcomeCode::acknowledged)
        return base::fail(host_.name + ": took no stream: " + std::string(wire::name(opened->code)));
    heard(*stream).bytes = reader.take_rest();
    return *stream;
}

base::Status Visitor::wait(const std::function<bool()>& is_done) {
    Visitor* const self = this;
    if (serve(std::span(&self, 1), patience_, is_done)) return {};
    if (lost_) return tl::unexpected(*lost_);
    return base::fail(base::ErrorCode::busy, host_.name + ": does not answer within " + duration_text(patience_));
}

bool Visitor::serve(std::span<Visitor* const> visitors, base::Duration most, const std::function<bool()>& is_done) {
    const base::TimePoint end = visitor_clock() + most;
    std::vector<io::Awaited> sockets;
    for (const Visitor* visitor : visitors)
        sockets.push_back({visitor->socket_->fd()});
    const auto hear = [&] {
        return std::count_if(visitors.begin(), visitors.end(),
                             [](Visitor* visitor) { return visitor->take_events(); }) > 0;
    };
    while (true) {
        (void)hear();
        if (is_done()) return true;
        if (std::any_of(visitors.begin(), visitors.end(), [](const Visitor* one) { return one->lost_.has_value(); }))
            return false;
        base::TimePoint next = end;
        for (Visitor* visitor : visitors)
            next = std::min(next, visitor->flush());
        if (hear()) continue;
        const base::TimePoint now = visitor_clock();
        if (now >= end) return false;
        const auto left = std::max(next - now, base::Duration::zero());
        if (!io::wait_for(sockets, std::chrono::ceil<std::chrono::milliseconds>(left))) continue;
        for (std::size_t i = 0; i < sockets.size(); ++i)
            if (sockets[i].is_ready) visitors[i]->receive();
    }
}

void Visitor::receive() {
    const base::TimePoint now = visitor_clock();
    socket_->receive(
        scratch_, [&](const quic::ReceivedDatagram& datagram) { endpoint_.on_datagram(datagram, now); },
        [&](const base::SocketAddr& remote, quic::Unreachable) { endpoint_.on_unreachable(remote, now); });
}

// Runs due timers, sends pending packets and returns the next deadline.
base::TimePoint Visitor::flush() {
    const base::TimePoint now = visitor_clock();
    if (socket_->blocked()) socket_->on_writable();
    if (endpoint_.next_deadline().value_or(base::TimePoint::max()) <= now) endpoint_.on_deadline(now);
    endpoint_.flush(now, [this](const quic::Transmit& batch) { socket_->send(batch); });
    return endpoint_.next_deadline().value_or(base::TimePoint::max());
}

// Returns true if any event was handled.
bool Visitor::take_events() {
    bool is_any = false;
    while (auto event = endpoint_.poll_event()) {
        take(*event);
        is_any = true;
    }
    return is_any;
}

void Visitor::take(quic::Event& event) {
    if (std::holds_alternative<quic::Connected>(event)) is_connected_ = true;
    if (auto* closed = std::get_if<quic::Closed>(&event)) return take(closed->reason);
    if (const auto* room = std::get_if<quic::StreamWritable>(&event)) return push(room->stream);
    if (const auto* reset = std::get_if<quic::StreamReset>(&event))
        if (const auto it = streams_.find(reset->stream); it != streams_.end()) it->second.heard.reset = reset->code;
    auto* data = std::get_if<quic::StreamData>(&event);
    if (data == nullptr) return;
    const auto it = streams_.find(data->stream);
    if (it == streams_.end() || it->second.is_read) endpoint_.consume(connection_, data->stream, data->data.size());
    if (it == streams_.end()) return;
    Heard& heard = it->second.heard;
    heard.bytes.insert(heard.bytes.end(), data->data.begin(), data->data.end());
    heard.has_finished = heard.has_finished || data->fin;
}

// A visitor never commits a fatal protocol violation, so a close that claims one is reported as invalid.
void Visitor::take(const quic::CloseReason& reason) {
    const bool is_blamed =
        reason.cause == quic::CloseCause::application_remote && reason.code == transport::kCloseViolation;
    lost_ = base::Error{is_blamed ? base::ErrorCode::invalid : base::ErrorCode::failed,
                        host_.name + ": the connection ended: " + std::string(quic::name(reason.cause)) +
                            (reason.text.empty() ? "" : ", '" + base::printable(reason.text) + "'")};
}

}  // namespace grapevine::apps
