#include "kernel/directory/probes.hpp"

#include <algorithm>
#include <iterator>

namespace grapevine::directory {

namespace {

// How many members probe a cut-off member at first. In a mass failure, a single prober may itself be dead or isolated.
constexpr std::int64_t kProbersAtOnce = 2;
constexpr base::Duration kFurtherProberAfter = kProbeWait / 2;

}  // namespace

void Probes::start(base::TimePoint now) {
    random_at_ = now + rng_.between(config_.probe_interval / 2, config_.probe_interval * 3 / 2);
}

void Probes::begin(const base::EndpointId& id, Reason reason, base::TimePoint now, Effects& out) {
    if (open_.try_emplace(id, Open{now, {now, kProbeWait}, reason}).second) out.emplace_back(ProbeMember{id});
}

void Probes::on_survey(const Survey& survey, const Suspicions& suspicions, base::Duration patience, base::TimePoint now,
                       Effects& out) {
    const std::size_t count = survey.members.size();
    is_majority_ = count - survey.linked <= kCutOffPerLinkedMax * survey.linked;
    std::int64_t linked_between = 0;
    for (std::size_t back = 1; back < count; ++back) {
        const auto& [id, entry, is_linked, vouched_at] = survey.members[(survey.self + count - back) % count];
        const bool is_suspected = suspicions.find(id) != nullptr;
        if (is_linked && !is_suspected) ++linked_between;
        if (is_linked || is_suspected || now < entry->heard_at + patience) continue;
        const base::Duration cut_off = now - std::max(*entry->cut_off_at, entry->heard_at + patience);
        if (!entry->was_linked || linked_between >= kProbersAtOnce + cut_off / kFurtherProberAfter) continue;
        if (open_.size() >= (survey.linked > 1 ? kProbesMax : kProbesAloneMax) ||
            now < entry->probed_at + 2 * kProbeWait)
            continue;
        entry->probed_at = now;
        begin(id, Reason::cut_off, now, out);
    }
}

bool Probes::on_answer(const base::EndpointId& id) {
    if (id == missing_) missed_ = 0;
    const auto open = open_.extract(id);
    return !open.empty() && open.mapped().reason == Reason::cut_off;
}

std::vector<base::EndpointId> Probes::on_deadline(const Table& table, const base::EndpointId& self,
                                                  std::span<const base::EndpointId> neighbors, base::Now now,
                                                  Effects& out) {
    std::vector<base::EndpointId> accused;
    for (auto next = open_.begin(); next != open_.end();) {
        const auto it = next++;
        auto& [id, open] = *it;
        if (!open.timeout.expires(now)) continue;
        const Entry* entry = table.find(id);
        const bool is_silent = entry != nullptr && entry->heard_at < open.sent;
        if (is_silent && !neighbors.empty() && accuses(id, open.reason, *entry, now)) accused.push_back(id);
        open_.erase(it);
    }
    if (random_at_ && *random_at_ <= now) probe_at_random(table, self, neighbors, now, out);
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

std::optional<base::TimePoint> Probes::next_deadline() const {
    auto next = random_at_;
    for (const auto& [id, open] : open_)
        next = base::earliest(next, open.timeout.due());
    return next;
}

}  // namespace grapevine::directory
