#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "net/quic/extensions.hpp"

namespace grapevine::quic {
namespace {

struct Translated {
    std::string hex;
    ExtensionNews news;
};

Translated translated(std::string_view hex) {
    Translated out;
    base::Bytes packet = *base::hex_decode(hex);
    translate_frames(packet, out.news);
    out.hex = base::hex_encode(packet);
    return out;
}

base::SocketAddr addr(std::string_view text) {
    return *base::SocketAddr::parse(text);
}

TEST(Extensions, FramesOfPathZeroGetTheirPlainForm) {
    // PATH_ACK and PATH_ACK_ECN of path 0: largest 5, delay 0, one more range, first 2, gap 0, length 1.
    EXPECT_EQ(translated("3e00050001020001").hex, "0002050001020001");
    EXPECT_EQ(translated("3f0005000002070809").hex, "000305000002070809");
    const std::string cid =
        "0200"
        "04"
        "aabbccdd"
        "000102030405060708090a0b0c0d0e0f";
    EXPECT_EQ(translated("7e7800" + cid).hex, "000018" + cid);
    EXPECT_EQ(translated("7e790003").hex, "00001903");
}

TEST(Extensions, WhatOnlyMultipathHasBecomesAPing) {
    EXPECT_EQ(translated("7e7a07"
                         "01")
                  .hex,
              "010000"
              "01");
    EXPECT_EQ(translated("7e760001"
                         "7e770002"
                         "7e750000"
                         "7e7b00"
                         "7e7c0001")
                  .hex,
              "01000000"
              "01000000"
              "01000000"
              "010000"
              "01000000");
}

TEST(Extensions, AddressesAreTakenOutOfThePacket) {
    // ADD_IPV4_ADDRESS 0 and ADD_IPV6_ADDRESS 1, REMOVE_ADDRESS 2, then a STREAM frame without a length.
    const auto out = translated(
        "803d7f90"
        "00"
        "cb007101"
        "1f90"
        "803d7f91"
        "01"
        "20010db8000000000000000000000001"
        "01bb"
        "803d7f94"
        "02"
        "0800"
        "803d7f9400");
    ASSERT_EQ(out.news.added.size(), 2U);
    EXPECT_EQ(out.news.added[0].sequence, 0U);
    EXPECT_EQ(out.news.added[0].address, addr("203.0.113.1:8080"));
    EXPECT_EQ(out.news.added[1].address, addr("[2001:db8::1]:443"));
    EXPECT_EQ(out.news.removed, std::vector<std::uint64_t>{2});
    EXPECT_EQ(out.hex, "01" + std::string(20, '0') + "01" + std::string(44, '0') +
                           "0100000000"
                           "0800803d7f9400");
}

TEST(Extensions, ARelayTellsWhereItSeesUs) {
    const auto out = translated(
        "809f81a6"
        "05"
        "cb007102"
        "a000");
    EXPECT_EQ(out.news.observed, addr("203.0.113.2:40960"));
    EXPECT_EQ(out.hex, "01" + std::string(20, '0'));
}

TEST(Extensions, WhatIsCutShortOrUnknownStaysAsItIs) {
    for (const std::string_view packet : {"803d7f9000cb0071", "809f81a605cb007102a0", "3e", "3e01050000", "7e",
                                          "21aabb", "21803d7f9402", "06000a01", "7e7800020004aabb"}) {
        const auto out = translated(packet);
        EXPECT_TRUE(out.news.empty()) << packet;
        if (packet != "7e7800020004aabb") EXPECT_EQ(out.hex, packet);
    }
}

TEST(Extensions, ReachOutNamesOurAddresses) {
    const std::vector own{addr("203.0.113.2:40960"), addr("[2001:db8::1]:443")};
    const base::Bytes frames = reach_out_frames(1, own);
    EXPECT_EQ(base::hex_encode(frames),
              "803d7f92"
              "01"
              "cb007102"
              "a000"
              "803d7f93"
              "01"
              "20010db8000000000000000000000001"
              "01bb");
    const std::vector<base::SocketAddr> many(20, own[0]);
    EXPECT_EQ(reach_out_frames(1, many).size(), 11 * kReachOutAddressesMax);
}

TEST(Extensions, OurFramesLoseTheHeadOfTheDatagram) {
    const base::Bytes frames = reach_out_frames(1, std::vector{addr("203.0.113.2:40960")});
    base::Bytes packet = *base::hex_decode(
        "02050000000031"
        "0b" +
        base::hex_encode(frames) + "0000");
    EXPECT_TRUE(unwrap_frames(packet, frames));
    EXPECT_EQ(base::hex_encode(packet), "0205000000000000" + base::hex_encode(frames) + "0000");
    EXPECT_FALSE(unwrap_frames(packet, frames));
    EXPECT_FALSE(unwrap_frames(packet, {}));
}

TEST(Extensions, NatTraversalTakesMultipathToo) {
    const base::ByteView offered = extension_parameters(OfferedExtensions::nat_traversal);
    EXPECT_EQ(base::hex_encode(offered), "3e0100c0003d7f911204010120");
    EXPECT_TRUE(allows_nat_traversal(offered));
    EXPECT_FALSE(allows_nat_traversal(offered.first(3)));
    EXPECT_FALSE(allows_nat_traversal(offered.subspan(3)));
    EXPECT_FALSE(allows_nat_traversal(offered.first(offered.size() - 1)));
    EXPECT_FALSE(allows_nat_traversal({}));
    EXPECT_EQ(base::hex_encode(extension_parameters(OfferedExtensions::address_discovery)), "c00000009f81a1760101");
}

}  // namespace
}  // namespace grapevine::quic
