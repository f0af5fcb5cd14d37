#pragma once

// The messages that peers have announced with IHave and that have not arrived, with their announcers and the time to
// ask for each (Plumtree, section 3.4).
//
// An entry ends when its message arrives, when all announcers were asked without success, or when all of them are gone.
// There are limits on ids, on announcers per id, and on ids per peer, so a peer that invents ids cannot crowd out the
// others. An announcement over a limit is refused.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/wire/gossip.hpp"

namespace grapevine::broadcast {

using base::EndpointId;
using base::MessageId;
using base::TimePoint;

inline constexpr std::size_t kMissingIdsMax = 4096;
inline constexpr std::size_t kMissingIdsPerPeerMax = 1024;
inline constexpr std::size_t kAnnouncersMax = 8;  // Limit on announcers per id. A node has five neighbours by default.

struct Announcer {
    EndpointId peer;
    wire::Round round;
    friend bool operator==(const Announcer&, const Announcer&) = default;
};

struct MissingLimits {
    std::size_t ids_max = kMissingIdsMax;
    std::size_t ids_per_peer_max = kMissingIdsPerPeerMax;
    std::size_t announcers_max = kAnnouncersMax;
};

class MissingMessages {
public:
    explicit MissingMessages(const MissingLimits& limits) : limits_(limits) {}

    enum class Noted { noted, repeated, refused };
    // Records an announcement. `due` is when to request the message; only an id's first announcement sets it.
    Noted note(const MessageId& id, const Announcer& announcer, TimePoint due);
    // take() removes an entry and returns its remaining announcers, in order of arrival.
    struct Taken {
        std::vector<Announcer> announcers;
        std::size_t asked = 0;  // How many of them, from the front, were asked for the message.
    };
    Taken take(const MessageId& id);
    void forget_peer(const EndpointId& peer);

    // pop_due() returns an id that is due and the announcer to ask for it, and reschedules the id for `next_due`. An
    // entry with no announcer left is removed instead. Call it until it returns nothing.
    struct Due {
        MessageId id;
        Announcer announcer;
    };
    std::optional<Due> pop_due(TimePoint now, TimePoint next_due);
    [[nodiscard]] std::optional<TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t size() const { return entries_.size(); }

private:
    struct Entry {
        Taken taken;
        EndpointId opened_by;
        TimePoint due;
        std::uint64_t sequence = 0;
    };
    using Entries = std::map<MessageId, Entry>;
    void schedule(const MessageId& id, Entry& entry, TimePoint due);
    Entries::iterator erase(Entries::iterator it);

    MissingLimits limits_;
    Entries entries_;
    std::set<std::tuple<TimePoint, std::uint64_t, MessageId>> timers_;  // Equal times fire in order of arming.
    std::map<EndpointId, std::size_t> opened_;
    std::uint64_t sequence_ = 0;
};

}  // namespace grapevine::broadcast
