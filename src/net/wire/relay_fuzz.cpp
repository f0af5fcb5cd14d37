// Frames of the relay protocol, from both sides: what decodes has one encoding, which is never longer.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/relay.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

void check_frame(base::ByteView input, wire::RelaySide from) {
    const auto frame = wire::decode_relay_frame(input, from);
    if (!frame) return;
    base::Bytes encoded;
    wire::append_relay_frame(*frame, from, encoded);
    require(encoded.size() <= input.size());
    require(wire::decode_relay_frame(encoded, from) == *frame);
    if (from == wire::RelaySide::relay || !std::holds_alternative<wire::RelayDatagrams>(*frame)) return;
    wire::readdress_relay_frame(encoded, {});
    require(wire::decode_relay_frame(encoded, wire::RelaySide::relay).has_value());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::ByteView input(data, size);
    check_frame(input, wire::RelaySide::client);
    check_frame(input, wire::RelaySide::relay);
    if (const auto url = wire::RelayUrl::parse(base::as_text(input))) {
        const auto canonical = wire::RelayUrl::parse(wire::canonical_relay_url(*url));
        if (canonical) require(wire::relay_place(*canonical).path == wire::relay_place(*url).path);
    }
    return 0;
}
