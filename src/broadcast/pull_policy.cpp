#include "broadcast/pull_policy.hpp"

#include <algorithm>

namespace grapevine::broadcast {

namespace {

constexpr std::uint32_t kSamplesMin = 4;
constexpr std::uint32_t kSamplesToBegin = 8;
constexpr std::uint32_t kSamplesMax = 16;  // From then on the average is a moving one.
constexpr double kHopsMax = 32.0;  // A larger count is taken for this, so that one lie moves the average little.
constexpr double kHopsToFollow = 5.0;
constexpr base::Duration kWaitPerHop = std::chrono::milliseconds(45);
constexpr double kWaitHopsMax = 4.0;

}  // namespace

void PullPolicy::on_first_copy(const base::EndpointId& from, wire::Round round) {
    const bool is_same_way = from == last_from_ && round == last_round_;
    same_way_ = is_same_way ? std::min(same_way_ + 1, kSameWayEnd) : 0;
    other_way_ = is_same_way ? 0 : std::min(other_way_ + 1, kSamplesMin);
    last_from_ = from;
    last_round_ = round;
    samples_ = std::min(samples_ + 1, kSamplesMax);
    hops_ += (std::min<double>(round.value, kHopsMax) - hops_) / samples_;
    decide();
}

void PullPolicy::on_neighbor_began() {
    is_invited_ = !pulls_;
    decide();
}

void PullPolicy::decide() {
    if (pulls_ ? !ends() : !begins()) return;
    pulls_ = !pulls_;
    samples_ = 0;
    is_invited_ = false;
}

bool PullPolicy::begins() const {
    if (!config_.is_allowed || samples_ < kSamplesMin) return false;
    if (is_invited_ && same_way_ <= 1 && hops_ >= kHopsToFollow) return true;
    return other_way_ == kSamplesMin && samples_ >= kSamplesToBegin && hops_ >= config_.hops_begin;
}

bool PullPolicy::ends() const {
    return same_way_ == kSameWayEnd || (samples_ == kSamplesMax && hops_ < kHopsEnd);
}

bool PullPolicy::floods(wire::Round round) const {
    return pulls_ && samples_ >= kSamplesMin && round.value + kPullHops <= hops_;
}

base::Duration PullPolicy::wait_for_nearer(wire::Round round) const {
    const double excess = samples_ >= kSamplesMin ? std::clamp(round.value - hops_ - 1.0, 0.0, kWaitHopsMax) : 0.0;
    return std::chrono::duration_cast<base::Duration>(kWaitPerHop * excess);
}

}  // namespace grapevine::broadcast
