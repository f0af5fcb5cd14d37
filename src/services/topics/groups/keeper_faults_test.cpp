// Groups whose keepers crash, lose their disks or are cut off.

#include "services/topics/groups/group_table.hpp"
#include "services/topics/groups/groups_testing.hpp"

namespace grapevine::services::topics {
namespace {

TEST_F(GroupsTest, OneFromNowKeepsItsStartIfItsKeeperCrashesOnceItHasCaughtUp) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"old"});
    world_.run_for(2s);
    const Membership from_now{"g", "acme/**", wire::ReadStart::ago(0)};
    Worker& one = worker(from_now);
    ASSERT_TRUE(world_.run_until([&] { return one.has_caught_up; }, 5s));
    world_.crash(keeper);
    one.leave();
    publish(publisher, {"new"});
    world_.start(keeper);
    world_.run_for(5s);
    one.join(from_now);
    world_.run_for(5s);
    EXPECT_EQ(one.done, Lines{"new"});
}

TEST_F(GroupsTest, OneFromNowIsToldIfItsKeeperCannotSaveItsStart) {
    World::Node& keeper = start_keeper();
    world_.run_for(2s);
    keeper.is_disk_full = true;
    Worker& one = worker({"g", "acme/**", wire::ReadStart::ago(0)});
    ASSERT_TRUE(world_.run_until([&] { return one.has_caught_up; }, 5s));
    EXPECT_NE(one.note.find("cannot write"), std::string::npos) << one.note;
    one.has_caught_up = keeper.is_disk_full = false;
    EXPECT_TRUE(world_.run_until([&] { return one.has_caught_up; }, 1min));
}

TEST_F(GroupsTest, HealthTellsOfADamagedFile) {
    World::Node& keeper = start_keeper();
    worker();
    world_.run_for(2s);
    keeper.disk.files.at(std::string(kGroupsFile)).back() ^= 1U;
    restart(keeper);
    EXPECT_NE(troubles_of(keeper).find("will begin anew"), std::string::npos);
}

TEST_F(GroupsTest, HealthTellsOfARefusedDeadLetterOnlyWhileItsGroupIsHeldUp) {
    World::Node &keeper = start_keeper(), &publisher = start();
    Worker& one = worker({.group = "g", .pattern = "acme/**", .attempts_max = 1});
    one.work = [](const Worker::Job&) { return Worker::Result{.is_done = false}; };
    const auto is_held_up = [&] { return troubles_of(keeper).find("holds up its topic") != std::string::npos; };
    world_.run_for(2s);
    for (const bool is_deleted : {false, true}) {
        keeper.is_disk_full = true;
        publish(publisher, {"first"}, "acme/a");
        world_.run_for(5s);
        publish(publisher, {"second"}, "acme/b");
        EXPECT_TRUE(world_.run_until(is_held_up, 10s));
        keeper.is_disk_full = is_deleted;
        if (is_deleted) inquire(publisher, {wire::GroupAction::remove, "acme/**", "g"}, &keeper);
        world_.run_for(10s);
        EXPECT_FALSE(is_held_up());
    }
}

