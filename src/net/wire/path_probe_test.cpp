#include "net/wire/path_probe.hpp"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "base/wire/vectors_testing.hpp"
#include "net/wire/addr_testing.hpp"

namespace grapevine::wire {
namespace {

using testing::hex;

PathSecret secret_of(std::uint8_t byte) {
    PathSecret secret;
    secret.fill(byte);
    return secret;
}
const base::SocketAddr kSeen = base::SocketAddr::v4(203, 0, 113, 7, 300);

TEST(PathProbe, WhatOneSideSendsTheOtherReads) {
    const ProbeKeys dialler = probe_keys(secret_of(1), ProbeSide::dialled);
    const ProbeKeys acceptor = probe_keys(secret_of(1), ProbeSide::accepted);
    EXPECT_EQ(dialler.ours, acceptor.theirs);
    EXPECT_EQ(dialler.theirs, acceptor.ours);
    const base::Bytes datagram = encode(PathProbe{ProbeKind::challenge, 300, {}}, dialler.ours);
    EXPECT_EQ(datagram.size(), kProbeBytesMin);
    ASSERT_TRUE(is_path_probe(datagram));
    EXPECT_EQ(datagram[0] & 0x40U, 0U) << "QUIC's fixed bit";
    EXPECT_EQ(tag_of(datagram), acceptor.theirs.tag);
    EXPECT_EQ(decode_path_probe(datagram, acceptor.theirs), (PathProbe{ProbeKind::challenge, 300, {}}));
    EXPECT_FALSE(decode_path_probe(datagram, dialler.theirs)) << "sent back to its author";
    EXPECT_FALSE(decode_path_probe(datagram, probe_keys(secret_of(2), ProbeSide::accepted).theirs));
}

TEST(PathProbe, HasTheseBytes) {
    const ProbeKey key = probe_keys(secret_of(1), ProbeSide::dialled).ours;
    EXPECT_EQ(encode(PathProbe{ProbeKind::challenge, 0x0102030405060708, {}}, key),
              hex("30 aa2da3f8cfe859c6 0102030405060708 "
                  "0000000000000000000000000000000000000000000000bf29cb4f9cf98c89952ad82af6338109"));
    EXPECT_EQ(encode(PathProbe{ProbeKind::answer, 0x0102030405060708, kSeen}, key),
              hex("31 aa2da3f8cfe859c6 0102030405060708 00cb007107ac023754625b8ebcf74f1b18a3c3af0a2f6d"));
}

TEST(PathProbe, IsReadAsItWasWritten) {
    rc::check([](std::uint64_t seed) {
        base::Rng rng(seed);
        const ProbeKey key = probe_keys(secret_of(static_cast<std::uint8_t>(rng.below(256))), ProbeSide::accepted).ours;
        PathProbe probe{static_cast<ProbeKind>(rng.below(2)), testing::any_integer<std::uint64_t>(rng), {}};
        if (probe.kind == ProbeKind::answer && rng.chance(0.7)) probe.seen_at = testing::any_socket_addr(rng);
        const std::size_t size = rng.below(2000);
        const base::Bytes datagram = encode(probe, key, size);
        RC_ASSERT(datagram.size() <= (probe.kind == ProbeKind::answer ? kProbeBytesMin : kProbeBytesMax));
        RC_ASSERT(decode_path_probe(datagram, key) == probe);
        base::Bytes damaged = datagram;
        damaged[rng.index(damaged.size())] ^= static_cast<std::uint8_t>(1 + rng.below(255));
        RC_ASSERT(!decode_path_probe(damaged, key));
        RC_ASSERT(!decode_path_probe(base::ByteView(datagram).first(rng.index(datagram.size())), key));
    });
}

TEST(PathProbe, AChallengeThatIsShorterThanAnAnswerIsRefused) {
    const ProbeKey key = probe_keys(secret_of(1), ProbeSide::dialled).ours;
    // As somebody would write it who has the key and wants more bytes out of us than he sends.
    base::Bytes datagram = encode(PathProbe{ProbeKind::answer, 7, {}}, key);
    datagram.resize(datagram.size() - 16);
    datagram[0] = 0x30;
    const base::Blake3Hash mac = base::blake3_keyed(key.key, datagram);
    datagram.insert(datagram.end(), mac.begin(), mac.begin() + 16);
    const auto probe = decode_path_probe(datagram, key);
    ASSERT_FALSE(probe);
    EXPECT_EQ(probe.error().message, "path probe: a challenge that is too short");
}

TEST(PathProbe, AnEmptyOneIsNobodys) {
    const base::Bytes datagram = empty_path_probe();
    EXPECT_TRUE(is_path_probe(datagram));
    EXPECT_EQ(tag_of(datagram), std::nullopt);
    EXPECT_FALSE(is_path_probe({}));
}

}  // namespace
}  // namespace grapevine::wire
