#pragma once

// The command `grapevine lab sim SCENARIO`. It runs a scenario and prints the results, and after a failure the command
// that replays it. This is the only part of the simulator that reads files and the real clock.

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "tools/sim/report.hpp"
#include "tools/sim/scenario.hpp"

namespace grapevine::sim {

inline constexpr std::uint64_t kDefaultSeed = 1;
inline constexpr std::size_t kCommandSeedsMax = 100'000;

struct SeedRange {
    std::uint64_t first = kDefaultSeed;
    std::uint64_t last = kDefaultSeed;
};

enum class Output : std::uint8_t { text, json };

struct CommandOptions {
    std::string scenario;  // A name in `folder`, or a file.
    std::string folder = "scenarios";
    SeedRange seeds;  // --seed N or N..M.
    Output output = Output::text;
    std::optional<std::string> trace;  // A file for the event log of the first seed.
};

// True if it has a slash or ends in .toml.
bool is_file_name(std::string_view scenario);
// Quotes `text` as a JSON string.
std::string quote(std::string_view text);
// Errors name the kind of file and its path.
base::Result<std::string> read_file(std::string_view kind, const std::string& path);
// "7" or "1..20".
base::Result<SeedRange> parse_seeds(std::string_view text);
base::Result<Scenario> load_scenario(const CommandOptions& options);
// Names in the folder, sorted.
base::Result<std::vector<std::string>> list_scenarios(const std::string& folder);

// 0: every run passed. 1: a run failed, or a file cannot be read. 2: the scenario or an option breaks a rule.
int run_command(const CommandOptions& options, std::ostream& out, std::ostream& err);

}  // namespace grapevine::sim
