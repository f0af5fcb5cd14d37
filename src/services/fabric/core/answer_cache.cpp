#include "services/fabric/core/answer_cache.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::fabric {

namespace {

std::string member_of(const Candidate& candidate) {
    return candidate.digest.mesh + "." + candidate.digest.type + "." + candidate.id.short_hex(wire::kNameDigits);
}

CacheRow row_of(const std::string& asked, const Outcome& outcome, const Candidate& candidate, base::Duration passed) {
    CacheRow row;
    row.asked = asked;
    row.verdict = outcome.verdict;
    row.mesh = candidate.digest.mesh;
    row.type = candidate.digest.type;
    row.member = member_of(candidate);
    row.id = candidate.id;
    row.addrs = candidate.digest.addrs;
    row.age = candidate.age + passed;
    row.via = candidate.via;
    row.as_of = passed;
    return row;
}

Outcome as_of(const Outcome& kept, base::Duration passed) {
    Outcome outcome = kept;
    outcome.origin = Origin::cache;
    outcome.as_of = passed;
    for (Candidate& candidate : outcome.candidates)
        candidate.age += passed;
    return outcome;
}

}  // namespace

void AnswerCache::put(const std::string& name, const Outcome& outcome, base::TimePoint now) {
    if (outcome.verdict == LookupStatus::refused || outcome.verdict == LookupStatus::busy ||
        outcome.verdict == LookupStatus::deadline)
        return;
    if (is_inconclusive(outcome.verdict) && can_revive(name, now)) return;
    const bool positive = outcome.verdict == LookupStatus::found;
    Outcome kept = outcome;
    kept.steps.clear();
    answers_.put(name, Kept{std::move(kept), now, now + (positive ? config_.positive : config_.negative)});
}

std::optional<Outcome> AnswerCache::find(const std::string& name, base::TimePoint now) {
    const Kept* kept = answers_.find(name);
    if (kept == nullptr) return std::nullopt;
    if (kept->until > now) return as_of(kept->outcome, now - kept->at);
    if (!is_of_use(*kept, now)) answers_.erase(name);
    return std::nullopt;
}

std::optional<Outcome> AnswerCache::revive(const std::string& name, base::TimePoint now) {
    Kept* kept = answers_.find(name);
    if (kept == nullptr || !is_of_use(*kept, now)) return std::nullopt;
    kept->until = std::max(kept->until, now + config_.negative);
    return as_of(kept->outcome, now - kept->at);
}

bool AnswerCache::can_revive(const std::string& name, base::TimePoint now) const {
    const Kept* kept = answers_.peek(name);
    return kept != nullptr && is_of_use(*kept, now);
}

std::optional<std::string> AnswerCache::member(const base::EndpointId& id, base::TimePoint now) const {
    std::optional<std::string> name;
    answers_.for_each([&](const std::string&, const Kept& kept) {
        if (name || kept.until <= now) return;
        for (const Candidate& candidate : kept.outcome.candidates)
            if (candidate.id == id) name = member_of(candidate);
    });
    return name;
}

void AnswerCache::forget(const base::EndpointId& id) {
    answers_.change_each([&](Kept& kept) {
        auto& candidates = kept.outcome.candidates;
        const auto is_it = [&](const Candidate& candidate) { return candidate.id == id; };
        if (std::none_of(candidates.begin(), candidates.end(), is_it)) return;
        if (candidates.size() == 1) {
            kept.until = kept.at;
        } else {
            std::erase_if(candidates, is_it);
            if (!kept.renew_at) kept.renew_at = kept.at;
        }
    });
}

bool AnswerCache::should_renew(const std::string& name, base::TimePoint now) {
    Kept* kept = answers_.find(name);
    if (kept == nullptr || !kept->renew_at || *kept->renew_at > now) return false;
    kept->renew_at = now + config_.negative;
    return true;
}

std::vector<CacheRow> AnswerCache::rows(base::TimePoint now) const {
    std::vector<CacheRow> rows;
    answers_.for_each([&](const std::string& asked, const Kept& kept) {
        if (kept.until <= now) return;
        const base::Duration passed = now - kept.at;
        for (const Candidate& candidate : kept.outcome.candidates)
            rows.push_back(row_of(asked, kept.outcome, candidate, passed));
        if (!kept.outcome.candidates.empty()) return;
        CacheRow row;
        row.asked = asked;
        row.verdict = kept.outcome.verdict;
        row.as_of = passed;
        rows.push_back(std::move(row));
    });
    return rows;
}

}  // namespace grapevine::fabric
