#include "net/paths/path_search.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::paths {

base::Duration search_pause(std::uint32_t searches) {
    return std::min(kSearchPauseMin * (1 << std::min(searches, 20U)), kSearchPauseMax);
}

void PathSearch::restart(base::TimePoint earliest) {
    next_at_ = earliest;
    searches_ = 0;
    was_thorough_ = false;
    routers_ = RouterPair::unknown;
}

void PathSearch::stop() {
    next_at_.reset();
    was_direct_ = true;
}

void PathSearch::on_linked(base::TimePoint now) {
    is_linked_ = true;
    if (next_at_) next_at_ = std::max(*next_at_, now);
}

void PathSearch::on_data(base::TimePoint now) {
    if (!next_at_) return;
    if (!data_since_) data_since_ = now;
    data_at_ = now;
    for_data_ = now - *data_since_ >= kSustainedAfter ? SearchEffort::thorough : SearchEffort::light;
    next_at_ = std::max(*next_at_, now);
    if (for_data_ != SearchEffort::thorough || std::exchange(was_thorough_, true) || searches_ == 0) return;
    next_at_ = now;
    searches_ = 1;
}

std::optional<base::TimePoint> PathSearch::due() const {
    const bool is_hopeless =
        routers_ == RouterPair::both_symmetric && !was_direct_ && searches_ >= kSearchesBeforeGivingUp;
    return !is_hopeless && (is_linked_ || for_data_ != SearchEffort::none) ? next_at_ : std::nullopt;
}

SearchEffort PathSearch::begin(base::TimePoint now) {
    next_at_ = now + search_pause(++searches_);
    return std::max(std::exchange(for_data_, SearchEffort::none), SearchEffort::light);
}

}  // namespace grapevine::paths
