#pragma once

// Pings, echoes and observed addresses: whether a peer answers, how fast, and at which address each side sees the
// other. An *introduction* is an internal ping whose purpose is the exchange of hellos that precedes it.
//
// A ping ends within kPingMax, including the dial. PingDone reports the application's pings, and Introduced the
// introductions. With a recorder, up to kPingSpansMax pings at a time get a span, and their answers measure the peer's
// clock.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/node/service.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/paths/observed_addresses.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/metrics.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::node {

inline constexpr base::Duration kPingMax = std::chrono::seconds(5);
inline constexpr std::size_t kPingSpansMax = 64;

struct PingCounters {
    GRAPEVINE_COUNTERS(pings_answered, echoes_answered);
};

class Pings final : public Service {
public:
    // `recorder` may be null. It and the arguments passed by reference must outlive this object.
    Pings(const base::EndpointId& self, telemetry::Recorder* recorder, Tracer& tracer, base::Rng& rng,
          paths::ObservedAddresses& observed);
    ~Pings() override;

    // Pings a peer. A ping to this node itself is answered at once.
    RequestId ask(const base::EndpointId& peer, base::TimePoint now, Work& work);
    void introduce(const base::EndpointId& peer, base::TimePoint now, Work& work);
    // Returns the open span of a ping that waits for this peer, or null.
    [[nodiscard]] const telemetry::OpenSpan* asking(const base::EndpointId& peer) const;

    [[nodiscard]] std::optional<Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                          base::TimePoint now, Work& work) override;

    void on_peer_up(const Peer& peer, base::TimePoint now, Work& work) override;

    // Round-trip times in milliseconds, with trace exemplars.
    [[nodiscard]] const telemetry::Histogram& rtt_ms() const { return rtt_ms_; }
    [[nodiscard]] const PingCounters& counters() const { return counters_; }

private:
    struct Asked {
        std::optional<RequestId> request;  // Absent if the ping only serves to exchange hellos.
        base::EndpointId peer;
        std::uint64_t nonce = 0;
        base::TimePoint at;
        telemetry::OpenSpan span;
        std::uint64_t sent_unix_ns = 0;  // Set only if the ping is traced.
        std::optional<base::Duration> clock_ahead{};
    };
    using Open = std::map<ExchangeId, Asked>;

    void begin(Asked asked, Work& work);
    void answer(const Peer& from, ExchangeId exchange, const wire::Ping& ping, base::TimePoint now, Work& work);
    void on_pong(const Peer& from, ExchangeId exchange, const wire::Pong& pong, base::TimePoint now, Work& work);
    void read_clock(Asked& asked, const wire::Pong& pong, base::TimePoint now);
    void end(Open::iterator it, std::optional<base::Duration> rtt, std::string_view error, Work& work);

    base::EndpointId self_;
    telemetry::Recorder* recorder_;
    Tracer& tracer_;
    base::Rng& rng_;
    Open open_;
    std::size_t traced_ = 0;
    std::uint64_t last_request_ = 0;
    paths::ObservedAddresses& observed_;
    telemetry::Histogram rtt_ms_;
    PingCounters counters_;
};

}  // namespace grapevine::node
