#include "tools/supervisor/in_process_plan.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include "platform/process/kernel_tables.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {

namespace {

constexpr std::size_t kProbingNodesOfLoop = 500;  // Nodes per loop that probe once a second; about a fifth of a core.
// Beyond that, nodes per loop for each second of the probe interval. It is lower because cache misses make each node
// cost more.
constexpr std::size_t kRareProbesOfLoop = 350;
constexpr std::size_t kProbeSecondsMax = 15;
constexpr std::uint64_t kBytesOfNode = 550 * 1024;
constexpr std::uint64_t kBytesOfEntry = 1500;      // Per directory entry, including its cached gossip.
constexpr std::uint64_t kDescriptorsBeside = 200;  // For loops, control sockets and the console. Each node adds one.

std::string gibibytes(std::uint64_t bytes) {
    const std::uint64_t tenths = bytes * 10 >> 30U;
    return std::to_string(tenths / 10) + '.' + std::to_string(tenths % 10) + " GiB";
}

}  // namespace

std::size_t InProcessPlan::meshes() const {
    if (chosen_meshes) return *chosen_meshes;
    return nodes <= kOneMeshUpTo ? 1 : std::min(nodes / kMeshSizeBeyond, kMeshesMax);
}

std::size_t InProcessPlan::size_of(std::size_t mesh) const {
    return nodes / meshes() + (mesh < nodes % meshes() ? 1 : 0);
}

std::chrono::seconds InProcessPlan::probe_interval(std::size_t loops) const {
    if (nodes <= loops * kProbingNodesOfLoop) return std::chrono::seconds(1);
    return std::chrono::seconds(std::min(1 + nodes / (loops * kRareProbesOfLoop), kProbeSecondsMax));
}

std::uint64_t InProcessPlan::memory_bytes() const {
    return nodes * (kBytesOfNode + size_of(0) * kBytesOfEntry);
}

MachineRoom machine_room() {
    MachineRoom room;
    room.descriptors = io::descriptor_limit();
    room.memory_bytes = io::available_memory();
    return room;
}

base::Status check_room(const InProcessPlan& plan, const MachineRoom& room) {
    const std::string asked = "--in-process: " + std::to_string(plan.nodes) + " nodes need ";
    const std::uint64_t by_descriptors = room.descriptors - std::min(room.descriptors, kDescriptorsBeside);
    // Hold the number of meshes fixed, so that memory use is monotonic in the number of nodes.
    const auto counts = std::views::iota(std::size_t{1}, plan.nodes + 1);
    const auto fits = [&](std::size_t nodes) {
        return !room.memory_bytes || InProcessPlan{nodes, plan.meshes()}.memory_bytes() <= *room.memory_bytes;
    };
    const auto by_memory = static_cast<std::size_t>(std::ranges::partition_point(counts, fits) - counts.begin());
    if (by_descriptors < by_memory) {
        const std::string needed = std::to_string(plan.nodes + kDescriptorsBeside);
        return base::fail(base::ErrorCode::exhausted,
                          asked + needed + " descriptors, and this process may have " +
                              std::to_string(room.descriptors) + ", so " + std::to_string(by_descriptors) +
                              " nodes fit. For more, raise the hard limit, as root: ulimit -n " + needed);
    }
    if (by_memory == plan.nodes) return {};
    return base::fail(base::ErrorCode::exhausted,
                      asked + "about " + gibibytes(plan.memory_bytes()) + " of memory, and " +
                          gibibytes(*room.memory_bytes) + " are available, so " + std::to_string(by_memory) +
                          " nodes fit with --meshes " + std::to_string(plan.meshes()) +
                          ". For more, free some memory, or make the meshes smaller with a higher --meshes");
}

}  // namespace grapevine::apps
