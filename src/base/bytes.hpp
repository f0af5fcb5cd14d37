#pragma once

// Byte sequences: an owning buffer and a view. All wire data is uint8_t.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace grapevine::base {

using Bytes = std::vector<std::uint8_t>;
using ByteView = std::span<const std::uint8_t>;

// Empties the buffer and gives its memory back. `bytes = {}` keeps the memory.
inline void release(Bytes& bytes) {
    Bytes().swap(bytes);
}

inline ByteView as_bytes(std::string_view text) {
    return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

inline std::string_view as_text(ByteView bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

inline Bytes to_bytes(std::string_view text) {
    return {text.begin(), text.end()};
}

inline std::string to_text(ByteView bytes) {
    return std::string(as_text(bytes));
}

// Decodes up to eight bytes as a big-endian number. Returns zero for empty input.
inline std::uint64_t big_endian(ByteView bytes) {
    std::uint64_t value = 0;
    for (const std::uint8_t byte : bytes)
        value = value << 8U | byte;
    return value;
}

// Fills `out` with the low bytes of `value`, the most significant first.
inline void put_big_endian(std::span<std::uint8_t> out, std::uint64_t value) {
    for (std::size_t i = out.size(); i-- > 0; value >>= 8U)
        out[i] = static_cast<std::uint8_t>(value);
}

inline void append_big_endian(Bytes& out, std::uint64_t value, std::size_t width) {
    while (width-- > 0)
        out.push_back(static_cast<std::uint8_t>(value >> (8 * width)));
}

}  // namespace grapevine::base
