#pragma once

// A service is one kind of traffic on top of the kernel. The kernel calls these functions, and knows no service by
// name. All have defaults that do nothing. A service with streams derives from transport::StreamService instead.
//
// Calls come on the node's thread, and never while another call into the same node is under way. Services are called in
// the order in which they were added, and in the reverse order when the node leaves.

#include <optional>
#include <string_view>
#include <vector>

#include "base/timeout.hpp"
#include "kernel/broadcast/plumtree.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/node/exchange.hpp"
#include "kernel/node/rate_limits.hpp"
#include "kernel/node/work.hpp"
#include "telemetry/health.hpp"

namespace grapevine::node {

// The conditions under which a frame is accepted.
struct Terms {
    std::optional<FrameClass> limit{};  // Its rate limit class; absent for frames sent only in reply.
    bool members_only = false;          // Only members may start an exchange with this frame.
};

class Service {
public:
    Service() = default;
    virtual ~Service() = default;
    Service(const Service&) = delete;
    Service& operator=(const Service&) = delete;

    // Called once the directory has this node's entry, before any peer is dialled.
    virtual void on_start() {}
    // Called at each deadline of the node, so also when this service has nothing due.
    virtual void on_deadline(base::Now /*now*/, Work& /*work*/) {}
    [[nodiscard]] virtual std::optional<base::TimePoint> next_deadline() const { return std::nullopt; }
    // Called when the node is about to leave. Accept no new work. The node waits up to a second for busy services.
    virtual void on_drain() {}
    [[nodiscard]] virtual bool is_busy() const { return false; }
    // Return true while peers are still fetching data that would be lost with this node. That delays leaving, so the
    // service must limit how long it returns true.
    [[nodiscard]] virtual bool is_handing_over() const { return false; }
    // Called just before the node announces its departure. End all remaining work.
    virtual void on_leave() {}
    // For `grapevine status` and the metrics.
    virtual void add_counters(std::vector<NamedCounter>& /*counters*/) const {}
    // Raises and clears the health issues of its module. Called about once a second while the node is awake.
    virtual void check_health(telemetry::HealthBoard& /*board*/, base::TimePoint /*now*/) const {}

    // Called when a session in either direction has exchanged hellos, and when it ends.
    virtual void on_peer_up(const Peer& /*peer*/, base::TimePoint /*now*/, Work& /*work*/) {}
    virtual void on_peer_down(const base::EndpointId& /*peer*/, PeerRole /*standing*/) {}
    // Called when a peer closes a connection because it does not admit this node.
    virtual void on_refused(const base::EndpointId& /*peer*/, const wire::Refused& /*refusal*/) {}

    // Returns the conditions for accepting the frame, or nothing if it is not for this service. See exchange.hpp.
    [[nodiscard]] virtual std::optional<Terms> terms(const wire::MeshFrame& /*frame*/) const { return std::nullopt; }
    // Handles a frame, which either begins an exchange from the peer or continues an existing one.
    virtual void on_frame(const Peer& /*from*/, ExchangeId /*exchange*/, wire::MeshFrame& /*frame*/,
                          base::TimePoint /*now*/, Work& /*work*/) {}
    // Called when any exchange ends, even another service's. `error` is empty if both sides finished.
    virtual void on_exchange_over(const base::EndpointId& /*peer*/, ExchangeId /*exchange*/, std::string_view /*error*/,
                                  base::TimePoint /*now*/, Work& /*work*/) {}

    // Members have joined, changed or gone.
    virtual void on_directory_changed(const directory::Effects& /*changes*/) {}
    // A node outside the directory has become known, changed or gone (contacts.hpp).
    virtual void on_contact_changed(const ContactChanged& /*change*/) {}
    // Called on a leaf where a full member would join the mesh through the peer, whose address is known.
    virtual void on_join_wanted(const base::EndpointId& /*peer*/) {}
    // The directory accepted this digest or accusation. Called from inside the directory, so do not call back into it.
    virtual void on_signed(const base::EndpointId& /*about*/, base::ByteView /*envelope*/) {}
    // Whether somebody follows the mesh through this service. Members of a small mesh then report their load regularly.
    [[nodiscard]] virtual bool observes_mesh() const { return false; }

    // Gossip. On the mesh's swarm, the first byte of a message says which service it is for.
    [[nodiscard]] virtual bool takes_gossip(std::uint8_t /*kind*/) const { return false; }
    // Called for each message that takes_gossip() accepts, and each on a swarm that this service has reserved.
    virtual void on_gossip(const broadcast::Deliver& /*message*/) {}
    // Called before on_gossip() and before forwarding. Doubtful messages are forwarded at a limited rate.
    [[nodiscard]] virtual directory::ValidationResult validate_gossip(base::ByteView /*content*/) {
        return directory::ValidationResult::doubtful;
    }
    virtual void on_swarm_neighbor(const base::EndpointId& /*peer*/, NeighborChange /*change*/) {}
};

}  // namespace grapevine::node
