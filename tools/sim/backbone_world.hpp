#pragma once

// Simulates the backbone, the gossip swarm on which the gateways of all meshes meet. It runs real fabric::Backbones on
// a real swarm (swarm_network.hpp). Only gateways are simulated. Their directories are a model, which learns of a start
// after 300 ms and of a death after 3 s, with a small difference between gateways.
//
//  1. Meshes start at random moments within `boot_spread`, and the gateways of one mesh within a second. The seeds of
//     the fabric are the first gateways of the first three meshes.
//  2. A gateway joins the swarm as JoinBackbone says: through seeds, the other gateways of its mesh, and gateways that
//     it has heard of. It tries again every two seconds while it has no neighbour there.
//  3. Members other than gateways die after member_life on average, and return after member_gap. So the counts in
//     summaries change as they do in a real mesh.
//  4. Strangers are nodes on the swarm that are not gateways. They receive everything, and send what a test tells them
//     to.
//  5. If gateway_life is set, each mesh stops one of its gateways in turn at that interval, for gateway_gap.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "services/fabric/core/backbone.hpp"
#include "tools/sim/swarm_network.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kHeardMax = 4096;

struct FabricShape {
    std::size_t meshes = 10;
    std::size_t nodes = 10;  // Per mesh, including its gateways.
    std::size_t gateways = 3;
    base::Duration boot_spread = std::chrono::seconds(1);
    base::Duration member_life = std::chrono::hours(1);
    base::Duration member_gap = std::chrono::seconds(5);
    base::Duration gateway_life{};  // Zero: gateways never restart.
    base::Duration gateway_gap = std::chrono::seconds(5);
    std::size_t strangers = 0;
    SwarmNetworkConfig network;
    fabric::BackboneConfig backbone;  // The node and mesh identity fields are overridden.
    std::uint64_t seed = 1;
};

class BackboneWorld final : private SwarmOwner {
public:
    explicit BackboneWorld(FabricShape shape);
    ~BackboneWorld() override;
    BackboneWorld(const BackboneWorld&) = delete;
    BackboneWorld& operator=(const BackboneWorld&) = delete;

    // All meshes start now.
    void boot();
    // Like boot(), but runs until boot completes and delivers gateway messages directly, bypassing gossip. For worlds
    // so large that simulating the boot traffic would take too long.
    void boot_without_gossip();
    void run_for(base::Duration time) { network_.run_for(time); }
    // Sets the gateways' lifetime from now on. Zero stops restarts.
    void set_gateway_life(base::Duration life);
    void stop(std::size_t node);
    void start(std::size_t node);
    // Starts a stranger's process and joins it to the swarm.
    void admit_stranger(std::size_t node);
    // Broadcasts arbitrary bytes as a stranger or a malicious gateway. Does nothing unless the node is in the swarm.
    void broadcast(std::size_t node, base::Bytes content);
    // The first kHeardMax messages that a stranger received.
    [[nodiscard]] const std::vector<base::Bytes>& heard(std::size_t node) const { return gateways_[node].heard; }
    [[nodiscard]] const base::SecretKey& key(std::size_t node) const { return *gateways_[node].key; }
    [[nodiscard]] const wire::EndpointAddr& addr(std::size_t node) const { return gateways_[node].addr; }
    // Calls fabric::Backbone::route. The node must be a running gateway.
    std::vector<fabric::Side> route(std::size_t node, std::size_t mesh);

    // Nodes are numbered mesh by mesh.
    [[nodiscard]] std::size_t gateway(std::size_t mesh, std::size_t n) const { return mesh * shape_.gateways + n; }
    [[nodiscard]] std::size_t gateways() const { return shape_.meshes * shape_.gateways; }
    [[nodiscard]] std::size_t stranger(std::size_t n) const { return gateways() + n; }
    [[nodiscard]] static std::string name_of(std::size_t mesh) { return "mesh-" + std::to_string(mesh); }
    // Null while the process does not run.
    [[nodiscard]] const fabric::Backbone* backbone(std::size_t node) const { return gateways_[node].backbone.get(); }
    [[nodiscard]] const SwarmNetwork& network() const { return network_; }
    // Totals over all backbones, including stopped ones.
    [[nodiscard]] fabric::Counters counters() const;
    // The number of messages, valid summaries or not, that the swarm delivered to backbones.
    [[nodiscard]] std::uint64_t delivered() const { return delivered_; }
    // Counts (gateway, other mesh) pairs where the gateway does not know the mesh. A stopped gateway knows none.
    [[nodiscard]] std::size_t unknown() const;
    // Runs until unknown() is zero. Returns nullopt if that takes longer than `limit`.
    std::optional<base::Duration> time_until_all_known(base::Duration limit);

private:
    struct Gateway {
        std::size_t mesh = 0;
        std::optional<base::SecretKey> key;
        wire::EndpointAddr addr;
        bool noticed = false;  // Its mesh's directory lists it.
        std::unique_ptr<base::Rng> rng;
        std::unique_ptr<fabric::Backbone> backbone;
        fabric::Effects out;
        std::vector<base::Bytes> heard;  // Messages received, if this is a stranger.
    };
    struct Mesh {
        std::array<std::uint32_t, 3> members{};  // Non-gateway members, by type.
        std::size_t restarted = 0;               // Gateway restarts so far, round robin.
    };

    void on_delivered(std::size_t node, const broadcast::Deliver& message) override;
    void on_neighbor_up(std::size_t node, const base::EndpointId& peer) override;
    void on_neighbor_down(std::size_t node, const base::EndpointId& peer) override;
    [[nodiscard]] std::optional<base::TimePoint> deadline(std::size_t node) const override;
    void on_deadline(std::size_t node) override;

    void say(std::size_t node, const base::Bytes& envelope);
    void say_to_all(std::size_t node, const base::Bytes& envelope);
    void tell(std::size_t mesh);
    [[nodiscard]] fabric::OwnFacts facts_of(std::size_t mesh) const;
    void flush(std::size_t node);
    void join(std::size_t node, const std::vector<wire::EndpointAddr>& peers);
    void rejoin_if_alone(std::size_t node);
    void plan_death(std::size_t mesh);
    void lose_member(std::size_t mesh);
    void plan_restart(std::size_t mesh, std::uint64_t regime);
    [[nodiscard]] base::Duration up_to(base::Duration longest) { return rng_.between(base::Duration{1}, longest); }

    FabricShape shape_;
    base::Rng rng_;
    base::VerificationMemo memo_;
    std::vector<Gateway> gateways_;
    std::vector<Mesh> meshes_;
    std::vector<wire::EndpointAddr> seeds_;
    fabric::Counters ended_;  // Totals of stopped backbones.
    std::uint64_t delivered_ = 0;
    bool without_gossip_ = false;
    std::uint64_t regime_ = 0;  // A generation number; changing it cancels scheduled restarts.
    SwarmNetwork network_;
};

}  // namespace grapevine::sim
