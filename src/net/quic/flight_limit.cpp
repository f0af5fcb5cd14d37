#include "net/quic/flight_limit.hpp"

#include <algorithm>

namespace grapevine::quic {

void FlightLimit::on_acknowledged(std::uint64_t bytes, base::Duration rtt) {
    rtt_ = rtt;
    rtt_min_ = std::min(rtt_min_, rtt);
    const std::chrono::duration<double> target = rtt_min_ + kFlightQueueing;
    const double factor = 2 * rtt <= target ? 2 : target / rtt;
    const std::uint64_t waited_for = std::min(bytes, may_grow_);
    may_grow_ -= waited_for;
    const double change = (factor - 1) * static_cast<double>(factor > 1 ? waited_for : bytes);
    bytes_ = static_cast<std::uint64_t>(std::max<double>(kFlightMin, static_cast<double>(bytes_) + change));
    if (bytes_ < kFlightFirst) slow_bytes_ += bytes;
}

void FlightLimit::on_sending(std::uint64_t in_flight, base::TimePoint now) {
    if (in_flight >= kFlightFirst) used_at_ = now;
    if (now - used_at_ > rtt_ + kFlightPause) bytes_ = std::min(bytes_, kFlightFirst);
}

bool FlightLimit::tells_slow() {
    if (bytes_ >= kFlightFirst || slow_bytes_ < tell_at_) return false;
    tell_at_ = 2 * slow_bytes_ + kFlightMin;
    return true;
}

}  // namespace grapevine::quic
