#pragma once

// Applies the faults of tools/chaos to the nodes and relays of a StackWorld, for `grapevine lab sim chaos` and for
// workloads.
//
// Rules
//  1. Several faults can be active, and each is reverted separately. If two affect the same link or direction, or both
//     partition the network, the later one wins, and reverting either ends both.
//  2. Simulated machines have no disk. A caller that stores state for them simulates a full disk itself.

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "tools/chaos/fault.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

// Callbacks through which the owner of the nodes' applications controls their processes.
struct Processes {
    std::function<void(std::size_t node)> start, crash, pause, resume;
};

class WorldFaults {
public:
    WorldFaults(StackWorld& world, Processes processes) : world_(world), processes_(std::move(processes)) {}

    // Identifies an applied fault for revert().
    using Number = std::size_t;
    // `targets` has the numbers of running nodes or of relays, as many as the primitive takes. The names in
    // `fault.targets` are ignored.
    Number apply(const chaos::Fault& fault, std::vector<std::size_t> targets);
    void revert(Number number);
    void revert_all();

    // When a flapping link next toggles. Call on_deadline() then.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    void on_deadline();

private:
    struct Applied {
        chaos::Fault fault;
        std::vector<std::size_t> targets;
        base::TimePoint turns_at = base::TimePoint::max();
        bool is_up = true;
    };
    void begin(Applied& applied);
    void hurt_link(Applied& applied);
    void end(const Applied& applied);

    StackWorld& world_;
    Processes processes_;
    std::map<Number, Applied> applied_;
    Number next_ = 0;
};

}  // namespace grapevine::sim
