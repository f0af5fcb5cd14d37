#pragma once

// The table of the operations that a workload can perform. A new public operation of a node must be added here, or the
// build fails: scripts/operations_check.py compares the table with host/stack/stack.hpp, grapevine/node.hpp and
// grapevine/endpoint.hpp.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/rng.hpp"

namespace grapevine::sim {

class Workload;

// Returns a short description of what was done, or an empty string if the operation was not possible.
using Perform = std::string (*)(Workload& workload, std::size_t node, base::Rng& rng);

// use: normal use of a node. harm: a fault lasting seconds. wear: the effects of months of operation.
enum class Purpose : std::uint8_t { use, harm, wear };

struct Operation {
    std::string_view name;
    unsigned weight = 1;  // Relative frequency.
    Perform perform = nullptr;
    // The public methods that it exercises, as Class::name. An overload also has its first parameter's type.
    std::string_view covers;
    Purpose purpose = Purpose::use;
};
std::span<const Operation> operations();
// Returns null for an unknown name.
const Operation* find_operation(std::string_view name);

// Lists public members that no operation covers (read-only, or called by the world), and what exercises them instead.
struct Covered {
    std::string_view members;
    std::string_view by;
};
std::span<const Covered> covered_otherwise();

}  // namespace grapevine::sim
