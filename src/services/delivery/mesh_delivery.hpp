#pragma once

// Combines the outbox and the inbox, and resolves the names of receivers in the directory. delivery.hpp carries out the
// effects.
//
// Rules
//  1. A name means one member ("mesh1.broker.239dc9", or a full id) or any member of a type ("mesh1.broker"). Members
//     that are suspected or over their budget come last. Names in other meshes go to the lookup service. A type
//     with a service ("mesh1.db/pg") means those members that offer it.
//  2. A full id that is not in the directory is still dialled, if an address is known.
//  3. A node can be its own receiver. Such a message passes the outbox and the inbox like any other, on a session that
//     never ends.
//  4. When a peer dies, the messages that were sent to it end `in_doubt` at once. Unsent and idempotent ones are
//     retried. A leaving peer still answers messages that crossed its goodbye, so it counts as gone when its session
//     ends, or after kGoodbyeMax.
//  5. The messages of other services are not reported to the application.
//  6. Six hex digits are only 24 bits, and a colliding key can be made in minutes. So the last kPinnedNamesMax names
//     with digits are pinned to the node that they first meant. For any other node such a name is ambiguous.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory.hpp"
#include "services/delivery/core/inbox.hpp"
#include "services/delivery/core/outbox.hpp"

namespace grapevine::services {

inline constexpr base::Duration kGoodbyeMax = std::chrono::milliseconds(1500);  // The time a node takes to leave.

inline constexpr std::size_t kPinnedNamesMax = 16384;  // Only the application adds to them.

// Whether the load that a node reports exceeds its CPU or memory budget.
bool is_over_budget(const wire::Load& load);
// Whether the digest advertises the service. Always true if `service` is absent.
bool offers(const wire::Digest& digest, std::optional<std::string_view> service);

class MeshDelivery {
public:
    // Arguments passed by reference must outlive this object.
    MeshDelivery(const directory::Directory& directory, delivery::Incarnation incarnation, base::Rng& rng);

    [[nodiscard]] delivery::Outbox& outbox() { return outbox_; }
    [[nodiscard]] const delivery::Outbox& outbox() const { return outbox_; }
    [[nodiscard]] delivery::Inbox& inbox() { return inbox_; }
    [[nodiscard]] const delivery::Inbox& inbox() const { return inbox_; }
    [[nodiscard]] delivery::Incarnation incarnation() const { return incarnation_; }

    // The candidates for a name in this node's mesh.
    [[nodiscard]] delivery::Resolution candidates(std::string_view name,
                                                  std::optional<std::string_view> service = {}) const;
    // Checks a lookup result against the pinned names, and pins a new name.
    [[nodiscard]] delivery::Resolution pinned(const std::string& name, delivery::Resolution found);
    // Marks this node's session with itself as open. Returns true on the first call.
    [[nodiscard]] bool begin_own_session() { return !std::exchange(has_own_session_, true); }

    void on_left(const base::EndpointId& peer, base::TimePoint now);
    // Returns true if the peer had said goodbye, and clears that record.
    [[nodiscard]] bool take_parted(const base::EndpointId& peer) { return parted_.erase(peer) > 0; }
    // Removes and returns the leaving peers whose kGoodbyeMax has passed.
    [[nodiscard]] std::vector<base::EndpointId> take_parted(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    [[nodiscard]] delivery::Fitness standing(const base::EndpointId& id) const;

    const directory::Directory& directory_;
    delivery::Incarnation incarnation_;
    delivery::Outbox outbox_;
    delivery::Inbox inbox_;
    std::map<std::string, base::EndpointId> pins_;
    base::BoundedQueue<std::string> pinned_in_order_{kPinnedNamesMax};
    bool has_own_session_ = false;
    std::map<base::EndpointId, base::TimePoint> parted_;  // Leaving peers of the outbox, with their deadlines.
};

}  // namespace grapevine::services
