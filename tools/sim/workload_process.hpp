#pragma once

// Runs a workload in a child process. So a failed assertion, a crash or a hang is an ordinary finding, which can be
// replayed and shrunk.

#include "tools/sim/workload.hpp"

namespace grapevine::sim {

// Time of the processor for one event of the simulation: most take microseconds. More is a node that does not return.
inline constexpr int kStuckSeconds = 2;

// What the process said before it ended by itself is among the findings. For a caller without threads.
// jumbled: new objects have other addresses, in another order, and hash tables of ids have another order than in a run
// without. What a node does may not depend on that.
enum class Memory : std::uint8_t { plain, jumbled };
WorkloadReport run_workload_apart(const WorkloadOptions& options, Memory memory = Memory::plain);

}  // namespace grapevine::sim
