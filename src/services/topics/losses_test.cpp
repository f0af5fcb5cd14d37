// Ways to lose, hide or repeat an acknowledged event that take two troubles at once.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

class Losses : public EngineTest {
protected:
    void publish_with_id(World::Node& node, const std::string& id, std::uint32_t copies = 0) {
        ASSERT_TRUE(
            node.engine->publish("acme/a", {{"event-id", id}}, base::as_bytes(id), AckRequest{tokens_++, copies}));
        world_.settle(node);
    }
    void stop(World::Node& node) {
        (void)world_.leave(node);
        world_.run_for(4s);
    }
};

TEST_F(Losses, WhatOnlyANarrowKeeperHasReachesWideReadersAndKeepers) {
    World::Node &wide = start_keeper(), &narrow = start_keeper("acme/a"), &publisher = start();
    publish(publisher, {"first"}, "acme/b");
    retire(wide);
    publish(publisher, {"second"});
    retire(publisher);
    world_.start(wide);
    world_.run_for(5s);
    EXPECT_EQ(read_all(), (Lines{"first", "second", "caught up"}));
    retire(narrow);
    EXPECT_EQ(read_all(), (Lines{"first", "second", "incomplete"}));
}

TEST_F(Losses, AReaderWaitsWhereANarrowKeeperLacksSomething) {
    start_keeper("acme/a");
    World::Node &publisher = start(), &reader = start();
    publish(publisher, {"one"});
    publish(publisher, {"two"}, "acme/b");
    publish(publisher, {"three"});
    retire(publisher);
    const SubscriptionId id = subscribe(reader);
    EXPECT_EQ(read(reader, id), (Lines{"one", "incomplete"}));
    world_.start(publisher);
    EXPECT_EQ(read(reader, id, 5s), (Lines{"two", "three", "caught up"}));
}

TEST_F(Losses, NoKeeperHasAnIdThatACrashTakesFromItsPublisher) {
    start_keeper();
    World::Node& publisher = start();
    publish(publisher, {"first"});
    world_.run_for(2s);
    publisher.is_disk_stuck = true;
    publish_with_id(publisher, "order");
    world_.run_for(1s);
    restart(publisher);
    publish_with_id(publisher, "order");
    world_.run_for(2s);
    EXPECT_EQ(read_all(), (Lines{"first", "order", "caught up"}));
}

TEST_F(Losses, NoKeeperHasAnIdThatAFullDiskHasRefused) {
    start_keeper();
    World::Node& publisher = start();
    publish(publisher, {"first"});
    publisher.is_disk_full = true;
    publish_with_id(publisher, "order");
    world_.run_for(2s);
    EXPECT_EQ(read_all(), (Lines{"first", "caught up"}));
    publisher.is_disk_full = false;
    restart(publisher);
    publish_with_id(publisher, "order");
    world_.run_for(2s);
    EXPECT_EQ(read_all(), (Lines{"first", "order", "caught up"}));
}

