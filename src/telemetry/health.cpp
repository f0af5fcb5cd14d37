#include "telemetry/health.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::telemetry {

namespace {

constexpr base::Duration kRemindFirst = std::chrono::minutes(10);
constexpr base::Duration kRemindSecond = std::chrono::hours(1);
constexpr base::Duration kRemindDaily = std::chrono::hours(24);

// The time of the next reminder for an issue that began at `since`.
base::TimePoint next_reminder(base::TimePoint since, base::TimePoint now) {
    const base::Duration age = now - since;
    if (age < kRemindFirst) return since + kRemindFirst;
    return age < kRemindSecond ? since + kRemindSecond : since + kRemindDaily * (age / kRemindDaily + 1);
}

template <typename Entries>
auto entry_of(Entries& entries, HealthCode code, std::string_view subject) {
    return std::find_if(entries.begin(), entries.end(),
                        [&](const auto& entry) { return entry.issue.code == code && entry.issue.subject == subject; });
}

}  // namespace

std::string_view name(Severity severity) {
    return severity == Severity::critical ? "critical" : "warning";
}

const HealthIssue* HealthBoard::find(HealthCode code, std::string_view subject) const {
    const auto found = entry_of(entries_, code, subject);
    return found == entries_.end() ? nullptr : &found->issue;
}

std::vector<HealthIssue> HealthBoard::issues() const {
    std::vector<HealthIssue> all;
    for (const Entry& entry : entries_)
        all.push_back(entry.issue);
    return all;
}

std::optional<Severity> HealthBoard::worst() const {
    std::optional<Severity> worst;
    for (const Entry& entry : entries_)
        worst = std::max(worst.value_or(Severity::warning), entry.issue.code.severity);
    return worst;
}

void HealthBoard::tell_news() const {
    if (on_news_) on_news_();
}

HealthBoard::Raised HealthBoard::raise(HealthCode code, std::string_view subject, std::string text,
                                       base::TimePoint now) {
    if (const auto known = entry_of(entries_, code, subject); known != entries_.end()) {
        known->issue.text = std::move(text);
        return Raised::known;
    }
    const std::size_t room = kIssuesMax + (code.severity == Severity::critical ? kCriticalRoom : 0);
    if (entries_.size() >= room) {
        ++refused_;
        return Raised::refused_full;
    }
    // If the issue's end has not been reported yet, treat it as never having ended.
    if (const auto ended = entry_of(ended_, code, subject); ended != ended_.end()) {
        ended->issue.text = std::move(text);
        entries_.push_back(std::move(*ended));
        ended_.erase(ended);
        return Raised::known;
    }
    entries_.push_back({{code, std::string(subject), std::move(text), now}, std::nullopt});
    tell_news();
    return Raised::began;
}

bool HealthBoard::clear(HealthCode code, std::string_view subject) {
    const auto known = entry_of(entries_, code, subject);
    if (known == entries_.end()) return false;
    const bool told = known->remind_at.has_value();
    if (told) ended_.push_back(std::move(*known));
    entries_.erase(known);
    if (told) tell_news();
    return true;
}

std::optional<HealthNews> HealthBoard::poll_news(base::TimePoint now) {
    if (!ended_.empty()) {
        HealthIssue issue = std::move(ended_.front().issue);
        ended_.erase(ended_.begin());
        const base::Duration lasted = now - issue.since;
        return HealthNews{HealthNews::Kind::ended, std::move(issue), lasted};
    }
    for (Entry& entry : entries_) {
        const bool first = !entry.remind_at;
        if (first || now >= *entry.remind_at) {
            entry.remind_at = next_reminder(entry.issue.since, now);
            return HealthNews{first ? HealthNews::Kind::began : HealthNews::Kind::lasts, entry.issue,
                              now - entry.issue.since};
        }
    }
    return std::nullopt;
}

}  // namespace grapevine::telemetry
