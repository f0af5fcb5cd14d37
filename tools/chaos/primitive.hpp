#pragma once

// The table of the kinds of faults: each one's name and parameters, who must detect it, and how soon. The simulator and
// real clusters implement the same kinds. docs/reference/chaos.md lists them for users.
//
// Rules
//  1. A fault acts on packets, processes, clocks or disks, never on the state of a node or of the test.
//  2. A fault lasts until it is reverted. Then every node that ran before runs again, with the same identity.
//  3. Evidence comes from the nodes that can still answer (evidence.hpp), never from the injector.
//  4. No node that the fault does not affect may be declared dead.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace grapevine::chaos {

enum class Primitive : std::uint8_t {
    kill_node,
    restart_node,
    burst_kill,
    wedge_node,
    disk_full,
    partition_pair,
    partition_subset,
    flap_link,
    firewall_inbound,
    clock_skew,
    nat_shift,
    slow_link,
    lossy_link,
    relay_killed,
    relay_drops,
    count_,
};
inline constexpr std::size_t kPrimitives = static_cast<std::size_t>(Primitive::count_);

enum class Parameter : std::uint8_t {
    count,   // How many targets to choose if none is named.
    delay,   // Added to each packet, in each direction.
    loss,    // The share of packets lost, in each direction.
    up,      // How long a flapping link is up.
    down,    // How long a flapping link is down.
    offset,  // Clock offset; positive means ahead.
    count_,
};
inline constexpr std::size_t kParameters = static_cast<std::size_t>(Parameter::count_);

enum class Unit : std::uint8_t { number, percent, milliseconds };

struct ParameterSpec {
    Parameter parameter = Parameter::count_;
    Unit unit = Unit::number;
    std::int64_t usual = 0, least = 0, most = 0;
};

enum class TargetKind : std::uint8_t { node, relay };

// The change that an observer must detect.
enum class Evidence : std::uint8_t {
    gone,         // The target is not in the observer's directory.
    restarted,    // The target is listed with a new start time.
    unreachable,  // The target does not answer the observer.
    slower,       // Answers take longer, by the delay in each direction.
    unsteady,     // Some answers are late or missing.
    clock,        // The target's clock is off by at least half of the offset.
    moved,        // The target's packets come from another address.
    relay_left,   // The observer is no longer reached through the relay.
    issue,        // The observer has a new health issue.
};

enum class Observers : std::uint8_t {
    others,     // All other nodes of the target's mesh.
    sides,      // All nodes of the mesh; each observes all nodes on the other side.
    ends,       // Both targets; each observes the other.
    neighbors,  // Those that have the target as a neighbour.
    target,     // The target observes itself.
    clients,    // All nodes that are reached by the relay.
};

struct Limit {
    base::Duration within{};
    std::string_view reason;
};

struct PrimitiveSpec {
    Primitive primitive = Primitive::count_;
    std::string_view name;
    std::string_view summary;
    TargetKind target = TargetKind::node;
    std::size_t targets = 1;                    // 0: given by Parameter::count. All targets are in one mesh.
    std::array<ParameterSpec, 2> parameters{};  // Unused ones at the end have Parameter::count_.
    Observers observers = Observers::others;
    Evidence evidence = Evidence::gone;
    Limit notice;
    Limit heal;
};

// Returns all primitives, in the order of the enumeration.
[[nodiscard]] std::span<const PrimitiveSpec, kPrimitives> primitives();
[[nodiscard]] const PrimitiveSpec& spec(Primitive primitive);
[[nodiscard]] std::string_view name(Parameter parameter);
// Returns null if the primitive has no such parameter.
[[nodiscard]] const ParameterSpec* find(const PrimitiveSpec& spec, Parameter parameter);

// Parses a name such as "kill-node". Errors: invalid, suggesting the most similar name.
base::Result<Primitive> parse_primitive(std::string_view text);

}  // namespace grapevine::chaos
