#pragma once

// The frames of message delivery on ALPN grapevine/mesh/1.
//
// The framing is that of mesh.hpp: tag u8, length (postcard varint), payload (postcard). Bytes after the known fields
// are ignored. There are three kinds of bidirectional streams:
// - One that begins with Deliver is the session's delivery stream. Deliver goes one way, and Outcome and Window the
//   other. A sender that has no Deliver yet begins it with an empty Window, to be told its own.
// - OpenStream is answered with an Outcome. If that is `acknowledged`, raw bytes follow in both directions.
// - DeliverLarge is followed by its raw payload and FIN. The Outcome comes back on the same stream, possibly before the
//   payload is complete.
//
//   Deliver       sequence u64, kind u8, copy u8, after u64, settled u64, time left u32 (ms), name, payload, context
//   DeliverLarge  as Deliver, with size u32 in place of the payload
//   OpenStream    sequence u64, time left u32 (ms), name, context
//   Outcome       sequence u64, code u8, payload (the reply, or the text of a failure), context, times
//   Window        messages u32, bytes u32
//
// Deadlines are sent as the time left, so clocks need not agree. The receiver's deadline is later by the frame's travel
// time. Two fields tell the receiver what it may forget:
// - `settled`: the sender has the outcomes of all its messages up to this sequence number, and will not repeat them.
// - `copy` is `again` if an earlier copy was written on a lost session. The receiver then accepts the message only if
//   it is sure that it has not handled it. A sender that does not mind duplicates sends `first`.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/trace_context.hpp"
#include "base/wire/frame_splitter.hpp"
#include "base/wire/trace_codec.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kDeliverPayloadMax = 60U * 1024U;        // Bytes of a message, and of a reply.
inline constexpr std::size_t kLargePayloadMax = 16U * 1024U * 1024U;  // Of a message on a stream of its own.
inline constexpr std::size_t kTargetNameMax = 200;                    // "mesh.type.digits" with room for later forms.
inline constexpr std::size_t kOutcomeTextMax = 256;
// The window cost of a message on top of its payload and name. It approximates the bookkeeping at both ends.
inline constexpr std::size_t kDeliverOverhead = 64;

// Numbers the messages of one sender incarnation, from 1, across all receivers.
struct MessageSequence {
    std::uint64_t value = 0;
    friend auto operator<=>(const MessageSequence&, const MessageSequence&) = default;
};

// Only a request's outcome carries a reply. `stream` is used with OpenStream, never with Deliver.
enum class MessageKind : std::uint8_t { send = 0, request = 1, stream = 2 };
enum class MessageCopy : std::uint8_t { first = 0, again = 1 };

struct Deliver {  // Tag 0x30.
    MessageSequence sequence{1};
    MessageKind kind = MessageKind::send;
    MessageCopy copy = MessageCopy::first;
    // Zero if unordered. Otherwise the preceding unanswered message in the lane, or `sequence` if there is none. At
    // most `sequence`.
    MessageSequence after;
    MessageSequence settled;  // Less than `sequence`.
    std::uint32_t time_left_ms = 0;
    std::string name;  // As addressed: 1 to kTargetNameMax printable ASCII characters, no space.
    base::Bytes payload;
    base::TraceContext context{};
    friend bool operator==(const Deliver&, const Deliver&) = default;
};

// How a message ended at its receiver.
enum class OutcomeCode : std::uint8_t {
    acknowledged = 0,    // Handled; the payload is the reply of a request.
    handler_failed = 1,  // Handled, and the handler said that it failed.
    refused = 2,         // Not handled: the name has no handler here, or the sender is not allowed.
    too_large = 3,       // Not handled: larger than its handler takes.
    busy = 4,            // Not handled: a bound is reached, or the message before it in its lane is not known here.
    deadline = 5,        // The deadline passed before the handler answered.
    // A retransmission arrived, and the receiver no longer knows whether it handled the original. Unknown codes from
    // later releases also decode as this, with an explanatory text.
    in_doubt = 6,
};
inline constexpr std::size_t kOutcomeCodes = 7;
std::string_view name(OutcomeCode code);

struct Outcome {  // Tag 0x31.
    MessageSequence sequence{1};
    OutcomeCode code = OutcomeCode::acknowledged;
    base::Bytes payload;  // A reply, or printable ASCII of at most kOutcomeTextMax.
    base::TraceContext context{};
    std::optional<AnswerTimes> times{};
    friend bool operator==(const Outcome&, const Outcome&) = default;
};

// The number of unanswered messages, and their bytes (window_cost), that the receiver accepts on this session. Replaces
// the previous window. Until the first one arrives, the sender uses kFirstWindow (delivery_streams.hpp).
struct Window {  // Tag 0x32.
    std::uint32_t messages = 0;
    std::uint32_t bytes = 0;
    friend bool operator==(const Window&, const Window&) = default;
};

struct OpenStream {  // Tag 0x33.
    MessageSequence sequence{1};
    std::uint32_t time_left_ms = 0;  // Deadline for the Outcome, not for the stream.
    std::string name;
    base::TraceContext context{};
    friend bool operator==(const OpenStream&, const OpenStream&) = default;
};

struct DeliverLarge {        // Tag 0x34.
    Deliver message;         // Without its payload.
    std::uint32_t size = 1;  // Of the payload: at most kLargePayloadMax.
    friend bool operator==(const DeliverLarge&, const DeliverLarge&) = default;
};

using DeliveryFrame = std::variant<Deliver, Outcome, Window, OpenStream, DeliverLarge>;

// Whether a stream whose first byte is `tag` carries frames of this kind.
[[nodiscard]] bool is_delivery_tag(std::uint8_t tag);
// Whether `tag` is that of OpenStream or DeliverLarge, respectively. Each starts a dedicated stream.
[[nodiscard]] bool is_open_stream_tag(std::uint8_t tag);
[[nodiscard]] bool is_large_tag(std::uint8_t tag);
// Returns the window bytes that a message uses. Payload beyond kDeliverPayloadMax is accounted separately.
[[nodiscard]] std::size_t window_cost(std::size_t name_size, std::size_t payload_size);
// 1 to kTargetNameMax printable ASCII characters, no space.
[[nodiscard]] bool is_target_name(std::string_view text);

// The caller must respect the limits and rules above.
base::Bytes encode(const DeliveryFrame& frame);
// Decodes a frame from its tag and payload.
base::Result<DeliveryFrame> decode_delivery_frame(std::uint8_t tag, base::ByteView payload);

// Splits a stream into delivery frames, as frame_splitter.hpp says.
class DeliveryFrameReader {
public:
    DeliveryFrameReader();
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<DeliveryFrame>> next() { return splitter_.next<DeliveryFrame>(decode_delivery_frame); }
    // Whether no partial frame is buffered, so that the stream may end here.
    [[nodiscard]] bool at_boundary() const { return splitter_.at_boundary(); }
    [[nodiscard]] std::size_t allocated_bytes() const { return splitter_.allocated_bytes(); }
    // Returns the number of unknown frames skipped since the last call.
    std::size_t take_unknown() { return splitter_.take_unknown(); }
    // Returns the raw bytes after the last frame, on a stream that began with OpenStream.
    base::Bytes take_rest() { return splitter_.take_rest(); }

private:
    FrameSplitter splitter_;
};

}  // namespace grapevine::wire
