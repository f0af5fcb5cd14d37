#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint8_t kMore = 0x80;
constexpr std::uint8_t kGroup = 0x7f;
constexpr std::uint8_t kAbsent = 0;
constexpr std::uint8_t kPresent = 1;

}  // namespace

std::size_t varint_size(std::uint64_t value) {
    std::size_t size = 1;
    for (; value > kGroup; value >>= 7U)
        ++size;
    return size;
}

void Writer::varint(std::uint64_t value) {
    for (; value > kGroup; value >>= 7U)
        u8(static_cast<std::uint8_t>((value & kGroup) | kMore));
    u8(static_cast<std::uint8_t>(value));
}

void Writer::bytes(base::ByteView bytes) {
    varint(bytes.size());
    raw(bytes);
}

Writer& TrailingFields::present() {
    for (; absent_ > 0; --absent_)
        out_.u8(kAbsent);
    out_.u8(kPresent);
    return out_;
}

std::uint8_t Reader::u8(std::string_view field) {
    if (!ok()) return 0;
    if (remaining() == 0) {
        truncated(field);
        return 0;
    }
    return input_[offset_++];
}

bool Reader::boolean(std::string_view field) {
    const std::uint8_t value = u8(field);
    if (value > 1) fail(field, "must be 0 or 1, is " + std::to_string(value));
    return ok() && value == 1;
}

std::uint64_t Reader::varint(std::string_view field, std::size_t bytes_max, std::uint8_t last_max) {
    if (ok() && remaining() > 0 && input_[offset_] < kMore) return input_[offset_++];  // One-byte fast path.
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < bytes_max; ++i) {
        const std::uint8_t byte = u8(field);
        if (!ok()) return 0;
        if (i + 1 == bytes_max && byte > last_max) break;
        value |= static_cast<std::uint64_t>(byte & kGroup) << (7 * i);
        if ((byte & kMore) == 0) return value;
    }
    fail(field, "integer does not fit its type");
    return 0;
}

std::uint16_t Reader::u16(std::string_view field) {
    return static_cast<std::uint16_t>(varint(field, kVarint16Max, 0x03));
}

std::uint32_t Reader::u32(std::string_view field) {
    return static_cast<std::uint32_t>(varint(field, kVarint32Max, 0x0f));
}

std::uint64_t Reader::u64(std::string_view field) {
    return varint(field, kVarint64Max, 0x01);
}

std::uint32_t Reader::discriminant(std::string_view field, std::uint32_t variants) {
    const std::uint32_t value = u32(field);
    if (value < variants) return value;
    fail(field, "unknown variant " + std::to_string(value));
    return 0;
}

bool Reader::has_trailing(std::string_view field) {
    if (!ok() || remaining() == 0) return false;
    const std::uint8_t marker = u8(field);
    if (marker != kPresent && marker != kAbsent) raw(field, remaining());
    return marker == kPresent;
}

std::uint32_t Reader::discriminant_or(std::string_view field, std::uint32_t variants, std::uint32_t other) {
    const std::uint32_t value = u32(field);
    return value < variants ? value : other;
}

std::size_t Reader::count(std::string_view field, std::size_t limit) {
    const std::uint64_t value = u64(field);
    if (value <= limit) return static_cast<std::size_t>(value);
    fail(field, std::to_string(value) + " items where " + std::to_string(limit) + " are allowed");
    return 0;
}

base::ByteView Reader::raw(std::string_view field, std::size_t size) {
    if (!ok()) return {};
    if (remaining() < size) {
        truncated(field);
        return {};
    }
    const base::ByteView view = input_.subspan(offset_, size);
    offset_ += size;
    return view;
}

base::ByteView Reader::bytes(std::string_view field, std::size_t limit) {
    const std::uint64_t size = u64(field);
    if (size <= limit) return raw(field, static_cast<std::size_t>(size));
    fail(field, std::to_string(size) + " bytes where " + std::to_string(limit) + " are allowed");
    return {};
}

void Reader::truncated(std::string_view field) {
    fail(field, "truncated at byte " + std::to_string(input_.size()));
}

void Reader::fail(std::string_view field, std::string_view rule) {
    if (!ok()) return;
    std::string message(what_);
    message.append(": ").append(field).append(": ").append(rule);
    error_ = base::Error{base::ErrorCode::invalid, std::move(message)};
}

void write_eight(Writer& out, std::uint64_t value) {
    for (int shift = 56; shift >= 0; shift -= 8)
        out.u8(static_cast<std::uint8_t>(value >> static_cast<unsigned>(shift)));
}

std::uint64_t read_eight(Reader& in, std::string_view field) {
    return base::first_word(in.array<8>(field));
}

std::uint64_t first_eight(base::ByteView bytes) {
    return base::big_endian(bytes.first(8));
}

}  // namespace grapevine::wire
