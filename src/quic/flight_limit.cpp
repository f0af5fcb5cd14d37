#include "quic/flight_limit.hpp"

#include <algorithm>

namespace grapevine::quic {

void FlightLimit::on_acknowledged(std::uint64_t bytes, base::Duration rtt, std::uint64_t in_flight,
                                  base::TimePoint now) {
    if (rtt_min_ == base::Duration{} || rtt < rtt_min_) rtt_min_ = rtt;
    advance(now);
    acknowledged_ += bytes;
    if (in_flight == 0) is_busy_ = false;
}

std::uint64_t FlightLimit::bytes(base::TimePoint now) {
    advance(now);
    return std::max(floor_, 2 * acknowledged_);
}

void FlightLimit::advance(base::TimePoint now) {
    const base::Duration interval = rtt_min_ + kFlightQueueing;
    if (now - since_ < interval) return;
    const std::uint64_t lately = now - since_ < 2 * interval ? acknowledged_ : 0;
    floor_ = std::max(is_busy_ ? kFlightMin : kFlightFirst, 2 * lately);
    acknowledged_ = 0;
    since_ = now;
}

}  // namespace grapevine::quic
