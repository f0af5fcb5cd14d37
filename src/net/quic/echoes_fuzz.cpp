// Arbitrary bytes are no echo of the peer, and neither is a true one that they have altered.

#include <algorithm>

#include "base/assert.hpp"
#include "net/quic/echoes.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine::quic;
    // This has another secret, because libFuzzer learns the genuine packet from the comparison below.
    Echoes other({1}, Origin::incoming);
    GRAPEVINE_ASSERT(other.take({data, size}) == Echoes::Heard::nothing, "a MAC was found by chance");
    Echoes ours({}, Origin::incoming);
    const std::array<std::uint8_t, kCidBytes> cid{};
    const Echoes::Packet genuine = Echoes({}, Origin::outgoing).ask(cid);
    Echoes::Packet altered = genuine;
    for (std::size_t i = 0; i < std::min(size, altered.size()); ++i)
        altered[i] ^= data[i];
    GRAPEVINE_ASSERT((ours.take(altered) == Echoes::Heard::nothing) == (altered != genuine), "an echo was misjudged");
    return 0;
}
