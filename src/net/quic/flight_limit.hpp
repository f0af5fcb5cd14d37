#pragma once

// Limits the bytes that a connection has in flight by the delay that they cause.
//
// Congestion control by loss fills every queue on the path. On a slow link that is many seconds, and the probes of all
// other connections wait behind them, so that neighbours declare the sender dead. This limit keeps the queue near
// kFlightQueueing. It works beside ngtcp2's congestion window; the smaller of the two counts.
//
// The target is the shortest round trip plus kFlightQueueing. In each round trip the limit is multiplied by the target
// divided by the measured round trip, and at most doubled, as in FAST TCP (Wei and others, 2006). No rate is measured,
// so acknowledgements that come in bursts, as they do through a relay, do not mislead it. It grows only while data has
// to wait for it. After a pause it begins again, as TCP does (RFC 5681 section 4.1): the link may be slower by now.

#include <cstdint>

#include "base/time.hpp"

namespace grapevine::quic {

// The initial limit, in bytes. At 64 kbit/s this drains just within the second that a neighbour allows a probe.
inline constexpr std::uint64_t kFlightFirst = 6000;
inline constexpr std::uint64_t kFlightMin = 2400;  // The smallest congestion window (RFC 9002 section 7.2).
inline constexpr base::Duration kFlightQueueing = base::Duration(std::chrono::milliseconds(400));
// Cap on the minimum RTT: that of a geostationary satellite link. A longer one is assumed to come from a standing
// queue. Without this cap, the connection would keep that queue full, and never see a shorter RTT.
inline constexpr base::Duration kFlightRttMax = base::Duration(std::chrono::milliseconds(700));
// The limit is reset after an idle time of this plus one RTT. The value is Linux TCP's minimum retransmission timeout.
inline constexpr base::Duration kFlightPause = base::Duration(std::chrono::milliseconds(200));

class FlightLimit {
public:
    // `rtt`: the newest sample.
    void on_acknowledged(std::uint64_t bytes, base::Duration rtt);
    // Before more data is sent.
    void on_sending(std::uint64_t in_flight, base::TimePoint now);
    // Returns the limit on bytes in flight. At the limit, no more data is sent.
    [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
    // Whether to report now that the path is slow, meaning that it carries less than kFlightFirst in the target time.
    // Each report causes a few probes, so this is true only the first time, and whenever the bytes sent have doubled.
    [[nodiscard]] bool tells_slow();
    // Called when the limit has blocked data.
    void on_reached() { may_grow_ = bytes_; }

private:
    base::TimePoint used_at_;  // When at least kFlightFirst bytes were last in flight.
    base::Duration rtt_{};
    base::Duration rtt_min_ = kFlightRttMax;
    std::uint64_t bytes_ = kFlightFirst;
    std::uint64_t may_grow_ = 0;    // Unacknowledged part of what was in flight when the limit last blocked.
    std::uint64_t slow_bytes_ = 0;  // Acknowledged while the path was slow.
    std::uint64_t tell_at_ = 0;     // The value of slow_bytes_ at which to report next.
};

}  // namespace grapevine::quic
