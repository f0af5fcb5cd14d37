#pragma once

// Which faults a soak does, on whom and when. The same seed and the same nodes give the same steps.
//
// Rules
//  1. Targets are drawn from sorted lists, and from the nodes that ran when the soak began: what became of a step never
//     changes the next one.
//  2. The faults of one step are at work together. They hit different nodes; one that cuts a mesh in parts is alone.
//  3. A fault whose number of targets no mesh has is planned without targets, and so is skipped and counted.

#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.hpp"
#include "chaos/cluster.hpp"

namespace grapevine::chaos {

inline constexpr std::size_t kAtOnceMax = 8;

struct Step {
    base::Duration pause{};  // Before it.
    std::vector<Fault> faults;
    friend bool operator==(const Step&, const Step&) = default;
};

struct PlanOptions {
    std::uint64_t seed = 1;
    std::vector<Primitive> primitives;  // Empty: all.
    std::vector<std::string> spared;    // Nodes that are never targets.
    base::Duration pause_min = std::chrono::seconds(1), pause_max = std::chrono::seconds(5);
    std::size_t at_once = 1;  // Faults of one step, at most; up to kAtOnceMax.
};

class Plan {
public:
    Plan(PlanOptions options, std::vector<Node> nodes, std::vector<std::string> relays);

    Step next();
    // Draws targets for a fault; it stays without where no mesh has so many, and two others to notice.
    [[nodiscard]] Fault complete(Fault fault);

private:
    std::vector<std::string> draw(const Fault& fault, const std::vector<std::string>& taken);

    PlanOptions options_;
    base::Rng rng_;
    std::vector<Node> nodes_;  // Those that run and accept faults, by name.
    std::vector<std::string> relays_;
};

}  // namespace grapevine::chaos
