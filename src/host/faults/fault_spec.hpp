#pragma once

// Describes one fault that a node injects into itself. docs/reference/control-socket.md has its JSON.

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "host/faults/packet_faults.hpp"
#include "host/faults/relay_fault.hpp"

namespace grapevine::host {

enum class DiskFault : std::uint8_t { none, full };
enum class PortFault : std::uint8_t { none, shifted };

// The faults of one request. An empty spec injects nothing.
struct FaultSpec {
    std::optional<PacketRule> packets{};
    base::Duration clock_skew{};  // Added to the wall clock.
    DiskFault disk = DiskFault::none;
    PortFault port = PortFault::none;  // Applied once and never undone.
    RelayFault relay = RelayFault::none;
    friend bool operator==(const FaultSpec&, const FaultSpec&) = default;
};

// For people: "loses 20 % of what goes to and comes from 2 peers, the disk is full".
std::string describe(const FaultSpec& spec);

}  // namespace grapevine::host
