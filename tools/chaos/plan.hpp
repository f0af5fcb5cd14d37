#pragma once

// Plans the faults of a soak test, with their targets and times. The same seed and nodes give the same plan.
//
// Rules
//  1. Targets are drawn from sorted lists of the nodes that ran at the start, so the result of a step never changes the
//     next one.
//  2. The faults of one step are active together, and hit different nodes. A partition has a step to itself.
//  3. A fault for which no mesh has enough targets and two observers is planned without targets. It is skipped and
//     counted.

#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.hpp"
#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

inline constexpr std::size_t kAtOnceMax = 8;

struct Step {
    base::Duration pause{};  // The pause before this step.
    std::vector<Fault> faults;
    friend bool operator==(const Step&, const Step&) = default;
};

struct PlanOptions {
    std::uint64_t seed = 1;
    std::vector<Primitive> primitives;  // Empty: all.
    std::vector<std::string> spared;    // Nodes that are never targets.
    base::Duration pause_min = std::chrono::seconds(1), pause_max = std::chrono::seconds(5);
    std::size_t at_once = 1;  // The most faults per step; up to kAtOnceMax.
};

class Plan {
public:
    Plan(PlanOptions options, std::vector<Node> nodes, std::vector<std::string> relays);

    Step next();
    // Draws targets for a fault. Leaves them empty if no mesh has enough nodes plus two observers.
    [[nodiscard]] Fault complete(Fault fault);

private:
    std::vector<std::string> draw(const Fault& fault, const std::vector<std::string>& taken);

    PlanOptions options_;
    base::Rng rng_;
    std::vector<Node> nodes_;  // The running nodes that accept faults, sorted by name.
    std::vector<std::string> relays_;
};

}  // namespace grapevine::chaos
