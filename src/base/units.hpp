#pragma once

// Converts a duration to whole units, rounding towards zero.

#include <chrono>
#include <cstdint>
#include <string>

#include "base/time.hpp"

namespace grapevine::base {

inline std::int64_t in_ms(Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}
inline std::int64_t in_us(Duration duration) {
    return std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
}
// "250 ms", for messages.
inline std::string ms_text(Duration duration) {
    return std::to_string(in_ms(duration)) + " ms";
}

}  // namespace grapevine::base
