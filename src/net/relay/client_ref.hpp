#pragma once

// The handle of a relay's client.

#include <compare>
#include <cstdint>

namespace grapevine::relay {

// A connection to a relay. Never reused. The low half is a slot, the high half counts connections.
struct RelayClientRef {
    std::uint64_t value = 0;
    friend auto operator<=>(const RelayClientRef&, const RelayClientRef&) = default;
};

}  // namespace grapevine::relay
