#include "net/paths/address_lookup.hpp"

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;
using Answer = AddressLookup::Answer;

struct Finding {
    Finding() : lookup(id(50), {}, {[this](const auto& who) { return who == member; }, [this] { return speaks; }}) {}

    LookupEffects run(TimePoint now) {
        LookupEffects out;
        lookup.on_deadline(now, out);
        return out;
    }
    void hear(std::uint8_t n, TimePoint now, MeshClaim mesh = MeshClaim::ours) {
        lookup.on_hint({endpoint(n), mesh}, now);
    }

    EndpointId member = id(99);
    bool speaks = true;
    AddressLookup lookup;
};

TEST(AddressLookup, ALonelyNodeTriesTheSmallestIdOfItsMeshOnceItHasHeardSome) {
    Finding f;
    EXPECT_EQ(f.lookup.next_deadline(), std::nullopt);
    f.hear(7, at(0s));
    f.hear(3, at(100ms));
    f.hear(1, at(100ms), MeshClaim::none);
    EXPECT_EQ(f.lookup.next_deadline(), at(150ms));
    EXPECT_EQ(f.run(at(149ms)), LookupEffects{});
    EXPECT_EQ(f.run(at(250ms)), (LookupEffects{TryFound{endpoint(3)}}));
}

TEST(AddressLookup, OneAttemptAtATimeAndWhoIsSilentRests) {
    Finding f;
    f.hear(3, at(0s));
    f.hear(7, at(0s));
    EXPECT_EQ(f.run(at(150ms)), (LookupEffects{TryFound{endpoint(3)}}));
    EXPECT_EQ(f.lookup.next_deadline(), at(1s));  // Before QUIC sends the first packet a third time.
    EXPECT_EQ(f.run(at(999ms)), LookupEffects{});
    EXPECT_EQ(f.run(at(1s)), (LookupEffects{EndAttempt{id(3)}}));
    f.lookup.on_attempt_over(id(3), Answer::none, at(1s));
    EXPECT_EQ(f.run(at(1s)), (LookupEffects{TryFound{endpoint(7)}}));
    EXPECT_EQ(f.run(at(2s)), (LookupEffects{EndAttempt{id(7)}}));
    f.lookup.on_attempt_over(id(7), Answer::came, at(2s));
    EXPECT_EQ(f.lookup.size(), 1U);
    EXPECT_EQ(f.lookup.next_deadline(), at(61s));
}

// However often it is said: after 1, 2, 4, ... minutes.
TEST(AddressLookup, AnAddressThatNeverAnswersGetsFewPackets) {
    Finding f;
    int tried = 0;
    for (auto now = at(0s); now < at(24h); now += 1s) {
        f.hear(3, now);
        for (const auto& effect : f.run(now)) {
            tried += std::holds_alternative<TryFound>(effect) ? 1 : 0;
            if (std::holds_alternative<EndAttempt>(effect)) f.lookup.on_attempt_over(id(3), Answer::none, now);
        }
    }
    EXPECT_LE(tried, 14);
    EXPECT_GE(tried, 10);
}

TEST(AddressLookup, ANodeThatIsLookedForIsTriedAtOnceWhateverItsMesh) {
    Finding f;
    f.lookup.set_connectivity(Connectivity::connected, at(0s));
    f.lookup.want(id(3), at(0s));
    EXPECT_EQ(f.run(at(0s)), (LookupEffects{LookUp{id(3)}}));
    EXPECT_EQ(f.lookup.next_deadline(), at(2s));
    f.hear(3, at(1s), MeshClaim::none);
    f.hear(4, at(1s), MeshClaim::none);
    EXPECT_EQ(f.run(at(1s)), (LookupEffects{TryFound{endpoint(3)}}));
    f.lookup.on_attempt_over(id(3), Answer::came, at(1s));
    f.lookup.unwant(id(3));
    EXPECT_EQ(f.lookup.next_deadline(), std::nullopt);
}

TEST(AddressLookup, ARelayIsGivenTime) {
    Finding f;
    const wire::EndpointAddr peer{id(3), {*wire::RelayUrl::parse("http://relay.example"), port(1003)}};
    f.lookup.want(id(3), at(0s));
    f.lookup.on_hint({peer}, at(0s));
    EXPECT_EQ(f.run(at(0s)), (LookupEffects{LookUp{id(3)}, TryFound{peer}}));
    f.lookup.unwant(id(3));
    EXPECT_EQ(f.lookup.next_deadline(), at(2s));
}

TEST(AddressLookup, ChallengesBecomeRare) {
    Finding f;
    f.lookup.want(id(3), at(0s));
    int asked = 0;
    while (*f.lookup.next_deadline() < at(1h))
        asked += static_cast<int>(f.run(*f.lookup.next_deadline()).size());
    EXPECT_GE(asked, 15);
    EXPECT_LE(asked, 20);
}

TEST(AddressLookup, OnlyTheFirstMemberReunitesASplitMesh) {
    for (const bool speaks : {true, false}) {
        Finding f;
        f.speaks = speaks;
        f.lookup.set_connectivity(Connectivity::connected, at(0s));
        f.hear(99, at(0s));  // A member, by the directory.
        f.hear(3, at(0s));
        EXPECT_EQ(f.lookup.next_deadline(), at(5s));
        EXPECT_EQ(f.run(at(5s)), speaks ? LookupEffects{TryFound{endpoint(3)}} : LookupEffects{});
        EXPECT_EQ(f.lookup.size(), speaks ? 1U : 0U);
    }
}

TEST(AddressLookup, ALiarFillsItsOwnPlacesOnly) {
    Finding f;
    const auto from = base::SocketAddr::v4(10, 0, 0, 66, 0);
    for (std::uint8_t n = 100; n < 200; ++n)
        f.lookup.on_hint({endpoint(n), MeshClaim::ours, from}, at(0s));
    EXPECT_EQ(f.lookup.size(), 16U);
    EXPECT_EQ(f.lookup.counters().refused_sender, 84U);
    f.lookup.on_hint({endpoint(3), MeshClaim::ours, base::SocketAddr::v4(10, 0, 0, 1, 0)}, at(0s));
    EXPECT_EQ(f.run(at(150ms)), (LookupEffects{TryFound{endpoint(3)}}));
}

TEST(AddressLookup, TablesAreBounded) {
    Finding f;
    for (std::uint8_t n = 0; n < 250; ++n)
        f.lookup.on_hint({endpoint(n), MeshClaim::ours}, at(std::chrono::milliseconds(n)));
    EXPECT_EQ(f.lookup.size(), 128U);
    EXPECT_EQ(f.lookup.counters().displaced, 121U);  // 249 without this node itself.
}

TEST(AddressLookup, HintsEnd) {
    Finding f;
    f.lookup.set_connectivity(Connectivity::connected, at(0s));
    f.hear(3, at(0s), MeshClaim::none);
    f.lookup.want(id(3), at(3min));
    EXPECT_EQ(f.run(at(3min)), (LookupEffects{LookUp{id(3)}}));
    EXPECT_EQ(f.lookup.size(), 0U);
}

TEST(AddressLookup, WhatCannotBeDialledIsNoHint) {
    Finding f;
    f.lookup.on_hint({{id(3), {port(0), base::SocketAddr::v4(0, 0, 0, 0, 7)}}, MeshClaim::ours}, at(0s));
    f.lookup.on_hint({endpoint(50), MeshClaim::ours}, at(0s));  // This node itself.
    EXPECT_EQ(f.lookup.size(), 0U);
}

}  // namespace
}  // namespace grapevine::paths
