// Queries of peers, which a gateway answers.

#include "services/fabric/core/resolver.hpp"

#include <gtest/gtest.h>

#include "services/fabric/core/resolver_testing.hpp"

namespace grapevine::fabric {
namespace {

using namespace testing;
using wire::ResolveCode;

// Invariant 5.
TEST(Resolver, PeersAreServed) {
    OnDuty node;
    node.serve(9, 4, "mesh1.broker", 1, at(0s));
    ASSERT_EQ(pick<Answer>(node.out).size(), 1U);
    EXPECT_EQ(pick<Answer>(node.out)[0], (Answer{id(9), AskRef{4}, found("mesh1", "broker", {5, 6})}));
    node.serve(9, 5, "mesh2.broker", 1, at(0s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::refused) << "it has no hop left";
    node.serve(9, 6, "mesh3.broker", 2, at(0s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::unknown_mesh);
    node.serve(9, 7, "nonsense", 2, at(0s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::no_such_node);
    node.serve(9, 8, "mesh2.broker", 255, at(0s));
    EXPECT_EQ(node.only_sent().hops, 1) << "whatever was asked for";
    node.run_until(at(10s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::unreachable);
    node.routes.duty = false;
    node.serve(9, 9, "mesh2.broker", 2, at(20s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::refused);
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.text, "not on duty as a gateway");
    node.serve(9, 10, "mesh1.broker", 2, at(20s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::found) << "its own mesh it knows";
}

TEST(Resolver, AServedQueryNeverWaitsForASibling) {
    OnDuty node;
    node.routes.own = addrs({2});
    node.ask(1, "mesh3.broker", at(0s));
    EXPECT_EQ(node.only_sent().to.id, id(2));
    node.serve(2, 1, "mesh3.broker", 2, at(0s));
    ASSERT_EQ(pick<Answer>(node.out).size(), 1U) << "or two siblings would wait for each other";
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::unknown_mesh);
}

TEST(Resolver, PeersWhoAskAtTheSameTimeAreAnsweredFromTheCache) {
    OnDuty node;
    node.ask(1, "mesh2.broker", at(0s));
    node.answer(node.only_sent().id, found("mesh2", "broker", {30}, 10, 10'000), at(0s));
    node.serve(9, 1, "mesh2.broker", 2, at(500ms));
    ASSERT_EQ(pick<Answer>(node.out).size(), 1U);
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.digests[0].age_ms, 10'500U);
    node.serve(9, 2, "mesh2.broker", 2, at(501ms));
    EXPECT_EQ(node.sent().size(), 1U) << "the peer has that answer, and it may not have helped";
}

TEST(Resolver, PeersGetNoDigestThatTheyWouldTakeForALie) {
    OnDuty node;
    node.ask(1, "mesh2.broker", at(0s));
    node.answer(node.only_sent().id, found("mesh2", "broker", {30}, 10, 29'900), at(0s));
    node.serve(9, 1, "mesh2.broker", 2, at(200ms));
    EXPECT_EQ(node.sent().size(), 1U);
}

TEST(Resolver, WhoDoesNotAnswerWhereItWasIsAskedForPastTheCache) {
    OnDuty node;
    EXPECT_FALSE(node.resolver.ask_again(QueryId{1}, id(30), at(5s), at(0s), node.out)) << "nobody named it";
    node.ask(2, "mesh2.broker", at(0s));
    node.answer(node.only_sent().id, found("mesh2", "broker", {30}), at(0s));
    node.out.clear();
    EXPECT_TRUE(node.resolver.ask_again(QueryId{3}, id(30), at(6s), at(1s), node.out));
    EXPECT_EQ(node.only_sent().name, "mesh2.broker." + id(30).short_hex(wire::kNameDigits));
    node.answer(node.only_sent().id, found("mesh2", "broker", {30}, 11), at(1s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::found);
}

TEST(Resolver, APeerThatAsksTooOftenWaits) {
    OnDuty node;
    for (std::uint64_t n = 0; n < 40; ++n)
        node.serve(9, n, "mesh1.broker", 1, at(0s));
    node.serve(9, 40, "mesh1.broker", 1, at(0s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::busy);
    node.serve(8, 1, "mesh1.broker", 1, at(0s));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::found);
    node.serve(9, 41, "mesh1.broker", 1, at(50ms));
    EXPECT_EQ(pick<Answer>(node.out)[0].resolved.code, ResolveCode::found);
    EXPECT_EQ(node.resolver.counters().busy_rate, 1U);
}

TEST(Resolver, AnAskerThatGoesIsNotAnswered) {
    OnDuty node;
    node.serve(9, 1, "mesh2.broker", 2, at(0s));
    const TryId asked = node.only_sent().id;
    node.out.clear();
    node.resolver.on_asker_gone(id(9), AskRef{2}, at(1s), node.out);
    EXPECT_EQ(node.resolver.in_flight(), 1U);
    node.resolver.on_asker_gone(id(9), AskRef{1}, at(1s), node.out);
    EXPECT_EQ(node.out, (ResolverEffects{DropQuery{asked}}));
}

}  // namespace
}  // namespace grapevine::fabric
