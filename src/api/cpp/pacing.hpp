#pragma once

// Computes when each message of a constant rate is due (producer.hpp). Rounding errors do not accumulate.

#include <chrono>
#include <cstdint>

namespace grapevine {

class Pacing {
public:
    static constexpr std::uint32_t kRateMax = 1'000'000;
    static constexpr std::uint32_t kEachAlone = 1000;  // Up to this rate, each message has its own due time.

    // `rate` is in messages per second, from 1 to kRateMax.
    explicit Pacing(std::uint32_t rate);

    // The due time of message `number`, counting from 0.
    [[nodiscard]] std::chrono::nanoseconds when(std::uint64_t number) const;
    // Returns the number of messages that are due, that is, those with when() <= elapsed.
    [[nodiscard]] std::uint64_t due(std::chrono::nanoseconds elapsed) const;

private:
    std::uint64_t rate_;
    std::uint64_t tick_ns_;
};

}  // namespace grapevine
