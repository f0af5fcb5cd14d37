#pragma once

// Reloads a node's settings on SIGHUP, from the same flags, environment and files.
//
//  1. The log's filter and format, admission tickets and forwarding take effect at once.
//  2. Other changed settings are named in the log, and take effect at the next start.
//  3. If the new settings are invalid, nothing changes.
//  4. Pipes are not read again, because their writer is gone and the loop must not block.

#include <functional>

#include <grapevine/node.hpp>

#include "api/cpp/node_main_settings.hpp"
#include "base/result.hpp"
#include "platform/log/log.hpp"

namespace grapevine {

// `settings` must have been validated.
void configure_log(io::Log& log, const cli::Settings& settings);

class [[gnu::visibility("hidden")]] NodeReload {
public:
    using Load = std::function<base::Result<cli::Settings>()>;

    // `settings` and `options` are those with which the node started.
    NodeReload(cli::Settings settings, NodeOptions options, Load load)
        : settings_(std::move(settings)), options_(std::move(options)), load_(std::move(load)) {}

    // Logs which changes were applied and which were not.
    void run(Node& node, io::Log& log);

private:
    void name_the_rest(const cli::Settings& fresh, io::Log& log) const;
    void take_admission(const NodeOptions& fresh, Node& node, io::Log& log);

    cli::Settings settings_;  // The settings at startup.
    NodeOptions options_;     // Includes tickets accepted since startup.
    Load load_;
};

}  // namespace grapevine
