#include "services/fabric/wire/resolve.hpp"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "base/wire/vectors_testing.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/generators_testing.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::wire {
namespace {

using testing::concat;
using testing::hex;

template <typename Frame>
base::Bytes bytes_of(const Frame& frame) {
    return frame_of(frame).message;
}

base::Result<Resolve> resolve_of(base::ByteView bytes) {
    return decode_resolve({kResolveKind, {bytes.begin(), bytes.end()}});
}
base::Result<Resolved> resolved_of(base::ByteView bytes) {
    return decode_resolved({kResolvedKind, {bytes.begin(), bytes.end()}});
}

Resolve any_resolve(base::Rng& rng) {
    return {testing::any_name(rng) + "." + testing::any_name(rng), static_cast<std::uint8_t>(rng.next()),
            testing::any_context(rng)};
}

Resolved any_resolved(base::Rng& rng) {
    Resolved resolved;
    resolved.code = static_cast<ResolveCode>(rng.below(kResolveCodes));
    for (std::size_t left = rng.index(7); left > 0; --left)
        resolved.digests.push_back({static_cast<std::uint32_t>(rng.next()), base::Bytes(rng.index(400), 7)});
    resolved.text = testing::any_name(rng);
    resolved.context = testing::any_context(rng);
    resolved.times = testing::any_times(rng);
    return resolved;
}

Resolve query() {
    return {"mesh2.broker", 2};
}
Resolved answer() {
    return {ResolveCode::found, {{300, hex("aabbcc")}, {0, hex("dd")}}, "two"};
}

constexpr std::string_view kQueryHex = "0c 6d657368322e62726f6b6572 02";
constexpr std::string_view kAnswerHex = "00 02 ac02 03 aabbcc 00 01 dd 03 74776f";

TEST(Resolve, BytesOfAQueryArePinned) {
    EXPECT_EQ(bytes_of(query()), hex(kQueryHex));
    EXPECT_EQ(resolve_of(hex(kQueryHex)), query());
    Resolve traced = query();
    traced.context = testing::sampled_context();
    EXPECT_EQ(encode(frame_of(traced)), hex(concat({"04 32 40 0e", kQueryHex, testing::kContextHex})));
    EXPECT_EQ(decode_resolve(frame_of(traced)), traced);
}

TEST(Resolved, BytesOfAnAnswerArePinned) {
    EXPECT_EQ(bytes_of(answer()), hex(kAnswerHex));
    EXPECT_EQ(resolved_of(hex(kAnswerHex)), answer());
    EXPECT_EQ(bytes_of(Resolved{ResolveCode::unreachable, {}, ""}), hex("06 00 00"));
    Resolved traced = answer();
    traced.context = testing::sampled_context();
    traced.times = AnswerTimes{1, 0x0102030405060708};
    const base::Bytes expected =
        hex(concat({kAnswerHex, testing::kContextHex, "01 0000000000000001 0102030405060708"}));
    EXPECT_EQ(bytes_of(traced), expected);
    EXPECT_EQ(resolved_of(expected), traced);
}

TEST(Resolve, EveryCutIsAnError) {
    const base::Bytes query_bytes = hex(kQueryHex);
    for (std::size_t size = 0; size < query_bytes.size(); ++size)
        EXPECT_FALSE(resolve_of(base::ByteView(query_bytes).first(size))) << size;
    const base::Bytes answer_bytes = hex(kAnswerHex);
    for (std::size_t size = 0; size < answer_bytes.size(); ++size)
        EXPECT_FALSE(resolved_of(base::ByteView(answer_bytes).first(size))) << size;
}

TEST(Resolve, FieldsThatCameLaterAreIgnored) {
    EXPECT_EQ(resolve_of(hex(concat({kQueryHex, "77"}))), query());
    EXPECT_EQ(resolved_of(hex("07 00 00"))->code, ResolveCode::unreachable) << "and so are codes";
    EXPECT_EQ(resolved_of(hex(concat({kAnswerHex, "77"}))), answer());
}

TEST(Resolve, ErrorsNameTheThingAndTheRule) {
    EXPECT_EQ(resolve_of(hex("00 02")).error().message, "resolve: name: must not be empty");
    EXPECT_EQ(resolve_of(hex("01 0a 02")).error().message, "resolve: name: must be printable ASCII");
    EXPECT_EQ(resolve_of(hex("c901")).error().message, "resolve: name: 201 bytes where 200 are allowed");
    EXPECT_EQ(resolved_of(hex("00 11")).error().message, "resolved: digests: 17 items where 16 are allowed");
    EXPECT_EQ(resolved_of(hex("00 01 00 8110")).error().message, "resolved: digest: 2049 bytes where 2048 are allowed");
    EXPECT_EQ(resolved_of(hex("00 00 8102")).error().message, "resolved: text: 257 bytes where 256 are allowed");
    EXPECT_EQ(resolved_of(hex("00 00 01 0a")).error().message, "resolved: text: must be printable ASCII");
    EXPECT_EQ(resolved_of(hex("00 01 ffffffff10")).error().message, "resolved: age: integer does not fit its type");
}

TEST(Resolved, TheLargestFitsAFrame) {
    Resolved largest;
    largest.digests.assign(kResolvedDigestsMax, {0xffff'ffff, base::Bytes(kSignedMessageMax, 1)});
    largest.text = std::string(kResolveTextMax, 'x');
    largest.context = testing::sampled_context();
    largest.times = AnswerTimes{~std::uint64_t{0}, ~std::uint64_t{0}};
    const base::Bytes bytes = bytes_of(largest);
    EXPECT_LE(bytes.size(), kServiceMessageMax);
    EXPECT_EQ(resolved_of(bytes), largest);
}

TEST(Resolve, TheLongestNameFits) {
    const std::string name = std::string(kNameMax, 'm') + "." + std::string(kNameMax, 't') + "." + std::string(64, 'a');
    EXPECT_LE(name.size(), kResolveNameMax);
    EXPECT_TRUE(resolve_of(bytes_of(Resolve{name, 1})));
}

TEST(Resolved, EveryCodeHasAName) {
    EXPECT_EQ(name(ResolveCode::no_such_node), "no_such_node");
    for (std::size_t i = 0; i < kResolveCodes; ++i)
        EXPECT_NE(name(static_cast<ResolveCode>(i)), "unknown");
    EXPECT_EQ(name(static_cast<ResolveCode>(kResolveCodes)), "unknown");
}

TEST(Resolve, RoundTrips) {
    EXPECT_TRUE(rc::check([](std::uint64_t seed) {
        base::Rng rng(seed);
        const Resolve asked = any_resolve(rng);
        RC_ASSERT(decode_resolve(frame_of(asked)) == asked);
        const Resolved answered = any_resolved(rng);
        RC_ASSERT(resolved_of(bytes_of(answered)) == answered);
    }));
}

}  // namespace
}  // namespace grapevine::wire
