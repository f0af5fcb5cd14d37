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
    // With ages as of now. A use.
    std::optional<Outcome> find(const std::string& name, base::TimePoint now);
    // <mesh>.<type>.<digits> of a node that an answer names.
    [[nodiscard]] std::optional<std::string> member(const base::EndpointId& id, base::TimePoint now) const;
    // The last answer with candidates, however old, if it is not older than `stale`. Good for `negative` more, so that
    // gateways that do not answer are not asked with every message.
    std::optional<Outcome> revive(const std::string& name, base::TimePoint now);
    [[nodiscard]] bool can_revive(const std::string& name, base::TimePoint now) const;
    // This node was not reached. Answers that name others, too, go on without it until they are renewed; those that
    // name it alone are over.
    void forget(const base::EndpointId& id);
    void clear() { answers_ = decltype(answers_)(config_.cache_max); }
    // Whether somebody is missing in this answer, so that gateways should be asked meanwhile. Once in `negative`.
    bool should_renew(const std::string& name, base::TimePoint now);
    [[nodiscard]] std::vector<CacheRow> rows(base::TimePoint now) const;
    [[nodiscard]] std::size_t size() const { return answers_.size(); }
    [[nodiscard]] std::uint64_t displaced() const { return answers_.displaced(); }

private:
    struct Kept {
        Outcome outcome;
        base::TimePoint at;
        base::TimePoint until;
        std::optional<base::TimePoint> renew_at{};  // If somebody is missing.
    };
    [[nodiscard]] bool is_of_use(const Kept& kept, base::TimePoint now) const {
        return kept.outcome.verdict == LookupStatus::found && now < kept.at + config_.stale;
    }
    const ResolverConfig& config_;
    Lru<std::string, Kept> answers_;
};

}  // namespace grapevine::fabric
