#pragma once

// What `up` shows: a progress line while nodes boot, then a table; and its JSON object.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/send/load_view.hpp"
#include "cli/shared/stdio.hpp"
#include "cli/shared/terminal.hpp"
#include "tools/supervisor/cluster.hpp"
#include "tools/supervisor/event_flow.hpp"

namespace grapevine::apps {

// The console of this command; an empty URL if it has none.
struct ConsoleView {
    std::string url;
    std::string link{};  // With the token.
    bool running = false;
};

// The load of --produce.
struct LoadShown {
    std::string from;  // The sending node and the destination name.
    std::string name;
    std::uint64_t rate = 0;
    LoadView view;
    std::string trouble;  // Why the load is not running.
};

std::string progress_line(const Cluster& cluster, base::Duration elapsed);

// Picks up to `room` rows, preferring unhealthy nodes, and returns them in order.
std::vector<std::size_t> visible_rows(const std::vector<bool>& well, std::size_t room);

// The title, the table, a summary line per mesh and a footer. On a live terminal it fits in `terminal.rows - 1` lines,
// omitting healthy nodes first.
std::vector<std::string> cluster_lines(const Terminal& terminal, const Cluster& cluster,
                                       const std::vector<ClusterRow>& rows, const ConsoleView& console,
                                       const std::optional<LoadShown>& load = {}, const EventsShown* events = nullptr);

// Returns one line: {"converged":..,"converged_ms":..,"collector":..,"console":..,"nodes":[...]}. converged_ms is null
// until convergence. collector (the console's URL), console (its link) and load (an object) may be null too.
std::string cluster_json(const Cluster& cluster, const std::vector<ClusterRow>& rows, const ConsoleView& console,
                         const std::optional<LoadShown>& load = {}, const EventsShown* events = nullptr);

}  // namespace grapevine::apps
