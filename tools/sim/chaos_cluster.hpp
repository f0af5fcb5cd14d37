#pragma once

// Implements chaos::Cluster (tools/chaos/cluster.hpp) with simulated nodes, so that the same fault trials run in
// virtual time.
//
// Rules
//  1. What a node reports comes only from its own stack. The ground truth comes from the simulator.
//  2. A contact is a request by name, which the receiver answers at once. Within a mesh it also includes a ping, which
//     returns the peer's time.
//  3. Simulated nodes have no disks, so the fault of a full disk is refused.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "host/stack/mesh_health.hpp"
#include "telemetry/health.hpp"
#include "tools/chaos/cluster.hpp"
#include "tools/sim/stack_world.hpp"
#include "tools/sim/world_faults.hpp"

namespace grapevine::sim {

struct ChaosClusterConfig {
    std::uint64_t seed = 1;
    std::size_t nodes = 18;
    std::size_t meshes = 2;  // The nodes are divided evenly.
    std::size_t relays = 0;  // At most kRelaysMax.
    // Every node but the gateways is behind a home router of its own.
    enum class Homes : std::uint8_t { none, routers } homes = Homes::none;
    NetworkConfig network{};
};

class ChaosCluster final : public chaos::Cluster {
public:
    explicit ChaosCluster(const ChaosClusterConfig& config);
    ~ChaosCluster() override;

    [[nodiscard]] base::TimePoint now() const override { return world_.now(); }
    void wait(base::Duration duration) override;
    [[nodiscard]] std::vector<chaos::Node> nodes() override;
    [[nodiscard]] std::vector<std::string> relays() override;
    base::Status apply(const chaos::Fault& fault) override;
    base::Status revert() override;
    std::optional<chaos::View> ask(const std::string& node) override;
    std::vector<chaos::Contact> contact(std::span<const chaos::Pair> pairs) override;

    // Problems that the simulator detected: spinning nodes, leaks, broken invariants.
    [[nodiscard]] const std::vector<std::string>& faults() const { return world_.faults(); }
    [[nodiscard]] StackWorld& world() { return world_; }

private:
    struct Member {
        std::string name;
        std::vector<std::string> declared_dead;
        std::unique_ptr<telemetry::HealthBoard> board;
        std::unique_ptr<stack::MeshHealth> health;
    };
    struct Asked {
        std::size_t from = 0, to = 0;
        base::TimePoint at;
        std::optional<delivery::MessageSequence> request;
        std::optional<stack::RequestId> ping;
        chaos::Contact contact;
    };

    void add_nodes(const ChaosClusterConfig& config);
    void start(std::size_t node);
    void hear(std::size_t node, const stack::Event& event);
    void answer_all();
    void run_until(base::TimePoint end, const std::function<bool()>& done);
    [[nodiscard]] std::optional<std::size_t> find(const std::string& name) const;
    [[nodiscard]] base::Result<std::vector<std::size_t>> targets_of(const chaos::Fault& fault);
    Asked begin_contact(std::size_t from, std::size_t to);
    void read_clocks(std::size_t node);

    StackWorld world_;
    Host host_;  // Whether a dead process's host answers. Half of the seeds get each choice.
    std::vector<Member> members_;
    std::map<std::string, std::size_t> by_name_;
    std::vector<std::pair<std::size_t, delivery::HandleId>> unanswered_;
    std::vector<Asked> asked_;
    WorldFaults faults_;
};

}  // namespace grapevine::sim
