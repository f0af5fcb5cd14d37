#include "services/admission/core/mesh_clock.hpp"

#include <algorithm>
#include <cstdlib>

#include "base/units.hpp"
#include "services/admission/wire/rights.hpp"

namespace grapevine::admission {

namespace {

bool clocks_agree(std::int64_t one_offset_ms, std::int64_t other_offset_ms) {
    return std::abs(one_offset_ms - other_offset_ms) <= base::in_ms(MeshClock::kTolerance);
}

base::WallTime time_by_offset(std::int64_t offset_ms, base::TimePoint now) {
    return {static_cast<std::uint64_t>(std::max<std::int64_t>(0, offset_ms + base::in_ms(now.time_since_epoch())))};
}

}  // namespace

std::int64_t MeshClock::offset_of(const Reading& reading) {
    return static_cast<std::int64_t>(std::min(reading.system.unix_ms, wire::kExpiryMax * 1000)) -
           base::in_ms(reading.monotonic.time_since_epoch());
}

bool MeshClock::has_jumped(const Reading& before, const Reading& after) {
    return !clocks_agree(offset_of(before), offset_of(after));
}

void MeshClock::update(const Reading& now) {
    const std::int64_t own = offset_of(now);
    if (is_trusted(now)) return void(offset_ms_ = own);
    std::vector<std::int64_t> heard;
    for (const auto& [witness, offset_ms] : witnesses_)
        heard.push_back(offset_ms);
    if (heard.empty()) return;
    std::ranges::sort(heard);
    offset_ms_ =
        std::clamp(*offset_ms_, std::min(own, heard[(heard.size() - 1) / 2]), std::max(own, heard[heard.size() / 2]));
}

void MeshClock::hear(const base::EndpointId& witness, base::WallTime theirs, base::TimePoint now) {
    if (witnesses_.size() >= kWitnessesMax && !has_heard(witness)) witnesses_.erase(witnesses_.begin());
    witnesses_[witness] = offset_of({theirs, now});
}

void MeshClock::hear_leaf(base::WallTime theirs, const Reading& now) {
    const std::int64_t own = offset_of(now);
    if (witnesses_.empty() && offset_ms_ < own && clocks_agree(own, offset_of({theirs, now.monotonic})))
        offset_ms_ = own;
}

std::size_t MeshClock::agreeing(const Reading& now) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        witnesses_, [own = offset_of(now)](const auto& one) { return clocks_agree(own, one.second); }));
}

bool MeshClock::is_trusted(const Reading& now) const {
    if (!offset_ms_ || clocks_agree(*offset_ms_, offset_of(now))) return true;
    return !witnesses_.empty() && 2 * agreeing(now) >= witnesses_.size();
}

base::WallTime MeshClock::estimate(const Reading& now) const {
    return is_trusted(now) ? now.system : time_by_offset(*offset_ms_, now.monotonic);
}

base::WallTime MeshClock::earliest(const Reading& now) const {
    return {std::min(now.system.unix_ms, estimate(now).unix_ms)};
}

std::vector<MeshClock::Dissent> MeshClock::dissent(const Reading& now) const {
    std::vector<Dissent> all;
    if (2 * agreeing(now) >= witnesses_.size()) return all;
    for (const auto& [witness, offset_ms] : witnesses_)
        if (!clocks_agree(offset_of(now), offset_ms))
            all.push_back({witness, time_by_offset(offset_ms, now.monotonic)});
    return all;
}

}  // namespace grapevine::admission
