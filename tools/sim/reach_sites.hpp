#pragma once

// Builds the sites and nodes of a ReachCase in a StackWorld. A node's number is its Role.

#include <array>
#include <functional>
#include <optional>

#include "tools/sim/reach_case.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

class ReachSites {
public:
    using Listener = std::function<void(Role, const stack::Event&)>;  // May call the stack.
    ReachSites(const ReachCase& reach, std::uint64_t seed, Listener listener);

    // Start the seeds first.
    void start(Role role);
    void leave(Role role) { world_.leave(role); }
    // Switches the relay off or on. If a node serves the relay, the whole node is switched.
    enum class RelayPower : std::uint8_t { off, on };
    void switch_relay(RelayPower power);
    void change_network();

    void run_for(base::Duration time) { world_.run_until(now() + time); }
    [[nodiscard]] base::TimePoint now() const { return world_.now(); }
    [[nodiscard]] bool runs(Role role) const { return world_.power(role) == Power::running; }
    [[nodiscard]] stack::Stack& stack(Role role) { return world_.stack(role); }
    [[nodiscard]] const telemetry::HealthBoard& health(Role role) const { return world_.process(role).health; }
    void turn(Role role) { world_.turn(role); }

private:
    void add_machine(Role role);
    void add_router(Role site);
    void set_firewalls(Phase phase);
    void install(Role role);
    [[nodiscard]] std::vector<base::SocketAddr> outer_addrs(Role role);
    [[nodiscard]] wire::EndpointAddr seed_for(Role role);

    ReachCase reach_;
    StackWorld world_;
    std::array<std::optional<std::size_t>, kRoles> outermost_;       // NATs by site.
    std::array<std::optional<wire::EndpointAddr>, kRoles> tickets_;  // As printed at the first start.
};

}  // namespace grapevine::sim
