#pragma once

// Assertions for our own bugs. They are on in every build, and abort with a message. No input may be able to trigger
// one.

namespace grapevine::base {

[[noreturn]] void assertion_failed(const char* expression, const char* message, const char* file, int line) noexcept;

}  // namespace grapevine::base

#define GRAPEVINE_ASSERT(expression, message)                                              \
    do {                                                                                   \
        if (!(expression)) [[unlikely]]                                                    \
            ::grapevine::base::assertion_failed(#expression, message, __FILE__, __LINE__); \
    } while (false)
