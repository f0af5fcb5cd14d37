#pragma once

// The handle of a relay's client.

#include <compare>
#include <cstdint>

namespace grapevine::relay {

// Identifies a connection to the relay, and is never reused. The low half is a slot, the high half a serial number.
struct RelayClientRef {
    std::uint64_t value = 0;
    friend auto operator<=>(const RelayClientRef&, const RelayClientRef&) = default;
};

}  // namespace grapevine::relay
