#include "net/wire/pkarr.hpp"

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"

namespace grapevine::wire {
namespace {

using testing::hex;
using testing::key_of;

EndpointTxt txt_of(std::vector<TransportAddr> addrs, std::string user_data = {}) {
    return {std::move(addrs), std::move(user_data)};
}

TEST(EndpointTxt, StringsOfIroh) {
    const auto txt = txt_of({*RelayUrl::parse("http://127.0.0.1:3340"), base::SocketAddr::v4(10, 0, 0, 1, 80)}, "u=1");
    const std::vector<std::string> strings{"relay=http://127.0.0.1:3340/", "addr=10.0.0.1:80", "user-data=u=1"};
    EXPECT_EQ(txt_strings(txt), strings);
    EXPECT_EQ(parse_txt_strings(strings), txt);
}

TEST(EndpointTxt, WhatIsNotUnderstoodIsPassedOver) {
    const std::vector<std::string> strings{"addr=nowhere",
                                           "later=1",
                                           "relay=ftp://x",
                                           "addr",
                                           "",
                                           "addr=10.0.0.1:80",
                                           "addr=10.0.0.1:80",
                                           "user-data=" + std::string(246, 'x')};
    EXPECT_EQ(parse_txt_strings(strings), txt_of({base::SocketAddr::v4(10, 0, 0, 1, 80)}));
}

TEST(EndpointTxt, TheNameIsInZBase32) {
    EXPECT_EQ(endpoint_txt_name(key_of(1).id(), *DnsName::parse("dns.example.")).text(),
              "_iroh.tkrq8zmwb8a3m9k15csu3q17qmfgqnp9dskbrg9uq1rydpyxp7qy.dns.example");
}

TEST(Pkarr, SignedBytesAreThoseOfBep44) {
    EXPECT_EQ(base::to_text(pkarr_signed_bytes(17, base::as_bytes("abc"))), "3:seqi17e1:v3:abc");
}

TEST(Pkarr, APacketIsWhatItsKeySigned) {
    const auto key = key_of(1);
    const auto txt = txt_of({base::SocketAddr::v4(10, 0, 0, 1, 80)});
    const PkarrPacket packet = make_pkarr(key, txt, 0x0102030405060708);
    base::Bytes body = encode(packet);
    EXPECT_EQ(base::Bytes(body.begin() + 64, body.begin() + 72), hex("0102030405060708"));
    // One TXT record, named below the key, of class IN and with a TTL of 30 s.
    const auto dns = decode_dns(packet.dns);
    ASSERT_TRUE(dns);
    EXPECT_EQ(dns->kind, DnsKind::response);
    EXPECT_EQ(dns->answers, (std::vector<DnsRecord>{{endpoint_txt_name(key.id()), 30, DnsText{{"addr=10.0.0.1:80"}}}}));
    EXPECT_EQ(decode_pkarr(key.id(), body), packet);
    EXPECT_EQ(endpoint_txt_in(packet, key.id()), txt);
    EXPECT_FALSE(decode_pkarr(key_of(2).id(), body));
    for (const std::size_t at : {std::size_t{0}, std::size_t{64}, std::size_t{72}, body.size() - 1}) {
        body[at] ^= 1U;
        EXPECT_FALSE(decode_pkarr(key.id(), body)) << at;
        body[at] ^= 1U;
    }
    for (std::size_t size = 0; size < body.size(); ++size)
        EXPECT_FALSE(decode_pkarr(key.id(), base::ByteView(body).first(size))) << size;
    body.resize(kPkarrBodyMax + 1);
    EXPECT_EQ(decode_pkarr(key.id(), body).error().message, "pkarr packet: DNS message: more than 1000 bytes");
}

TEST(Pkarr, AddressesThatDoNotFitAreLeftOut) {
    EndpointTxt txt;
    for (std::uint16_t port = 1000; port < 1100; ++port)
        txt.addrs.emplace_back(base::SocketAddr::v4(10, 100, 100, 100, port));
    const PkarrPacket packet = make_pkarr(key_of(1), txt, 1);
    EXPECT_LE(packet.dns.size(), kPkarrDnsMax);
    const auto said = endpoint_txt_in(packet, key_of(1).id());
    ASSERT_TRUE(said);
    EXPECT_GT(said->addrs.size(), 20U);
    EXPECT_EQ(said->addrs.front(), txt.addrs.front());
}

}  // namespace
}  // namespace grapevine::wire
