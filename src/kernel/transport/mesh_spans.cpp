#include "kernel/transport/mesh_spans.hpp"

namespace grapevine::transport {

namespace spans = telemetry::spans;
using telemetry::OpenSpan;

std::optional<telemetry::ClockOffset> MeshSpans::offset_of(quic::ConnectionRef connection, const base::EndpointId& peer,
                                                           const base::TraceContext& context, base::TimePoint now) {
    const auto stats = endpoint_.stats(connection);
    if (context.is_valid() && context.sent_unix_ns != 0 && stats)
        node_.tracer().clocks().on_message(peer, context.sent_unix_ns, recorder_->unix_ns(), stats->smoothed_rtt, now);
    return node_.tracer().clocks().estimate(peer, now);
}

wire::Hello MeshSpans::hello(const wire::Hello& own, quic::ConnectionRef connection) const {
    wire::Hello hello = own;
    if (recorder_ != nullptr) hello.context = connections_.outgoing(connection);
    return hello;
}

OpenSpan MeshSpans::hello_came(quic::ConnectionRef connection, const base::EndpointId& peer, const wire::Hello& hello,
                               std::uint64_t ours_sent_unix_ns, base::TimePoint now) {
    if (recorder_ == nullptr) return {};
    came_unix_ns_ = recorder_->unix_ns();
    if (hello.times && ours_sent_unix_ns != 0)
        node_.tracer().clocks().on_round_trip(peer, ours_sent_unix_ns, hello.times->received_unix_ns,
                                              hello.times->sent_unix_ns, came_unix_ns_, now);
    // A reply's context is a child of ours and so carries times on our clock. It says nothing about the peer's offset.
    const auto offset = offset_of(connection, peer, hello.times ? base::TraceContext{} : hello.context, now);
    OpenSpan span = recorder_->begin_remote(spans::kHelloReceived, hello.context, offset, came_unix_ns_);
    if (span) span.set("peer_id", peer.hex()).set("peer_mesh_id", hello.mesh).set("peer_node_type", hello.type);
    return span;
}

wire::Hello MeshSpans::hello_back(const wire::Hello& own, const wire::Hello& theirs, const OpenSpan& span) const {
    wire::Hello hello = own;
    if (span.context().is_valid()) hello.context = recorder_->outgoing(span);
    // Timestamps are added only to the answer to a traced hello.
    if (recorder_ != nullptr && theirs.context.is_valid())
        hello.times = wire::AnswerTimes{came_unix_ns_, recorder_->unix_ns()};
    return hello;
}

}  // namespace grapevine::transport
