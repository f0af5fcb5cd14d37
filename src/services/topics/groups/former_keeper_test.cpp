// Groups whose keeper has narrowed or dropped its patterns.

#include "services/topics/groups/groups_testing.hpp"

namespace grapevine::services::topics {
namespace {

TEST_F(GroupsTest, AFormerKeeperHandsTheProgressToOneThatIsNewOrWasAway) {
    World::Node &first = start_keeper(), &publisher = start();
    const Config keeping = first.config;
    const auto stop_keeping = [&](World::Node& node) { node.config.keep = {}, restart(node); };
    Worker& one = worker();
    publish(publisher, {"a"});
    world_.run_for(5s);
    one.leave();
    stop_keeping(first);
    World::Node& second = start_keeper();
    ASSERT_TRUE(world_.run_until([&] { return troubles_of(first).empty(); }, 1min));
    retire(first);
    one.join({"g", "acme/**"});
    publish(publisher, {"b"});
    world_.run_for(5s);
    EXPECT_EQ(one.done, (Lines{"a", "b"}));

    stop_keeping(second);
    first.config = keeping;
    world_.start(first);
    publish(publisher, {"c"});
    world_.run_for(1min);
    EXPECT_EQ(one.done, (Lines{"a", "b", "c"}));
}

// The parameter is what the first keeper still keeps.
class FormerKeeper : public GroupsTest, public testing::WithParamInterface<wire::Patterns> {};

TEST_P(FormerKeeper, PassesOnWhatItsSuccessorHasChanged) {
    World::Node &former = start_keeper(), &publisher = start();
    Worker &rewound = worker(), &deleted = worker({"h", "acme/**"}), &busy = worker({"i", "acme/**"});
    publish(publisher, {"a"});
    world_.run_for(5s);
    rewound.leave(), deleted.leave();
    World::Node& successor = start_keeper();
    former.config.keep = GetParam();
    restart(former);
    publish(publisher, {"b"});
    world_.run_for(10s);
    busy.leave();
    inquire(publisher, {wire::GroupAction::rewind, "acme/**", "g"}, &successor);
    inquire(publisher, {wire::GroupAction::remove, "acme/**", "h"}, &successor);
    retire(successor), restart(former), start_keeper();
    rewound.join({"g", "acme/**"}), deleted.join({"h", "acme/**"}), busy.join({"i", "acme/**"});
    world_.run_for(1min);
    EXPECT_EQ(rewound.done, (Lines{"a", "a", "b"}));
    EXPECT_EQ(deleted.done, (Lines{"a", "a", "b"}));
    EXPECT_EQ(busy.done, (Lines{"a", "b"}));
}

INSTANTIATE_TEST_SUITE_P(, FormerKeeper, testing::Values(wire::Patterns(), wire::Patterns{"acme/other"}));

TEST_F(GroupsTest, OneThatItsKeeperCanNoLongerServeFreesItsNameAndCanBeDeleted) {
    World::Node &keeper = start_keeper(), &publisher = start();
    Worker& one = worker();
    world_.run_for(5s);
    one.leave();
    keeper.config.keep = {"acme/a"};
    restart(keeper);
    one.join({"g", "acme/a"});
    publish(publisher, {"a"}, "acme/a");
    world_.run_for(5s);
    EXPECT_EQ(one.done, Lines{"a"}) << one.fatal;
    const GroupReport report = inquire(publisher, {wire::GroupAction::remove, "acme/**", "g"}, &keeper);
    EXPECT_EQ(report.answers.at(keeper.key.id()).verdict, wire::GroupVerdict::accepted);
}

TEST_F(GroupsTest, AMemberEndsWithItsGroupAlsoIfThatWasMergedWithAnEarlierOne) {
    World::Node &former = start_keeper(), &publisher = start();
    publish(publisher, {"a"});
    Worker& one = worker();
    world_.run_for(5s);
    one.leave();
    retire(former);
    World::Node& keeper = start_keeper();
    one.join({"g", "acme/**"});
    world_.run_for(1min);
    former.config.keep = {};
    world_.start(former);
    world_.run_for(10s);
    world_.set_cut(one.node().index, keeper.index, true);
    world_.run_for(1min);
    inquire(publisher, {wire::GroupAction::remove, "acme/**", "g"}, &keeper);
    world_.set_cut(one.node().index, keeper.index, false);
    world_.run_for(1min);
    EXPECT_EQ(one.fatal, "group g: it was deleted");
}

}  // namespace
}  // namespace grapevine::services::topics
