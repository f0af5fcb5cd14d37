// What a node goes on with while no gateway answers: RFC 8767 calls it stale.

#include "services/fabric/core/resolver.hpp"

#include <gtest/gtest.h>

#include "services/fabric/core/resolver_testing.hpp"

namespace grapevine::fabric {
namespace {

using namespace testing;
using wire::ResolveCode;

// A member that learned of two brokers of mesh2 through one of its gateways.
struct Knowing : Asker {
    Knowing() {
        routes.duty = false;
        routes.own = addrs({2, 3});
        ask(1, "mesh2.broker", at(0s));
        answer(only_sent().id, found("mesh2", "broker", {30, 31}), at(0s));
    }
};

TEST(StaleAnswers, GatewaysThatAllRestartAtOnceLoseNobody) {
    Knowing node;
    node.routes.own.clear();
    node.ask(2, "mesh2.broker", at(100s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::found);
    EXPECT_EQ(node.only_outcome().origin, Origin::cache);
    EXPECT_EQ(node.only_outcome().as_of, 100s);
    EXPECT_EQ(ids_of(node.only_outcome()), sorted_ids({30, 31}));
    EXPECT_EQ(node.resolver.counters().stale, 1U);

    node.routes.own = addrs({2});
    node.ask(3, "mesh2.broker", at(101s));
    EXPECT_TRUE(node.sent().empty()) << "one query in two seconds is enough";
    node.ask(4, "mesh2.broker", at(102s));
    node.answer(node.only_sent().id, nothing(ResolveCode::unknown_mesh), at(102s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::found) << "it is new on duty and has heard nobody yet";
    node.ask(5, "mesh2.broker", at(104s));
    node.answer(node.only_sent().id, nothing(ResolveCode::no_such_node), at(104s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::no_such_node) << "somebody looked";
    node.ask(6, "mesh2.broker", at(107s));
    EXPECT_EQ(node.sent().size(), 1U);
}

TEST(StaleAnswers, ASilentGatewayIsAwaitedForLess) {
    Knowing node;
    node.ask(2, "mesh2.broker", at(40s));
    EXPECT_EQ(node.sent().size(), 1U);
    node.run_until(at(41'799ms));
    EXPECT_TRUE(node.done().empty());
    node.run_until(at(41'800ms));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::found);
    EXPECT_EQ(node.resolver.in_flight(), 0U);
}

TEST(StaleAnswers, TheyEnd) {
    Knowing node;
    node.routes.own.clear();
    node.ask(2, "mesh2.broker", at(299'999ms));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::found);
    node.ask(3, "mesh2.broker", at(302s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::unknown_mesh);
}

TEST(StaleAnswers, ANameThatNobodyAskedForIsNotUnknownForAMoment) {
    Knowing node;
    node.routes.own.clear();
    node.ask(2, "mesh3.broker", at(10s));
    EXPECT_EQ(node.only_outcome().verdict, LookupStatus::unreachable) << "so that its messages wait";
}

TEST(StaleAnswers, WhoWasNotReachedIsLeftOutOfWhatIsKnown) {
    Knowing node;
    node.resolver.forget(id(30));
    node.ask(2, "mesh2.broker", at(1s));
    EXPECT_EQ(ids_of(node.only_outcome()), sorted_ids({31}));
    const TryId renewal = node.only_sent().id;
    node.ask(3, "mesh2.broker", at(2s));
    EXPECT_TRUE(node.sent().empty()) << "one at a time";
    node.answer(renewal, found("mesh2", "broker", {30, 31}, 11), at(2s));
    EXPECT_TRUE(node.done().empty()) << "nobody waited for it";
    node.ask(4, "mesh2.broker", at(9s));
    EXPECT_EQ(ids_of(node.only_outcome()), sorted_ids({30, 31})) << "it restarted";
    EXPECT_TRUE(node.sent().empty());

    node.resolver.forget(id(30));
    node.resolver.forget(id(31));
    node.ask(5, "mesh2.broker", at(10s));
    EXPECT_TRUE(node.done().empty()) << "nobody is left";
    EXPECT_EQ(node.sent().size(), 1U);
}

TEST(StaleAnswers, WhoSeeksANewAddressIsNotToldTheOldOne) {
    Knowing node;
    node.routes.own.clear();
    node.out.clear();
    ASSERT_TRUE(node.resolver.ask_again(QueryId{2}, id(30), at(9s), at(1s), node.out));
    EXPECT_NE(node.only_outcome().verdict, LookupStatus::found);
}

}  // namespace
}  // namespace grapevine::fabric
