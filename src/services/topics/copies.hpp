#pragma once

// Which keepers have how much of one own log, and for how long the rest has waited.
//
// A keeper confirms a position only when it has all that the publisher has before it (keeper.hpp). So a copy of an
// event is also one of all earlier events of the topics that this keeper keeps. For other topics its confirmation
// counts only when all known keepers have confirmed as much, because then none wants them.

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "services/topics/log.hpp"
#include "services/topics/state_file.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint32_t kCopiesMax = 16;
inline constexpr std::size_t kCopiedTopicsMax = 256;  // Beyond it, only a keeper of the whole tenant counts.

class Copies {
public:
    // Both outlive this.
    Copies(const Log& log, const StateFile& state);

    // Replaces what this keeper has said before.
    void on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept);
    void forget(const base::EndpointId& keeper) { keepers_.erase(keeper); }
    // An event has asked for so many.
    void want(std::uint32_t copies) { wanted_ = std::max(wanted_, copies); }
    void on_appended(const wire::Batch& batch);

    [[nodiscard]] std::uint32_t count(wire::Position event, std::string_view topic) const;
    // Up to where this keeper has confirmed the log.
    [[nodiscard]] wire::Position end_of(const base::EndpointId& keeper) const;
    // Up to where so many keepers have the log, or have let it expire.
    [[nodiscard]] wire::Position reached_by(std::uint32_t keepers) const;
    // From where on a known keeper of the own mesh lacks events, or all keepers do. wire::kBeyondAll: none is known.
    [[nodiscard]] wire::Position awaited_from() const;
    [[nodiscard]] bool knows_keeper() const;  // Of the tenant.
    // One, if it knows a keeper; or the most for which an event has asked since the start.
    [[nodiscard]] std::uint32_t wanted() const;
    [[nodiscard]] wire::Shortfall shortfall() const;
    // Of the first event that it has from there on; 0 if there is none.
    [[nodiscard]] std::uint64_t age_ms(wire::Position from) const;

private:
    struct Copy {
        wire::Patterns patterns;
        wire::Span span;
        wire::Denied denied;
    };
    struct Mark {
        wire::Position first;
        std::uint64_t stored_ms = 0;
    };

    // Up to where so many keepers of this topic, or of any if it is empty, have confirmed the log.
    [[nodiscard]] wire::Position confirmed_by(std::uint32_t keepers, std::string_view topic) const;

    const Log& log_;
    const StateFile& state_;
    std::map<base::EndpointId, Copy> keepers_;  // At most wire::kKnownKeepersMax.
    // From the first to the last event of each. Those from before the start are under the pattern of the tenant.
    std::map<std::string, wire::Span, std::less<>> topics_;
    std::deque<Mark> marks_;  // Of events that wait. The older they are, the further apart.
    std::uint32_t wanted_ = 0;
};

}  // namespace grapevine::services::topics
