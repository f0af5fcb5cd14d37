#include "net/relay/websocket.hpp"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::relay {

namespace {

constexpr std::uint8_t kFin = 0x80, kReserved = 0x70, kMasked = 0x80;

bool is_control(WebSocketOpcode opcode) {
    return static_cast<std::uint8_t>(opcode) >= 8;
}

bool is_known(std::uint8_t opcode) {
    return opcode <= 2 || (opcode >= 8 && opcode <= 10);
}

tl::unexpected<base::Error> broken(const std::string& rule) {
    return base::invalid("WebSocket frame: " + rule);
}

}  // namespace

base::Result<WebSocketReader::Head> WebSocketReader::read_head(base::ByteView from) const {
    Head head;
    head.bytes = 2;
    if (from.size() < head.bytes) return head;
    const std::uint8_t opcode = from[0] & 0x0fU;
    if ((from[0] & kReserved) != 0) return broken("uses an extension");
    if (!is_known(opcode)) return broken("opcode " + std::to_string(opcode) + " is unknown");
    head.opcode = static_cast<WebSocketOpcode>(opcode);
    head.fin = (from[0] & kFin) != 0;
    const bool masked = (from[1] & kMasked) != 0;
    if (masked != (from_ == WebSocketReads::clients))
        return broken(masked ? "a server must not mask" : "a client must mask");
    const std::uint8_t short_length = from[1] & 0x7fU;
    const std::size_t length_bytes = short_length == 126 ? 2 : short_length == 127 ? 8 : 0;
    head.bytes += length_bytes + (masked ? 4 : 0);
    if (from.size() < head.bytes) return head;
    const std::uint64_t length = length_bytes == 0 ? short_length : base::big_endian(from.subspan(2, length_bytes));
    if (length > payload_max_)
        return broken("has " + std::to_string(length) + " bytes, at most " + std::to_string(payload_max_));
    if (length_bytes != 0 && length < (length_bytes == 2 ? 126U : 65536U))
        return broken("its length is not in the shortest encoding");
    head.payload = static_cast<std::size_t>(length);
    if (const auto status = check(head); !status) return tl::unexpected(status.error());
    return head;
}

base::Status WebSocketReader::check(const Head& head) const {
    if (is_control(head.opcode)) {
        if (!head.fin || head.payload > kWebSocketControlMax)
            return broken("a control frame is fragmented or too long");
        return {};
    }
    if (head.opcode == WebSocketOpcode::text) return broken("has text, and only binary messages are taken");
    if ((head.opcode == WebSocketOpcode::continuation) != fragmented_)
        return broken(fragmented_ ? "a message begins within another" : "a continuation frame without a message");
    const std::size_t before = fragmented_ ? fragments_.size() - kWebSocketHeadMax : 0;
    if (head.payload > payload_max_ - before)
        return broken("a message has more than " + std::to_string(payload_max_) + " bytes");
    return {};
}

base::Result<std::optional<WebSocketMessage>> WebSocketReader::next() {
    while (true) {
        std::span<std::uint8_t> frame = held_.empty() ? input_ : std::span<std::uint8_t>(held_);
        const auto head = read_head(frame);
        if (!head) return tl::unexpected(head.error());
        const std::size_t wanted = head->bytes + head->payload;
        if (frame.size() < wanted) {
            if (input_.empty()) return std::nullopt;
            hold(wanted);
            continue;
        }
        if (held_.empty()) {
            input_ = input_.subspan(wanted);
            frame = frame.first(wanted);
        } else {
            whole_.swap(held_);
            held_.clear();
            frame = whole_;
        }
        auto message = take(frame, *head);
        if (!message || *message) return message;
    }
}

// Moves input into held_ until that has `wanted` bytes.
void WebSocketReader::hold(std::size_t wanted) {
    const std::size_t taken = std::min(wanted - held_.size(), input_.size());
    // Allocate for the bytes received, not for the announced length.
    if (held_.capacity() < held_.size() + taken)
        held_.reserve(std::min(wanted, std::max<std::size_t>(2 * (held_.size() + taken), 64)));
    held_.insert(held_.end(), input_.begin(), input_.begin() + static_cast<std::ptrdiff_t>(taken));
    input_ = input_.subspan(taken);
}

