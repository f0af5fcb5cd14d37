#pragma once

// Runs a workload in a child process. So a failed assertion, a crash or a hang is an ordinary finding, which can be
// replayed and shrunk. Where there can be no child, as on Windows, it runs in this process.

#include "tools/sim/workload.hpp"

namespace grapevine::sim {

// The CPU time after which one simulation event counts as a hang. Most take microseconds.
inline constexpr int kStuckSeconds = 2;

// If the child dies, its output is added to the findings. The caller must be single-threaded. Memory::jumbled perturbs
// allocation addresses and the order of id hash tables, neither of which may affect a node's behaviour.
enum class Memory : std::uint8_t { plain, jumbled };
WorkloadReport run_workload_apart(const WorkloadOptions& options, Memory memory = Memory::plain);

}  // namespace grapevine::sim
