#pragma once

// Delivery in a mesh: outbox and inbox, with the directory to say who is meant by a name. delivery.hpp carries out what
// they want.
//
// Rules
//  1. A name means members of a mesh: one of them ("mesh1.broker.239dc9", or its id in full), or any of a type
//     ("mesh1.broker"), of which those under suspicion and those over their budgets come last. The directory knows the
//     own mesh; who is meant by the name of another one is asked elsewhere.
//  2. An id in full that the directory does not hold may still be dialled: whoever knows an address of it delivers.
//  3. A node is an instance of its type like any other: a message to itself goes through outbox and inbox as a peer's
//     does. Its session to itself is up from the first use on, and never goes down.
//  4. Who died is told to the outbox: what was written to it ends at once instead of at its deadline. Who says goodbye
//     still answers what crossed the goodbye on its way: it counts as gone when its session ends, at most kGoodbyeMax
//     later.
//  5. Messages of other services end like all others, but are not reported to the application.
//  6. Six digits are 24 bits: a key with the same ones is made in minutes. So the first node that a name with digits
//     meant is remembered, for the last kPinnedNamesMax names. For any other node, this name is then ambiguous.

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
#include "delivery/inbox.hpp"
#include "delivery/outbox.hpp"
#include "directory/directory.hpp"

namespace grapevine::services {

inline constexpr base::Duration kGoodbyeMax = std::chrono::milliseconds(1500);  // As long as a stack takes to leave.

inline constexpr std::size_t kPinnedNamesMax = 16384;  // Only the application adds to them.

// By its own word.
bool is_over_budget(const wire::Load& load);

class MeshDelivery {
public:
    // Both outlive this.
    MeshDelivery(const directory::Directory& directory, delivery::Incarnation incarnation, base::Rng& rng);

    [[nodiscard]] delivery::Outbox& outbox() { return outbox_; }
    [[nodiscard]] const delivery::Outbox& outbox() const { return outbox_; }
    [[nodiscard]] delivery::Inbox& inbox() { return inbox_; }
    [[nodiscard]] const delivery::Inbox& inbox() const { return inbox_; }
    [[nodiscard]] delivery::Incarnation incarnation() const { return incarnation_; }

    // The candidates for a name in this node's mesh.
    [[nodiscard]] delivery::Resolution candidates(std::string_view name) const;
    // What remains of an answer for this name.
    [[nodiscard]] delivery::Resolution pinned(const std::string& name, delivery::Resolution found);
    // True the first time.
    [[nodiscard]] bool begin_own_session() { return !std::exchange(has_own_session_, true); }

    void on_left(const base::EndpointId& peer, base::TimePoint now);
    // True if it had said goodbye; it is forgotten.
    [[nodiscard]] bool take_parted(const base::EndpointId& peer) { return parted_.erase(peer) > 0; }
    // Those whose time to answer is over.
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
    std::map<base::EndpointId, base::TimePoint> parted_;  // Until then. Peers of the outbox.
};

}  // namespace grapevine::services