// Returns nullopt for a non-final fragment.
base::Result<std::optional<WebSocketMessage>> WebSocketReader::take(std::span<std::uint8_t> frame, const Head& head) {
    const std::span<std::uint8_t> payload = frame.subspan(head.bytes);
    if (from_ == WebSocketReads::clients) {
        WebSocketMask mask{};
        std::copy_n(frame.begin() + static_cast<std::ptrdiff_t>(head.bytes) - 4, 4, mask.begin());
        apply_mask(payload, mask);
    }
    if (is_control(head.opcode)) return WebSocketMessage{head.opcode, payload};
    if (head.fin && !fragmented_) return WebSocketMessage{WebSocketOpcode::binary, payload};
    if (!fragmented_) fragments_.assign(kWebSocketHeadMax, 0);
    fragmented_ = !head.fin;
    fragments_.insert(fragments_.end(), payload.begin(), payload.end());
    if (fragmented_) return std::nullopt;
    joined_.push_back(std::exchange(fragments_, {}));
    return WebSocketMessage{WebSocketOpcode::binary,
                            std::span<std::uint8_t>(joined_.back()).subspan(kWebSocketHeadMax)};
}

void WebSocketReader::finish() {
    base::release(whole_);
    joined_.clear();
    if (held_.empty()) base::release(held_);
    if (!fragmented_) base::release(fragments_);
}

void apply_mask(std::span<std::uint8_t> bytes, const WebSocketMask& mask) {
    std::uint32_t half = 0;
    std::memcpy(&half, mask.data(), sizeof half);
    const std::uint64_t word_mask = (std::uint64_t{half} << 32U) | half;
    std::uint8_t* at = bytes.data();
    std::size_t left = bytes.size();
    for (; left >= 32; left -= 32, at += 32) {
        std::array<std::uint64_t, 4> words{};
        std::memcpy(words.data(), at, sizeof words);
        for (std::uint64_t& word : words)
            word ^= word_mask;
        std::memcpy(at, words.data(), sizeof words);
    }
    for (std::size_t i = 0; i < left; ++i)
        at[i] ^= mask[i % 4];
}

std::size_t write_websocket_head(WebSocketOpcode opcode, std::size_t payload_bytes, const WebSocketMask* mask,
                                 std::span<std::uint8_t, kWebSocketHeadMax> out) {
    out[0] = static_cast<std::uint8_t>(kFin | static_cast<std::uint8_t>(opcode));
    const std::size_t length_bytes = payload_bytes < 126 ? 0 : payload_bytes < 65536 ? 2 : 8;
    const std::size_t short_length = length_bytes == 0 ? payload_bytes : length_bytes == 2 ? 126 : 127;
    out[1] = static_cast<std::uint8_t>(short_length | (mask != nullptr ? kMasked : 0U));
    base::put_big_endian(std::span(out).subspan(2, length_bytes), payload_bytes);
    if (mask == nullptr) return 2 + length_bytes;
    std::copy(mask->begin(), mask->end(), out.begin() + 2 + static_cast<std::ptrdiff_t>(length_bytes));
    return 2 + length_bytes + mask->size();
}

base::ByteView frame_in_place(const WebSocketMessage& message) {
    std::array<std::uint8_t, kWebSocketHeadMax> head{};
    const std::size_t bytes = write_websocket_head(message.opcode, message.payload.size(), nullptr, head);
    std::uint8_t* const begin = message.payload.data() - bytes;
    std::copy_n(head.begin(), bytes, begin);
    return {begin, bytes + message.payload.size()};
}

void append_masked(WebSocketOpcode opcode, base::ByteView head, base::ByteView body, const WebSocketMask& mask,
                   base::Bytes& out) {
    std::array<std::uint8_t, kWebSocketHeadMax> frame_head{};
    const std::size_t bytes = write_websocket_head(opcode, head.size() + body.size(), &mask, frame_head);
    out.insert(out.end(), frame_head.begin(), frame_head.begin() + static_cast<std::ptrdiff_t>(bytes));
    const std::size_t begin = out.size();
    out.insert(out.end(), head.begin(), head.end());
    out.insert(out.end(), body.begin(), body.end());
    apply_mask(std::span<std::uint8_t>(out).subspan(begin), mask);
}

void append_unmasked(WebSocketOpcode opcode, base::ByteView payload, base::Bytes& out) {
    std::array<std::uint8_t, kWebSocketHeadMax> head{};
    const std::size_t bytes = write_websocket_head(opcode, payload.size(), nullptr, head);
    out.insert(out.end(), head.begin(), head.begin() + static_cast<std::ptrdiff_t>(bytes));
    out.insert(out.end(), payload.begin(), payload.end());
}

}  // namespace grapevine::relay
