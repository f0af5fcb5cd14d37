#pragma once

// A limit of bytes per second, for data that is counted after it was read. It never refuses; clear_at() tells when to
// read again. It works like base/token_bucket.hpp, but can go into debt.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace grapevine::relay {

struct ByteRate {
    std::uint64_t per_second = 0;  // 0: no limit.
    std::uint64_t burst = 0;       // 0: a tenth of per_second, as in iroh's relay.
    friend bool operator==(const ByteRate&, const ByteRate&) = default;
};

class ByteLimit {
public:
    void take(const ByteRate& rate, std::size_t bytes, base::TimePoint now) {
        if (rate.per_second == 0) return;
        paid_at_ = std::max(paid_at_, now) + time_for(rate, bytes);
    }
    // Returns the time at which reading may resume.
    [[nodiscard]] base::TimePoint clear_at(const ByteRate& rate) const {
        if (rate.per_second == 0) return {};
        return paid_at_ - time_for(rate, rate.burst != 0 ? rate.burst : rate.per_second / 10);
    }

private:
    static base::Duration time_for(const ByteRate& rate, std::uint64_t bytes) {
        return std::chrono::duration_cast<base::Duration>(
            std::chrono::duration<double>(static_cast<double>(bytes) / static_cast<double>(rate.per_second)));
    }
    base::TimePoint paid_at_;
};

}  // namespace grapevine::relay
