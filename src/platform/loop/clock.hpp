#pragma once

// Reads the system's monotonic clock.

#include <ctime>

#include "base/time.hpp"

namespace grapevine::io {

// Reads the monotonic clock. Code that runs in a loop should use Runtime::now() instead.
inline base::TimePoint read_clock() {
    timespec time{};
    ::clock_gettime(CLOCK_MONOTONIC, &time);
    return base::TimePoint(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
}

}  // namespace grapevine::io
