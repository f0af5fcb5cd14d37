#pragma once

// One simulated node. An Installation is its disk and settings, which outlast restarts. A HostProcess is one run of it,
// with the same sans-IO objects that a real node has.

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "host/stack/mesh_health.hpp"
#include "host/stack/relay_plan.hpp"
#include "host/stack/services.hpp"
#include "host/stack/stack.hpp"
#include "host/stack/stack_view.hpp"
#include "host/stack/state/saved_state.hpp"
#include "net/relay/relay_client.hpp"
#include "services/admission/admission_health.hpp"
#include "tools/sim/disk.hpp"

namespace grapevine::sim {

// A machine's configuration. Changes take effect at the next start.
struct Installation {
    std::optional<Disk> disk;
    stack::AdmissionSettings admission;  // Mesh and type are those of the NodeSpec.
    base::Bytes application;             // A request to join, made from a token. Presented until the node has a ticket.
    std::vector<wire::EndpointAddr> seeds, fabric_seeds;  // Besides NodeSpec::seeds.
    std::optional<std::vector<wire::RelayUrl>> relays;    // Absent: all standalone relays.
    bool serves_relay = false;
    std::vector<base::SocketAddr> advertise;
    services::topics::Config topics;
    std::string start_error;  // Why the last start has failed; empty if it has not.
};

struct RelayConnection {
    std::optional<std::size_t> host;  // The relay's host, while connected.
    std::uint64_t number = 0;         // The relay sends to the newest connection of a key.
    std::size_t path_version = 0;     // Changes if the relay or a router on the way restarts.
    base::TimePoint used_at, answered_at, admitted_at;
    bool has_worked = false;
    relay::RelayBackoff backoff;
    std::deque<std::pair<base::TimePoint, std::function<void()>>> waiting;  // Datagrams queued while connecting.
};

struct HostProcess {
    HostProcess(const stack::Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger,
                std::vector<wire::RelayUrl> named_relays, const std::function<base::TimePoint()>& clock)
        : stack(config, key, rng, ledger),
          plan(stack, std::move(named_relays), clock()),
          view(stack, health, mesh_health, clock) {
        if (config.mesh) admission_health.emplace(stack.services()->admission, view, health, config.mesh->mesh);
    }

    stack::Stack stack;
    stack::RelayPlan plan;
    telemetry::HealthBoard health;
    stack::MeshHealth mesh_health;
    stack::StackView view;
    std::optional<services::AdmissionHealth> admission_health;
    std::optional<stack::StateWriter> state;

    std::map<wire::RelayUrl, RelayConnection> relays;
    std::vector<wire::RelayUrl> reached_at;
    base::TimePoint refresh_at;
    std::uint64_t bytes_relayed = 0;  // Bytes relayed for other nodes.

    std::deque<services::topics::DiskOp> disk_queue;
    std::deque<stack::Event> early_events;  // Events that occurred before the event logs were open.
    bool has_left = false;
};

}  // namespace grapevine::sim
