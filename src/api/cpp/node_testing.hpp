#pragma once

// Nodes on loopback, for tests of the public interface.

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <grapevine/node.hpp>

namespace grapevine {

inline constexpr auto kPatience = std::chrono::seconds(30);

inline NodeOptions options(std::string type, std::vector<std::string> seeds = {}) {
    NodeOptions options;
    options.mesh = "mesh1";
    options.type = std::move(type);
    options.bind = {"127.0.0.1:0"};
    options.seeds = std::move(seeds);
    return options;
}

}  // namespace grapevine
