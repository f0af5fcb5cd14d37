// Arbitrary bytes as a decrypted packet and as transport parameters. What was translated says nothing the next time.

#include "base/assert.hpp"
#include "net/quic/extensions.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    static_cast<void>(quic::allows_nat_traversal({data, size}));
    static_cast<void>(quic::asks_for_address({data, size}));
    base::Bytes packet(data, data + size);
    quic::ExtensionNews news;
    quic::translate_frames(packet, news);
    const base::Bytes before = packet;
    quic::ExtensionNews again;
    quic::translate_frames(packet, again);
    GRAPEVINE_ASSERT(again.empty() && packet == before, "a packet that was translated has something left to translate");
    return 0;
}
