#pragma once

// Holds accusations whose author or subject has no digest here yet. A new neighbour replays the last seconds of gossip
// in any order, and only once. Without this table, a newcomer that gets an accusation before the digest would take a
// dead node for alive until its entry goes stale.
//
// Accusations are stored unverified, and are checked if the missing digest arrives within kOrphanHold. Beyond
// kOrphansMax, the oldest is dropped and counted.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory_types.hpp"

namespace grapevine::directory {

inline constexpr std::size_t kOrphansMax = 128;
inline constexpr base::Duration kOrphanHold = std::chrono::seconds(10);  // Twice Plumtree's catch_up_age.

struct Orphan {
    base::EndpointId missing;  // The node whose digest the accusation waits for.
    base::EndpointId from;
    base::Bytes envelope;
    Source source = Source::gossip;
    base::TimePoint until;
};

class Orphans {
public:
    void keep(Orphan orphan) {
        if (kept_.size() >= kOrphansMax) {
            kept_.pop_front();
            ++displaced_;
        }
        kept_.push_back(std::move(orphan));
    }
    // Removes and returns the unexpired accusations that wait for `id`, oldest first.
    std::vector<Orphan> take(const base::EndpointId& id, base::TimePoint now) {
        std::vector<Orphan> taken;
        std::erase_if(kept_, [&](Orphan& orphan) {
            if (orphan.until <= now) return true;
            if (orphan.missing != id) return false;
            taken.push_back(std::move(orphan));
            return true;
        });
        return taken;
    }
    [[nodiscard]] std::uint64_t displaced() const { return displaced_; }

private:
    std::deque<Orphan> kept_;
    std::uint64_t displaced_ = 0;
};

}  // namespace grapevine::directory
