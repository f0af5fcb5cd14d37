#pragma once

// The sizes of receive windows and send buffers, within one budget of memory for the endpoint.
//
// The budget counts the bytes that isolated streams (Endpoint::isolate) really hold, not the credit that their peers
// have. QUIC cannot take credit back, so idle streams would otherwise use it up.

#include <cstdint>

#include "base/time.hpp"

namespace grapevine::quic {

// The initial window of a bidirectional stream. It equals Linux TCP's, and fits the largest frame of a session.
inline constexpr std::uint64_t kFirstStreamWindow = 64U << 10U;
// The bytes that write() accepts on an isolated stream beyond the peer's credit. Also the smallest share of the budget.
inline constexpr std::uint64_t kStreamShareMin = 16U << 10U;

class StreamBudget {
public:
    // `used` is the counter of bytes in use, and must outlive this object.
    StreamBudget(std::uint64_t bytes, std::uint64_t& used) : limit_(bytes), used_(used) {}

    // Records that one holder's usage has changed from `before` to `after` bytes.
    void change(std::uint64_t before, std::uint64_t after) { used_ = used_ - before + after; }
    [[nodiscard]] std::uint64_t free() const { return used_ < limit_ ? limit_ - used_ : 0; }
    // The most that one direction of one stream may hold: a fixed part of what is free (Choudhury, Hahne, "Dynamic
    // queue length thresholds for shared-memory packet switches", 1998).
    [[nodiscard]] std::uint64_t share() const;

private:
    std::uint64_t limit_;
    std::uint64_t& used_;
};

// The receiving side of one stream. It measures how much the application reads in a round trip, as in dynamic
// right-sizing (Fisk, Feng, 2001). So a window grows with the bandwidth-delay product, but not for a slow reader.
class ReceiveWindow {
public:
    explicit ReceiveWindow(std::uint64_t first = 0) : granted_(first), wanted_(first) {}

    // `rtt` is called only when a round trip has ended.
    void on_received(std::uint64_t bytes, base::TimePoint now, const auto& rtt) {
        if (now >= round_ends_) begin_round(now, rtt());
        received_ += bytes;
    }
    // `bytes` must not exceed unconsumed().
    void on_consumed(std::uint64_t bytes, base::TimePoint now);
    [[nodiscard]] std::uint64_t unconsumed() const { return received_ - consumed_; }
    // The window size that would keep the reader from ever waiting.
    [[nodiscard]] std::uint64_t wanted() const { return wanted_; }
    // Returns the additional credit that gives the peer a window of this size, or 0 if that is too little for a frame.
    [[nodiscard]] std::uint64_t grant(std::uint64_t window);

private:
    void begin_round(base::TimePoint now, base::Duration rtt);

    std::uint64_t received_ = 0, consumed_ = 0, granted_;  // Offsets in the stream.
    std::uint64_t round_offset_ = 0;                       // Received before this round trip.
    std::uint64_t wanted_;
    base::TimePoint round_ends_;
};

}  // namespace grapevine::quic
