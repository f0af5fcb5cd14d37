#include "net/relay/upgrade.hpp"

#include <algorithm>
#include <bit>

#include "base/encoding.hpp"

namespace grapevine::relay {

namespace {

// RFC 6455, section 1.3.
constexpr std::string_view kAcceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

std::string accept_value(std::string_view key) {
    return base::base64_encode(sha1(base::as_bytes(std::string(key) + std::string(kAcceptSuffix))));
}

// Explains a status other than 101. The status is the only clue as to what kind of server answered.
std::string refusal_of(const wire::HttpHead& answer) {
    const std::string_view code = answer.second;
    const std::string status = base::printable(code) + ' ' + base::printable(answer.third);
    if (code.starts_with('3')) {
        const std::string_view location = answer.field("location");  // Its query is omitted below, as it may vary.
        return "redirects to '" + base::printable(location.substr(0, location.find('?'))) +
               "', as a captive portal does (" + status + "): log in there, or correct the relay's URL";
    }
    if (code.starts_with('2') || code == "511")
        return "answers with a web page, as a captive portal does (" + status + "): log in, or correct the relay's URL";
    if (is_gateway_error(answer)) return "a reverse proxy answers " + status + ": the relay behind it does not answer";
    return "refuses the connection: " + status + (code == "400" ? "; " + std::string(kPassUpgrade) : "");
}

struct Sha1State {
    std::array<std::uint32_t, 5> h{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};

    void add_block(const std::uint8_t* block) {
        std::array<std::uint32_t, 80> w{};
        for (std::size_t i = 0; i < 16; ++i)
            w[i] = std::uint32_t{block[4 * i]} << 24U | std::uint32_t{block[4 * i + 1]} << 16U |
                   std::uint32_t{block[4 * i + 2]} << 8U | block[4 * i + 3];
        for (std::size_t i = 16; i < w.size(); ++i)
            w[i] = std::rotl(w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16], 1);
        auto [a, b, c, d, e] = h;
        for (std::size_t i = 0; i < w.size(); ++i) {
            const std::uint32_t f = i < 20              ? (b & c) | (~b & d)
                                    : i >= 40 && i < 60 ? (b & c) | (b & d) | (c & d)
                                                        : b ^ c ^ d;
            const std::uint32_t k = i < 20 ? 0x5a827999 : i < 40 ? 0x6ed9eba1 : i < 60 ? 0x8f1bbcdc : 0xca62c1d6;
            const std::uint32_t next = std::rotl(a, 5) + f + e + k + w[i];
            e = d;
            d = c;
            c = std::rotl(b, 30);
            b = a;
            a = next;
        }
        h = {h[0] + a, h[1] + b, h[2] + c, h[3] + d, h[4] + e};
    }
};

}  // namespace

base::Bytes sha1(base::ByteView input) {
    base::Bytes padded(input.begin(), input.end());
    padded.push_back(0x80);
    padded.resize((padded.size() + 8 + 63) / 64 * 64, 0);
    const std::uint64_t bits = std::uint64_t{input.size()} * 8;
    base::put_big_endian(std::span(padded).last(8), bits);
    Sha1State state;
    for (std::size_t at = 0; at < padded.size(); at += 64)
        state.add_block(padded.data() + at);
    base::Bytes out;
    for (const std::uint32_t word : state.h)
        base::append_big_endian(out, word, 4);
    return out;
}

std::string authority_of(const wire::RelayPlace& place) {
    std::string text = place.host.find(':') != std::string::npos ? '[' + place.host + ']' : place.host;
    if (place.port != (place.https ? 443 : 80)) text += ':' + std::to_string(place.port);
    return text;
}

std::string upgrade_request(const wire::RelayPlace& place, const WebSocketNonce& nonce, std::string_view token,
                            ClientVersions versions) {
    std::string text = "GET " + place.path + "relay";
    if (!place.query.empty()) text += '?' + place.query;
    text += " HTTP/1.1\r\nHost: " + authority_of(place) +
            "\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " +
            base::base64_encode(nonce) + "\r\nSec-WebSocket-Protocol: ";
    text.append(name(wire::RelayVersion::v3));
    if (versions == ClientVersions::v3_and_v2) text.append(", ").append(name(wire::RelayVersion::v2));
    text += "\r\n";
    const bool plain = std::all_of(token.begin(), token.end(), [](char c) { return c > 0x20 && c < 0x7f; });
    if (!token.empty() && plain) text.append("Authorization: Bearer ").append(token).append("\r\n");
    return text + "\r\n";
}

