#pragma once

// The fields that tracing adds to our frames and signed messages, among their TrailingFields (wire/postcard.hpp): a
// trace context, and where a frame answers another one, the two times that the asker needs to compare clocks.
//
//   context: 01 · trace id 16 bytes · span id 8 bytes · flags u8 (bit 0: sampled) · sent time, 8 bytes big-endian
//   times:   01 · received time, 8 bytes big-endian · sent time, 8 bytes big-endian
//
// Times are Unix nanoseconds. Contexts that are not valid are not written, and read as none. One that is not sampled
// says that its trace was left out, so that nobody records a part of it; whether that is worth its bytes, the sender's
// sampler decides.

#include <cstdint>
#include <optional>

#include "base/trace_context.hpp"
#include "wire/postcard.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kContextBytes = 1 + 16 + 8 + 1 + 8;

// On the clock of whoever answers; what makes an answer a measurement of that clock (RFC 5905, section 8).
struct AnswerTimes {
    std::uint64_t received_unix_ns = 0;
    std::uint64_t sent_unix_ns = 0;
    friend bool operator==(const AnswerTimes&, const AnswerTimes&) = default;
};

// The context as it is carried: itself when valid, else none.
[[nodiscard]] base::TraceContext carried(const base::TraceContext& context);

void write_context(TrailingFields& fields, const base::TraceContext& context);
void write_times(TrailingFields& fields, const std::optional<AnswerTimes>& times);
// For payloads that end with them.
void write_context(Writer& out, const base::TraceContext& context);
void write_answer(Writer& out, const base::TraceContext& context, const std::optional<AnswerTimes>& times);

base::TraceContext read_context(Reader& in);
// After read_context.
std::optional<AnswerTimes> read_answer_times(Reader& in);

}  // namespace grapevine::wire
