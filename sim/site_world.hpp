#pragma once

// The nodes of a ReachCase on its SiteNetwork, in virtual time. Each is a whole stack with the plan of its relays and
// its health, driven as io/host.cpp drives it. Unlike in a StackWorld, a node must find, reach and be admitted to a
// relay before it can use it.

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ed25519.hpp"
#include "sim/event_queue.hpp"
#include "sim/site_network.hpp"
#include "stack/mesh_health.hpp"
#include "stack/relay_plan.hpp"
#include "stack/stack.hpp"

namespace grapevine::sim {

class SiteWorld {
public:
    using Listener = std::function<void(Role, stack::Event&)>;  // May call the stack.
    SiteWorld(const ReachCase& reach, std::uint64_t seed, Listener listener);

    // Seeds first. A node keeps its key and its addresses. It leaves in order, or crashes.
    void start(Role role);
    void leave(Role role);
    void crash(Role role);
    // The relay goes away or comes back; if a node serves it, so does the node.
    enum class RelayPower : std::uint8_t { off, on };
    void switch_relay(RelayPower power);
    void change_network();

    void run_for(base::Duration time);
    [[nodiscard]] base::TimePoint now() const { return now_; }
    [[nodiscard]] bool runs(Role role) const { return nodes_[role] != nullptr; }
    [[nodiscard]] stack::Stack& stack(Role role) { return nodes_[role]->stack; }
    [[nodiscard]] const telemetry::HealthBoard& health(Role role) const { return nodes_[role]->board; }
    // To be called after calls on a stack from outside.
    void turn(Role role);

private:
    // A connection to a relay.
    struct Link {
        std::optional<Role> server;  // While it is connected. kRoles: the relay that is apart.
        bool is_broken = false;      // A router has forgotten it, and the node does not know yet.
        std::uint64_t number = 0;    // The relay sends to the newest one of a node.
        std::vector<std::pair<base::TimePoint, std::function<void()>>> waiting;
    };
    struct Process {
        Process(const stack::Config& config, const base::SecretKey& key, base::Rng seeded,
                std::vector<wire::RelayUrl> named, base::TimePoint now);
        base::Rng rng;
        telemetry::Ledger ledger;
        stack::Stack stack;
        stack::RelayPlan plan;
        stack::MeshHealth health;
        telemetry::HealthBoard board;
        std::map<wire::RelayUrl, Link> links;
        std::vector<wire::RelayUrl> reached_at;
        base::TimePoint refresh_at;
        std::optional<base::TimePoint> wake_at;
    };

    [[nodiscard]] stack::Config config_of(Role role) const;
    [[nodiscard]] wire::EndpointAddr seed_for(Role role) const;
    // Unless the node has ended by then.
    void at(base::TimePoint when, Role role, std::function<void()> action);
    void send(Role role, const quic::Transmit& batch);
    void send_directly(Role role, const quic::Transmit& batch, base::Bytes payload);

    // site_world_relays.cpp
    void follow_plan(Role role);
    Link& link_to(Role role, const wire::RelayUrl& url);
    void connect(Role role, const wire::RelayUrl& url);
    [[nodiscard]] std::optional<Role> admitting_relay(Role role, const wire::RelayUrl& url) const;
    void disconnect(Role role, const wire::RelayUrl& url);
    void break_links(const std::function<bool(Role, const Link&)>& which, base::Duration noticed_after);
    void send_relayed(Role role, const wire::RelayUrl& url, const base::EndpointId& peer, base::Bytes payload);
    void forward(Role server, Role from, Role to, base::Bytes payload);

    ReachCase reach_;
    base::Rng rng_;
    SiteNetwork network_;
    Listener listener_;
    std::vector<base::SecretKey> keys_;  // Of the roles, then the authorities of both meshes.
    std::array<std::optional<wire::EndpointAddr>, kRoles> tickets_;  // As printed at the first start.
    std::array<std::unique_ptr<Process>, kRoles> nodes_;
    std::array<std::uint64_t, kRoles> starts_{};
    EventQueue<std::function<void()>> queue_;
    base::TimePoint now_{std::chrono::seconds(1000)};
    bool is_relay_on_ = true;
    std::uint64_t links_made_ = 0;
};

inline const wire::RelayUrl kRelayApart{"http://relay.example/"};

}  // namespace grapevine::sim
