#pragma once

// The options of `grapevine up`.

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "tools/supervisor/cluster.hpp"
#include "tools/supervisor/in_process_plan.hpp"

namespace grapevine::apps {

struct UpOptions {
    ClusterSpec cluster;
    std::optional<InProcessPlan> in_process;  // If set, only `programs` and `root` of `cluster` are used.
    std::filesystem::path data_dir;
    std::optional<base::Duration> duration;
    bool json = false;
    bool console = true;
    bool has_service = false;                        // A forwarded service is in use.
    std::optional<base::SocketAddr> console_listen;  // If absent, ConsoleChild chooses.
    std::vector<std::string> console_more;           // Extra arguments for the console: its alert hooks.
    std::uint64_t events = 0;                        // Events per second; 0: none.
    std::uint64_t produce = 0;                       // Messages a second; 0: none.
};

std::vector<cli::Flag> up_flags();
// Errors: invalid. The caller must set the cluster's `programs` and `root`.
base::Result<UpOptions> parse_up_options(const cli::Parsed& parsed);

}  // namespace grapevine::apps
