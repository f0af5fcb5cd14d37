#include "services/forward/dumbpipe.hpp"

#include <cstdint>
#include <utility>

#include "base/encoding.hpp"

namespace grapevine::services::forward {

std::string reason_of_close(const quic::CloseReason& reason) {
    if (reason.cause == quic::CloseCause::idle_timeout) return "the dumbpipe was silent for too long";
    if (reason.cause == quic::CloseCause::endpoint_shutdown) return "this node has left the mesh";
    if (reason.cause != quic::CloseCause::application_remote)
        return "the connection with the dumbpipe has failed: " + std::string(quic::name(reason.cause));
    return "closed at the other end" + (reason.text.empty() ? "" : ": " + base::printable(reason.text, 200));
}

bool is_call_of_dumbpipe(const quic::Connected& event) {
    return event.origin == quic::Origin::incoming && event.alpn == kDumbpipeAlpn;
}

base::Result<std::optional<ByteStreamEvent>> DumbpipeReader::read(quic::Event& event) {
    if (is_over_) return std::nullopt;
    if (auto* data = std::get_if<quic::StreamData>(&event)) return read_data(*data);
    if (std::holds_alternative<quic::StreamWritable>(event)) return StreamRoom{};
    if (std::holds_alternative<quic::StreamReset>(event) || std::holds_alternative<quic::StreamStopped>(event))
        return base::fail("reset at the other end");
    if (const auto* closed = std::get_if<quic::Closed>(&event)) return base::fail(reason_of_close(closed->reason));
    is_over_ = std::holds_alternative<quic::StreamClosed>(event);
    if (is_over_) return StreamOver{};
    return std::nullopt;
}

base::Result<std::optional<ByteStreamEvent>> DumbpipeReader::read_data(quic::StreamData& data) {
    const std::string_view greeting = base::as_text(data.data).substr(0, expected_.size());
    if (!expected_.starts_with(greeting) || (data.fin && greeting != expected_))
        return base::fail("the peer has not begun with dumbpipe's greeting");
    expected_.remove_prefix(greeting.size());
    data.data.erase(data.data.begin(), data.data.begin() + std::ssize(greeting));
    if (data.data.empty() && !data.fin) return std::nullopt;
    return StreamBytes{{}, std::move(data.data), data.fin};
}

base::Status Dumbpipe::greet() {
    const auto stream = parts_.connections.open_stream(ref_.connection, quic::Direction::bidirectional);
    if (stream && write(base::as_bytes(kDumbpipeGreeting), node::Last::no) == kDumbpipeGreeting.size()) return {};
    return base::fail("the peer does not accept a stream");
}

std::size_t Dumbpipe::write(base::ByteView data, node::Last last) {
    parts_.port.touch();
    return parts_.connections.write(ref_.connection, ref_.stream, data, last == node::Last::yes).value_or(0);
}

void Dumbpipe::consume(std::size_t bytes) {
    parts_.port.touch();
    parts_.connections.consume(ref_.connection, ref_.stream, bytes);
}

quic::SendState Dumbpipe::send_state() const {
    return parts_.connections.send_state(ref_.connection, ref_.stream);
}

void Dumbpipe::close(TunnelReset code) {
    const std::uint64_t number = reader_.is_over() ? 0 : static_cast<std::uint64_t>(code);
    parts_.connections.reset_stream(ref_.connection, ref_.stream, number);
    parts_.connections.stop_sending(ref_.connection, ref_.stream, number);
    consume(SIZE_MAX);  // The peer cannot open a replacement stream until this one is consumed.
    if (origin_ == quic::Origin::outgoing) parts_.connections.close(ref_.connection, number, "", parts_.view.now());
}

}  // namespace grapevine::services::forward
