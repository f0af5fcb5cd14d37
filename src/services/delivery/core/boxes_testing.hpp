#pragma once

// What the tests of the inbox and of the outbox share.

#include "services/delivery/core/world_testing.hpp"

namespace grapevine::delivery::testing {

inline constexpr Incarnation kLife{10};

inline base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + 1h + since_start;
}
inline MessageSequence seq(std::uint64_t value) {
    return MessageSequence{value};
}

}  // namespace grapevine::delivery::testing
