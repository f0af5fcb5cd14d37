#pragma once

// Describes one fault that a node injects into itself. docs/reference/control-socket.md has its JSON.

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.hpp"
#include "host/faults/packet_faults.hpp"
#include "host/faults/relay_fault.hpp"

namespace grapevine::io {

enum class DiskFault : std::uint8_t { none, full };
enum class PortFault : std::uint8_t { none, shifted };

// All that is asked for at once. Without any it is no fault.
struct FaultSpec {
    std::optional<PacketRule> packets{};
    base::Duration clock_skew{};  // The wall clock is so far ahead.
    DiskFault disk = DiskFault::none;
    PortFault port = PortFault::none;  // Done once: nothing is put back.
    RelayFault relay = RelayFault::none;
    friend bool operator==(const FaultSpec&, const FaultSpec&) = default;
};

// For people: "loses 20 % of what goes to and comes from 2 peers, the disk is full".
std::string describe(const FaultSpec& spec);

}  // namespace grapevine::io
