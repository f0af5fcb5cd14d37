// Tests how a node handles complete, truncated, traced and unknown frames.

#include <algorithm>
#include <string>
#include <utility>

#include "base/wire/frame_splitter.hpp"
#include "kernel/transport/session_types.hpp"
#include "services/fabric/wire/resolve.hpp"
#include "tools/battery/battery.hpp"

namespace grapevine::apps {

namespace {

constexpr std::uint8_t kUnknownTag = 0x42;
constexpr std::size_t kLargeMax = 1U << 20U;  // Largest size of a test message that exceeds one frame.

base::TraceContext some_trace(base::Rng& rng) {
    base::TraceContext context;
    rng.fill(context.trace.bytes);
    rng.fill(context.span.bytes);
    context.sampled = true;
    context.sent_unix_ns = 1;
    return context;
}

base::Status check_echo(Visitor& visitor, const Place& place, base::Bytes payload) {
    const wire::MeshFrame frame = wire::Echo{std::move(payload)};
    const auto answer = visitor.ask(frame);
    if (!answer) return tl::unexpected(answer.error());
    return *answer == frame ? base::Status{} : base::invalid(place.name + ": an echo came back changed");
}

base::Status check_question(Visitor& visitor, const Place& place) {
    const auto answer = visitor.ask(wire::frame_of(wire::Resolve{place.name, 1}));
    if (!answer) return tl::unexpected(answer.error());
    const auto* frame = wire::service_frame(*answer, wire::kResolvedKind);
    const auto resolved = frame != nullptr ? wire::decode_resolved(*frame) : base::invalid("");
    if (!resolved) return base::invalid(place.name + ": answered a query with the wrong frame");
    if (resolved->code != wire::ResolveCode::found || resolved->digests.size() != 1)
        return base::fail(place.name + ": cannot resolve its own name: " + std::string(wire::name(resolved->code)));
    return {};
}

base::Status check_outcome(const Place& place, const base::Result<wire::Outcome>& outcome, const base::Bytes& reply) {
    if (!outcome) return tl::unexpected(outcome.error());
    if (outcome->code != wire::OutcomeCode::acknowledged)
        return base::fail(place.name + ": took no message: " + std::string(wire::name(outcome->code)));
    return outcome->payload == reply ? base::Status{} : base::invalid(place.name + ": a reply came back changed");
}

wire::Deliver message_to(const Place& place, wire::MessageKind kind, base::Bytes payload) {
    wire::Deliver message;
    message.kind = kind;
    message.name = place.name;
    message.payload = std::move(payload);
    return message;
}

base::Status check_frames(Ground& ground, const Place& place) {
    const auto visitor = ground.visit(place);
    if (!visitor) return tl::unexpected(visitor.error());
    base::Status done = (*visitor)->check();
    for (const std::size_t size : {std::size_t{0}, std::size_t{1}, wire::kEchoMax / 2, wire::kEchoMax})
        if (done) done = check_echo(**visitor, place, ground.random_bytes(size, size));
    if (done) done = check_question(**visitor, place);
    if (!done) return done;
    const base::Bytes request = ground.random_bytes(1, wire::kDeliverPayloadMax);
    done = check_outcome(place, (*visitor)->deliver(message_to(place, wire::MessageKind::request, request)), request);
    if (!done) return done;
    const base::Bytes large = ground.random_bytes(wire::kDeliverPayloadMax + 1, kLargeMax);
    return check_outcome(place, (*visitor)->deliver_large(message_to(place, wire::MessageKind::send, large)), {});
}

// Sends part of a frame and ends the stream. Checks that the node does not answer it.
base::Status check_cut(Visitor& visitor, const Place& place, base::ByteView part) {
    const auto stream = visitor.open(part, node::Last::yes);
    if (!stream) return tl::unexpected(stream.error());
    auto over = visitor.wait([&] { return visitor.heard(*stream).is_over(); });
    const bool is_answered = !visitor.heard(*stream).bytes.empty();
    visitor.forget(*stream);
    if (!over) return over;
    return is_answered ? base::invalid(place.name + ": answered " + std::to_string(part.size()) + " bytes of a frame")
                       : base::Status{};
}

base::Status check_cuts(Ground& ground, const Place& place, std::size_t& cuts) {
    const auto visitor = ground.visit(place);
    if (!visitor) return tl::unexpected(visitor.error());
    wire::Ping ping{ground.rng().next()};
    ping.context = some_trace(ground.rng());
    const base::Bytes frame = wire::encode(ping);
    // This frame is never completed. It must not block the other streams.
    if (const auto half = (*visitor)->open(base::ByteView(frame).first(frame.size() / 2), node::Last::no); !half)
        return tl::unexpected(half.error());
    for (std::size_t size = 1; size < frame.size(); ++size, ++cuts)
        if (const auto cut = check_cut(**visitor, place, base::ByteView(frame).first(size)); !cut) return cut;
    return (*visitor)->check();
}

// Returns false if the node records no traces.
base::Result<bool> continues_trace(Ground& ground, const Place& place) {
    const auto visitor = ground.visit(place);
    if (!visitor) return tl::unexpected(visitor.error());
    wire::Ping ping{ground.rng().next()};
    ping.context = some_trace(ground.rng());
    const auto answer = (*visitor)->ask(ping);
    if (!answer) return tl::unexpected(answer.error());
    const auto* pong = std::get_if<wire::Pong>(&*answer);
    if (pong == nullptr || pong->nonce != ping.nonce) return base::invalid(place.name + ": answered a ping wrongly");
    const base::TraceContext& span = pong->context;
    if (!span.is_valid()) return false;
    if (span.trace != ping.context.trace || !span.sampled)
        return base::invalid(place.name + ": answered in another trace");
    if (span.span == ping.context.span) return base::invalid(place.name + ": answered without a span of its own");
    return true;
}

base::Status check_unknown(Ground& ground, const Place& place) {
    const auto visitor = ground.visit(place);
    if (!visitor) return tl::unexpected(visitor.error());
    base::Bytes frame = wire::encode(wire::Ping{ground.rng().next()});
    frame.front() = kUnknownTag;  // The rest of the frame is valid.
    const auto stream = (*visitor)->open(frame, node::Last::no);
    if (!stream) return tl::unexpected(stream.error());
    const Visitor::Heard& heard = (*visitor)->heard(*stream);
    if (const auto over = (*visitor)->wait([&] { return heard.is_over() || !heard.bytes.empty(); }); !over) return over;
    if (heard.reset != transport::kCloseRefused)
        return base::invalid(place.name + ": did not refuse a frame of an unknown kind");
    return (*visitor)->check();
}

std::string at_nodes(const Ground& ground) {
    return "at " + std::to_string(ground.places().size()) + " nodes";
}

}  // namespace

Finding framer_roundtrip(Ground& ground) {
    const auto done = ground.at_each([&](const Place& place) { return check_frames(ground, place); });
    return finding(done, ground, "9 exchanges " + at_nodes(ground));
}

Finding framer_truncation(Ground& ground) {
    std::size_t cuts = 0;
    const auto done = ground.at_each([&](const Place& place) { return check_cuts(ground, place, cuts); });
    return finding(done, ground, std::to_string(cuts) + " cuts " + at_nodes(ground));
}

Finding traced_frame_roundtrip(Ground& ground) {
    std::size_t traced = 0;
    const auto done = ground.at_each([&](const Place& place) {
        const auto continued = continues_trace(ground, place);
        if (!continued) return base::Status(tl::unexpected(continued.error()));
        traced += *continued ? 1U : 0U;
        return base::Status{};
    });
    if (done && traced == 0) return skipped("the nodes record no traces, as under grapevine up --no-collector");
    if (done && traced < ground.places().size()) return failed("only some of the nodes record traces");
    return finding(done, ground, std::to_string(traced) + " traces continued");
}

Finding unknown_tag_refused(Ground& ground) {
    const auto done = ground.at_each([&](const Place& place) { return check_unknown(ground, place); });
    return finding(done, ground, "refused " + at_nodes(ground));
}

}  // namespace grapevine::apps
