#include "wire/event_files.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kRecordMagic = "GVEV";
constexpr std::size_t kChecksumEnd = 12;
constexpr std::size_t kNumberDigits = 16;

std::string digits_of(std::uint64_t number) {
    Writer out;
    write_fixed(out, number);
    return base::hex_encode(out.take());
}

// Up to where the next record may begin.
ScannedRecord skip_damage(base::ByteView data) {
    const std::size_t next = base::as_text(data).find(kRecordMagic, 1);
    const std::size_t unsure = std::min(data.size() - 1, kRecordMagic.size() - 1);
    return {ScannedRecord::Kind::damaged, std::min(next, data.size() - unsure)};
}

}  // namespace

std::string segment_path(const SegmentName& name) {
    std::string path = name.log.tenant + '/' + name.log.publisher.hex() + '/' + digits_of(name.first.epoch) + '-' +
                       digits_of(name.first.offset);
    if (!name.is_sealed) return path + ".open";
    for (const std::uint64_t number : {name.end_offset, name.stored_ms, name.published_ms})
        path += '-' + digits_of(number);
    return path + ".log";
}

std::optional<SegmentName> parse_segment_path(std::string_view path) {
    std::string_view rest = path;
    const auto tenant = parse_name("tenant", take_part(rest));
    const auto publisher = base::EndpointId::parse(take_part(rest));
    if (!tenant || !publisher) return std::nullopt;
    std::array<std::uint64_t, 5> numbers{};
    for (std::size_t i = 0; i < numbers.size() && rest.size() > kNumberDigits; ++i) {
        std::from_chars(rest.data(), rest.data() + kNumberDigits, numbers[i], 16);
        rest.remove_prefix(kNumberDigits + 1);
    }
    SegmentName name{
        {*publisher, *tenant}, {numbers[0], numbers[1]}, rest == "log", numbers[2], numbers[3], numbers[4]};
    if (!name.is_sealed) name.end_offset = name.first.offset;
    if (segment_path(name) != path || name.end_offset < name.first.offset) return std::nullopt;
    return name;
}

void append_record(base::Bytes& out, std::uint64_t stored_ms, base::ByteView batch) {
    Writer head;
    head.raw(base::as_bytes(kRecordMagic));
    for (const std::uint64_t number : {std::uint64_t{0}, std::uint64_t{batch.size()}, stored_ms})
        write_fixed(head, number);
    const std::size_t begin = out.size();
    const base::Bytes bytes = head.take();
    out.insert(out.end(), bytes.begin(), bytes.end());
    out.insert(out.end(), batch.begin(), batch.end());
    Writer sum;
    write_fixed(sum, base::checksum(base::ByteView(out).subspan(begin + kChecksumEnd)));
    std::ranges::copy(sum.take(), out.data() + begin + kRecordMagic.size());
}

ScannedRecord scan_record(base::ByteView data, std::uint64_t file_left) {
    if (file_left < kRecordHeadBytes) return {ScannedRecord::Kind::damaged, data.size()};
    if (data.size() < kRecordHeadBytes) return {ScannedRecord::Kind::partial, kRecordHeadBytes};
    Reader in("record", data);
    const bool has_magic = base::as_text(in.raw("magic", kRecordMagic.size())) == kRecordMagic;
    const std::uint64_t sum = read_fixed(in, "checksum"), size = read_fixed(in, "size");
    const std::uint64_t stored_ms = read_fixed(in, "time");
    if (!has_magic || size > kBatchBytesMax || kRecordHeadBytes + size > file_left) return skip_damage(data);
    const std::size_t bytes = kRecordHeadBytes + size;
    if (data.size() < bytes) return {ScannedRecord::Kind::partial, bytes};
    if (base::checksum(data.first(bytes).subspan(kChecksumEnd)) != sum) return skip_damage(data);
    return {ScannedRecord::Kind::whole, bytes, stored_ms, data.subspan(kRecordHeadBytes, size)};
}

}  // namespace grapevine::wire
