// Groups whose keeper has narrowed or dropped its patterns.

#include "services/topics/groups/group_table.hpp"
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

// A keeper that has stopped keeping, with a group and without events.
class LeftOverGroup : public GroupsTest {
protected:
    void SetUp() override {
        one_.join({"g", "acme/**", wire::ReadStart::ago(0)});
        world_.run_for(5s);
        one_.leave();
        former_.config.keep = {};
        restart(former_);
    }
    bool warns() const { return troubles_of(former_).starts_with("group g of acme/**: no keeper has taken over"); }

    World::Node& former_ = start_keeper();
    Worker& one_ = workers_.emplace_back(world_, start({}));
};

TEST_F(LeftOverGroup, IsHandedOver) {
    EXPECT_TRUE(warns()) << troubles_of(former_);
    EXPECT_FALSE(former_.engine->holdings().sole.empty());
    publish(start(), {"a"});
    World::Node& successor = start_keeper();
    world_.run_for(2s);
    EXPECT_EQ(troubles_of(former_), "");
    restart(successor);
    retire(former_);
    one_.join({"g", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(1min);
    EXPECT_EQ(one_.done, Lines{"a"});
    EXPECT_EQ(troubles_of(successor), "");
}

TEST_F(LeftOverGroup, IsNotTakenOverByAKeeperOfFewerTopicsOrWithAFullDisk) {
    start_keeper("acme/a");
    World::Node& full = world_.add({true, {"**"}});
    full.is_disk_full = true;
    world_.start(full);
    world_.run_for(5min);
    EXPECT_TRUE(warns()) << troubles_of(former_);
    full.is_disk_full = false;
    EXPECT_TRUE(world_.run_until([&] { return troubles_of(former_).empty(); }, 2min));
}

TEST_F(LeftOverGroup, WaitsUntilAKeeperHasRoomForIt) {
    retire(former_);
    World::Node& keeper = start_keeper();
    for (const std::string& name : numbers(kGroupsOfTenantMax))
        worker({"g" + name, "acme/**"});
    world_.run_for(1min);
    world_.start(former_);
    world_.run_for(5min);
    EXPECT_TRUE(warns()) << troubles_of(former_);
    inquire(keeper, {wire::GroupAction::remove, "acme/**", "g0"}, &keeper);
    world_.run_for(5s);
    EXPECT_EQ(troubles_of(former_), "");
}

TEST_F(LeftOverGroup, IsAtRiskAgainWhenTheSuccessorKeepsOtherTopics) {
    World::Node& successor = start_keeper();
    for (const char* pattern : {"other/**", "acme/a"}) {
        successor.config.keep = {"**"}, restart(successor);
        EXPECT_EQ(troubles_of(former_), "");
        successor.config.keep = {pattern}, restart(successor);
        EXPECT_TRUE(warns()) << pattern;
    }
}

TEST_F(LeftOverGroup, IsGivenUpByAPurgeOfItsTenant) {
    EXPECT_FALSE(former_.engine->purge({"other"}));
    EXPECT_EQ(former_.engine->purge({"acme"}).value().groups, 1U);
    world_.settle(former_);
    world_.run_for(1s);
    EXPECT_EQ(troubles_of(former_), "");
    restart(former_);
    EXPECT_EQ(former_.engine->holdings(), wire::Holdings());
}

TEST_F(GroupsTest, OneOfAllTenantsIsLeftOverAtAKeeperOfOneTenant) {
    World::Node& keeper = start_keeper();
    worker({"g", "*/jobs"});
    world_.run_for(5s);
    keeper.config.keep = {"other/**"}, restart(keeper);
    EXPECT_TRUE(troubles_of(keeper).starts_with("group g of */jobs")) << troubles_of(keeper);
    EXPECT_FALSE(keeper.engine->purge({"acme"}));
    EXPECT_EQ(keeper.engine->purge({"*"}).value().groups, 1U);
}

// The parameter is whether the group is made again.
class DeletedGroup : public GroupsTest, public testing::WithParamInterface<bool> {};

TEST_P(DeletedGroup, AFormerKeeperWarnsUntilOneThatWasAwayHasTheNews) {
    World::Node &former = start_keeper(), &away = start_keeper();
    Worker& one = worker();
    world_.run_for(5s);
    one.leave();
    if (!GetParam()) retire(away);
    inquire(former, {wire::GroupAction::remove, "acme/**", "g"}, &former);
    if (GetParam()) {
        retire(away), retire(former);
        former.disk.files.erase(std::string(kGroupsFile));
        world_.start(former);
        one.join({"g", "acme/**"});
        world_.run_for(30s);
        one.leave();
    }
    former.config.keep = {}, restart(former);
    EXPECT_TRUE(troubles_of(former).starts_with("group g")) << troubles_of(former);
    world_.start(away);
    ASSERT_TRUE(world_.run_until([&] { return troubles_of(former).empty(); }, 1min));
    world_.crash(former), restart(away);
    EXPECT_EQ(away.engine->group_lags().contains("acme/g"), GetParam());
}

INSTANTIATE_TEST_SUITE_P(, DeletedGroup, testing::Bool());

TEST_F(GroupsTest, AFormerKeeperWhoseEventsHaveExpiredStillWaitsForASuccessor) {
    World::Node &former = start_keeper(), &publisher = start();
    Worker& one = worker();
    publish(publisher, {"a"});
    world_.run_for(5s);
    one.leave();
    former.config.keep = {};
    former.config.retention_age = 10s;
    restart(former);
    world_.run_for(10min);
    EXPECT_TRUE(troubles_of(former).starts_with("group g")) << troubles_of(former);
    start_keeper();
    ASSERT_TRUE(world_.run_until([&] { return troubles_of(former).empty(); }, 1min));
    world_.crash(former);
    one.join({"g", "acme/**"});
    world_.run_for(1min);
    EXPECT_EQ(one.done, Lines{"a"});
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
