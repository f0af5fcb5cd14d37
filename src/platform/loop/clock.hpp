#pragma once

// Reads the system's clocks.

#include <chrono>
#include <ctime>

#include "base/time.hpp"

namespace grapevine::io {

// Reads the monotonic clock. Code that runs in a loop should use Runtime::now() instead. On Linux it stands still while
// the machine sleeps. On Windows and macOS it goes on, so that a sleep looks like a pause of the process.
inline base::TimePoint read_clock() {
    return base::TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

// The time since 1970, precise to a microsecond or better.
[[nodiscard]] base::Duration read_wall_clock();

// The CPU time that the calling thread, or the whole process, has used. Each costs a system call.
[[nodiscard]] base::Duration thread_processor_time();
[[nodiscard]] base::Duration process_processor_time();

[[nodiscard]] std::tm utc_date(std::time_t unix_s);
[[nodiscard]] std::tm local_date(std::time_t unix_s);
[[nodiscard]] std::time_t unix_time(std::tm utc);

}  // namespace grapevine::io
