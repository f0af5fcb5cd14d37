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

// Errors: those of ProcessCluster::open(); denied, where faults are needed and no node allows them; failed, while
// another such command of this user is at work: two would judge each other's faults.
base::Result<Arena> enter(const cli::Parsed& parsed, Faults faults = Faults::needed);

// Not 0: SIGINT or SIGTERM came after end_on_signals(). The command ends its faults, says what it has, and ends.
extern volatile std::sig_atomic_t interrupted;
void end_on_signals();

}  // namespace grapevine::apps
