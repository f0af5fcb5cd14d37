#include "kernel/node/neighbor_refill.hpp"

#include <algorithm>

namespace grapevine::node {

base::TimePoint NeighborRefill::after_wait(base::Now now) {
    return now + now.stretch(rng_.between(wait_ / 2, wait_ * 3 / 2));
}

void NeighborRefill::restart(std::size_t neighbors, std::size_t members, base::Now now) {
    if ((neighbors == 0 && members <= 1) || neighbors >= kNeighborsWanted) return due_.reset();
    const bool is_first_wait = due_ && attempts_ == 0;  // Never postponed, or constant joins would starve it.
    wait_ = std::min(kRefillWaitPerMember * static_cast<std::int64_t>(std::max(members, kNeighborsWanted)),
                     kRefillFirstWaitMax);
    attempts_ = 0;
    if (!is_first_wait) due_ = after_wait(now);
}

std::optional<std::uint32_t> NeighborRefill::take_turn(base::Now now) {
    if (!due_ || now < *due_) return std::nullopt;
    if (now.multiplier > 1) {  // A new link costs a handshake and two digests, which would prolong the overload.
        due_ = after_wait(now);
        return std::nullopt;
    }
    wait_ = std::min(2 * wait_, kRefillWaitMax);
    due_ = after_wait(now);
    return attempts_++;
}

}  // namespace grapevine::node
