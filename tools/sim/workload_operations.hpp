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

// What was done, in a few words; empty: nobody could do it now.
using Perform = std::string (*)(Workload& workload, std::size_t node, base::Rng& rng);

// What an operation is for: to use a node, to make things hard for it for some seconds, or as only months do.
enum class Purpose : std::uint8_t { use, harm, wear };

struct Operation {
    std::string_view name;
    unsigned weight = 1;  // How often, beside the others.
    Perform perform = nullptr;
    // The public operations that it exercises, by class and name; of an overload, with the first parameter's type.
    std::string_view covers;
    Purpose purpose = Purpose::use;
};
std::span<const Operation> operations();
// Null: there is none of that name.
const Operation* find_operation(std::string_view name);

// Public members that only tell something, or that the world itself calls, and what looks at them.
struct Covered {
    std::string_view members;
    std::string_view by;
};
std::span<const Covered> covered_otherwise();

}  // namespace grapevine::sim
