#pragma once

// Reads the system's monotonic clock.

#include <ctime>

#include "base/time.hpp"

namespace grapevine::io {

// The monotonic clock at this moment. Code that runs in a loop takes Runtime::now() instead.
inline base::TimePoint read_clock() {
    timespec time{};
    ::clock_gettime(CLOCK_MONOTONIC, &time);
    return base::TimePoint(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
}

}  // namespace grapevine::io
