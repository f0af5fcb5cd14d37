#pragma once

// A ring buffer of the events of the last hour.
//
// Rules
//  1. It is bounded by kAge and kEventsMax; dropped events are counted. Sequence numbers increase and are never reused,
//     even after a restart, because adopt() continues where the store ended.
//  2. Many nodes report the same event. Reports within kSameFor are merged, unless the opposite event came in between,
//     as when a dead node has rejoined. kRememberedMax events are remembered for this; beyond that, an event may appear
//     twice.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/console/world/world_types.hpp"

namespace grapevine::console {

// An empty field matches everything. `kind` and `mesh` must match exactly. `node` is an id, a name or a part of one,
// and `text` is a substring.
struct TimelineFilter {
    std::uint64_t before_seq = 0;  // Only events before this sequence number; 0: all.
    std::size_t limit = 100;
    std::string kind{}, node{}, mesh{}, text{};
    bool links = true;  // Include overlay link changes, which are the bulk of all events.
    [[nodiscard]] bool fits(const TimelineEvent& event) const;
};

class Timeline {
public:
    static constexpr base::Duration kAge = std::chrono::hours(1);
    static constexpr std::size_t kEventsMax = 20'000;
    static constexpr base::Duration kSameFor = std::chrono::seconds(60);
    static constexpr std::size_t kRememberedMax = 8192;

    struct Counters {
        std::uint64_t added = 0, repeated = 0, dropped = 0;
    };

    // Restores the events of an earlier run, oldest first. `last_seq` is the highest sequence number ever used.
    void adopt(std::vector<TimelineEvent> events, std::uint64_t last_seq);
    // Assigns the next sequence number, and the wall time if the event has no time yet.
    void add(TimelineEvent event, const Moment& at);
    // Adds the event unless it is a duplicate by `key`. `contrary` is the key of the event that it undoes.
    void add_once(const std::string& key, const std::string& contrary, TimelineEvent event, const Moment& at);

    // Allows the event with this key to be added again.
    void forget(const std::string& key);

    [[nodiscard]] std::uint64_t last_seq() const { return last_seq_; }
    // Newest first.
    [[nodiscard]] std::vector<TimelineEvent> find(const TimelineFilter& filter) const;
    // Oldest first, those after `seq`.
    [[nodiscard]] std::vector<TimelineEvent> after(std::uint64_t seq) const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t size() const { return events_.size(); }

private:
    void trim(const Moment& at);

    std::deque<TimelineEvent> events_;
    std::uint64_t last_seq_ = 0;
    std::map<std::string, base::TimePoint> told_;
    std::deque<std::pair<base::TimePoint, std::string>> told_order_;
    Counters counters_;
};

}  // namespace grapevine::console
