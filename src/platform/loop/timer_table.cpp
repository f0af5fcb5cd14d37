#include "platform/loop/timer_table.hpp"

namespace grapevine::io {

void TimerTable::add(std::uint64_t id, base::TimePoint when, base::Duration slack, Work work,
                     telemetry::LedgerEntry ledger_entry) {
    Timer timer{when, std::move(work), std::move(ledger_entry)};
    by_id_.emplace(id, by_latest_.emplace(Key{when + slack, id}, std::move(timer)).first);
    if (slack >= kPatient) patient_.emplace(when, id);
}

std::optional<TimerTable::Work> TimerTable::take(std::uint64_t id) {
    const auto found = by_id_.extract(id);
    if (found.empty()) return std::nullopt;
    const auto timer = found.mapped();
    if (timer->first.first - timer->second.when >= kPatient) patient_.erase(Key{timer->second.when, id});
    Work work = std::move(timer->second.work);
    by_latest_.erase(timer);
    return work;
}

bool TimerTable::cancel(std::uint64_t id) {
    return take(id).has_value();
}

std::optional<base::TimePoint> TimerTable::next() const {
    return by_latest_.empty() ? std::nullopt : std::optional(by_latest_.begin()->first.first);
}

// Timers outside patient_ have similar slacks, so the search ends at the first one that is not yet due.
std::optional<TimerTable::Work> TimerTable::take_due(base::TimePoint now, std::uint64_t newest) {
    if (const auto it = by_latest_.begin();
        it != by_latest_.end() && it->second.when <= now && it->first.second <= newest) {
        return take(it->first.second);
    }
    if (const auto it = patient_.begin(); it != patient_.end() && it->first <= now && it->second <= newest)
        return take(it->second);
    return std::nullopt;
}

}  // namespace grapevine::io
