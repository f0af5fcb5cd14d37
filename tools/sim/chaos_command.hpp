#pragma once

// The command `grapevine lab sim chaos`. It injects each fault of tools/chaos into a simulated cluster, once for each
// seed, and reports the times to detection and to recovery.

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "tools/chaos/trial.hpp"
#include "tools/sim/chaos_cluster.hpp"
#include "tools/sim/command.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kChaosName = "chaos";

struct ChaosRun {
    chaos::Fault fault;  // With the targets that the seed chose.
    chaos::TrialResult result;
    std::vector<std::string> faults;  // Problems that the simulator detected; any of them fails the run.
    std::uint64_t trace_hash = 0;

    [[nodiscard]] bool failed() const;
};

// 18 nodes in two meshes, plus two relays for relay faults. The seed determines the network and the targets.
ChaosClusterConfig chaos_cluster_config(std::uint64_t seed, chaos::Primitive primitive);
chaos::Fault choose_fault(chaos::Cluster& cluster, std::uint64_t seed, chaos::Primitive primitive);

// One trial on a new cluster.
ChaosRun run_chaos(std::uint64_t seed, chaos::Primitive primitive, chaos::Injection injection,
                   const std::function<void(const std::string&)>& trace = {});

struct ChaosCommand {
    SeedRange seeds;
    std::optional<chaos::Primitive> primitive;             // Absent: all.
    chaos::Injection injection = chaos::Injection::apply;  // nothing: the negative control.
    Output output = Output::text;
    std::optional<std::string> trace;  // A file for the event log of the first run.
};

// Returns 0 if every run passed or was skipped. Returns 1 if one failed, after printing the command to replay it.
int run_chaos_command(const ChaosCommand& command, std::ostream& out);

}  // namespace grapevine::sim
