#pragma once

// Runs a ReachCase in the simulator, before and after its change, and holds it to these invariants:
//
//  1. If the workers can reach a common relay or each other, a request of 60,000 bytes and a stream get through, in
//     both directions, within kThroughWithin. The sender may try again.
//  2. If a worker gets nothing through, then kNamedWithin after its first try the health of some node, or its own
//     `why`, names a cause that is true, and none that is false.
//  3. As long as nothing changes and invariant 1 applies both ways, nobody is declared dead, and the workers are
//     healthy.
//  4. A minute after all got through, the workers are at rest: their addresses do not flap, and probes do not
//     keep each other going.

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "tools/sim/command.hpp"
#include "tools/sim/reach_case.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kReachName = "reach";
inline constexpr base::Duration kThroughWithin = std::chrono::seconds(60);
inline constexpr base::Duration kNamedWithin = std::chrono::seconds(10);

struct ReachReport {
    std::vector<std::string> findings;
    std::vector<std::string> log;          // What happened, and what the nodes said.
    std::size_t through = 0, stopped = 0;  // Directions that worked and that failed, over both phases.
    // Time from the network change, or from the relay's return, until a small request was answered both ways.
    std::optional<base::Duration> recovered_after;
    bool is_direct = false;  // At the end, the workers reach each other without a relay.
};
ReachReport run_reach(const ReachCase& reach, std::uint64_t seed);

// The command `grapevine lab sim reach`. It exits with 0 if all cases pass, and otherwise with 1.
struct ReachCommand {
    std::optional<SeedRange> seeds;  // Absent: seeds_for_all_pairs().
    Output output = Output::text;    // JSON has a line for each case, with what is expected of it.
};
int run_reach_command(const ReachCommand& command, std::ostream& out);

}  // namespace grapevine::sim
