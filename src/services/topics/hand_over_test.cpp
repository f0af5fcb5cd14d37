#include "services/topics/hand_over.hpp"

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

class Leaving : public EngineTest {
protected:
    // At once, and more than a window takes.
    static void burst(World::Node& node, std::size_t events = 100) {
        for (std::size_t i = 0; i < events; ++i)
            ASSERT_TRUE(node.engine->publish("acme/a", {}, base::Bytes(10'000, 'x'), {}));
    }
    std::string leave(World::Node& node) {
        const base::TimePoint began = world_.now();
        const base::Status result = world_.leave(node);
        took_ = world_.now() - began;
        return result ? "" : result.error().message;
    }
    static std::ptrdiff_t events_in(const Lines& lines) { return std::ranges::count(lines, std::string(16, 'x')); }

    base::Duration took_{};
};

TEST_F(Leaving, ANodeThatHasJustStartedWaitsForItsKeeper) {
    start_keeper();
    World::Node& job = world_.add({});
    world_.start(job);
    burst(job);
    EXPECT_EQ(leave(job), "");
    EXPECT_LT(took_, 2s);
    world_.run_for(4s);
    EXPECT_EQ(events_in(read_all()), 100);
}

TEST_F(Leaving, AKeeperThatIsAwayIsNotWaitedForButNamed) {
    World::Node &keeper = start_keeper(), &sensor = start(), &job = start({});
    publish(sensor, {"kept"});
    publish(job, {"kept"});
    retire(keeper);
    burst(sensor, 2);
    burst(job, 3);
    EXPECT_EQ(leave(sensor),
              "the node has left: no keeper has confirmed 2 events of tenant acme; they stay on its disk until it runs "
              "again");
    EXPECT_LT(took_, 100ms);
    EXPECT_EQ(
        leave(job),
        "the node has left: no keeper has confirmed 3 events of tenant acme; without a data directory, they are lost");
}

TEST_F(Leaving, WhatAnEarlierRunHasHandedOverIsNotCalledUnconfirmed) {
    World::Node &keeper = start_keeper(), &sensor = start();
    publish(sensor, {"kept", "kept too"});
    retire(keeper);
    restart(sensor);
    burst(sensor, 1);
    world_.run_for(2min);
    EXPECT_NE(troubles_of(sensor).find("1 events are on no keeper, and 2 were confirmed before"), std::string::npos);
    EXPECT_NE(leave(sensor).find("no keeper has confirmed 1 events"), std::string::npos);
}

TEST_F(Leaving, AKeeperThatCannotWriteIsGivenUp) {
    World::Node &keeper = start_keeper(), &job = start({});
    keeper.is_disk_full = true;
    burst(job);
    EXPECT_NE(leave(job).find("no keeper has confirmed 100 events"), std::string::npos);
    EXPECT_EQ(took_, kHandOverMax);
}

TEST_F(Leaving, WithoutAKeeperItWaitsForASubscriberThatSleeps) {
    World::Node &job = start({}), &reader = start();
    const SubscriptionId id = subscribe(reader);
    publish(job, {"first"});
    read(reader, id, 2 * kParkAfter);
    burst(job, 30);
    EXPECT_EQ(leave(job), "");
    EXPECT_LE(took_, kNoticedAfter);
    EXPECT_EQ(events_in(read(reader, id)), 30);
}

TEST_F(Leaving, ASubscriberThatTakesNothingIsAFailure) {
    World::Node &job = start({}), &reader = start();
    subscribe(reader);
    burst(job, 700);
    EXPECT_NE(leave(job).find("a subscriber has not fetched all 700 events"), std::string::npos);
}

TEST_F(Leaving, ASubscriberOfOtherTopicsHoldsUpNobody) {
    World::Node &job = start({}), &reader = start();
    const SubscriptionId id = subscribe(reader, "acme/b");
    publish(job, {"first"});
    read(reader, id, 3s);
    burst(job);
    EXPECT_EQ(leave(job), "");
    EXPECT_LT(took_, 1s);
}

TEST_F(Leaving, ANodeThatNeverFoundItsMeshSaysSo) {
    World::Node& job = world_.add({});
    job.finds_mesh = false;
    world_.start(job);
    burst(job, 1);
    EXPECT_NE(leave(job).find("it has not found its mesh"), std::string::npos);
}

TEST_F(Leaving, EventsInMemoryThatNobodyHasFetchedAreAFailure) {
    start();
    World::Node &job = start({}), &sensor = start();
    burst(job, 1);
    burst(sensor, 1);
    EXPECT_NE(leave(job).find("no keeper or subscriber has fetched 1 events"), std::string::npos);
    EXPECT_EQ(leave(sensor), "");
}

TEST_F(Leaving, AKeeperOfOtherTopicsDoesNotStandInForOneThatIsAway) {
    World::Node &wide = start_keeper(), &job = start({});
    start_keeper("acme/a");
    publish(job, {"to both"}, "acme/b");
    retire(wide);
    publish(job, {"kept"}, "acme/a", 1);
    world_.run_for(1s);
    EXPECT_EQ(acks_[1], "stored");
    publish(job, {"at risk"}, "acme/b");
    publish(job, {"would cover it"}, "acme/a", 1);
    world_.run_for(2min);
    EXPECT_FALSE(acks_.contains(3));
    EXPECT_NE(troubles_of(job).find("on no keeper"), std::string::npos);
    EXPECT_NE(leave(job).find("no keeper has confirmed"), std::string::npos);
}

TEST_F(Leaving, TopicsThatNoKeeperWantsAreNotAtRisk) {
    start_keeper("acme/a");
    World::Node& sensor = start();
    publish(sensor, {"unwanted"}, "acme/b");
    publish(sensor, {"kept"}, "acme/a", 1);
    world_.run_for(2min);
    EXPECT_EQ(acks_[1] + troubles_of(sensor) + leave(sensor), "stored");
}

}  // namespace
}  // namespace grapevine::services::topics
