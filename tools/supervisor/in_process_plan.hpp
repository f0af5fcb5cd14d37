#pragma once

// How `up --in-process` divides its nodes among meshes and loops, and whether they fit into this machine.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/result.hpp"

namespace grapevine::apps {

struct InProcessPlan {
    static constexpr std::size_t kNodesMax = 1'000'000;
    static constexpr std::size_t kMeshesMax = 256;
    // Larger runs default to several meshes, because a mesh's memory and time are quadratic in its size.
    static constexpr std::size_t kOneMeshUpTo = 1000;
    static constexpr std::size_t kMeshSizeBeyond = 100;

    std::size_t nodes = 1;
    std::optional<std::size_t> chosen_meshes{};  // At most `nodes`.

    [[nodiscard]] std::size_t meshes() const;
    // Sizes differ by one at most. Meshes count from 0.
    [[nodiscard]] std::size_t size_of(std::size_t mesh) const;
    // More than the usual second if probes would keep the loops busy. Slower failure detection is harmless, since the
    // nodes of one process die together.
    [[nodiscard]] std::chrono::seconds probe_interval(std::size_t loops) const;
    // Estimates the peak memory use, at the end of the boot, from measurements (docs/benchmarks.md).
    [[nodiscard]] std::uint64_t memory_bytes() const;
};

struct MachineRoom {
    std::uint64_t descriptors = 0;
    std::optional<std::uint64_t> memory_bytes{};  // Absent: the kernel does not say.
};
// Returns this process's descriptor limit, and the memory available to it within its cgroup.
MachineRoom machine_room();

// Fails if the plan does not fit. The error says how many nodes would fit, and how to raise that.
base::Status check_room(const InProcessPlan& plan, const MachineRoom& room);

}  // namespace grapevine::apps
