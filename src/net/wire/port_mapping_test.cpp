#include "net/wire/port_mapping.hpp"

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"
#include "net/wire/port_mapping_testing.hpp"

namespace grapevine::wire {
namespace {

using testing::concat;
using testing::encode_answer;
using testing::hex;

constexpr std::string_view kPcpHead = "02 81 00 00 00001c20 0000012c 000000000000000000000000 ";
constexpr std::string_view kPcpPorts = "0102030405060708090a0b0c 11 000000 1cfd 1cfe ";
constexpr std::string_view kPcpExternal = "00000000000000000000ffff 05060708";
constexpr MappingNonce kNonce{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12};

std::string refusal_of(base::ByteView bytes) {
    const auto answer = decode_router_answer(bytes);
    return answer ? "decoded" : answer.error().message;
}

TEST(PortMappingWire, RequestsAreThoseOfTheRfcs) {
    EXPECT_EQ(encode_nat_pmp_address_request(), hex("00 00"));
    EXPECT_EQ(encode_nat_pmp_request(7421, 7422, 7200), hex("00 01 0000 1cfd 1cfe 00001c20"));
    EXPECT_EQ(encode(PcpRequest{{192, 168, 1, 2}, 7200, kNonce, 7421, 7422, {5, 6, 7, 8}}),
              hex(concat({"02 01 0000 00001c20 00000000000000000000ffff c0a80102", kPcpPorts, kPcpExternal})));
}

TEST(PortMappingWire, AnswersDecode) {
    EXPECT_EQ(decode_router_answer(hex("00 80 0000 0000012c 05060708")),
              RouterAnswer(NatPmpAddress{300, {5, 6, 7, 8}}));
    EXPECT_EQ(decode_router_answer(hex("00 81 0000 0000012c 1cfd 1cfe 00001c20")),
              RouterAnswer(NatPmpMapping{300, 7421, 7422, 7200}));
    EXPECT_EQ(decode_router_answer(hex(concat({kPcpHead, kPcpPorts, kPcpExternal}))),
              RouterAnswer(PcpMapping{300, 7200, kNonce, 7421, 7422, {5, 6, 7, 8}}));
    EXPECT_EQ(decode_router_answer(hex("02 80 00 00 00000000 00000007 000000000000000000000000")),
              RouterAnswer(PcpAnnouncement{7}));
}

TEST(PortMappingWire, RefusalsSayWhy) {
    // What a router that speaks only NAT-PMP answers to PCP: opcode 0, without the bit of an answer.
    const auto version = decode_router_answer(hex("00 00 0001 0000012c"));
    ASSERT_EQ(version, RouterAnswer(MappingRefusal{MappingProtocol::nat_pmp, 1}));
    EXPECT_TRUE(is_unsupported_version(std::get<MappingRefusal>(*version)));
    // One that speaks only version 1 of PCP names it.
    EXPECT_EQ(decode_router_answer(hex("01 81 00 01 00000000")), RouterAnswer(MappingRefusal{MappingProtocol::pcp, 1}));
    EXPECT_EQ(text({MappingProtocol::pcp, 2}), "not authorized");
    EXPECT_EQ(text({MappingProtocol::pcp, 13}), "too many remote peers");
    EXPECT_EQ(text({MappingProtocol::pcp, 14}), "result 14");
    EXPECT_EQ(text({MappingProtocol::nat_pmp, 4}), "out of resources");
    EXPECT_EQ(text({MappingProtocol::nat_pmp, 6}), "result 6");
}

TEST(PortMappingWire, EveryTruncatedAnswerIsAnError) {
    for (const std::string& whole :
         {std::string("00 80 0000 0000012c 05060708"), std::string("00 81 0000 0000012c 1cfd 1cfe 00001c20"),
          concat({kPcpHead, kPcpPorts, kPcpExternal})}) {
        const base::Bytes bytes = hex(whole);
        for (std::size_t size = 0; size < bytes.size(); ++size)
            EXPECT_NE(refusal_of(base::ByteView(bytes).first(size)).find("truncated"), std::string::npos) << size;
    }
}

TEST(PortMappingWire, WhatNobodyAskedForIsRefused) {
    EXPECT_EQ(refusal_of(hex("00 01 0000 1cfd 1cfe 00001c20")),
              "answer of the router: opcode: is neither an address response nor a mapping response");
    EXPECT_EQ(refusal_of(hex("02 01 0000 00001c20")), "answer of the router: opcode: is that of a request");
    EXPECT_EQ(
        refusal_of(hex(concat({"03 81 00 00 00001c20 0000012c 000000000000000000000000 ", kPcpPorts, kPcpExternal}))),
        "answer of the router: version: is neither 0 nor 2");
    EXPECT_EQ(refusal_of(hex(concat({kPcpHead, "0102030405060708090a0b0c 06 000000 1cfd 1cfe ", kPcpExternal}))),
              "answer of the router: protocol: is not UDP");
    EXPECT_EQ(refusal_of(hex(concat({kPcpHead, kPcpPorts, "20010db8000000000000000000000001"}))),
              "answer of the router: external address: is not IPv4");
    EXPECT_EQ(refusal_of(base::Bytes(kRouterAnswerMax + 1)), "answer of the router: length: is over 1100 bytes");
}

TEST(PortMappingWire, TestsEncodeWhatDecodes) {
    for (const RouterAnswer& answer :
         {RouterAnswer(NatPmpAddress{300, {5, 6, 7, 8}}), RouterAnswer(NatPmpMapping{300, 7421, 7422, 7200}),
          RouterAnswer(PcpMapping{300, 7200, kNonce, 7421, 7422, {5, 6, 7, 8}}), RouterAnswer(PcpAnnouncement{7}),
          RouterAnswer(MappingRefusal{MappingProtocol::pcp, 2}),
          RouterAnswer(MappingRefusal{MappingProtocol::nat_pmp, 3})})
        EXPECT_EQ(decode_router_answer(encode_answer(answer)), answer);
}

}  // namespace
}  // namespace grapevine::wire
