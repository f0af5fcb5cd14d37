#pragma once

// Sets up a command that injects faults into a running cluster or tests it: exclusive access to the cluster, and a
// Ctrl-C that reverts all faults.

#include <csignal>
#include <cstdint>
#include <memory>

#include "base/result.hpp"
#include "platform/files/fd.hpp"
#include "tools/commands/chaos/process_cluster.hpp"

namespace grapevine::apps {

struct Arena {
    io::Fd lock;
    std::unique_ptr<ProcessCluster> cluster;
};

enum class Faults : std::uint8_t { needed, welcome };

// Errors: those of ProcessCluster::open(); denied if faults are needed and no node allows them; failed if this user is
// running another such command, since they would disturb each other.
base::Result<Arena> enter(const cli::Parsed& parsed, Faults faults = Faults::needed);

// Nonzero after a signal to end, once end_on_signals() was called. The command then reverts its faults, reports its
// results so far, and exits.
extern volatile std::sig_atomic_t interrupted;
void end_on_signals();

}  // namespace grapevine::apps
