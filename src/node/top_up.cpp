#include "node/top_up.hpp"

#include <algorithm>
#include <utility>

#include "base/slowness.hpp"

namespace grapevine::node {

namespace {

// A pause in the joins that counts as their end, and the range of the random time, grow with the mesh.
constexpr base::Duration kJoinPausePerMember = std::chrono::milliseconds(10);
constexpr base::Duration kJoinPauseMax = std::chrono::seconds(2);
constexpr base::Duration kSpreadPerMember = std::chrono::milliseconds(4);
constexpr base::Duration kHurry = std::chrono::seconds(7);  // The soonest that a large mesh is told of a gain.
// Between two requests of rule 4. All nodes ask then, and who asks faster than it is asked ends with too many links.
constexpr base::Duration kPacePerMember = std::chrono::microseconds(700);
constexpr base::Duration kPaceMax = std::chrono::seconds(1);

}  // namespace

void TopUp::set_neighbors(std::size_t neighbors, base::TimePoint now) {
    const bool has_gained = neighbors > std::exchange(neighbors_, neighbors);
    has_lost_ = neighbors < kNeighborsWanted && (has_lost_ || !has_gained);
    if (neighbors == 0 || neighbors >= kNeighborsWanted) return due_.reset();
    if (!due_) short_since_ = now;
    const bool waits_for_pause = due_ && turns_ == 0;
    const base::TimePoint soon = now + (has_gained ? kTopUpAfterGain : kTopUpAfterLoss);
    due_ = waits_for_pause && has_gained ? std::max(*due_, soon) : soon;
    turns_ = 0;
    asked_ = 0;
}

void TopUp::on_member_added(std::size_t members, base::TimePoint now) {
    const auto count = static_cast<std::int64_t>(members);
    const base::Duration pause = std::min(kTopUpPerJoin + kJoinPausePerMember * count, kJoinPauseMax);
    joins_.add(kTopUpPerJoin, pause, now);
    if (!due_) return;
    if (turns_ > 0) due_ = std::min(*due_, now + kTopUpAgainMin);  // There is somebody new to ask.
    const double fullness = std::chrono::duration<double>(joins_.level(now)) / pause;
    const auto spread = std::chrono::duration_cast<base::Duration>(kSpreadPerMember * count * pause_share_ * fullness);
    due_ = std::max(*due_, std::min(now + joins_.level(now) + spread, short_since_ + patience_));
}

void TopUp::on_slowness(base::Duration slowness, base::TimePoint now) {
    if (!due_ || now < *due_ || slowness <= kTopUpAgainMin || now < hurry_until_) return;
    const base::TimePoint later = now + std::chrono::duration_cast<base::Duration>(slowness * (1 + 2 * pause_share_));
    due_ = slowness == base::Slowness::kMax && !has_lost_ ? later : std::min(later, short_since_ + patience_);
}

void TopUp::on_member_gained(std::size_t members, base::TimePoint now) {
    if (!due_ || has_lost_ || joins_.level(now) > base::Duration{}) return;
    hurry_until_ = now + kHurry;
    const base::Duration pace = std::min(kPacePerMember * static_cast<std::int64_t>(members), kPaceMax);
    due_ = now + std::max(kTopUpAfterGain, std::chrono::duration_cast<base::Duration>(pace * (0.5 + pause_share_)));
}

std::optional<std::uint32_t> TopUp::take_turn(base::TimePoint now) {
    if (!due_ || now < *due_) return std::nullopt;
    due_ = now + std::min(kTopUpAgainMin * (std::int64_t{1} << std::min(turns_, 16U)), kTopUpAgainMax);
    ++turns_;
    return asked_;
}

}  // namespace grapevine::node
