#include "net/wire/relay.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include "base/assert.hpp"
#include "base/overloaded.hpp"
#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

enum class FrameType : std::uint8_t {
    challenge = 0,
    client_auth = 1,
    confirmed = 2,
    denied = 3,
    to_relay = 4,
    to_relay_batch = 5,
    to_client = 6,
    to_client_batch = 7,
    peer_gone = 8,
    ping = 9,
    pong = 10,
    restarting = 12,
    status = 13,
};

constexpr std::string_view kChallengeV2 = "iroh-relay handshake v1 challenge signature";
constexpr std::string_view kChallengeV3 = "iroh-relay handshake v3 challenge signature";

FrameType type_of(const RelayDatagrams& datagrams, RelaySide from) {
    const bool batch = datagrams.segment_bytes != 0;
    if (from == RelaySide::client) return batch ? FrameType::to_relay_batch : FrameType::to_relay;
    return batch ? FrameType::to_client_batch : FrameType::to_client;
}

void append(base::ByteView bytes, base::Bytes& out) {
    out.insert(out.end(), bytes.begin(), bytes.end());
}

RelayDatagrams read_datagrams(Reader& in, bool batch) {
    RelayDatagrams datagrams;
    datagrams.peer = in.id<base::EndpointId>("id");
    datagrams.ecn = in.u8("ecn") & 3U;
    if (batch) {
        datagrams.segment_bytes = static_cast<std::uint16_t>(base::big_endian(in.raw("segment size", 2)));
        if (datagrams.segment_bytes == 0) in.fail("segment size", "must not be 0");
    }
    if (in.ok()) datagrams.payload = in.raw("payload", in.remaining());
    return datagrams;
}

RelayClientAuth read_client_auth(Reader& in) {
    RelayClientAuth auth;
    auth.id = in.id<base::EndpointId>("id");
    const base::ByteView signature = in.bytes("signature", auth.signature.size());
    if (signature.size() == auth.signature.size())
        std::copy(signature.begin(), signature.end(), auth.signature.begin());
    else
        in.fail("signature", "must have 64 bytes");
    return auth;
}

RelayStatus read_status(Reader& in) {
    const std::uint8_t code = in.u8("status");
    return code <= static_cast<std::uint8_t>(RelayStatus::rate_limited) ? static_cast<RelayStatus>(code)
                                                                        : RelayStatus::unknown;
}

// Rejects trailing bytes in a fixed-size frame.
void end(Reader& in) {
    if (in.ok() && in.remaining() != 0) in.fail("end", "has bytes after the last field");
}

std::optional<RelayFrame> read_from_client(Reader& in, FrameType type) {
    switch (type) {
        case FrameType::client_auth: return read_client_auth(in);
        case FrameType::to_relay: return read_datagrams(in, false);
        case FrameType::to_relay_batch: return read_datagrams(in, true);
        default: return std::nullopt;
    }
}

std::optional<RelayFrame> read_from_relay(Reader& in, FrameType type) {
    switch (type) {
        case FrameType::challenge: return RelayChallenge{in.array<kRelayChallengeBytes>("challenge")};
        case FrameType::confirmed: return RelayConfirmed{};
        case FrameType::denied: return RelayDenied{base::as_text(in.bytes("reason", kRelayFrameMax))};
        case FrameType::to_client: return read_datagrams(in, false);
        case FrameType::to_client_batch: return read_datagrams(in, true);
        case FrameType::peer_gone: {
            const RelayPeerGone gone{in.id<base::EndpointId>("id")};
            end(in);
            return gone;
        }
        case FrameType::restarting: {
            const auto reconnect_in = static_cast<std::uint32_t>(base::big_endian(in.raw("reconnect in", 4)));
            const auto try_for = static_cast<std::uint32_t>(base::big_endian(in.raw("try for", 4)));
            end(in);
            return RelayRestarting{reconnect_in, try_for};
        }
        case FrameType::status: return read_status(in);
        default: return std::nullopt;
    }
}

std::optional<RelayFrame> read_relay_frame(Reader& in, FrameType type, RelaySide from) {
    if (type == FrameType::ping || type == FrameType::pong) {
        const auto bytes = in.array<kRelayPingBytes>("bytes");
        end(in);
        if (type == FrameType::ping) return RelayPing{bytes};
        return RelayPong{bytes};
    }
    return from == RelaySide::client ? read_from_client(in, type) : read_from_relay(in, type);
}

}  // namespace

std::string_view name(RelayVersion version) {
    return version == RelayVersion::v3 ? "iroh-relay-v3" : "iroh-relay-v2";
}

bool operator==(const RelayDatagrams& a, const RelayDatagrams& b) {
    return a.peer == b.peer && a.ecn == b.ecn && a.segment_bytes == b.segment_bytes &&
           std::equal(a.payload.begin(), a.payload.end(), b.payload.begin(), b.payload.end());
}

base::Result<RelayFrame> decode_relay_frame(base::ByteView frame, RelaySide from) {
    Reader in("relay frame", frame);
    if (frame.size() > kRelayFrameMax) in.fail("length", "at most 65536 bytes");
    const std::uint8_t type = in.u8("type");
    if (!in.ok()) return tl::unexpected(in.error());
    const auto decoded = read_relay_frame(in, static_cast<FrameType>(type), from);
    if (!decoded)
        return base::invalid("relay frame: type " + std::to_string(type) + " is not one that a " +
                             (from == RelaySide::client ? "client" : "relay") + " sends");
    return in.finish(*decoded);
}

