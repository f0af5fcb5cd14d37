#pragma once

// An LRU cache of lookups in other meshes, for cache_max names. An answer with candidates is fresh for `positive`, and
// is kept for `stale` in case no gateway answers. An empty answer is kept for `negative`. Refusals and `busy` are not
// cached.

#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "services/fabric/core/lru.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::fabric {

class AnswerCache {
public:
    explicit AnswerCache(const ResolverConfig& config) : config_(config), answers_(config.cache_max) {}

    void put(const std::string& name, const Outcome& outcome, base::TimePoint now);
    // Returns the cached answer with its ages updated to `now`, and marks it as recently used.
    std::optional<Outcome> find(const std::string& name, base::TimePoint now);
    // Returns the name (<mesh>.<type>.<digits>) of a node that a cached answer lists.
    [[nodiscard]] std::optional<std::string> member(const base::EndpointId& id, base::TimePoint now) const;
    // Returns the last answer with candidates, even if expired, unless it is older than `stale`. Extends it by
    // `negative`, so that unresponsive gateways are not queried for every message.
    std::optional<Outcome> revive(const std::string& name, base::TimePoint now);
    [[nodiscard]] bool can_revive(const std::string& name, base::TimePoint now) const;
    // Removes an unreachable node from the cached answers. Answers with no other candidate expire.
    void forget(const base::EndpointId& id);
    void clear() { answers_ = decltype(answers_)(config_.cache_max); }
    // Whether this answer lost a candidate and should be refreshed. True at most once per `negative`.
    bool should_renew(const std::string& name, base::TimePoint now);
    [[nodiscard]] std::vector<CacheRow> rows(base::TimePoint now) const;
    [[nodiscard]] std::size_t size() const { return answers_.size(); }
    [[nodiscard]] std::uint64_t displaced() const { return answers_.displaced(); }

private:
    struct Kept {
        Outcome outcome;
        base::TimePoint at;
        base::TimePoint until;
        std::optional<base::TimePoint> renew_at{};  // Set if a candidate was removed.
    };
    [[nodiscard]] bool is_of_use(const Kept& kept, base::TimePoint now) const {
        return kept.outcome.verdict == LookupStatus::found && now < kept.at + config_.stale;
    }
    const ResolverConfig& config_;
    Lru<std::string, Kept> answers_;
};

}  // namespace grapevine::fabric
