// Clients that send anything, in any order, to a relay with small limits: the limits hold, and no connection is left
// behind.

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "net/relay/relay_testing.hpp"

namespace {

using namespace grapevine;
using namespace std::chrono_literals;
using relay::testing::MemoryRelay;

void require(bool holds) {
    if (!holds) std::abort();
}

relay::RelayServerConfig small_limits() {
    relay::RelayServerConfig config;
    config.greeting_max = 2;
    config.clients_max = 8;
    config.queue_bytes_max = 2000;
    config.queued_bytes_max = 4000;
    config.client_rate = {100'000, 5000};
    return config;
}

// One step: who, what, how much.
void step(MemoryRelay& relay, std::array<MemoryRelay::Peer*, 4>& peers, std::uint8_t code, base::ByteView bytes) {
    MemoryRelay::Peer& peer = *peers[code & 3U];
    const auto& other = peers[(code >> 2U) & 3U]->key.id();
    switch (code >> 4U) {
        case 0: relay.advance(base::Duration(100ms) * static_cast<std::int64_t>(bytes.size() + 1)); break;
        case 1: peer.reads = !peer.reads; break;
        case 2: relay.hang_up(peer); break;
        case 3: {  // Raw bytes.
            base::Bytes raw(bytes.begin(), bytes.end());
            relay.server.put(peer.ref, raw, relay.now);
            relay.server.settle();
            break;
        }
        case 4: {  // A frame with any content.
            base::Bytes frame;
            relay::append_masked(relay::WebSocketOpcode::binary, {}, bytes, {1, 2, 3, 4}, frame);
            relay.server.put(peer.ref, frame, relay.now);
            relay.server.settle();
            break;
        }
        default: peer.client.send({other, 0, static_cast<std::uint16_t>(code & 1U ? 7 : 0), bytes}); break;
    }
    relay.pump();
    require(relay.server.connections() <= 8);
    // For each: its limit, 8 KiB for frames of the relay itself, and the rest of a frame.
    require(relay.server.queued_bytes() <= 4 * (2000 + 8 * 1024 + 1000));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    MemoryRelay relay(small_limits());
    std::array<MemoryRelay::Peer*, 4> peers{&relay.connect(1), &relay.connect(2), &relay.connect(3), &relay.connect(1)};
    base::ByteView rest(data, size);
    while (rest.size() >= 2) {
        const std::size_t length = std::min<std::size_t>(rest[1], rest.size() - 2);
        step(relay, peers, rest[0], rest.subspan(2, length));
        rest = rest.subspan(2 + length);
    }
    relay.server.restart(relay.now);
    relay.advance(1min);
    require(relay.server.connections() == 0);
    require(relay.server.queued_bytes() == 0);
    require(relay.server.unfinished_bytes() == 0);
    return 0;
}
