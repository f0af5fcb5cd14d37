#pragma once

// The command `grapevine lab sim hunt`. It runs random workloads with new seeds on all cores, for a given time or until
// it is interrupted.
//
// Rules
//  1. A failing seed is saved in the folder as a case (workload_case.hpp), and then shrunk. Failures that differ only
//     in numbers are duplicates, which are counted but not shrunk. Expected failures (expected_failures.hpp) are passed
//     over.
//  2. The totals in the folder are updated every kTotalsEvery and at the end, also after an interrupt.
//  3. If no first seed is given, the hunt continues where the last one in that folder ended.

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/sim/command.hpp"
#include "tools/sim/workload_search.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kHuntName = "hunt";
inline constexpr std::size_t kHuntOperations = 500;  // Per seed. Most of a run's cost is fixed overhead.
inline constexpr std::size_t kHuntJobsMax = 1024;
inline constexpr base::Duration kTotalsEvery = std::chrono::seconds(10);

struct HuntTotals {
    std::uint64_t seeds = 0, operations = 0, faults = 0;
    std::uint64_t failed = 0;   // Failed seeds.
    std::uint64_t node_ms = 0;  // Virtual time multiplied by the number of nodes.
    std::uint64_t next_seed = 1;
    void add(const HuntTotals& more);
    friend bool operator==(const HuntTotals&, const HuntTotals&) = default;
};
// Encodes the totals as TOML.
[[nodiscard]] std::string to_text(const HuntTotals& totals);
base::Result<HuntTotals> parse_totals(std::string_view text, std::string_view source);

struct HuntCommand {
    std::optional<std::uint64_t> first_seed;
    std::size_t operations = kHuntOperations;
    std::size_t jobs = 1;
    std::optional<base::Duration> time;  // Time limit for starting seeds; each job runs at least one. Absent: none.
    std::string folder = "hunt";         // Made if it is not there.
    Output output = Output::text;
    bool is_terminal = false;                // If set, the progress line is redrawn in place.
    std::function<bool()> is_interrupted{};  // Asked at least once a second.
    RunWorkload run = run_workload_apart;
};

// Returns 0 if no seed failed, and 1 if one did or the folder is unusable.
int run_hunt(const HuntCommand& command, std::ostream& out, std::ostream& err);

}  // namespace grapevine::sim
