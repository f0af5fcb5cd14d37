#include "net/relay/upgrade.hpp"

#include <gtest/gtest.h>

#include "base/encoding.hpp"

namespace grapevine::relay {
namespace {

// The nonce of RFC 6455, section 1.3, and its answer.
constexpr std::string_view kNonceText = "dGhlIHNhbXBsZSBub25jZQ==";
constexpr std::string_view kAcceptText = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=";

wire::HttpHead head_of(const std::string& text) {
    return **wire::parse_http_head(text);
}

std::string request_with(std::string_view protocols) {
    return "GET /relay HTTP/1.1\r\nHost: a\r\nupgrade: WebSocket\r\nConnection: keep-alive, Upgrade\r\n"
           "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " +
           std::string(kNonceText) + "\r\nSec-WebSocket-Protocol: " + std::string(protocols) + "\r\n\r\n";
}

TEST(Upgrade, HashesAsTheStandardSays) {  // FIPS 180, examples.
    EXPECT_EQ(base::hex_encode(sha1(base::as_bytes("abc"))), "a9993e364706816aba3e25717850c26c9cd0d89d");
    EXPECT_EQ(base::hex_encode(sha1(base::as_bytes("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"))),
              "84983e441c3bd26ebaae4aa1f95129e5e54670f1");
}

TEST(Upgrade, TheBestCommonVersionIsChosen) {
    const std::string all = request_with("iroh-relay-v3, iroh-relay-v2, iroh-relay-v1");
    const UpgradeAnswer answer = answer_upgrade(head_of(all), OffersV3::yes);
    EXPECT_EQ(answer.version, wire::RelayVersion::v3);
    EXPECT_NE(answer.text.find("Sec-WebSocket-Accept: " + std::string(kAcceptText) + "\r\n"), std::string::npos);
    EXPECT_EQ(answer_upgrade(head_of(all), OffersV3::no).version, wire::RelayVersion::v2);
    EXPECT_EQ(answer_upgrade(head_of(all), OffersV3::without_v2).version, wire::RelayVersion::v2);
    const std::string only_v3 = request_with("iroh-relay-v3");
    EXPECT_EQ(answer_upgrade(head_of(only_v3), OffersV3::without_v2).version, wire::RelayVersion::v3);
    EXPECT_TRUE(answer_upgrade(head_of(only_v3), OffersV3::no).text.starts_with("HTTP/1.1 426"));
    EXPECT_TRUE(answer_upgrade(head_of(request_with("iroh-relay-v1")), OffersV3::yes).text.starts_with("HTTP/1.1 426"));
    EXPECT_TRUE(answer_upgrade(head_of(request_with("")), OffersV3::yes).text.starts_with("HTTP/1.1 400"));
    EXPECT_TRUE(answer_upgrade(head_of("GET /relay HTTP/1.1\r\n\r\n"), OffersV3::yes).text.starts_with("HTTP/1.1 400"));
}

TEST(Upgrade, AClientChecksTheAnswer) {
    const WebSocketNonce nonce{1, 2, 3};
    const auto place = wire::relay_place(*wire::RelayUrl::parse("http://[::1]:3340/a?b=c"));
    const std::string request = upgrade_request(place, nonce, "word", ClientVersions::v3_and_v2);
    EXPECT_TRUE(request.starts_with("GET /a/relay?b=c HTTP/1.1\r\nHost: [::1]:3340\r\n")) << request;
    EXPECT_EQ(token_of(head_of(request)), "word");
    std::string answer = answer_upgrade(head_of(request), OffersV3::yes).text;
    EXPECT_EQ(check_upgrade_answer(head_of(answer), nonce, ClientVersions::only_v3), wire::RelayVersion::v3);
    EXPECT_FALSE(check_upgrade_answer(head_of(answer), {4}, ClientVersions::only_v3));
    answer = answer_upgrade(head_of(request), OffersV3::no).text;
    EXPECT_EQ(check_upgrade_answer(head_of(answer), nonce, ClientVersions::v3_and_v2), wire::RelayVersion::v2);
    EXPECT_FALSE(check_upgrade_answer(head_of(answer), nonce, ClientVersions::only_v3));
    const auto refused =
        check_upgrade_answer(head_of("HTTP/1.1 429 Too Many Requests\r\n\r\n"), nonce, ClientVersions::only_v3);
    EXPECT_EQ(refused.error().message, "refuses the connection: 429 Too Many Requests");
}

TEST(Upgrade, TokensComeInTheHeaderOrTheQuery) {
    EXPECT_EQ(token_of(head_of("GET /relay?a=b&token=x HTTP/1.1\r\n\r\n")), "x");
    EXPECT_EQ(token_of(head_of("GET /relay HTTP/1.1\r\nauthorization: bearer y\r\n\r\n")), "y");
    EXPECT_EQ(token_of(head_of("GET /relay?tokens=x HTTP/1.1\r\n\r\n")), "");
}

TEST(HttpHeadTest, HasLimitsAndRules) {
    EXPECT_FALSE(*wire::parse_http_head("GET / HTTP/1.1\r\nHost: a\r\n"));
    EXPECT_FALSE(wire::parse_http_head(std::string(wire::kHttpHeadMax, 'a')));
    EXPECT_FALSE(wire::parse_http_head("GET /\r\n\r\n"));
    EXPECT_FALSE(wire::parse_http_head("GET / HTTP/1.1\r\n folded: a\r\n\r\n"));
    EXPECT_FALSE(wire::parse_http_head("GET / HTTP/1.1\r\na: \x01\r\n\r\n"));
    std::string many = "GET / HTTP/1.1\r\n";
    for (std::size_t i = 0; i <= wire::kHttpFieldsMax; ++i)
        many += "a: b\r\n";
    EXPECT_FALSE(wire::parse_http_head(many + "\r\n"));
    EXPECT_EQ(head_of("GET / HTTP/1.1\r\nA:  b \r\n\r\nbody").bytes, 26U);
}

}  // namespace
}  // namespace grapevine::relay
