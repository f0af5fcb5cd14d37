#pragma once

// The fields that tracing adds to frames and signed messages, among their TrailingFields (base/wire/postcard.hpp). One
// is a trace context. The other, in answers, is the two times that the asker needs to compare clocks.
//
//   context: 01 · trace id 16 bytes · span id 8 bytes · flags u8 (bit 0: sampled) · sent time, 8 bytes big-endian
//   times:   01 · received time, 8 bytes big-endian · sent time, 8 bytes big-endian
//
// Times are Unix nanoseconds. An invalid context is not written, and is read as none. An unsampled context tells the
// receiver not to record a fragment of the trace; the sender's sampler decides whether to send it.

#include <cstdint>
#include <optional>

#include "base/trace_context.hpp"
#include "base/wire/postcard.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kContextBytes = 1 + 16 + 8 + 1 + 8;

// Timestamps from the responder's clock, used to measure that clock's offset (RFC 5905, section 8).
struct AnswerTimes {
    std::uint64_t received_unix_ns = 0;
    std::uint64_t sent_unix_ns = 0;
    friend bool operator==(const AnswerTimes&, const AnswerTimes&) = default;
};

// Returns `context` if it is valid, and otherwise an empty one.
[[nodiscard]] base::TraceContext carried(const base::TraceContext& context);

void write_context(TrailingFields& fields, const base::TraceContext& context);
void write_times(TrailingFields& fields, const std::optional<AnswerTimes>& times);
// Shortcuts for payloads that have no other trailing fields.
void write_context(Writer& out, const base::TraceContext& context);
void write_answer(Writer& out, const base::TraceContext& context, const std::optional<AnswerTimes>& times);

base::TraceContext read_context(Reader& in);
// Call after read_context().
std::optional<AnswerTimes> read_answer_times(Reader& in);

}  // namespace grapevine::wire
