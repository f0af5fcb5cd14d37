#pragma once

// W3C Trace Context (level 1): which trace a piece of work belongs to and which span caused it. Lives in base because
// frames carry it (wire) and spans are made of it (telemetry).

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::base {

// All zero means none.
struct TraceId {
    std::array<std::uint8_t, 16> bytes{};
    [[nodiscard]] bool is_valid() const { return bytes != std::array<std::uint8_t, 16>{}; }
    [[nodiscard]] std::string hex() const;
    // 32 hex characters, not all zero.
    static Result<TraceId> parse(std::string_view text);
    friend auto operator<=>(const TraceId&, const TraceId&) = default;
};

struct SpanId {
    std::array<std::uint8_t, 8> bytes{};
    [[nodiscard]] bool is_valid() const { return bytes != std::array<std::uint8_t, 8>{}; }
    [[nodiscard]] std::string hex() const;
    // 16 hex characters, not all zero.
    static Result<SpanId> parse(std::string_view text);
    friend auto operator<=>(const SpanId&, const SpanId&) = default;
};

// The context that a message carries, and that a child span inherits from its parent.
struct TraceContext {
    TraceId trace;
    SpanId span;
    bool sampled = false;  // Trace flags, bit 0.
    // The send time, as the sender's estimate of the trace root's clock; 0 if unknown. It is not part of W3C Trace
    // Context. It lets a receiver with a skewed clock order causes before effects (telemetry/clock_offset.hpp).
    std::uint64_t sent_unix_ns = 0;

    [[nodiscard]] bool is_valid() const { return trace.is_valid() && span.is_valid(); }
    // "00-<trace>-<span>-01", section 3.2 of the recommendation.
    [[nodiscard]] std::string traceparent() const;
    // Parses every version except ff like version 00. Later versions may have extra fields (section 3.2.2.1).
    static Result<TraceContext> parse(std::string_view traceparent);
    friend bool operator==(const TraceContext&, const TraceContext&) = default;
};

}  // namespace grapevine::base
