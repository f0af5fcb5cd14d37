#include "kernel/node/tracer.hpp"

#include <algorithm>

namespace grapevine::node {

namespace spans = telemetry::spans;
using telemetry::OpenSpan;

namespace {

double milliseconds(base::Duration duration) {
    return std::chrono::duration<double, std::milli>(duration).count();
}

}  // namespace

Tracer::Tracer(telemetry::Recorder* recorder, const base::EndpointId& self, LabelOf label_of, RttOf rtt_of)
    : recorder_(recorder), self_(self), label_of_(std::move(label_of)), rtt_of_(std::move(rtt_of)) {}

Tracer::~Tracer() {
    end_all("the node is gone");
}

Tracer::Moment::Moment(Tracer& tracer) {
    const bool wanted = tracer.wants(spans::kSuspected) || tracer.wants(spans::kNeighborDown);
    if (!wanted || tracer.moment_ != 0) return;
    tracer_ = &tracer;
    tracer.moment_ = tracer.recorder_->unix_ns();
}

Tracer::Moment::~Moment() {
    if (tracer_ != nullptr) tracer_->moment_ = 0;
}

void Tracer::release(std::uint64_t frame) {
    const auto it = frames_.find(frame);
    if (--it->second.uses > 0) return;
    auto over = frames_.extract(it);
    recorder_->end(std::move(over.mapped().span));
    if (over.mapped().joined) end_join(*over.mapped().joined, {});
}

const OpenSpan* Tracer::current() const {
    return current_ ? &frames_.at(current_.frame()).span : within_;
}

OpenSpan Tracer::begin(const telemetry::SpanSpec& spec) {
    const OpenSpan* parent = current();
    return parent != nullptr ? recorder_->begin(spec, *parent, moment_) : recorder_->begin_at(spec, moment_);
}

OpenSpan Tracer::begin_root(const telemetry::SpanSpec& spec) {
    OpenSpan span = recorder_->begin_at(spec, moment_);
    if (const OpenSpan* cause = current()) span.link(cause->context());
    return span;
}

OpenSpan Tracer::event(const telemetry::SpanSpec& spec, const base::EndpointId& peer) {
    OpenSpan span = begin(spec);
    describe(span, peer);
    return span;
}

Tracer::Cause Tracer::begin(OpenSpan span, bool remote, Cause parent) {
    Frame& frame = frames_[++last_frame_];
    frame.parent = std::move(parent);
    frame.span = std::move(span);
    frame.remote = remote;
    return {*this, last_frame_};
}

void Tracer::describe(OpenSpan& span, const base::EndpointId& peer) const {
    if (!span) return;
    span.set("peer_id", peer.hex());
    const Label label = label_of_(peer);
    if (!label.name.empty()) span.set("peer_name", label.name);
    if (!label.type.empty()) span.set("peer_node_type", label.type);
}

Tracer::Step Tracer::subscribing(const base::SwarmId& swarm, std::string_view mesh) {
    if (!wants(spans::kSubscribed)) return Step();
    OpenSpan span = begin(spans::kSubscribed);
    if (span) span.set("topic_id", swarm.hex());
    if (!mesh.empty()) span.set("mesh_id", mesh);
    return push(std::move(span));
}

void Tracer::join_asked(const base::SwarmId& swarm, const base::EndpointId& via, base::TimePoint) {
    if (!wants(spans::kJoined)) return;
    auto it = joins_.find(swarm);
    if (it == joins_.end()) {
        if (joins_.size() >= kOpenMax) return;
        it = joins_.try_emplace(swarm).first;
        it->second.span = begin_root(spans::kJoined);
        if (it->second.span) it->second.span.set("topic_id", swarm.hex());
    }
    ++it->second.attempts;
    it->second.via = via;
}

const OpenSpan* Tracer::joining(const base::EndpointId& peer) const {
    for (const auto& [swarm, join] : joins_)
        if (join.via == peer) return &join.span;
    return nullptr;
}

void Tracer::join_over(const base::SwarmId& swarm, std::string_view error) {
    if (!joins_.empty()) end_join(swarm, error);
}

void Tracer::end_join(const base::SwarmId& swarm, std::string_view error) {
    const auto it = joins_.find(swarm);
    if (it == joins_.end()) return;
    it->second.span.set("attempts", it->second.attempts);
    if (!error.empty()) it->second.span.fail(error);
    recorder_->end(std::move(it->second.span));
    joins_.erase(it);
}

Tracer::Step Tracer::neighbor_up(const base::SwarmId& swarm, const base::EndpointId& peer) {
    if (!wants(spans::kNeighborUp)) {
        join_over(swarm, {});
        return Step();
    }
    const auto join = joins_.find(swarm);
    const bool joins = join != joins_.end();
    OpenSpan span = joins ? recorder_->begin(spans::kNeighborUp, join->second.span) : begin(spans::kNeighborUp);
    if (joins) describe(join->second.span, peer);
    describe(span, peer);
    if (span) span.set("topic_id", swarm.hex());
    Cause up = begin(std::move(span), !joins && is_remote(), current_);
    if (joins) frame(up).joined = swarm;
    return Step(*this, std::move(up));
}

Tracer::Step Tracer::neighbor_down(const base::SwarmId& swarm, const base::EndpointId& peer,
                                   membership::DownReason reason) {
    if (!wants(spans::kNeighborDown)) return Step();
    OpenSpan span = event(spans::kNeighborDown, peer);
    if (span) span.set("topic_id", swarm.hex()).set("reason", name(reason));
    return push(std::move(span));
}

void Tracer::seed_waits(const base::EndpointId& seed, std::uint32_t attempt, base::Duration delay,
                        std::string_view reason) {
    if (!wants(spans::kSeedRetry)) return;
    auto it = seeds_.find(seed);
    if (it == seeds_.end()) {
        if (seeds_.size() >= kOpenMax) return;
        it = seeds_.try_emplace(seed).first;
    }
    end_seed(it->second, reason);
    it->second.attempt = attempt;
    it->second.delay = delay;
    it->second.reason = reason;
}

void Tracer::seed_tried(const base::EndpointId& seed) {
    const auto it = seeds_.find(seed);
    if (it == seeds_.end() || !wants(spans::kSeedRetry)) return;
    end_seed(it->second, "superseded by a retry");
    it->second.span = begin_root(spans::kSeedRetry);
    describe(it->second.span, seed);
    it->second.span.set("attempt", static_cast<std::int64_t>(it->second.attempt));
    it->second.span.set("delay_ms", milliseconds(it->second.delay)).set("reason", it->second.reason);
}

void Tracer::seed_live(const base::EndpointId& seed) {
    const auto it = seeds_.find(seed);
    if (it == seeds_.end()) return;
    end_seed(it->second, {});
    seeds_.erase(it);
}

void Tracer::end_seed(Seed& seed, std::string_view error) {
    if (!error.empty()) seed.span.fail(error);
    recorder_->end(std::move(seed.span));
}

base::TraceContext Tracer::sync_opened(ExchangeId exchange, const base::EndpointId& peer, std::uint32_t attempt) {
    if (!wants(spans::kDirectorySync) || exchanges_.size() >= kOpenMax) return {};
    OpenSpan span = begin_root(spans::kDirectorySync);
    describe(span, peer);
    span.set("attempt", static_cast<std::int64_t>(attempt));
    const base::TraceContext context = recorder_->outgoing(span);
    exchanges_.try_emplace(exchange, begin(std::move(span), false, {}));
    return context;
}

void Tracer::sync_served(ExchangeId exchange, const base::EndpointId& peer, const wire::SyncTurn& first,
                         base::TimePoint now) {
    if (!wants(spans::kDirectorySyncServed) || exchanges_.size() >= kOpenMax || exchanges_.contains(exchange)) return;
    const auto offset = offset_of(peer, first.context, now);
    OpenSpan span = recorder_->begin_remote(spans::kDirectorySyncServed, first.context, offset, moment_);
    describe(span, peer);
    exchanges_.try_emplace(exchange, begin(std::move(span), true, {}));
}

Tracer::Step Tracer::sync_turn(ExchangeId exchange) {
    const auto it = exchanges_.find(exchange);
    return it == exchanges_.end() ? Step() : Step(*this, it->second);
}

void Tracer::sync_over(ExchangeId exchange, const directory::SyncTally& tally, directory::Source source,
                       std::string_view error) {
    const auto it = exchanges_.find(exchange);
    if (it == exchanges_.end()) return;
    OpenSpan& span = frame(it->second).span;
    span.set("turns", static_cast<std::int64_t>(tally.turns));
    span.set("signed_messages_sent", static_cast<std::int64_t>(tally.signed_messages_sent));
    span.set("signed_messages_received", static_cast<std::int64_t>(tally.signed_messages_received));
    span.set("contested", static_cast<std::int64_t>(tally.contested));
    span.set("newcomer", source == directory::Source::bootstrap);
    if (!error.empty()) span.fail(error);
    exchanges_.erase(it);
}

std::optional<telemetry::ClockOffset> Tracer::offset_of(const base::EndpointId& peer, const base::TraceContext& context,
                                                        base::TimePoint now, std::optional<base::Duration> rtt) {
    if (recorder_ == nullptr) return std::nullopt;
    if (context.is_valid() && context.sent_unix_ns != 0 && (rtt || rtt_of_))
        clocks_.on_message(peer, context.sent_unix_ns, moment_ != 0 ? moment_ : recorder_->unix_ns(),
                           rtt ? rtt : rtt_of_(peer), now);
    return clocks_.estimate(peer, now);
}

void Tracer::end_all(std::string_view why) {
    if (recorder_ == nullptr) return;
    while (!joins_.empty())
        end_join(base::SwarmId(joins_.begin()->first), why);
    for (auto& [id, seed] : seeds_)
        end_seed(seed, why);
    seeds_.clear();
    while (!exchanges_.empty())
        sync_over(ExchangeId(exchanges_.begin()->first), {}, directory::Source::gossip, why);
    for (Saying& saying : sayings_) {
        recorder_->end(std::move(saying.producer));
        recorder_->end(std::move(saying.verdict));
    }
    sayings_.clear();
}

}  // namespace grapevine::node
