// The frames of attachments and searches: what decodes, encodes and decodes to the same value.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "services/leaves/frames.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    const base::ByteView input(data, size);
    if (const auto wake = wire::decode_wake_leaf(input))
        require(wire::decode_wake_leaf(wire::frame_of(*wake).message) == *wake);
    if (const auto query = wire::decode_find_leaves(input))
        require(wire::decode_find_leaves(wire::frame_of(*query).message) == *query);
    if (const auto answer = wire::decode_found_leaves(input)) {
        const base::Bytes message = wire::frame_of(*answer).message;
        require(wire::decode_found_leaves(message) == *answer);
    }
    wire::LeafFrameReader reader(wire::LeafFrameReader::From::parent);
    reader.feed(input);
    for (auto frame = reader.next(); frame && *frame; frame = reader.next()) {
        wire::LeafFrameReader again(wire::LeafFrameReader::From::parent);
        again.feed(wire::encode_leaf_frame(**frame));
        require(again.next() == *frame);
    }
    return 0;
}
