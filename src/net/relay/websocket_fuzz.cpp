// HTTP heads and WebSocket frames of both sides: the pieces in which a stream comes make no difference.

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "net/relay/upgrade.hpp"
#include "net/relay/websocket.hpp"
#include "net/wire/http_head.hpp"

namespace {

using namespace grapevine;

constexpr std::size_t kPayloadMax = 1000;

void require(bool holds) {
    if (!holds) std::abort();
}

std::vector<base::Bytes> messages_in(relay::WebSocketReads from, base::ByteView stream, std::size_t piece) {
    base::Bytes bytes(stream.begin(), stream.end());
    relay::WebSocketReader reader(from, kPayloadMax);
    std::vector<base::Bytes> out;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
        reader.put(std::span<std::uint8_t>(bytes).subspan(at, std::min(piece, bytes.size() - at)));
        while (true) {
            const auto message = reader.next();
            if (!message) return out;
            if (!*message) break;
            const auto payload = (*message)->payload;
            require(payload.size() <= kPayloadMax);
            out.emplace_back(payload.begin(), payload.end());
            if (from == relay::WebSocketReads::clients)
                require(relay::frame_in_place(**message).size() <= payload.size() + relay::kWebSocketHeadMax);
        }
        reader.finish();
        require(reader.held_bytes() <= 4 * (kPayloadMax + relay::kWebSocketHeadMax));
    }
    return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::ByteView input(data, size);
    for (const auto from : {relay::WebSocketReads::clients, relay::WebSocketReads::servers})
        require(messages_in(from, input, 3) == messages_in(from, input, size + 1));
    const auto head = wire::parse_http_head(base::as_text(input));
    if (!head || !*head) return 0;
    require((*head)->bytes <= size);
    relay::token_of(**head);
    relay::answer_upgrade(**head, relay::OffersV3::yes);
    static_cast<void>(relay::check_upgrade_answer(**head, {}, relay::ClientVersions::v3_and_v2));
    return 0;
}
