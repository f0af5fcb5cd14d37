// A relay that answers anything: the client survives it, ends with a reason, and keeps little.

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "net/relay/relay_testing.hpp"

namespace {

using namespace grapevine;

void require(bool holds) {
    if (!holds) std::abort();
}

// True until the client has failed.
bool feed(relay::RelayClient& client, base::Bytes bytes, base::TimePoint now) {
    client.put(bytes, now);
    while (const auto event = client.next()) {
        const auto* failed = std::get_if<relay::RelayFailed>(&*event);
        if (failed == nullptr) continue;
        require(!failed->why.empty() && !client.next() && !client.next_deadline());
        return false;
    }
    require(client.outgoing().size() <= 2 * relay::RelayClientConfig{}.outgoing_max);
    return true;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::SecretKey key = relay::testing::test_key(1);
    base::Rng rng(1);
    const base::TimePoint now{std::chrono::seconds(1)};
    const wire::RelayUrl url{"http://127.0.0.1:3340/"};
    const base::ByteView input(data, size);
    relay::RelayClient raw(url, {}, key, rng, now);
    feed(raw, base::Bytes(input.begin(), input.end()), now);

    // The same after a good handshake, as the frames of a relay.
    relay::testing::MemoryRelay relay;
    auto& peer = relay.connect(2);
    base::ByteView rest = input;
    while (!rest.empty()) {
        const std::size_t length = std::min<std::size_t>(rest.front(), rest.size() - 1);
        base::Bytes frame;
        relay::append_unmasked(relay::WebSocketOpcode::binary, rest.subspan(1, length), frame);
        if (!feed(peer.client, std::move(frame), relay.now)) break;
        rest = rest.subspan(1 + length);
    }
    return 0;
}
