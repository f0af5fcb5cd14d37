#pragma once

// WebSocket framing (RFC 6455, section 5) for binary messages. A text message is an error.
//
// The reader returns views into the buffer that it is given. It copies only frames that arrive in pieces, so most
// connections hold no buffer. A client's message has room before it for an unmasked frame header, so a relay can
// forward it in place.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace grapevine::relay {

enum class WebSocketOpcode : std::uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

using WebSocketMask = std::array<std::uint8_t, 4>;

inline constexpr std::size_t kWebSocketHeadMax = 14;
inline constexpr std::size_t kWebSocketControlMax = 125;  // Payload of close, ping and pong.

struct WebSocketMessage {
    WebSocketOpcode opcode = WebSocketOpcode::binary;  // Or close, ping, pong.
    std::span<std::uint8_t> payload;                   // Unmasked. The caller may modify it.
};

// Whose frames are read. Frames from clients must be masked, and those from servers must not.
enum class WebSocketReads : std::uint8_t { clients, servers };

class WebSocketReader {
public:
    // A payload longer than `payload_max` is an error as soon as its header is read.
    WebSocketReader(WebSocketReads from, std::size_t payload_max) : from_(from), payload_max_(payload_max) {}
    void set_payload_max(std::size_t payload_max) { payload_max_ = payload_max; }

    // Feeds received bytes. `input` is modified in place, and must stay valid until finish().
    void put(std::span<std::uint8_t> input) { input_ = input; }
    // Returns the next complete message, valid until finish(), or nullopt. An error is fatal to the connection.
    base::Result<std::optional<WebSocketMessage>> next();
    // Call after next() has returned nullopt. Invalidates the returned messages and frees their memory.
    void finish();

    // Returns the memory held for incomplete messages.
    [[nodiscard]] std::size_t held_bytes() const { return held_.capacity() + fragments_.capacity(); }

private:
    struct Head {
        WebSocketOpcode opcode = WebSocketOpcode::binary;
        bool fin = false;
        std::size_t bytes = 0;    // Header size. The other fields are unknown until that many bytes have arrived.
        std::size_t payload = 0;  // Bytes of the payload.
    };
    [[nodiscard]] base::Result<Head> read_head(base::ByteView from) const;
    base::Status check(const Head& head) const;
    base::Result<std::optional<WebSocketMessage>> take(std::span<std::uint8_t> frame, const Head& head);
    void hold(std::size_t wanted);

    WebSocketReads from_;
    bool fragmented_ = false;  // fragments_ holds an incomplete message.
    std::size_t payload_max_;
    std::span<std::uint8_t> input_;
    base::Bytes held_;                 // The beginning of a frame.
    base::Bytes whole_;                // A frame that was completed in held_ and returned by next().
    base::Bytes fragments_;            // Room for a header, then the payloads of a fragmented message.
    std::vector<base::Bytes> joined_;  // Reassembled messages that were handed out.
};

// Applies a mask, or removes it.
void apply_mask(std::span<std::uint8_t> bytes, const WebSocketMask& mask);

// Writes the header of an unfragmented message and returns its size. A client passes `mask`.
std::size_t write_websocket_head(WebSocketOpcode opcode, std::size_t payload_bytes, const WebSocketMask* mask,
                                 std::span<std::uint8_t, kWebSocketHeadMax> out);
// Writes an unmasked header in front of a payload that WebSocketReader returned, and returns the whole frame.
base::ByteView frame_in_place(const WebSocketMessage& message);

// Appends a message whose payload is `head` and `body`, masked.
void append_masked(WebSocketOpcode opcode, base::ByteView head, base::ByteView body, const WebSocketMask& mask,
                   base::Bytes& out);
// Appends an unmasked message, as a server sends it.
void append_unmasked(WebSocketOpcode opcode, base::ByteView payload, base::Bytes& out);

}  // namespace grapevine::relay
