#pragma once

// A histogram of latencies with 64 buckets per power of two, as in HdrHistogram (Tene 2012). Percentiles are accurate
// to 1.6 % from nanoseconds to minutes, in constant memory.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace grapevine {

class Latencies {
public:
    static constexpr std::chrono::nanoseconds kMax{(std::int64_t{1} << 37) - 1};  // 137 s; longer ones count as this.

    // A negative latency is recorded as zero.
    void record(std::chrono::nanoseconds latency);
    // The smallest bound that covers a fraction `p` of the samples, or 0 if there are none.
    [[nodiscard]] std::chrono::nanoseconds percentile(double p) const;
    [[nodiscard]] std::chrono::nanoseconds max() const { return max_; }
    [[nodiscard]] std::uint64_t count() const { return count_; }

private:
    static constexpr std::size_t kBuckets = 32 * 64;  // Up to kMax.

    std::array<std::uint64_t, kBuckets> counts_{};
    std::uint64_t count_ = 0;
    std::chrono::nanoseconds max_{0};
};

}  // namespace grapevine
