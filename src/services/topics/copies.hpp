#pragma once

// Tracks how much of one of this node's logs each keeper has confirmed, and how long the rest has waited.
//
// A keeper confirms a position only when it has every earlier event that the publisher has (keeper.hpp). So a
// confirmation covers all earlier events of the topics that this keeper keeps. For other topics it counts only once all
// known keepers have confirmed that position, because then none of them wants those topics.
//
// A keeper fetches nothing older than the events it has let expire. If it has *skipped* an event in this way, its
// confirmation stops at that event for as long as the publisher has it. The exception is an event that was confirmed
// once and has expired on all keepers, so that replacing a keeper does not block its publishers.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/topics/log.hpp"
#include "services/topics/state_file.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint32_t kCopiesMax = 16;
// Limit on topics tracked individually. For further topics, only a keeper of the whole tenant counts as a copy.
inline constexpr std::size_t kCopiedTopicsMax = 256;

class Copies {
public:
    // Both arguments must outlive this object.
    Copies(const Log& log, const StateFile& state);

    // Replaces the keeper's previous confirmation.
    void on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept);
    void forget(const base::EndpointId& keeper) { keepers_.erase(keeper); }
    // Call before the log's inventory records that its events up to `copied` are confirmed.
    void on_copied(wire::Position copied);
    // The number of events that had expired on the keepers when they first confirmed them, since startup.
    [[nodiscard]] std::uint64_t expired_unconfirmed() const { return expired_unconfirmed_; }
    // How many of the uncopied events were confirmed in an earlier run, if a keeper has not answered in this one.
    [[nodiscard]] std::uint64_t confirmed_earlier() const;
    // Records that an event requested this many copies.
    void want(std::uint32_t copies) { wanted_ = std::max(wanted_, copies); }
    void on_appended(const wire::Batch& batch);
    // Call when lost events have come back from a keeper.
    void on_restored(const wire::Run& run);
    [[nodiscard]] bool is_restored(wire::Position event) const { return restored_.at(event) != nullptr; }
    // The position up to which some keeper has all topics. In contrast, reached_by() ignores topics that nobody keeps.
    [[nodiscard]] wire::Position copied_whole() const { return confirmed_by(1, log_.id.tenant + "/**"); }
    // The position up to which some keeper has confirmed the events of `topic` from `from` on.
    [[nodiscard]] wire::Position copied_of(std::string_view topic, wire::Position from) const {
        return confirmed_by(1, topic, from);
    }
    [[nodiscard]] wire::Position copied_at_start() const { return copied_at_start_; }
    // Advances `from` past any restored events that come next in the log.
    [[nodiscard]] wire::Position after_restored(wire::Position from) const;

    [[nodiscard]] std::uint32_t count(wire::Position event, std::string_view topic) const;
    // The topics that a keeper has left out for lack of a grant, and of which no keeper has all that this log has.
    [[nodiscard]] wire::Patterns denied() const;
    // Whether some keeper will never confirm this event, because it has expired there or follows a skipped one.
    [[nodiscard]] bool is_refused(wire::Position event) const;
    // The number of known keepers that have confirmed this event, or still can.
    [[nodiscard]] std::uint32_t count_possible(wire::Position event, std::string_view topic) const;
    // The first event that a keeper has skipped.
    [[nodiscard]] std::optional<wire::Position> first_skipped() const;
    // Returns the position up to which this keeper has confirmed the log.
    [[nodiscard]] wire::Position end_of(const base::EndpointId& keeper) const;
    // The position up to which `keepers` keepers have stored or expired the log.
    [[nodiscard]] wire::Position reached_by(std::uint32_t keepers) const;
    // The first position that still needs copying: a keeper of this mesh lacks it, or fewer than wanted() have it.
    // Returns wire::kBeyondAll if no keeper is known.
    [[nodiscard]] wire::Position awaited_from() const;
    // The keepers of the whole tenant that have confirmed only a part of the log, with the end of that part.
    [[nodiscard]] std::map<base::EndpointId, wire::Position> keepers_behind() const;
    [[nodiscard]] bool knows_keeper() const;  // Whether a keeper of this log's tenant is known.
    // The target number of copies: the most that any event requested since startup, and at least 1 if a keeper is
    // known.
    [[nodiscard]] std::uint32_t wanted() const;
    [[nodiscard]] wire::Shortfall shortfall() const;
    // The age of the first stored event at or after `from`, or 0 if there is none.
    [[nodiscard]] std::uint64_t age_ms(wire::Position from) const;

private:
    struct Copy {
        wire::Patterns patterns;
        wire::Span span;
        wire::Denied denied;
        std::vector<wire::Span> skipped;
    };
    struct Mark {
        wire::Position first;
        std::uint64_t stored_ms = 0;
    };

    // The end of the confirmed span, or else the first skipped event.
    [[nodiscard]] wire::Position end_of(const Copy& copy) const;
    [[nodiscard]] bool refuses(const Copy& copy, wire::Position event) const;
    // The position confirmed by `keepers` keepers of `topic`. An empty topic matches any keeper.
    [[nodiscard]] wire::Position confirmed_by(std::uint32_t keepers, std::string_view topic,
                                              wire::Position from = {}) const;

    const Log& log_;
    const StateFile& state_;
    wire::Position copied_at_start_;
    std::map<base::EndpointId, Copy> keepers_;  // At most wire::kKnownKeepersMax.
    // Each topic's span from first to last event. Events from before startup are under the tenant's pattern.
    std::map<std::string, wire::Span, std::less<>> topics_;
    std::deque<Mark> marks_;  // For events awaiting copies. Older marks are further apart.
    wire::RunSet restored_;   // Events restored since startup.
    std::uint32_t wanted_ = 0;
    std::uint64_t expired_unconfirmed_ = 0;
};

}  // namespace grapevine::services::topics
