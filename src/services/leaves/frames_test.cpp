#include "services/leaves/frames.hpp"

#include <gtest/gtest.h>

#include "base/encoding.hpp"

namespace grapevine::wire {
namespace {

base::EndpointId id_of(std::uint8_t first) {
    base::EndpointId id;
    id.bytes[0] = first;
    return id;
}

TEST(LeafFrames, HaveTheseBytes) {
    const std::string zeroes(62, '0');
    const std::pair<LeafFrame, std::string> vectors[] = {
        {Attach{25'000, true, {0xaa, 0xbb}}, "6307a8c3010102aabb"},
        {Attached{300, {{0xaa}, {0xbb}}}, "6407ac020201aa01bb"},
        {Declined{"no", {{id_of(7), {}}}}, "6525026e6f0107" + zeroes + "00"},
        {SignedUpdate{{0xaa}}, "660201aa"},
        {Unlisted{id_of(7)}, "672007" + zeroes}};
    for (const auto& [frame, hex] : vectors) {
        const base::Bytes bytes = encode_leaf_frame(frame);
        EXPECT_EQ(base::hex_encode(bytes), hex);
        const base::ByteView payload = base::ByteView(bytes).subspan(2);
        EXPECT_TRUE(decode_leaf_frame(bytes[0], payload) == frame) << hex;
        for (std::size_t size = 0; size < payload.size(); ++size)
            EXPECT_FALSE(decode_leaf_frame(bytes[0], payload.first(size))) << hex << " cut to " << size;
    }
}

TEST(LeafFrames, ALeafCannotMakeItsParentBufferALargeFrame) {
    LeafFrameReader reader(LeafFrameReader::From::leaf);
    const base::Bytes frame = encode_leaf_frame(SignedUpdate{base::Bytes(4000)});
    reader.feed(base::ByteView(frame).first(8));
    EXPECT_FALSE(reader.next());
}

TEST(LeafFrames, TheLargestPageFitsAFrame) {
    FoundLeaves page{true, true};
    for (std::size_t i = 0; i < kLeafRowsMax; ++i)
        page.rows.push_back(
            {id_of(static_cast<std::uint8_t>(i)), id_of(1), std::string(63, 't'), std::string(63, 'h'), UINT64_MAX});
    const base::Bytes message = frame_of(page).message;
    EXPECT_LE(message.size(), kServiceMessageMax);
    EXPECT_TRUE(decode_found_leaves(message) == page);
}

TEST(LeafFrames, RowsThatCouldMisleadAReaderAreRefused) {
    const auto decodes = [](const FoundLeaves& page) {
        return decode_found_leaves(frame_of(page).message).has_value();
    };
    const LeafRow first{id_of(1), id_of(9), "sensor", ""}, second{id_of(2), id_of(9), "sensor", "pump"};
    EXPECT_TRUE(decodes({true, false, {}, {first, second}}));
    EXPECT_FALSE(decodes({true, false, {}, {second, first}}));
    EXPECT_FALSE(decodes({true, true, {}, {first}}));
    EXPECT_FALSE(decodes({true, false, {}, {{id_of(1), id_of(9), "sensor", "\x1b[2J"}}}));
    EXPECT_FALSE(decode_find_leaves(frame_of(FindLeaves{"no name"}).message));
}

}  // namespace
}  // namespace grapevine::wire
