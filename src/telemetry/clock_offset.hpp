#pragma once

// Estimates the offset of each peer's clock from ours, with an error bound.
//
// There are two kinds of samples, as in NTP (RFC 5905, section 8):
// - A round trip with the times t1 (we sent), t2 (peer received), t3 (peer sent) and t4 (we received) gives the offset
//   ((t2 - t1) + (t3 - t4)) / 2. Its error is at most half of the delay, (t4 - t1) - (t3 - t2).
// - A message with its send time gives the lower bound sent - received. With the transport's round-trip time, the
//   estimate is sent + rtt / 2 - received, with an error of rtt / 2.
//
// The estimate with the smallest error is kept. Its error grows by kDriftPpm, which is more than the RFC's 15 ppm to
// allow for virtual machines. A round trip that contradicts it replaces it, because a clock was set. Absurd samples,
// such as a negative delay or a time before 2000, are ignored and counted.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::telemetry {

class ClockOffsets {
public:
    static constexpr std::size_t kPeersMax = 256;  // The least recently heard peer is evicted.
    static constexpr std::uint64_t kDriftPpm = 50;

    // All in Unix nanoseconds; t1 and t4 on our clock, t2 and t3 on the peer's. `now` is monotonic.
    void on_round_trip(const base::EndpointId& peer, std::uint64_t t1, std::uint64_t t2, std::uint64_t t3,
                       std::uint64_t t4, base::TimePoint now);
    // Records a one-way message. Pass the transport's `rtt` only if the message came directly from that peer.
    void on_message(const base::EndpointId& peer, std::uint64_t sent, std::uint64_t received,
                    std::optional<base::Duration> rtt, base::TimePoint now);
    void forget(const base::EndpointId& peer);

    [[nodiscard]] std::optional<ClockOffset> estimate(const base::EndpointId& peer, base::TimePoint now) const;
    [[nodiscard]] std::size_t size() const { return peers_.size(); }
    [[nodiscard]] std::uint64_t refused() const { return refused_; }

private:
    struct Known {
        ClockOffset offset;
        base::TimePoint at;
    };
    void consider(const base::EndpointId& peer, ClockOffset offset, base::TimePoint now);
    static std::uint64_t error_at(const Known& known, base::TimePoint now);

    std::map<base::EndpointId, Known> peers_;
    std::uint64_t refused_ = 0;
};

}  // namespace grapevine::telemetry