TEST_F(GroupsTest, AWipedKeeperTakesTheProgressFromTheOther) {
    start_keeper(), start_keeper();
    World::Node& publisher = start();
    publish(publisher, {"old"});
    Worker& one = worker({"g", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(2s);
    for (int round = 0; round < 4; ++round) {
        publish(publisher, {"before"});
        world_.run_for(2s);
        World::Node& keeper = serving();
        world_.crash(keeper);
        publish(publisher, {"meanwhile"});
        world_.run_for(round % 2 == 0 ? 6s : 0s);
        keeper.disk = {};
        world_.start(keeper);
        world_.run_for(15s);
        EXPECT_EQ(std::exchange(one.done, {}), (Lines{"before", "meanwhile"})) << round;
    }
}

TEST_F(GroupsTest, BothSidesOfAPartitionWorkAndAfterwardsOnlyOne) {
    World::Node &a = start_keeper(), &b = start_keeper(), &publisher = start();
    Worker &first = worker(), &second = worker();
    world_.run_for(2s);
    const auto cut = [&](bool is_cut) {
        for (const auto& [one, other] : {std::pair(&a, &b), {&first.node(), &b}, {&second.node(), &a}})
            world_.set_cut(one->index, other->index, is_cut);
        world_.run_for(2min);
    };
    cut(true);
    publish(publisher, {"apart"});
    world_.run_for(5s);
    EXPECT_EQ(first.done.size() + second.done.size(), 2U);
    cut(false);
    publish(publisher, {"together"});
    world_.run_for(5s);
    EXPECT_EQ(first.done.size() + second.done.size(), 3U);
}

TEST_F(GroupsTest, AMemberThatIsRefusedForAMomentDoesNotSplitIt) {
    start_keeper(), start_keeper();
    World::Node& publisher = start();
    Worker &first = worker(), &second = worker();
    world_.run_for(2s);
    World::Node& keeper = serving();
    keeper.refused = {second.node().index};
    world_.set_cut(keeper.index, second.node().index, true);
    world_.set_cut(keeper.index, second.node().index, false);
    world_.run_for(2s);
    keeper.refused.clear();
    world_.run_for(10s);
    publish(publisher, {"once"});
    world_.run_for(5s);
    EXPECT_EQ(first.done.size() + second.done.size(), 1U);
}

TEST_F(GroupsTest, AKeeperThatWasCutOffDoesNotRepeatWhatWasDoneMeanwhile) {
    World::Node& publisher = start();
    start_keeper(), start_keeper();
    Worker& one = worker();
    one.work = [](const Worker::Job&) { return Worker::Result{200ms}; };
    for (const base::Duration away : {8s, 30s, 8s, 30s}) {
        publish(publisher, numbers(80));
        World::Node& keeper = serving();
        for (const bool is_cut : {true, false}) {
            for (std::size_t other = 0; other < world_.size(); ++other)
                world_.set_cut(keeper.index, other, is_cut);
            world_.run_for(is_cut ? away : 90s);
        }
        EXPECT_GE(one.done.size(), 80U);
        EXPECT_LE(std::exchange(one.done, {}).size(), 90U) << "only what it had in hand when the keeper went";
    }
}

TEST_F(GroupsTest, OneOfTheSameNameAtAKeeperThatWasAwayDoesNotReplaceIt) {
    World::Node &hub = start_keeper(), &other = start_keeper();
    world_.crash(other);
    publish(hub, {"1"}, "acme/jobs");
    Worker& real = worker({"g", "acme/jobs"});
    world_.run_for(20s);
    real.leave();
    world_.crash(hub);
    world_.start(other);
    Worker& intruder = worker({"g", "acme/free"});
    world_.run_for(20s);
    EXPECT_EQ(inquire(other, {wire::GroupAction::remove, "acme/free", "g"}, &other).answers.at(other.key.id()),
              wire::GroupAnswer());
    world_.run_for(1s);
    EXPECT_EQ(intruder.fatal, "group g: it was deleted");
    world_.start(hub);
    world_.run_for(20s);
    publish(hub, {"2"}, "acme/jobs");
    real.join({"g", "acme/jobs"});
    world_.run_for(5s);
    EXPECT_EQ(real.done, (Lines{"1", "2"}));
}

TEST_F(GroupsTest, AMemberFromNowSkipsNothingWhenTheOnlyKeeperIsWiped) {
    World::Node &keeper = start_keeper(), &publisher = start();
    Worker& one = worker({"g", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(5s);
    world_.crash(keeper);
    publish(publisher, {"meanwhile"});
    world_.run_for(10s);
    keeper.disk = {};
    world_.start(keeper);
    world_.run_for(30s);
    EXPECT_EQ(one.done, Lines{"meanwhile"});
    EXPECT_NE(one.note.find("begins anew"), std::string::npos) << one.note;
}

TEST_F(GroupsTest, AMemberIsWarnedAlsoIfANewOneHasMadeTheLostGroupAgain) {
    World::Node& keeper = start_keeper();
    Worker& old = worker();
    world_.run_for(5s);
    world_.crash(keeper);
    world_.run_for(1s);
    world_.start(keeper);
    world_.run_for(30s);
    EXPECT_EQ(old.note.find("begins anew"), std::string::npos) << "a restart loses nothing";

    world_.crash(keeper);
    keeper.disk = {};
    world_.start(keeper);
    Worker& fresh = workers_.emplace_back(world_, keeper);
    fresh.join({"g", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(30s);
    EXPECT_NE(old.note.find("begins anew"), std::string::npos) << old.note;
    EXPECT_EQ(fresh.note, "");
}

TEST_F(GroupsTest, AMemberThatWasStoppedIsWarnedIfTheLostGroupMayHaveMissedEvents) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"1"});
    Worker& one = worker();
    world_.run_for(5s);
    EXPECT_EQ(one.note, "") << "nothing has expired";
    one.leave();

    world_.crash(keeper);
    keeper.disk = {};
    publish(publisher, {"2"});
    ASSERT_TRUE(publisher.engine->purge({"acme"}));
    publish(publisher, {"3"});
    world_.start(keeper);
    world_.run_for(30s);
    one.join({"g", "acme/**"});
    Worker& later = worker({"h", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(30s);
    EXPECT_EQ(one.done, (Lines{"1", "3"}));
    EXPECT_NE(one.note.find("earlier ones have expired"), std::string::npos) << one.note;
    EXPECT_EQ(later.note, "") << "it has not asked for earlier events";
}

TEST_F(GroupsTest, AMemberThatHasMissedTheDeletionEndsToo) {
    World::Node& keeper = start_keeper();
    publish(keeper, {"1"});
    Worker& one = worker();
    world_.run_for(5s);
    world_.set_cut(keeper.index, one.node().index, true);
    world_.run_for(1min);
    inquire(keeper, {wire::GroupAction::remove, "acme/**", "g"}, &keeper);
    world_.set_cut(keeper.index, one.node().index, false);
    world_.run_for(1min);
    EXPECT_EQ(one.fatal, "group g: it was deleted");
    EXPECT_EQ(one.done, Lines{"1"});
    one.join({"g", "acme/**"});
    world_.run_for(5s);
    EXPECT_EQ(one.done, (Lines{"1", "1"}));
}

TEST_F(GroupsTest, AMemberCatchesUpAlsoIfAKeeperHasGoneSinceTheGroupHad) {
    World::Node &a = start_keeper(), &b = start_keeper();
    Worker& first = worker();
    world_.run_for(5s);
    world_.crash(&serving() == &a ? b : a);
    first.leave();
    world_.run_for(10s);
    Worker& second = worker();
    world_.run_for(10s);
    EXPECT_TRUE(second.has_caught_up);
}

class TwoKeepersTest : public GroupsTest {
protected:
    // Makes the group, which acknowledges all events and is left without a member.
    void drain(World::Node& keeper, const std::string& name) {
        Worker& one = workers_.emplace_back(world_, keeper);
        one.join({name, "acme/**"});
        ASSERT_TRUE(world_.run_until([&] { return one.has_caught_up; }, 1min));
        one.leave();
        world_.run_for(2s);
    }
    void change(World::Node& keeper, wire::GroupAction action, const std::string& name, wire::ReadStart from = {}) {
        EXPECT_EQ(inquire(keeper, {action, "acme/**", name, from}, &keeper).answers.at(keeper.key.id()),
                  wire::GroupAnswer());
        world_.run_for(2s);
    }
    void bring_back(World::Node& keeper) {
        world_.start(keeper);
        world_.run_for(30s);
    }
    // Of the group g, at each keeper that has it.
    std::vector<std::uint64_t> lags() {
        std::vector<std::uint64_t> all;
        for (const auto& [keeper, group] : inquire(a_, {{}, "**"}).groups)
            if (group.name == "g" && !group.is_deleted) all.push_back(group.lag);
        return all;
    }

    World::Node &a_ = start_keeper(), &b_ = start_keeper();
};

TEST_F(TwoKeepersTest, OfChangesThatDidNotKnowOfEachOtherTheLastHolds) {
    publish(a_, numbers(3));
    drain(a_, "g");
    a_.clock_ms = 86'400'000;  // A change with a wrong clock does not affect the order of later ones.
    change(a_, wire::GroupAction::rewind, "g");
    a_.clock_ms = 0;
    for (const auto action : {wire::GroupAction::rewind, wire::GroupAction::remove}) {
        world_.crash(b_);
        change(a_, wire::GroupAction::rewind, "g");
        change(a_, wire::GroupAction::rewind, "g", wire::ReadStart::ago(0));
        world_.crash(a_);
        bring_back(b_);
        change(b_, action, "g");
        bring_back(a_);
        EXPECT_EQ(lags(), std::vector<std::uint64_t>(action == wire::GroupAction::rewind ? 2 : 0, 3));
    }
}

TEST_F(TwoKeepersTest, ADeletionIsRememberedAmongManyOthers) {
    for (std::size_t i = 0; i < kGroupsOfTenantMax; ++i) {
        drain(a_, "tmp" + std::to_string(i));
        change(a_, wire::GroupAction::remove, "tmp" + std::to_string(i));
    }
    drain(a_, "g");
    world_.crash(b_);
    change(a_, wire::GroupAction::remove, "g");
    drain(a_, "other");
    bring_back(b_);
    EXPECT_TRUE(lags().empty());
}

TEST_F(TwoKeepersTest, ADeletionSparesAGroupThatWasMadeAfterIt) {
    drain(a_, "g");
    change(a_, wire::GroupAction::remove, "g");
    world_.crash(b_);
    world_.crash(a_);
    a_.disk = {};
    bring_back(a_);
    publish(a_, {"1"});
    Worker& one = worker();
    world_.run_for(30s);
    bring_back(b_);
    publish(a_, {"2"});
    world_.run_for(5s);
    EXPECT_EQ(one.fatal, "");
    EXPECT_EQ(one.done, (Lines{"1", "2"}));
    EXPECT_EQ(lags(), std::vector<std::uint64_t>(2, 0));
}

TEST_F(TwoKeepersTest, AnIdleGroupOutlivesTheKeepersThatHadIt) {
    publish(a_, numbers(3));
    drain(a_, "g");
    ASSERT_EQ(lags(), std::vector<std::uint64_t>(2, 0));
    const bool a_has_served = inquire(a_, {{}, "**"}, &a_).groups.at(0).second.is_served;
    retire(a_has_served ? a_ : b_);
    World::Node& third = start_keeper();
    world_.run_for(30s);
    retire(a_has_served ? b_ : a_);
    drain(third, "g");
    EXPECT_EQ(workers_.back().done, Lines{});
}

TEST_F(TwoKeepersTest, TheFirstMemberOfARestoredGroupIsWarnedUnlessAnotherKeeperHasIt) {
    const auto restore = [&] {
        world_.crash(a_);
        base::Bytes& file = a_.disk.files.at(std::string(kGroupsFile));
        file = wire::restored_group_file(file);
        bring_back(a_);
    };
    const auto note_after_restart = [&] {
        restart(a_);
        drain(a_, "g");
        return workers_.back().note;
    };
    drain(a_, "g");
    restore();
    world_.crash(b_);
    EXPECT_EQ(note_after_restart(), "");
    restore();
    EXPECT_NE(note_after_restart().find("from a backup"), std::string::npos);
    EXPECT_EQ(note_after_restart(), "");
}

TEST_F(GroupsTest, ARewindToNowOutlastsItsKeeperOrAMemberIsTold) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"old"});
    Worker& one = worker();
    for (const bool is_mute : {false, true}) {
        world_.run_for(5s);
        one.leave();
        if (is_mute)
            publisher.lie = [](wire::LogFrame& frame) {
                if (std::holds_alternative<wire::ListEnd>(frame)) frame = wire::HolderListed{};
            };
        const wire::ManageGroups rewind{wire::GroupAction::rewind, "acme/**", "g", wire::ReadStart::ago(0)};
        EXPECT_EQ(inquire(keeper, rewind, &keeper).answers.at(keeper.key.id()), wire::GroupAnswer());
        world_.crash(keeper);
        publisher.lie = nullptr;
        world_.start(keeper);
        world_.run_for(5s);
        one.join({"g", "acme/**"});
        world_.run_for(5s);
        EXPECT_EQ(one.done, Lines(is_mute ? 2 : 1, "old"));
        EXPECT_EQ(one.note.find("older events may come") != std::string::npos, is_mute) << one.note;
    }
}

TEST(GroupRecords, ADeletionAppliesToItsGroupWhateverTheClocksSay) {
    wire::GroupRecord group{"g", {"acme/**"}, 1, 0, false, 9000};
    EXPECT_EQ(wire::merge(group, {"g", {"acme/**"}, 1000, 0, true, 9000}), wire::Merged::replaced);
}

TEST(GroupRecords, TwoBeginningsMergeToWhatBothHaveSettled) {
    const wire::LogId log{{}, "acme"};
    const auto record = [&](std::uint64_t origin, std::uint64_t end) {
        return wire::GroupRecord{"g", {"acme/**", {}, {{log, {wire::RunSet({{1, 0}, {1, end}})}}}, false}, 1, origin};
    };
    wire::GroupRecord early = record(3, 5), late = record(5, 9), same = record(3, 2);
    EXPECT_EQ(wire::merge(same, early), wire::Merged::progress);
    EXPECT_EQ(same, early);
    EXPECT_EQ(wire::merge(late, early), wire::Merged::resolved);
    EXPECT_EQ(wire::merge(early, record(5, 9)), wire::Merged::resolved);
    EXPECT_EQ(early, late);
    EXPECT_EQ(late.cursor, same.cursor);
    EXPECT_EQ(wire::merge(late, same), wire::Merged::outdated);
    EXPECT_EQ(wire::decode_group_file(wire::encode_group_file({&late})), std::vector{late});
}

TEST_F(GroupsTest, AMemberWithoutAKeeperShowsInHealthAfterAMinute) {
    World::Node& keeper = start_keeper();
    Worker &staying = worker(), &leaving = worker();
    world_.run_for(5s);
    world_.crash(keeper);
    world_.run_for(50s);
    EXPECT_EQ(troubles_of(staying.node()), "");
    world_.run_for(30s);
    for (Worker* one : {&staying, &leaving})
        EXPECT_TRUE(troubles_of(one->node()).starts_with("group g: a member on this node has waited"));
    leaving.leave();
    EXPECT_EQ(troubles_of(leaving.node()), "");
    world_.start(keeper);
    world_.run_for(15s);
    EXPECT_EQ(troubles_of(staying.node()), "");
}

}  // namespace
}  // namespace grapevine::services::topics
