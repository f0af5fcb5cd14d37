#include "net/wire/dht.hpp"

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"
#include "net/wire/bencode.hpp"

namespace grapevine::wire {
namespace {

using testing::key_of;

std::string error_of(std::string_view text) {
    const auto value = decode_bencode(base::as_bytes(text));
    return value ? "none" : value.error().message;
}

// The examples of BEP 3.
TEST(Bencode, EveryKind) {
    const std::string text = "d4:listl4:spam4:eggse6:numberi-3e4:text0:e";
    const auto value = decode_bencode(base::as_bytes(text));
    ASSERT_TRUE(value) << value.error().message;
    EXPECT_EQ(*value->get<std::int64_t>("number"), -3);
    EXPECT_EQ(value->get<Bencode::List>("list")->size(), 2U);
    EXPECT_EQ(value->get<std::string>("number"), nullptr);
    EXPECT_EQ(value->at("none"), nullptr);
    EXPECT_EQ(encode(*value), text);
    for (std::size_t size = 0; size < text.size(); ++size)
        EXPECT_NE(error_of(text.substr(0, size)), "none") << size;
}

TEST(Bencode, WhatHasASecondFormIsRefused) {
    for (const std::string_view text :
         {"i03e", "i-0e", "ie", "i+1e", "03:abc", "-1:a", "i1ei1e", "x", "d1:ai1e1:ai1ee"})
        EXPECT_NE(error_of(text), "none") << text;
    EXPECT_EQ(error_of("d1:bi1e1:ai1ee"), "bencoded value: keys are not in order");
    EXPECT_EQ(error_of(std::string(9, 'l') + std::string(9, 'e')), "bencoded value: more than 8 levels");
    EXPECT_EQ(error_of("l" + std::string(600, '0') + "e"), "bencoded value: truncated");
    std::string many = "l";
    for (int i = 0; i < 300; ++i)
        many += "i1e";
    EXPECT_EQ(error_of(many + "e"), "bencoded value: more than 256 items");
}

DhtId dht_id(char c) {
    DhtId id{};
    id.fill(static_cast<std::uint8_t>(c));
    return id;
}

// As in BEP 44, with "ro" of BEP 43.
TEST(DhtMessage, Queries) {
    EXPECT_EQ(base::to_text(encode_dht_get(0x6161, dht_id('a'), dht_id('b'))),
              "d1:ad2:id20:aaaaaaaaaaaaaaaaaaaa6:target20:bbbbbbbbbbbbbbbbbbbbe1:q3:get2:roi1e1:t2:aa1:y1:qe");
    const auto packet = make_pkarr(key_of(1), {{base::SocketAddr::v4(10, 0, 0, 1, 80)}, {}}, 7);
    const auto put = decode_bencode(encode_dht_put(1, dht_id('a'), key_of(1).id(), packet, "tok"));
    ASSERT_TRUE(put);
    const Bencode* arguments = put->at("a");
    EXPECT_EQ(*arguments->get<std::string>("v"), base::to_text(packet.dns));
    EXPECT_EQ(*arguments->get<std::int64_t>("seq"), 7);
    EXPECT_EQ(*arguments->get<std::string>("token"), "tok");
}

TEST(DhtMessage, AnAnswerWithNodesAndAnItem) {
    const std::string text = "d1:rd2:id20:cccccccccccccccccccc5:nodes26:dddddddddddddddddddd" +
                             std::string("\x0a\x00\x00\x01\x1a\xe1", 6) + "3:seqi7e3:sig64:" + std::string(64, 's') +
                             "5:token3:tok1:v3:abce1:t2:aa1:y1:re";
    const auto answer = decode_dht_answer(base::as_bytes(text));
    ASSERT_TRUE(answer) << answer.error().message;
    EXPECT_EQ(answer->transaction, 0x6161);
    EXPECT_EQ(answer->nodes, (std::vector<DhtNode>{{dht_id('d'), base::SocketAddr::v4(10, 0, 0, 1, 6881)}}));
    EXPECT_EQ(answer->token, "tok");
    ASSERT_TRUE(answer->item);
    EXPECT_EQ(answer->item->dns, base::to_bytes("abc"));
    EXPECT_FALSE(decode_dht_answer(base::as_bytes("d1:t2:aa1:y1:qe")));
}

}  // namespace
}  // namespace grapevine::wire
