#pragma once

// Limits the bytes that a connection has in flight by the rate at which the peer acknowledges them.
//
// Congestion control by loss fills every queue on the path. On a slow link that is many seconds, and the probes of all
// other connections wait behind them, so that neighbours declare the sender dead. This limit keeps what one connection
// adds to a queue near half a second. It works beside ngtcp2's congestion window; the smaller of the two counts.
//
// Time is divided into intervals of the shortest round trip and kFlightQueueing. The limit is twice what was
// acknowledged in this interval or in the one before, as BBR has twice the bandwidth-delay product (Cardwell and
// others, 2016). So it doubles with each round trip while the path keeps up. An idle connection begins with
// kFlightFirst, as TCP restarts after an idle time (RFC 5681 section 4.1).

#include <cstdint>

#include "base/time.hpp"

namespace grapevine::quic {

// At 64 kbit/s, this takes a little less than the second that a neighbour waits for the answer to a probe.
inline constexpr std::uint64_t kFlightFirst = 6000;
inline constexpr std::uint64_t kFlightMin = 2400;  // The smallest congestion window (RFC 9002 section 7.2).
inline constexpr base::Duration kFlightQueueing = base::Duration(std::chrono::milliseconds(250));

class FlightLimit {
public:
    // `rtt`: the newest sample. `in_flight`: what is left.
    void on_acknowledged(std::uint64_t bytes, base::Duration rtt, std::uint64_t in_flight, base::TimePoint now);
    // How many bytes may be in flight before no more data is sent.
    [[nodiscard]] std::uint64_t bytes(base::TimePoint now);
    // Data had to wait for that.
    void on_reached() { is_busy_ = true; }

private:
    void advance(base::TimePoint now);

    base::TimePoint since_;
    base::Duration rtt_min_{};        // Zero: there is no sample yet.
    std::uint64_t acknowledged_ = 0;  // In this interval.
    std::uint64_t floor_ = kFlightFirst;
    bool is_busy_ = false;  // The limit was reached, and something has been in flight ever since.
};

}  // namespace grapevine::quic
