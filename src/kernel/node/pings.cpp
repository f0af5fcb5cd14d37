#include "kernel/node/pings.hpp"

#include <string>
#include <utility>

#include "base/overloaded.hpp"
#include "net/paths/relay_addrs.hpp"
#include "telemetry/catalogue.hpp"

namespace grapevine::node {

namespace spans = telemetry::spans;
using base::Overloaded;
using telemetry::OpenSpan;

namespace {

constexpr double kRttBounds[] = {0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000};

}  // namespace

Pings::Pings(const base::EndpointId& self, telemetry::Recorder* recorder, Tracer& tracer, base::Rng& rng,
             paths::ObservedAddresses& observed)
    : self_(self), recorder_(recorder), tracer_(tracer), rng_(rng), observed_(observed), rtt_ms_(kRttBounds) {}

Pings::~Pings() {
    for (auto& [exchange, asked] : open_) {
        if (!asked.span) continue;
        asked.span.fail("the node is gone");
        recorder_->end(std::move(asked.span));
    }
}

RequestId Pings::ask(const base::EndpointId& peer, base::TimePoint now, Work& work) {
    const RequestId request{++last_request_};
    if (peer == self_) {
        work.tell(PingDone{request, peer, base::Duration{}, {}});
        return request;
    }
    Asked asked{request, peer, rng_.next(), now, {}, 0};
    if (recorder_ != nullptr && recorder_->wants(spans::kPing) && traced_ < kPingSpansMax) {
        ++traced_;
        asked.span = recorder_->begin(spans::kPing);
        tracer_.describe(asked.span, peer);
    }
    begin(std::move(asked), work);
    return request;
}

void Pings::introduce(const base::EndpointId& peer, base::TimePoint now, Work& work) {
    begin({{}, peer, wire::kGreetingNonce, now, {}, 0}, work);
}

void Pings::begin(Asked asked, Work& work) {
    const ExchangeId exchange = work.next_exchange();
    wire::Ping ping{asked.nonce};
    if (asked.span.context().is_valid()) {
        ping.context = recorder_->outgoing(asked.span);
        asked.sent_unix_ns = ping.context.sent_unix_ns;
    }
    BeginExchange begin{exchange, asked.peer, ping};
    begin.by = asked.at + kPingMax;
    open_.emplace(exchange, std::move(asked));
    work.tell(std::move(begin));
}

const OpenSpan* Pings::asking(const base::EndpointId& peer) const {
    for (const auto& [exchange, asked] : open_)
        if (asked.peer == peer && asked.span.context().is_valid()) return &asked.span;
    return nullptr;
}

std::optional<Terms> Pings::terms(const wire::MeshFrame& frame) const {
    return std::visit(Overloaded{[](const wire::Ping&) { return std::optional(Terms{FrameClass::probe}); },
                                 [](const wire::Echo&) { return std::optional(Terms{FrameClass::probe}); },
                                 [](const wire::ObservedAddress&) { return std::optional(Terms{FrameClass::probe}); },
                                 [](const wire::Pong&) { return std::optional(Terms{}); },
                                 [](const auto&) { return std::optional<Terms>(); }},
                      frame);
}

void Pings::on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now, Work& work) {
    if (const auto* ping = std::get_if<wire::Ping>(&frame)) return answer(from, exchange, *ping, now, work);
    if (const auto* pong = std::get_if<wire::Pong>(&frame)) return on_pong(from, exchange, *pong, now, work);
    if (const auto* observed = std::get_if<wire::ObservedAddress>(&frame)) {
        observed_.observe(from.id, observed->address);
        work.post(AddressObserved{}, {});
        return work.tell(EndExchange{exchange});
    }
    ++counters_.echoes_answered;
    work.tell(SendFrame{exchange, std::move(frame)});
}

void Pings::on_peer_up(const Peer& peer, base::TimePoint, Work& work) {
    if (peer.remote.port == 0 || paths::is_relayed(peer.remote)) return;
    work.tell(BeginExchange{work.next_exchange(), peer.id, wire::ObservedAddress{peer.remote}, Last::yes,
                            SessionChoice::existing});
}

// Timestamps are added only to the answer to a traced ping.
void Pings::answer(const Peer& from, ExchangeId exchange, const wire::Ping& ping, base::TimePoint now, Work& work) {
    ++counters_.pings_answered;
    wire::Pong pong{ping.nonce};
    if (recorder_ != nullptr) {
        const std::uint64_t came_unix_ns = recorder_->unix_ns();
        const auto offset = tracer_.offset_of(from.id, ping.context, now, from.rtt);
        OpenSpan span = recorder_->begin_remote(spans::kPingAnswered, ping.context, offset, came_unix_ns);
        tracer_.describe(span, from.id);
        if (span.context().is_valid()) pong.context = recorder_->outgoing(span);
        if (ping.context.is_valid()) pong.times = wire::AnswerTimes{came_unix_ns, recorder_->unix_ns()};
        recorder_->end(std::move(span));
    }
    work.tell(SendFrame{exchange, pong});
}

void Pings::on_pong(const Peer&, ExchangeId exchange, const wire::Pong& pong, base::TimePoint now, Work& work) {
    const auto it = open_.find(exchange);
    if (it == open_.end() || it->second.nonce != pong.nonce)
        return work.tell(EndExchange{exchange, EndCause::violated, "an unsolicited pong"});
    it->second.span.link(pong.context);
    read_clock(it->second, pong, now);
    end(it, now - it->second.at, {}, work);
}

void Pings::read_clock(Asked& asked, const wire::Pong& pong, base::TimePoint now) {
    if (!pong.times || asked.sent_unix_ns == 0) return;
    auto& clocks = tracer_.clocks();
    clocks.on_round_trip(asked.peer, asked.sent_unix_ns, pong.times->received_unix_ns, pong.times->sent_unix_ns,
                         recorder_->unix_ns(), now);
    const auto offset = clocks.estimate(asked.peer, now);
    if (!offset) return;
    asked.clock_ahead = std::chrono::nanoseconds(offset->offset_ns);
    asked.span.set("clock.offset_ms", static_cast<double>(offset->offset_ns) / 1e6);
    asked.span.set("clock.error_ms", static_cast<double>(offset->error_ns) / 1e6);
}

void Pings::on_exchange_over(const base::EndpointId&, ExchangeId exchange, std::string_view error, base::TimePoint,
                             Work& work) {
    const auto it = open_.find(exchange);
    if (it != open_.end()) end(it, {}, error.empty() ? "the peer ended the stream" : error, work);
}

void Pings::end(Open::iterator it, std::optional<base::Duration> rtt, std::string_view error, Work& work) {
    Asked asked = std::move(it->second);
    open_.erase(it);
    if (!asked.request) return work.post(Introduced{asked.peer, std::string(error)}, {});
    const base::TraceContext context = asked.span.context();
    if (rtt) {
        const double ms = std::chrono::duration<double, std::milli>(*rtt).count();
        rtt_ms_.record(ms, context, context.is_valid() ? recorder_->unix_ns() : 0);
        asked.span.set("rtt_ms", ms);
    } else {
        asked.span.fail(error);
    }
    if (context.is_valid()) {
        --traced_;
        recorder_->end(std::move(asked.span));
    }
    work.tell(PingDone{*asked.request, asked.peer, rtt, std::string(error), asked.clock_ahead});
}

}  // namespace grapevine::node
