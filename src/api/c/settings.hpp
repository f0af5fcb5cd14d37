#pragma once

// Settings as "KEY=VALUE". They are those of the configuration file, and are checked by its table.

#include <functional>

#include <grapevine/node.hpp>

namespace grapevine::io {
class Log;
}

namespace grapevine::capi {

struct NodeSettings {
    NodeOptions options;
    std::function<void(io::Log&)> configure;
    bool logs_to_queue = false;
};

// Both throw Failure.
[[nodiscard]] NodeSettings read_settings(const char* const* settings);
[[nodiscard]] ForwardingOptions read_forwarding(const char* const* rules);

}  // namespace grapevine::capi
