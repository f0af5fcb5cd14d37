#include "directory/probes.hpp"

#include <algorithm>
#include <iterator>

namespace grapevine::directory {

namespace {

// Rule 1. In a mass failure the first may be dead itself, or without neighbours.
constexpr std::int64_t kProbersAtOnce = 2;
constexpr base::Duration kFurtherProberAfter = kProbeWait / 2;

}  // namespace

void Probes::start(base::TimePoint now) {
    random_at_ = now + rng_.between(config_.probe_interval / 2, config_.probe_interval * 3 / 2);
}

void Probes::begin(const base::EndpointId& id, Reason reason, base::TimePoint now, Effects& out) {
    if (open_.try_emplace(id, Open{now + kProbeWait, reason}).second) out.emplace_back(ProbeMember{id});
}

void Probes::on_survey(const Survey& survey, const Suspicions& suspicions, base::Duration patience, base::TimePoint now,
                       Effects& out) {
    const std::size_t count = survey.members.size();
    is_majority_ = count - survey.linked <= kCutOffPerLinkedMax * survey.linked;
    std::size_t flaws = survey.flaws;
    std::int64_t linked_between = 0;
    lost_.clear();
    std::vector<base::EndpointId> lately_lost;
    for (std::size_t back = 1; back < count; ++back) {
        const auto& [id, entry, is_linked, vouched_at] = survey.members[(survey.self + count - back) % count];
        const bool is_suspected = suspicions.find(id) != nullptr;
        if (is_linked && !is_suspected) ++linked_between;
        if (is_linked || is_suspected || now < entry->heard_at + patience) continue;
        const base::Duration cut_off = now - std::max(*entry->cut_off_at, entry->heard_at + patience);
        if (cut_off >= (entry->was_linked ? kProbeWait : config_.staleness / 3)) ++flaws;
        if (is_majority_ && entry->was_linked) (cut_off >= kProbeWait ? lost_ : lately_lost).push_back(id);
        if (!entry->was_linked || linked_between >= kProbersAtOnce + cut_off / kFurtherProberAfter) continue;
        if (open_.size() >= (survey.linked > 1 ? kProbesMax : kProbesAloneMax) ||
            now < entry->probed_at + 2 * kProbeWait)
            continue;
        entry->probed_at = now;
        begin(id, Reason::cut_off, now, out);
    }
    if (lost_.size() + lately_lost.size() > kProbesMax) hurry_until_ = now + 2 * kProbeWait;
    if (now < hurry_until_) {
        flaws += lately_lost.size();
        lost_.insert(lost_.end(), lately_lost.begin(), lately_lost.end());
    }
    std::ranges::sort(lost_);
    note_flaws(flaws, now);
}

void Probes::note_flaws(std::size_t flaws, base::TimePoint now) {
    if (flaws == 0) compare_at_.reset();
    if (flaws > flaws_) {
        if (compared_at_ + 2 * compare_wait_ <= now) compare_wait_ = kCompareWaitMin;
        compare_at_ = std::max(now, compared_at_ + compare_wait_ * 2 / 3);
    }
    flaws_ = flaws;
}

void Probes::on_death(base::TimePoint now) {
    if (now >= deaths_until_ && deaths_ <= kProbesMax) {
        deaths_until_ = now + kProbeWait;
        deaths_ = 0;
    }
    ++deaths_;
}

std::optional<base::TimePoint> Probes::mass_failure_ends_at() const {
    return deaths_ > kProbesMax ? std::optional(deaths_until_) : std::nullopt;
}

bool Probes::on_answer(const base::EndpointId& id) {
    if (id == missing_) missed_ = 0;
    const auto open = open_.extract(id);
    return !open.empty() && open.mapped().reason == Reason::cut_off;
}

std::vector<base::EndpointId> Probes::on_deadline(const Table& table, const base::EndpointId& self,
                                                  std::span<const base::EndpointId> neighbors, base::TimePoint now,
                                                  Effects& out) {
    std::vector<base::EndpointId> accused;
    std::erase_if(open_, [&](const auto& item) {
        const auto& [id, open] = item;
        if (open.until > now) return false;
        const Entry* entry = table.find(id);
        const bool is_silent = entry != nullptr && entry->heard_at < open.until - kProbeWait;
        if (is_silent && !neighbors.empty() && accuses(id, open.reason, *entry, now)) accused.push_back(id);
        return true;
    });
    if (random_at_ && *random_at_ <= now) probe_at_random(table, self, neighbors, now, out);
    if (mass_failure_ends_at().value_or(base::TimePoint::max()) <= now) {
        deaths_ = 0;
        hurry_until_ = now + 2 * kProbeWait;
        compare_wait_ = kCompareWaitMin;
        compare_at_ = now;
    }
    if (compare_at_ && *compare_at_ <= now) {
        if (!neighbors.empty()) out.emplace_back(CompareWith{neighbors[rng_.index(neighbors.size())]});
        compared_at_ = now;
        compare_at_ = flaws_ > 0 ? std::optional(now + compare_wait_) : std::nullopt;
        compare_wait_ = std::min(compare_wait_ * 3 / 2, config_.probe_interval);
    }
    return accused;
}

bool Probes::accuses(const base::EndpointId& id, Reason reason, const Entry& entry, base::TimePoint now) {
    if (reason == Reason::cut_off) return is_majority_ && entry.cut_off_at.has_value();
    missed_ = id == missing_ ? missed_ + 1 : 1;
    missing_ = id;
    if (missed_ < kProbesMissedMax) return false;
    missed_ = 0;
    return entry.grace_until + kRefutationKept <= now;
}

void Probes::probe_at_random(const Table& table, const base::EndpointId& self,
                             std::span<const base::EndpointId> neighbors, base::TimePoint now, Effects& out) {
    start(now);
    const auto& entries = table.entries();
    if (missed_ > 0 && entries.contains(missing_)) return begin(missing_, Reason::chance, now, out);
    const auto fits = [&](const auto& item) {
        return item.second.was_linked && item.first != self &&
               std::ranges::find(neighbors, item.first) == neighbors.end();
    };
    auto at = entries.find(table.names().at(rng_.index(entries.size())));
    at = std::find_if(at, entries.end(), fits);
    if (at == entries.end()) at = std::ranges::find_if(entries, fits);
    if (at != entries.end()) begin(at->first, Reason::chance, now, out);
}

void Probes::postpone(base::TimePoint until) {
    open_.clear();
    if (mass_failure_ends_at()) deaths_until_ = std::max(deaths_until_, until);
    if (compare_at_) compare_at_ = std::max(*compare_at_, until);
    // Not at its end: all nodes that were late together would dial at once, and be late again.
    if (random_at_ && *random_at_ < until) random_at_ = until + rng_.between({}, config_.probe_interval);
}

std::optional<base::TimePoint> Probes::next_deadline() const {
    auto next = base::earliest(base::earliest(random_at_, compare_at_), mass_failure_ends_at());
    for (const auto& [id, open] : open_)
        next = base::earliest(next, open.until);
    return next;
}

}  // namespace grapevine::directory
