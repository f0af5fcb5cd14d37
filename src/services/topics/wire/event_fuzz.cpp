// The decoders of event streams: what decodes is written and read again as the same.

#include <cstddef>
#include <cstdint>

#include "base/wire/checksummed.hpp"
#include "base/wire/fuzz_require_testing.hpp"
#include "base/wire/fuzz_stream_testing.hpp"
#include "services/topics/wire/event_cursor.hpp"
#include "services/topics/wire/event_files.hpp"
#include "services/topics/wire/event_frames.hpp"
#include "services/topics/wire/event_holders.hpp"
#include "services/topics/wire/group_records.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

const wire::LogId kLog{{}, "acme"};

void check_batch(base::ByteView input) {
    const auto batch = wire::read_batch(kLog, input);
    if (!batch) return;
    const wire::Patterns some{"*/a/**"};
    for (const wire::BatchEvent& event : wire::read_events(*batch, {{"**"}}).value_or(std::vector<wire::BatchEvent>()))
        require(event.index < batch->count && wire::read_headers(event).size() <= wire::kEventHeadersMax &&
                wire::id_of(event).size() <= input.size());
    const base::Bytes bytes = wire::filtered(*batch, some);
    const auto part = wire::read_batch(kLog, bytes);
    require(part && (!wire::is_authentic(*batch) ||
                     (wire::is_authentic(*part) && wire::omits(*part, some) == wire::omits(*batch, some))));
}

void check_frames(base::ByteView input) {
    const auto frames = wire::testing::frames_of<wire::LogFrameReader>(input, 1U + input.back());
    base::Bytes again;
    for (const wire::LogFrame& frame : frames)
        wire::append_frame(again, frame);
    require(frames == wire::testing::frames_of<wire::LogFrameReader>(again, 1));
}

void check_file(base::ByteView rest) {
    while (!rest.empty()) {
        const wire::ScannedRecord record = wire::scan_record(kLog, rest, rest.size());
        require(record.kind != wire::ScannedRecord::Kind::partial && record.bytes > 0 && record.bytes <= rest.size());
        check_batch(record.content);
        rest = rest.subspan(record.bytes);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const base::ByteView input(data, size);
    const std::string_view text = base::as_text(input);
    check_batch(input);
    check_frames(input);
    check_file(input);
    (void)wire::parse_cursor(text, "**");
    if (const auto cursor = wire::decode_cursor(input))
        require(wire::parse_cursor(wire::cursor_text(*cursor), cursor->pattern) == *cursor);
    if (const auto name = wire::parse_segment_path(text))
        require(wire::segment_path(name->first, name->second) == text);
    (void)wire::decode_event_state(wire::with_checksum(input));
    if (const auto index = wire::decode_segment_index(wire::with_checksum(input)))
        require(wire::decode_segment_index(wire::encode(*index)) == *index);
    (void)wire::each_batch(kLog, input, {}, [&](const wire::StoredBatch& one) {
        require(one.place.at + one.place.bytes <= input.size());
    });
    base::Bytes journal(input.begin(), input.end());
    wire::append_record(journal, {}, wire::RecordKind::batch, 0, input);
    (void)wire::read_journal(journal);
    (void)wire::decode_group_file(wire::with_checksum(input));
    if (const auto update = wire::decode_group_update(input))
        require(wire::decode_group_update(wire::encode(*update)) == *update);
    if (wire::check_pattern(text)) require(wire::covers(text, text) && wire::overlaps(text, "**"));
    if (const auto query = wire::decode_holders_query(input))
        require(wire::decode_holders_query(wire::encode(*query)) == *query);
    if (const auto page = wire::decode_holders_page(input))
        require(wire::decode_holders_page(wire::encode(*page)) == *page);
    return 0;
}
