#pragma once

// Splits a stream into the frames of ALPN grapevine/mesh/1: tag u8, length (postcard varint), payload. Each family of
// frames (mesh.hpp, delivery.hpp) defines its tags and their size limits.
//
// If the caller drains next() after each feed(), the splitter holds less than one frame. An oversized frame is refused
// as soon as its length is read. After an error, input is dropped and next() keeps failing. A frame with an unknown tag
// comes from a later release, and is skipped and counted.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/wire/stream_buffer.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kUnknownFrameMax = 64U * 1024U;  // The largest payload of a skipped, unknown frame.

struct FrameRule {
    std::string_view name;        // For error messages, e.g. "ping".
    std::size_t payload_max = 0;  // Bytes.
};

struct FrameFamily {
    std::string_view name;                                  // For error messages, e.g. "mesh".
    std::optional<FrameRule> (*rule_of)(std::uint8_t tag);  // Returns nothing for an unknown tag.
};

// Returns the rule for `tag`. Fails if the tag is unknown or a payload of `size` bytes is too large.
base::Result<FrameRule> check_frame(const FrameFamily& family, std::uint8_t tag, std::size_t size);
// Encodes a frame: tag, length and payload.
base::Bytes frame_bytes(std::uint8_t tag, base::ByteView payload);

class FrameSplitter {
public:
    // `family` must outlive the splitter.
    explicit FrameSplitter(const FrameFamily& family) : family_(&family) {}

    void feed(base::ByteView data);
    // Whether no partial frame is buffered, so that the stream may end here.
    [[nodiscard]] bool at_boundary() const { return !dead_ && buffer_.empty(); }
    [[nodiscard]] std::size_t allocated_bytes() const { return buffer_.allocated_bytes(); }
    // Returns the number of unknown frames skipped since the last call.
    std::size_t take_unknown() { return std::exchange(unknown_, 0); }
    // Removes and returns the bytes after the consumed frames, for a stream that continues with raw data.
    base::Bytes take_rest();

    // Returns the next frame, decoded by `decode(tag, payload)`, or nothing if it is still incomplete.
    template <typename Frame>
    base::Result<std::optional<Frame>> next(base::Result<Frame> (*decode)(std::uint8_t, base::ByteView)) {
        const auto whole = peek_known();
        if (!whole) return tl::unexpected(whole.error());
        if (!*whole) return std::nullopt;
        auto frame = decode((*whole)->tag, (*whole)->payload);
        if (!frame) return tl::unexpected(die(frame.error()));
        buffer_.consume((*whole)->size);
        return std::optional<Frame>(*std::move(frame));
    }

private:
    struct Whole {
        std::uint8_t tag = 0;
        base::ByteView payload;  // Points into buffer_.
        std::size_t size = 0;    // Tag, length and payload.
    };
    base::Result<std::optional<Whole>> peek();
    base::Result<std::optional<Whole>> peek_known();
    base::Error die(base::Error error);

    const FrameFamily* family_;
    StreamBuffer buffer_;
    std::size_t unknown_ = 0;
    bool dead_ = false;
};

}  // namespace grapevine::wire