base::Result<wire::RelayVersion> check_upgrade_answer(const wire::HttpHead& answer, const WebSocketNonce& nonce,
                                                      ClientVersions versions) {
    if (answer.second != "101") return base::fail(refusal_of(answer));
    if (!answer.first.starts_with("HTTP/1.1"))
        return base::invalid("answers '" + base::printable(answer.first) + "', which is not HTTP/1.1");
    if (!answer.has_token("upgrade", "websocket") || !answer.has_token("connection", "upgrade") ||
        answer.field("sec-websocket-accept") != accept_value(base::base64_encode(nonce)))
        return base::invalid("is not a WebSocket server: its handshake is wrong");
    const std::string_view protocol = answer.field("sec-websocket-protocol");
    if (protocol == name(wire::RelayVersion::v3)) return wire::RelayVersion::v3;
    if (versions == ClientVersions::only_v3)
        return base::invalid("speaks '" + base::printable(protocol) +
                             "', and not iroh-relay-v3, which is required of a relay that only other nodes have named");
    if (protocol == name(wire::RelayVersion::v2)) return wire::RelayVersion::v2;
    return base::invalid("speaks '" + base::printable(protocol) + "', and not iroh-relay-v3 or iroh-relay-v2");
}

bool is_gateway_error(const wire::HttpHead& answer) {
    return answer.second == "502" || answer.second == "503" || answer.second == "504";
}

bool has_lost_upgrade(const wire::HttpHead& request) {
    return !request.field("sec-websocket-key").empty() &&
           !(request.has_token("upgrade", "websocket") && request.has_token("connection", "upgrade"));
}

std::string http_answer(std::string_view status, std::string_view fields, std::string_view body) {
    std::string text = "HTTP/1.1 ";
    text.append(status).append("\r\n").append(fields);
    if (!status.starts_with("204")) text += "Content-Length: " + std::to_string(body.size()) + "\r\n";
    return text.append("Connection: close\r\n\r\n").append(body);
}

UpgradeAnswer answer_upgrade(const wire::HttpHead& request, OffersV3 v3) {
    const std::string_view key = request.field("sec-websocket-key");
    if (!request.has_token("upgrade", "websocket") || !request.has_token("connection", "upgrade") || key.empty())
        return {http_answer("400 Bad Request", {}, "this is a relay for WebSocket clients\n")};
    if (request.field("sec-websocket-version") != "13")
        return {
            http_answer("426 Upgrade Required", "Sec-WebSocket-Version: 13\r\n", "WebSocket version 13 is needed\n")};
    if (request.field("sec-websocket-protocol").empty())
        return {http_answer("400 Bad Request", {}, "Sec-WebSocket-Protocol is missing\n")};
    const auto offers = [&](wire::RelayVersion version) {
        return request.has_token("sec-websocket-protocol", name(version));
    };
    std::optional<wire::RelayVersion> version;
    if (offers(wire::RelayVersion::v2)) version = wire::RelayVersion::v2;
    const bool better = v3 == OffersV3::yes || (v3 == OffersV3::without_v2 && !version);
    if (better && offers(wire::RelayVersion::v3)) version = wire::RelayVersion::v3;
    if (!version)
        return {http_answer("426 Upgrade Required", {},
                            v3 == OffersV3::no
                                ? "this relay speaks iroh-relay-v2 only, because it knows no URL of its own\n"
                                : "this relay speaks iroh-relay-v3 and iroh-relay-v2\n")};
    std::string text = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n";
    text += "Sec-WebSocket-Accept: " + accept_value(key) + "\r\nSec-WebSocket-Protocol: ";
    text.append(name(*version)).append("\r\n\r\n");
    return {std::move(text), version};
}

std::string_view token_of(const wire::HttpHead& request) {
    constexpr std::string_view kBearer = "Bearer ";
    const std::string_view authorization = request.field("authorization");
    if (wire::same_letters(authorization.substr(0, kBearer.size()), kBearer))
        return authorization.substr(kBearer.size());
    const std::size_t mark = request.second.find('?');
    if (mark == std::string_view::npos) return {};
    std::string_view rest = request.second.substr(mark + 1);
    while (!rest.empty()) {
        const std::string_view part = rest.substr(0, rest.find('&'));
        if (part.starts_with("token=")) return part.substr(6);
        rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    }
    return {};
}

}  // namespace grapevine::relay
