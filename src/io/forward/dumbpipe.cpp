#include "io/forward/dumbpipe.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "io/host.hpp"

namespace grapevine::io {
namespace {

constexpr quic::StreamRef kDumbpipeStream{0};  // A client's first bidirectional stream (RFC 9000 section 2.1).

std::string reason_of_close(const quic::CloseReason& reason) {
    if (reason.cause == quic::CloseCause::idle_timeout) return "the dumbpipe was silent for too long";
    if (reason.cause == quic::CloseCause::endpoint_shutdown) return "this node has left the mesh";
    if (reason.cause != quic::CloseCause::application_remote)
        return "the connection with the dumbpipe has failed: " + std::string(quic::name(reason.cause));
    return "closed at the other end" + (reason.text.empty() ? "" : ": " + base::printable(reason.text, 200));
}

}  // namespace

void speak_dumbpipe(HostConfig& config) {
    config.dumbpipe = true;
    config.stack.quic.alpns.emplace_back(kDumbpipeAlpn);
    config.stack.quic.limits.connections_per_peer_max += kDumbpipesMax;
    config.stack.mesh->admission.open.emplace_back(kDumbpipeAlpn);
}

bool is_call_of_dumbpipe(const quic::Connected& event) {
    return event.origin == quic::Origin::incoming && event.alpn == kDumbpipeAlpn;
}

base::Result<std::optional<stack::ByteStreamEvent>> DumbpipeReader::read(quic::Event& event) {
    if (is_over_) return std::nullopt;
    if (auto* data = std::get_if<quic::StreamData>(&event)) return read_data(*data);
    if (std::holds_alternative<quic::StreamWritable>(event)) return stack::StreamRoom{};
    if (const auto* opened = std::get_if<quic::StreamOpened>(&event); opened && opened->stream != kDumbpipeStream)
        return base::fail("the peer has opened a second stream, which a dumbpipe does not");
    if (std::holds_alternative<quic::StreamReset>(event) || std::holds_alternative<quic::StreamStopped>(event))
        return base::fail("reset at the other end");
    // A dumbpipe that has read our last byte may close the connection without acknowledging it.
    const auto* closed = std::get_if<quic::Closed>(&event);
    const bool is_goodbye =
        closed && closed->reason.cause == quic::CloseCause::application_remote && closed->reason.code == 0;
    is_over_ = has_finished_ && has_peer_finished_ && (is_goodbye || std::holds_alternative<quic::StreamClosed>(event));
    if (is_over_) return stack::StreamOver{};
    if (closed != nullptr) return base::fail(reason_of_close(closed->reason));
    return std::nullopt;
}

base::Result<std::optional<stack::ByteStreamEvent>> DumbpipeReader::read_data(quic::StreamData& data) {
    const std::string_view greeting = base::as_text(data.data).substr(0, expected_.size());
    if (!expected_.starts_with(greeting) || (data.fin && greeting != expected_))
        return base::fail("the peer has not begun with dumbpipe's greeting");
    expected_.remove_prefix(greeting.size());
    data.data.erase(data.data.begin(), data.data.begin() + std::ssize(greeting));
    has_peer_finished_ = data.fin;
    if (data.data.empty() && !data.fin) return std::nullopt;
    return stack::StreamBytes{{}, std::move(data.data), data.fin};
}

base::Status Dumbpipe::greet() {
    const auto stream = host_.stack().open_stream(connection_, quic::Direction::bidirectional);
    if (stream && write(base::as_bytes(kDumbpipeGreeting), node::Last::no) == kDumbpipeGreeting.size()) return {};
    return base::fail("the peer takes no stream");
}

std::size_t Dumbpipe::write(base::ByteView data, node::Last last) {
    host_.touch();
    const auto taken = host_.stack().write(connection_, kDumbpipeStream, data, last == node::Last::yes);
    if (last == node::Last::yes && taken == data.size()) reader_.on_finished();
    return taken.value_or(0);
}

void Dumbpipe::consume(std::size_t bytes) {
    host_.touch();
    host_.stack().consume(connection_, kDumbpipeStream, bytes);
}

quic::SendState Dumbpipe::send_state() const {
    return host_.stack().send_state(connection_, kDumbpipeStream);
}

void Dumbpipe::close(TunnelReset code, std::string_view reason) {
    host_.touch();
    host_.stack().close(connection_, reader_.is_over() ? 0 : static_cast<std::uint64_t>(code), reason, host_.now());
}

}  // namespace grapevine::io
