#pragma once

// Tests deliveries between two meshes of whole stacks, under loss, duplication, reordering, a partition and crashes.
// The oracle sees every call of a handler.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::stack {

struct StormTally {
    std::map<delivery::Ending, std::size_t> endings;
    std::size_t submitted = 0, handled = 0, crashes = 0, cuts = 0;
    std::vector<std::string> violations;  // Empty: every promise was kept.
};

// One course: a storm of 20 s, then calm until all messages have ended. The same seed is the same course.
StormTally run_storm(std::uint64_t seed);

}  // namespace grapevine::stack