std::size_t write_relay_head(const RelayDatagrams& datagrams, RelaySide from,
                             std::span<std::uint8_t, kRelayHeadMax> out) {
    out[0] = static_cast<std::uint8_t>(type_of(datagrams, from));
    std::copy(datagrams.peer.bytes.begin(), datagrams.peer.bytes.end(), out.begin() + 1);
    out[33] = datagrams.ecn;
    if (datagrams.segment_bytes == 0) return kRelayHeadMax - 2;
    out[34] = static_cast<std::uint8_t>(datagrams.segment_bytes >> 8U);
    out[35] = static_cast<std::uint8_t>(datagrams.segment_bytes);
    return kRelayHeadMax;
}

void readdress_relay_frame(std::span<std::uint8_t> frame, const base::EndpointId& source) {
    GRAPEVINE_ASSERT(frame.size() >= kRelayHeadMax - 2, "a frame of datagrams");
    const bool batch = frame[0] == static_cast<std::uint8_t>(FrameType::to_relay_batch);
    frame[0] = static_cast<std::uint8_t>(batch ? FrameType::to_client_batch : FrameType::to_client);
    std::copy(source.bytes.begin(), source.bytes.end(), frame.begin() + 1);
}

void append_relay_frame(const RelayFrame& frame, RelaySide from, base::Bytes& out) {
    const auto begin = [&](FrameType type) { out.push_back(static_cast<std::uint8_t>(type)); };
    const auto whole = [&](FrameType type, base::ByteView body) {
        begin(type);
        append(body, out);
    };
    std::visit(base::Overloaded{
                   [&](const RelayChallenge& it) { whole(FrameType::challenge, it.bytes); },
                   [&](const RelayClientAuth& it) {
                       whole(FrameType::client_auth, it.id.bytes);
                       out.push_back(static_cast<std::uint8_t>(it.signature.size()));
                       append(it.signature, out);
                   },
                   [&](const RelayConfirmed&) { begin(FrameType::confirmed); },
                   [&](const RelayDenied& it) {
                       Writer reason;
                       reason.text(it.reason);
                       whole(FrameType::denied, reason.take());
                   },
                   [&](const RelayDatagrams& it) {
                       std::array<std::uint8_t, kRelayHeadMax> head{};
                       const std::size_t size = write_relay_head(it, from, head);
                       append(base::ByteView(head).first(size), out);
                       append(it.payload, out);
                   },
                   [&](const RelayPeerGone& it) { whole(FrameType::peer_gone, it.id.bytes); },
                   [&](const RelayPing& it) { whole(FrameType::ping, it.bytes); },
                   [&](const RelayPong& it) { whole(FrameType::pong, it.bytes); },
                   [&](const RelayRestarting& it) {
                       begin(FrameType::restarting);
                       base::append_big_endian(out, it.reconnect_in_ms, 4);
                       base::append_big_endian(out, it.try_for_ms, 4);
                   },
                   [&](const RelayStatus& it) {
                       begin(FrameType::status);
                       out.push_back(static_cast<std::uint8_t>(it));
                   },
               },
               frame);
}

base::Blake3Hash relay_challenge_message(const RelayChallenge& challenge, std::string_view url) {
    if (url.empty()) return base::blake3_derive_key(kChallengeV2, challenge.bytes);
    base::Bytes material(challenge.bytes.begin(), challenge.bytes.end());
    append(base::as_bytes(url), material);
    return base::blake3_derive_key(kChallengeV3, material);
}

RelayPlace relay_place(const RelayUrl& url) {
    RelayPlace place;
    std::string_view rest = url.text;
    place.https = rest.starts_with("https://");
    rest.remove_prefix(std::min(rest.size(), std::string_view(place.https ? "https://" : "http://").size()));
    rest = rest.substr(0, rest.find('#'));
    const std::size_t query = rest.find('?');
    if (query != std::string_view::npos) place.query = rest.substr(query + 1);
    rest = rest.substr(0, query);
    const std::size_t slash = std::min(rest.find('/'), rest.size());
    place.path = rest.substr(slash);
    if (!place.path.ends_with('/')) place.path += '/';
    std::string_view authority = rest.substr(0, slash);
    authority.remove_prefix(authority.rfind('@') + 1);  // npos + 1 is 0.
    const bool v6 = authority.starts_with('[');
    const std::size_t colon = authority.find(':', v6 ? std::min(authority.find(']'), authority.size()) : 0);
    place.host = authority.substr(0, colon);
    if (v6 && place.host.size() > 2) place.host = place.host.substr(1, place.host.size() - 2);
    place.port = place.https ? 443 : 80;
    if (colon != std::string_view::npos)
        std::from_chars(authority.data() + colon + 1, authority.data() + authority.size(), place.port);
    return place;
}

std::string canonical_relay_url(const RelayUrl& url) {
    const RelayPlace place = relay_place(url);
    std::string host = place.host;
    if (host.ends_with('.')) host.pop_back();
    std::string text = place.https ? "https://" : "http://";
    text += host.find(':') != std::string::npos ? '[' + host + ']' : host;
    if (place.port != (place.https ? 443 : 80)) text += ':' + std::to_string(place.port);
    return text + place.path;
}

}  // namespace grapevine::wire
