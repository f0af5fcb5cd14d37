#pragma once

// The files of event logs. A log is a folder TENANT/PUBLISHER of *segments*. A segment holds consecutive batches of one
// epoch, each in a *record*:
//
//   "GVEV" · checksum of the rest (8 bytes) · size of the batch (8 bytes) · when it was stored, in Unix ms (8 bytes) ·
//   the batch
//
// The name of a segment is all the index that there is. It is EPOCH-FIRST.open while the file grows. When the file is
// complete and synced, it becomes EPOCH-FIRST-END-STORED-PUBLISHED.log, with its offsets and the latest of its times.
// Each number has 16 hex digits. An empty file with such a name stands for events that have expired.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "wire/event_batch.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kRecordHeadBytes = 28;

struct SegmentName {
    LogId log;
    Position first;
    bool is_sealed = false;  // Otherwise the name has none of the following.
    std::uint64_t end_offset = 0;
    std::uint64_t stored_ms = 0, published_ms = 0;

    [[nodiscard]] Position end() const { return {first.epoch, end_offset}; }
    friend bool operator==(const SegmentName&, const SegmentName&) = default;
};
[[nodiscard]] std::string segment_path(const SegmentName& name);
// Nothing for any other path.
[[nodiscard]] std::optional<SegmentName> parse_segment_path(std::string_view path);

void append_record(base::Bytes& out, std::uint64_t stored_ms, base::ByteView batch);

struct ScannedRecord {
    enum class Kind : std::uint8_t {
        whole,    // `bytes` is its size.
        partial,  // `bytes` is how many it takes to say more.
        damaged,  // `bytes` is how many to skip, at least one.
    };
    Kind kind = Kind::damaged;
    std::size_t bytes = 0;
    std::uint64_t stored_ms = 0;
    base::ByteView batch{};
};
// The record at the beginning of `data`, which is not empty. The file has `file_left` bytes from there on.
[[nodiscard]] ScannedRecord scan_record(base::ByteView data, std::uint64_t file_left);

}  // namespace grapevine::wire
