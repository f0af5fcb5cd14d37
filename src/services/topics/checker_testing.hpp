#pragma once

// Judges a history of event streams by what was published, acknowledged and received. It knows nothing of the engine.
// Only to judge a gap, or a loss after a restore, does it ask what the holders' disks have.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/wire/event_batch.hpp"

namespace grapevine::services::topics {

class Checker {
public:
    // Whether a holder has this event intact.
    using IsHeld = std::function<bool(const wire::LogId&, wire::Position)>;

    void on_published(const wire::LogId& log, wire::Position position, const std::string& topic,
                      base::ByteView payload);
    void on_acknowledged(const wire::LogId& log, wire::Position position);
    // The publisher's disk was restored or damaged, and may have forgotten what it acknowledged.
    void on_amnesia(const base::EndpointId& publisher);
    [[nodiscard]] std::size_t published() const { return count_; }

    // Of events from the `first`-th that is published. Those before may come, too.
    std::size_t add_subscriber(std::string pattern, std::size_t first);
    void on_caught_up(std::size_t subscriber);
    // `is_reachable` is of the holders that the subscriber could have asked.
    void on_event(std::size_t subscriber, const wire::LogId& log, wire::Position position, std::string_view topic,
                  base::ByteView payload, const IsHeld& is_reachable);
    void on_gap(std::size_t subscriber, const wire::LogId& log, wire::Span span, const IsHeld& is_reachable);
    // When all is quiet: each acknowledged event was received, or nobody holds it and it lies in a gap.
    void check_complete(const IsHeld& is_held);

    std::vector<std::string> findings;
    std::uint64_t events = 0, gaps = 0, acknowledged = 0;

private:
    struct Published {
        std::string topic;
        std::uint64_t hash = 0;
        std::size_t number = 0;
        bool is_acknowledged = false, may_be_forgotten = false;
        bool is_behind = false;  // In an epoch below an earlier one: after a restore, with the clock set back.
    };
    struct Received {
        std::vector<wire::Position> events;
        std::vector<wire::Span> gaps;
        wire::Position first;        // That came.
        bool is_first_late = false;  // It is older than the subscriber's first catching up, and came after it.
        [[nodiscard]] bool accounts_for(wire::Position position) const;
    };
    struct Subscriber {
        std::string pattern;
        std::size_t first = 0;
        std::map<wire::LogId, Received> logs{};
        std::size_t caught_up_at = SIZE_MAX;  // So many events were published by then.
    };

    void find(std::size_t subscriber, const wire::LogId& log, wire::Position position, const std::string& what);
    [[nodiscard]] bool many_epochs(const wire::LogId& log);
    [[nodiscard]] bool is_owed(Subscriber& subscriber, const wire::LogId& log, wire::Position position,
                               const Published& event, const IsHeld& is_held);
    void check_passed(std::size_t subscriber, const wire::LogId& log, wire::Span span, const IsHeld& is_reachable);

    std::map<wire::LogId, std::map<wire::Position, Published>> logs_;
    std::size_t count_ = 0;
    std::set<base::EndpointId> forked_;
    std::vector<Subscriber> subscribers_;
};

}  // namespace grapevine::services::topics