TEST_F(Losses, ARetryNeedsNoRoomUnlessTheOriginalWasPurged) {
    World::Node& node = start({.has_disk = true, .quotas = {{"acme", 10'000}}});
    publish_with_id(node, "order");
    while (node.engine->publish("acme/b", {}, base::as_bytes("ballast of some bytes"), {}))
        world_.settle(node);
    publish_with_id(node, "order");
    world_.run_for(1s);
    EXPECT_EQ(acks_[1], "stored");
    ASSERT_TRUE(node.engine->purge({"acme"}));
    publish_with_id(node, "order");
    world_.run_for(1s);
    EXPECT_EQ(read_all(), (Lines{"order", "caught up"}));
}

TEST_F(Losses, ALogWithoutFilesKeepsItsEnd) {
    World::Node& node = start();
    publish(node, {"only"});
    node.disk.files.erase(path_with(node, "only"));
    (void)read_all();  // So the node notices.
    stop(node);
    world_.start(node);
    world_.run_for(2s);
    EXPECT_EQ(node.engine->publish("acme/a", {}, {}, {})->offset, 1U);
}

TEST_F(Losses, AConfirmationOutlivesACrashOfThePublisher) {
    World::Node &keeper = start_keeper(), &publisher = start({.has_disk = true, .retention_bytes = 20'000});
    publish_with_id(publisher, "order", 1);
    retire(keeper);
    restart(publisher);
    publish_with_id(publisher, "uncopied", 2);
    publish(publisher, Lines(8, std::string(5000, 'x')));
    publish_with_id(publisher, "order");
    EXPECT_EQ(publisher.engine->counters().duplicates, 1U);
    publish_with_id(publisher, "uncopied");
    EXPECT_EQ(publisher.engine->counters().duplicates, 1U);
}

TEST_F(Losses, ARetryOnAnotherTopicNeedsACopyOfTheOriginal) {
    start_keeper("acme/b");
    World::Node& publisher = start();
    publish_with_id(publisher, "order");
    ASSERT_TRUE(publisher.engine->publish("acme/b", {{"event-id", "order"}}, {}, AckRequest{7, 1}));
    world_.settle(publisher);
    world_.run_for(5s);
    EXPECT_FALSE(acks_.contains(7));
    start_keeper();
    EXPECT_EQ(acks_[7], "stored");
}

TEST_F(Losses, AWithdrawnGrantIsToldToTheReaderAndThePublisher) {
    World::Node &publisher = start(), &reader = start();
    publish(publisher, {"one"});
    const SubscriptionId id = subscribe(reader, "acme/a");
    (void)read(reader, id);
    const wire::Cursor cursor = reader.engine->cursor(id);
    publish(publisher, {"two"});
    retire(publisher);
    publisher.ticket = "acme/b";
    world_.start(publisher);
    publisher.engine->set_publish_grants({"acme/b"});
    world_.run_for(2s);
    EXPECT_EQ(read(reader, resume(reader, cursor)), (Lines{"denied 1..2", "caught up"}));
    EXPECT_NE(troubles_of(publisher).find("has lost its --publish"), std::string::npos);
    publisher.engine->set_publish_grants({"acme/b", "acme/c"});
    world_.run_for(1s);
    EXPECT_NE(troubles_of(publisher).find("has lost its --publish"), std::string::npos);
    publisher.engine->set_publish_grants({"**"});
    world_.run_for(1s);
    EXPECT_EQ(troubles_of(publisher).find("has lost its --publish"), std::string::npos);
}

TEST_F(Losses, APublisherWithoutAGrantNamesThatCauseAfterARestart) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"copied"});
    retire(keeper);
    publish(publisher, {"not copied"});
    for (int life = 0; life < 2; ++life) {
        retire(publisher);
        world_.start(publisher);
        publisher.engine->set_publish_grants({});
    }
    world_.run_for(1s);
    EXPECT_NE(troubles_of(publisher).find(" 1 events are on no keeper, because this node has no --publish"),
              std::string::npos);
}

TEST_F(Losses, AnEventStopsWaitingForCopiesWhenItsGrantIsWithdrawn) {
    World::Node& publisher = start();
    publish(publisher, {"withdrawn"}, "acme/a", 1);
    publish(publisher, {"granted"}, "acme/b", 1);
    publisher.engine->set_publish_grants({"acme/b"});
    world_.run_for(1s);
    EXPECT_TRUE(acks_[0].starts_with("this node has lost its --publish"));
    EXPECT_FALSE(acks_.contains(1));
}

TEST_F(Losses, ARetryIsStoredIfTheOriginalWasDroppedUncopied) {
    World::Node &keeper = start_keeper(), &publisher = start();
    retire(keeper);
    publish_with_id(publisher, "order", 1);
    world_.run_for(1s);
    ASSERT_TRUE(publisher.engine->purge({"acme"}));
    world_.start(keeper);
    publish_with_id(publisher, "order", 1);
    world_.run_for(3s);
    EXPECT_EQ(acks_[1], "stored");
    EXPECT_EQ(read_all(), (Lines{"order", "caught up"}));
}

TEST_F(Losses, AFileThatIsDeletedFromEitherEndOfAStoppedLogIsMissed) {
    for (const std::string lost : {"oldest", "newest"}) {
        World::Node& node = start();
        publish(node, {"oldest"});
        restart(node);
        publish(node, {"newest"});
        stop(node);
        node.disk.files.erase(path_with(node, lost));
        world_.start(node);
        world_.run_for(2s);
        EXPECT_NE(troubles_of(node).find("event files are missing"), std::string::npos) << lost;
        EXPECT_EQ(read_all(), lost == "newest" ? (Lines{"oldest", "missing 1..2", "caught up"})
                                               : (Lines{"missing 0..1", "newest", "caught up"}));
        stop(node);
    }
}

TEST_F(Losses, WhatARestoreCutOffIsAGapOnceWhenItExpiresUnread) {
    World::Node &keeper = start_keeper(), &publisher = start(), &reader = start();
    publish(publisher, {"read"});
    world_.run_for(2s);
    const SubscriptionId first = subscribe(reader);
    EXPECT_EQ(read(reader, first), (Lines{"read", "caught up"}));
    const wire::Cursor cursor = reader.engine->cursor(first);
    reader.engine->unsubscribe(first);
    const auto backup = publisher.disk.files;
    publish(publisher, {"cut", "off"});
    retire(publisher);
    publisher.disk.files = backup;
    world_.start(publisher);
    world_.run_for(2s);
    publish(publisher, {"new"});
    world_.run_for(2s);
    ASSERT_TRUE(keeper.engine->purge({"acme"}));
    world_.settle(keeper);
    world_.run_for(1s);
    restart(keeper);
    const SubscriptionId second = resume(reader, cursor);
    EXPECT_EQ(read(reader, second), (Lines{"new", "expired 1..3", "caught up"}));
    EXPECT_EQ(read(reader, resume(reader, reader.engine->cursor(second))), (Lines{"caught up"}));
    EXPECT_EQ(read_all(), (Lines{"read", "new", "caught up"}));
}

TEST_F(Losses, AKeeperAtItsQuotaConfirmsWhatItHasAfterARestart) {
    World::Node &keeper = start({.has_disk = true, .keep = {"**"}, .quotas = {{"acme", 10'000}}}), &publisher = start();
    publish(publisher, Lines(20, std::string(1000, '.')));
    world_.run_for(6s);
    const std::uint64_t uncopied = publisher.engine->shortfall().uncopied;
    restart(keeper);
    world_.run_for(6s);
    EXPECT_LT(uncopied, 20U);
    EXPECT_EQ(publisher.engine->shortfall().uncopied, uncopied);
    EXPECT_EQ(keeper.engine->status({}).lag, uncopied);
}

TEST_F(Losses, NothingAgesBeforeTheMeshIsFound) {
    World::Node& sensor = world_.add({.has_disk = true, .retention_age = 1h});
    sensor.finds_mesh = false;
    world_.start(sensor);
    world_.run_for(1s);
    publish(sensor, {"early"});
    world_.run_for(2h);
    EXPECT_EQ(sensor.engine->counters().segments_expired, 0U);
    sensor.engine->set_searching(false);
    world_.settle(sensor);
    world_.run_for(1s);
    EXPECT_EQ(sensor.engine->counters().segments_expired, 1U);
}

TEST_F(Losses, AFileThatGoesWhileTheDiskIsFullDoesNotStopItsLog) {
    World::Node& node = start();
    publish(node, {"first"});
    node.is_disk_full = true;
    publish(node, {"second"});
    node.disk.files.erase(path_with(node, "first"));
    node.is_disk_full = false;
    world_.run_for(3s);
    publish(node, {"third"});
    EXPECT_EQ(acks_[2], "stored");
}

TEST_F(Losses, AKeeperAtItsQuotaSaysSoWithoutAPublisherAndUntilItHasRoom) {
    World::Node &keeper = start({.has_disk = true, .keep = {"**"}, .quotas = {{"acme", 10'000}}}), &publisher = start();
    publish(publisher, Lines(20, std::string(1000, '.')));
    retire(publisher);
    restart(keeper);
    EXPECT_NE(troubles_of(keeper).find("quota"), std::string::npos);
    ASSERT_TRUE(keeper.engine->purge({"acme"}));
    world_.settle(keeper);
    EXPECT_EQ(troubles_of(keeper).find("quota"), std::string::npos);
}

TEST_F(Losses, AKeeperThatWasForgottenConfirmsAgain) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"one"});
    world_.run_for(2min);
    ASSERT_TRUE(publisher.engine->forget_keeper(keeper.key.id()));
    publisher.engine->set_holder({keeper.key.id(), keeper.engine->holdings()});
    EXPECT_EQ(publisher.engine->shortfall().uncopied, 1U);
    world_.settle(publisher);
    world_.run_for(2s);
    EXPECT_EQ(publisher.engine->shortfall().uncopied, 0U);
}

TEST_F(Losses, APublisherNamesAKeeperThatLagsWhileAnotherKeepsUp) {
    start_keeper();
    World::Node &slow = start_keeper(), &publisher = start();
    publish(publisher, {"1"});
    world_.run_for(2min);
    EXPECT_EQ(troubles_of(publisher), "");
    slow.is_disk_stuck = true;
    publish(publisher, {"2", "3"});
    world_.run_for(80s);
    EXPECT_NE(troubles_of(publisher).find(slow.key.id().short_hex() + " lags: it lacks 2 events"), std::string::npos)
        << troubles_of(publisher);
    world_.crash(slow);
    world_.start(slow);
    world_.run_for(30s);
    EXPECT_EQ(troubles_of(publisher), "");
}

}  // namespace
}  // namespace grapevine::services::topics
