// The rules of pull_policy.hpp, as a Plumtree follows them.

#include "broadcast/pull_policy.hpp"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "broadcast/plumtree_testing.hpp"

namespace grapevine::broadcast {
namespace {

class PullTest : public PlumtreeTest {
protected:
    void SetUp() override {
        make();
        up({1, 2, 3});
    }
    // Messages that come by two ways in turn. Returns the effects of the last.
    Effects hear_many_senders(int count, std::uint16_t round) {
        Effects last;
        for (int i = 0; i < count; ++i)
            last = receive(i % 2 == 0 ? 1 : 2, gossip(std::to_string(++messages_), round));
        return last;
    }
    void hear_sign(std::uint8_t from) {
        receive(from, wire::Graft{std::nullopt, Round{0}});
        receive(from, wire::Prune{});
    }
    static bool has(const Effects& effects, const Effect& effect) { return std::ranges::count(effects, effect) > 0; }

    int messages_ = 0;
};

TEST_F(PullTest, ADeepTreeWithManySendersIsLeftAndTheNeighboursAreTold) {  // Rules 1 and 2.
    hear_many_senders(6, 20);
    receive(3, gossip("seventh", 20));
    EXPECT_FALSE(tree_->pulls());
    const Effects effects = hear_many_senders(1, 20);
    EXPECT_TRUE(tree_->pulls());
    EXPECT_TRUE(has(effects, send(3, wire::Graft{std::nullopt, Round{0}})) && has(effects, send(3, wire::Prune{})));
}

TEST_F(PullTest, AShallowTreeAndOneSenderAreKept) {
    hear_many_senders(100, 12);
    for (int i = 0; i < 100; ++i)
        receive(1, gossip("one sender " + std::to_string(i), 25));
    EXPECT_FALSE(tree_->pulls());
    hear_sign(3);
    EXPECT_FALSE(tree_->pulls());
}

TEST_F(PullTest, NeighboursAreFollowedUnlessTheSwarmIsSmall) {  // Rule 2.
    hear_many_senders(16, 3);
    hear_sign(3);
    EXPECT_FALSE(tree_->pulls());
    hear_many_senders(16, 9);
    EXPECT_TRUE(tree_->pulls());
}

TEST_F(PullTest, WhatIsAnnouncedIsAskedForAtOnceAndAWholeMessageIsPrunedOnlyLate) {  // Rule 4.
    hear_many_senders(8, 20);
    hear_many_senders(16, 7);
    for (const int n : {1, 2, 3})
        receive(static_cast<std::uint8_t>(n), wire::Prune{});
    EXPECT_EQ(receive(3, wire::IHave{{{id_of("a"), Round{7}}}}),
              (Effects{send(3, wire::Graft{id_of("a"), Round{7}}), send(3, wire::Prune{})}));
    EXPECT_EQ(receive(3, gossip("a", 7)), Effects{deliver("a", 3, {ScopeKind::swarm, Round{7}})});
    EXPECT_EQ(receive(1, gossip("b", 1)),
              (Effects{send_all({2, 3}, gossip("b", 2)), deliver("b", 1, {ScopeKind::swarm, Round{1}})}));
    EXPECT_TRUE(has(receive(1, gossip("c", 7)), send(1, wire::Prune{})));
}

TEST_F(PullTest, AFarAnnouncerGivesWayToANearerOne) {  // Rule 5.
    hear_many_senders(8, 20);
    hear_many_senders(16, 7);
    EXPECT_EQ(receive(1, wire::IHave{{{id_of("a"), Round{11}}}}), Effects{});
    EXPECT_TRUE(
        has(receive(2, wire::IHave{{{id_of("a"), Round{8}}}}, 10ms), send(2, wire::Graft{id_of("a"), Round{8}})));
}

TEST_F(PullTest, OneSenderOrASmallSwarmBringsTheTreeBack) {  // Rule 3.
    hear_many_senders(8, 20);
    Effects last;
    for (std::uint32_t i = 0; i <= kSameWayEnd; ++i)
        last = receive(3, gossip("one sender " + std::to_string(i), 7));
    EXPECT_FALSE(tree_->pulls());
    EXPECT_TRUE(has(last, send(3, wire::Graft{std::nullopt, Round{0}})));
    hear_many_senders(8, 20);
    EXPECT_TRUE(tree_->pulls());
    hear_many_senders(16, 2);
    EXPECT_FALSE(tree_->pulls());
}

}  // namespace
}  // namespace grapevine::broadcast
