#pragma once

// Postcard (the Rust crate's wire format, version 1), as far as our messages need it.
//
//   u8 raw · bool 0 or 1 · u16, u32, u64 LEB128 varint, low group first · Option `00`, or `01` and the value · enum u32
//   varint · bytes, String and lists: count (u64 varint), then the items · fixed arrays and structs: their fields alone
//
// Varint rules are those of the Rust decoder: at most 3, 5 and 10 bytes; the last of them at most 0x03, 0x0f and 0x01,
// so that nothing overflows; shorter forms padded with zero groups are accepted. Bytes after the last field are
// ignored.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kVarint16Max = 3;
inline constexpr std::size_t kVarint32Max = 5;
inline constexpr std::size_t kVarint64Max = 10;

// Returns the size in bytes of `value` as a varint.
[[nodiscard]] std::size_t varint_size(std::uint64_t value);

class Writer {
public:
    explicit Writer(std::size_t reserve = 64) { bytes_.reserve(reserve); }

    void u8(std::uint8_t value) { bytes_.push_back(value); }
    void boolean(bool value) { u8(value ? 1 : 0); }
    // Writes the shortest varint for `value`. Used for u16, u32, u64, counts and enum discriminants.
    void varint(std::uint64_t value);
    void raw(base::ByteView bytes) { bytes_.insert(bytes_.end(), bytes.begin(), bytes.end()); }
    void bytes(base::ByteView bytes);
    void text(std::string_view text) { bytes(base::as_bytes(text)); }

    [[nodiscard]] std::size_t size() const { return bytes_.size(); }
    [[nodiscard]] base::Bytes take() { return std::move(bytes_); }

private:
    base::Bytes bytes_;
};

// Writes the optional fields at the end of a payload. An absent field is `00`, or is omitted if no field follows, so
// adding a field does not change payloads that lack it. Later releases append their fields here, after all others.
// Reader::has_trailing reads them.
class TrailingFields {
public:
    explicit TrailingFields(Writer& out) : out_(out) {}
    void absent() { ++absent_; }
    // Marks the next field as present, and returns the writer for its content.
    Writer& present();

private:
    Writer& out_;
    std::size_t absent_ = 0;  // Absent fields not yet written.
};

// Reads fields one after another and remembers the first error. After an error every read returns zero or nothing, and
// count() returns 0, so a decoder reads straight through and asks ok() once at the end. Views point into the input.
class Reader {
public:
    // `what` names the message in errors: "gossip message: ttl: truncated at byte 12".
    Reader(std::string_view what, base::ByteView input) : what_(what), input_(input) {}

    std::uint8_t u8(std::string_view field);
    bool boolean(std::string_view field);
    std::uint16_t u16(std::string_view field);
    std::uint32_t u32(std::string_view field);
    std::uint64_t u64(std::string_view field);
    // Reads an enum discriminant. Fails unless it is below `variants`.
    std::uint32_t discriminant(std::string_view field, std::uint32_t variants);
    // Like discriminant(), for informational values such as a cause. A value from a later release is read as `other`.
    std::uint32_t discriminant_or(std::string_view field, std::uint32_t variants, std::uint32_t other);
    // Reads the length of a list. Fails if it exceeds `limit`.
    std::size_t count(std::string_view field, std::size_t limit);
    // Whether the next of the TrailingFields is present. An unknown marker comes from a later release, and is skipped
    // with everything after it.
    bool has_trailing(std::string_view field);
    // Exactly `size` bytes.
    base::ByteView raw(std::string_view field, std::size_t size);
    // Reads a length-prefixed byte string. Fails if it is longer than `limit`.
    base::ByteView bytes(std::string_view field, std::size_t limit);

    template <typename IdType>
    IdType id(std::string_view field) {
        IdType id;
        copy(raw(field, base::kIdBytes), id.bytes);
        return id;
    }
    template <std::size_t N>
    std::array<std::uint8_t, N> array(std::string_view field) {
        std::array<std::uint8_t, N> out{};
        copy(raw(field, N), out);
        return out;
    }

    // Records that `field` breaks `rule`, unless an error is already recorded.
    void fail(std::string_view field, std::string_view rule);
    [[nodiscard]] bool ok() const { return !error_; }
    // May be called only if ok() is false.
    [[nodiscard]] const base::Error& error() const { return *error_; }
    [[nodiscard]] std::size_t offset() const { return offset_; }
    [[nodiscard]] std::size_t remaining() const { return input_.size() - offset_; }

    // Returns the value if every read succeeded, otherwise the first error.
    template <typename T>
    base::Result<T> finish(T value) const {
        if (!ok()) return tl::unexpected(*error_);
        return value;
    }

private:
    std::uint64_t varint(std::string_view field, std::size_t bytes_max, std::uint8_t last_max);
    void truncated(std::string_view field);

    template <std::size_t N>
    static void copy(base::ByteView from, std::array<std::uint8_t, N>& to) {
        if (from.size() == N) std::copy_n(from.begin(), N, to.begin());
    }

    std::string_view what_;
    base::ByteView input_;
    std::size_t offset_ = 0;
    std::optional<base::Error> error_;
};

// Writes eight bytes, big-endian. Meant for random numbers, which would be longer as varints.
void write_eight(Writer& out, std::uint64_t value);
std::uint64_t read_eight(Reader& in, std::string_view field);
// `bytes` must be at least eight bytes long.
[[nodiscard]] std::uint64_t first_eight(base::ByteView bytes);

}  // namespace grapevine::wire
