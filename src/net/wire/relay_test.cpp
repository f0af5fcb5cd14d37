#include "net/wire/relay.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"

namespace grapevine::wire {
namespace {

using base::EndpointId;
using testing::concat;
using testing::hex;
using testing::id_of;
using testing::key_of;
using testing::kId2a;

constexpr std::string_view kHelloHex = "48656c6c6f20576f726c6421";  // "Hello World!"
constexpr std::string_view kSignatureHex =
    "661ffa2a241b3803f8d5f0e04fc3251c2b2785f8ed605b1d8b58825b92c3ba2b"
    "2b5d84d01c405f917f4fc602000442b0cbd867ab0143034f37bd089cb987d80b";

struct FrameVector {
    std::string name;
    RelaySide from;
    RelayFrame frame;
    std::string bytes;
};

std::vector<FrameVector> relay_vectors() {
    const auto id = id_of<EndpointId>(kId2a);
    static const base::Bytes hello = hex(kHelloHex);
    base::Signature signature{};
    const base::Bytes raw = hex(kSignatureHex);
    std::copy(raw.begin(), raw.end(), signature.begin());
    const RelayDatagrams one{id, 3, 0, hello};
    const RelayDatagrams batch{id, 3, 6, hello};
    return {
        {"ClientAuth", RelaySide::client, RelayClientAuth{id, signature}, concat({"01", kId2a, "40", kSignatureHex})},
        {"batch to the relay", RelaySide::client, batch, concat({"05", kId2a, "03 0006", kHelloHex})},
        {"datagram to the relay", RelaySide::client, one, concat({"04", kId2a, "03", kHelloHex})},
        {"batch to a client", RelaySide::relay, batch, concat({"07", kId2a, "03 0006", kHelloHex})},
        {"datagram to a client", RelaySide::relay, one, concat({"06", kId2a, "03", kHelloHex})},
        {"Restarting", RelaySide::relay, RelayRestarting{10, 20}, "0c 0000000a 00000014"},
        {"Status", RelaySide::relay, RelayStatus::connected_elsewhere, "0d 01"},
        {"Ping", RelaySide::client, RelayPing{{1, 2, 3, 4, 5, 6, 7, 8}}, "09 0102030405060708"},
        {"Pong", RelaySide::relay, RelayPong{{1, 2, 3, 4, 5, 6, 7, 8}}, "0a 0102030405060708"},
        {"ServerChallenge", RelaySide::relay, RelayChallenge{}, "00 00000000000000000000000000000000"},
        {"ServerConfirmsAuth", RelaySide::relay, RelayConfirmed{}, "02"},
        {"ServerDeniesAuth", RelaySide::relay, RelayDenied{"no"}, "03 02 6e6f"},
        {"EndpointGone", RelaySide::relay, RelayPeerGone{id}, concat({"08", kId2a})},
    };
}

TEST(Relay, FramesHaveTheirBytes) {
    for (const FrameVector& vector : relay_vectors()) {
        base::Bytes bytes;
        append_relay_frame(vector.frame, vector.from, bytes);
        EXPECT_EQ(base::hex_encode(bytes), base::hex_encode(hex(vector.bytes))) << vector.name;
        const auto decoded = decode_relay_frame(bytes, vector.from);
        ASSERT_TRUE(decoded) << vector.name << ": " << decoded.error().message;
        EXPECT_EQ(*decoded, vector.frame) << vector.name;
    }
}

TEST(Relay, TruncatedFramesAreErrors) {
    for (const FrameVector& vector : relay_vectors()) {
        const base::Bytes bytes = hex(vector.bytes);
        const bool datagrams = std::holds_alternative<RelayDatagrams>(vector.frame);
        const std::size_t head = bytes.size() - (datagrams ? kHelloHex.size() / 2 : 0);  // A shorter payload is one.
        for (std::size_t size = 0; size < head; ++size)
            EXPECT_FALSE(decode_relay_frame(base::ByteView(bytes).first(size), vector.from)) << vector.name << size;
    }
}

TEST(Relay, RefusesWhatTheOtherSideWrites) {
    const auto error = [](std::string_view bytes, RelaySide from) {
        const base::Bytes raw = hex(bytes);
        const auto frame = decode_relay_frame(raw, from);
        return frame ? std::string() : frame.error().message;
    };
    EXPECT_EQ(error("02", RelaySide::client), "relay frame: type 2 is not one that a client sends");
    EXPECT_EQ(error(concat({"04", kId2a, "03"}), RelaySide::relay),
              "relay frame: type 4 is not one that a relay sends");
    EXPECT_EQ(error("0b 00", RelaySide::relay), "relay frame: type 11 is not one that a relay sends");  // Version 1.
    EXPECT_NE(error(concat({"05", kId2a, "03 0000 00"}), RelaySide::client), "");
    EXPECT_NE(error("09 010203040506070809", RelaySide::client), "");
    EXPECT_EQ(std::get<RelayStatus>(*decode_relay_frame(hex("0d 07"), RelaySide::relay)), RelayStatus::unknown);
}

TEST(Relay, AFrameHasALimit) {
    base::Bytes frame(kRelayFrameMax, 0);
    frame[0] = 4;
    EXPECT_TRUE(decode_relay_frame(frame, RelaySide::client));
    frame.push_back(0);
    EXPECT_FALSE(decode_relay_frame(frame, RelaySide::client));
}

TEST(Relay, AClientsFrameBecomesTheReceivers) {
    const auto source = key_of(1).id();
    for (const std::string_view head : {"03", "03 0006"}) {
        base::Bytes frame = hex(concat({head.size() > 2 ? "05" : "04", kId2a, head, kHelloHex}));
        readdress_relay_frame(frame, source);
        EXPECT_EQ(base::hex_encode(frame),
                  base::hex_encode(hex(concat({head.size() > 2 ? "07" : "06", source.hex(), head, kHelloHex}))));
    }
}

TEST(Relay, ASignatureAnswersTheChallenge) {
    const base::Blake3Hash message = relay_challenge_message({}, {});
    EXPECT_EQ(base::hex_encode(message), "8105e7bd9963194e6d6d80225a3f1b071da3b6e65edcd12531e16233f33de9d6");
    EXPECT_EQ(base::hex_encode(key_of(0x2a).sign(message)), kSignatureHex);
    const base::Blake3Hash bound = relay_challenge_message({}, "http://10.9.0.1:3340/");
    EXPECT_NE(bound, message);
    EXPECT_NE(bound, relay_challenge_message({}, "http://10.9.0.2:3340/"));
}

TEST(Relay, UrlsHaveACanonicalFormAndParts) {
    const auto canonical = [](std::string_view text) { return canonical_relay_url(*RelayUrl::parse(text)); };
    EXPECT_EQ(canonical("HTTPS://Relay.Example.:443"), "https://relay.example/");
    EXPECT_EQ(canonical("https://user:word@relay.example/a?q=1#f"), "https://relay.example/a/");
    EXPECT_EQ(canonical("http://[::1]:3340/"), "http://[::1]:3340/");
    EXPECT_EQ(relay_place(*RelayUrl::parse("http://[::1]:3340/a?token=x")),
              (RelayPlace{false, "::1", 3340, "/a/", "token=x"}));
    EXPECT_EQ(relay_place(*RelayUrl::parse("https://relay.example")),
              (RelayPlace{true, "relay.example", 443, "/", ""}));
}

}  // namespace
}  // namespace grapevine::wire
