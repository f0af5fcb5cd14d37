#pragma once

// The ids of the newest events in one of this node's logs (wire::kEventIdHeader), so that a repeated event is stored
// only once, as in JetStream's duplicate window. The events contain their ids, so they are reloaded from the log.

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>

#include "base/time.hpp"
#include "services/topics/wire/event_runs.hpp"

namespace grapevine::services::topics {

// An id is remembered for kIdWindow on the running clock, or until kIdsMax newer ids evict it. JetStream's default is
// two minutes, which a reboot can outlast.
inline constexpr base::Duration kIdWindow = std::chrono::hours(1);
inline constexpr std::size_t kIdsMax = 65536;

class EventIds {
public:
    [[nodiscard]] std::optional<wire::Position> find(std::string_view id, std::uint64_t now_ms);
    void add_newest(std::string_view id, std::string_view topic, wire::Position position, std::uint64_t stored_ms);
    // Returns false if there is no room for older ids.
    bool add_oldest(std::string_view id, std::string_view topic, wire::Position position, std::uint64_t stored_ms);

    // Whether the event with this id had this topic. find() must have found the id.
    [[nodiscard]] bool was_of(std::string_view id, std::string_view topic) const;

private:
    using Key = std::array<std::uint8_t, 16>;  // From the BLAKE2b hash of the id.
    struct Entry {
        Key key;
        wire::Position position;
        std::uint64_t stored_ms = 0;
    };
    static Key key_of(std::string_view id);
    void drop_oldest();

    std::map<Key, std::pair<wire::Position, std::uint64_t>> positions_;  // With a hash of the topic.
    std::deque<Entry> entries_;                                          // The oldest first.
};

}  // namespace grapevine::services::topics
