// What a confirmation covers when a keeper's retention is short, and how a keeper's own events heal.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

class SmallKeeper : public EngineTest {
protected:
    World::Node& start_small() { return start({.has_disk = true, .keep = {"**"}, .retention_bytes = 50'000}); }
    void overflow() {
        publish(publisher_, Lines(6, std::string(15'000, 'x')));
        world_.run_for(2s);
    }
    std::string confirm(std::uint32_t copies = 1) {
        publish(publisher_, {"last"}, "acme/a", copies);
        world_.run_for(5s);
        return acks_[tokens_ - 1];
    }

    World::Node& keeper_ = start_small();
    World::Node& publisher_ = start({.has_disk = true, .retention_age = 1h});
};

TEST_F(SmallKeeper, AnEventThatItNeverStoredBlocksConfirmationsUntilItExpires) {
    publish(publisher_, {"first", std::string(60'000, 'x')});
    overflow();
    EXPECT_TRUE(confirm().starts_with("a keeper never stored the event at offset 1,"));
    restart(keeper_);
    restart(publisher_);
    EXPECT_TRUE(confirm().starts_with("a keeper never stored the event at offset 1,"));
    world_.run_for(2h);
    EXPECT_EQ(confirm(), "stored");
}

TEST_F(SmallKeeper, ALargerKeeperIsOneCopyOfWhatItHasSkipped) {
    publish(publisher_, {std::string(60'000, 'x')});
    overflow();
    start_keeper();
    EXPECT_EQ(confirm(1), "stored");
    EXPECT_TRUE(confirm(2).starts_with("a keeper never stored"));
}

TEST_F(SmallKeeper, ItsSuccessorNeedNotHaveWhatHadExpired) {
    overflow();
    retire(publisher_);
    World::Node& next = start({.has_disk = true, .keep = {"**"}, .retention_bytes = 20'000});
    ASSERT_FALSE(next.engine->store().logs().begin()->second.inventory.skipped.empty());
    retire(keeper_);
    world_.start(publisher_);
    world_.run_for(2s);
    EXPECT_EQ(confirm(), "stored");
}

TEST_F(SmallKeeper, EventsThatExpireBeforeTheirConfirmationFailAtOnce) {
    retire(keeper_);
    publish(publisher_, Lines(20, std::string(15'000, 'x')), "acme/a", 1);
    world_.start(keeper_);
    world_.run_for(5s);
    ASSERT_EQ(acks_.size(), 20U);
    EXPECT_TRUE(acks_[0].starts_with("the event has already expired on a keeper")) << acks_[0];
    EXPECT_EQ(acks_[19], "stored");
}

TEST_F(SmallKeeper, ARetryFailsIfItsEventWasPurgedThere) {
    for (const std::uint64_t token : {0U, 1U}) {
        ASSERT_TRUE(publisher_.engine->publish("acme/a", {{"event-id", "x"}}, {}, AckRequest{token, 1}));
        world_.settle(publisher_);
        world_.run_for(2min);
        ASSERT_TRUE(keeper_.engine->purge({"acme"}));
        world_.settle(keeper_);
        world_.run_for(2s);
    }
    EXPECT_EQ(acks_[0], "stored");
    EXPECT_TRUE(acks_[1].starts_with("the event has already expired")) << acks_[1];
}

class OwnEvents : public EngineTest {
protected:
    OwnEvents() {
        publish(hub_, {"one"});
        backup_ = hub_.disk.files;
        restart(hub_);
        publish(hub_, {"two"});
        world_.run_for(2s);
    }
    void restart_with(const decltype(MemoryDisk::files)& files) {
        world_.crash(hub_);
        hub_.disk.files = files;
        world_.start(hub_);
        world_.run_for(5s);
    }
    Lines read_from_hub() {
        other_.config.keep = {};
        restart(other_);
        retire(other_);
        Lines lines = read_all();
        std::ranges::sort(lines);
        return lines;
    }

    World::Node &hub_ = start_keeper(), &other_ = start_keeper();
    decltype(MemoryDisk::files) backup_;
};

TEST_F(OwnEvents, ComeBackAfterAWipe) {
    restart_with({});
    publish(hub_, {"three"}, "acme/a", 1);
    EXPECT_EQ(read_from_hub(), (Lines{"caught up", "one", "three", "two"}));
}

TEST_F(OwnEvents, AreConfirmedAgainOnceTheyAreBack) {
    restart(hub_);
    publish(hub_, {"x"});
    world_.run_for(2s);
    backup_ = hub_.disk.files;
    publish(hub_, {"three"});
    world_.run_for(2s);
    restart_with(backup_);
    world_.run_for(1min);
    EXPECT_EQ(hub_.engine->shortfall(), wire::Shortfall());
}

TEST_F(OwnEvents, BringTheirIdsBack) {
    const auto order = [&] {
        ASSERT_TRUE(
            hub_.engine->publish("acme/a", {{std::string(wire::kEventIdHeader), "7"}}, base::as_bytes("order"), {}));
        world_.settle(hub_);
        world_.run_for(2s);
    };
    order();
    restart_with({});
    order();
    restart(hub_);
    order();
    EXPECT_EQ(std::ranges::count(read_all(), "order"), 1);
}

TEST_F(OwnEvents, CountAsMissingUntilTheyAreBack) {
    world_.crash(other_);
    damage(hub_, "one");
    world_.run_for(2min);
    EXPECT_EQ(hub_.engine->shortfall().missing, 1U);
    world_.start(other_);
    world_.run_for(1min);
    EXPECT_EQ(hub_.engine->shortfall().missing, 0U);
}

TEST_F(OwnEvents, ComeBackAfterDamage) {
    damage(hub_, "one");
    world_.run_for(2min);
    EXPECT_EQ(read_from_hub(), (Lines{"caught up", "one", "two"}));
}

TEST_F(OwnEvents, ComeBackAfterTheLogHasGoneOnFromABackup) {
    retire(other_);
    restart_with(backup_);
    publish(hub_, {"three"}, "acme/a", 1);
    world_.start(other_);
    world_.run_for(5s);
    EXPECT_EQ(acks_[2], "stored");
    EXPECT_EQ(read_from_hub(), (Lines{"caught up", "one", "three", "two"}));
}

TEST_F(OwnEvents, EvictNoNewerOnesThatAWrongClockHasPutBeforeThem) {
    publish(hub_, Lines(10, std::string(15'000, 'x')));
    retire(other_);
    hub_.config.retention_bytes = 64'000;
    hub_.clock_ms = -3'600'000;
    restart_with({});
    publish(hub_, {"new"});
    other_.config.keep = {};
    world_.start(other_);
    world_.run_for(10s);
    EXPECT_EQ(std::ranges::count(read_all(), "new"), 1);
}

TEST_F(OwnEvents, EvictNoNewerOnesOfATopicThatNobodyKeeps) {
    publish(hub_, Lines(10, std::string(15'000, 'x')));
    retire(other_);
    hub_.config.retention_bytes = 64'000;
    hub_.clock_ms = -3'600'000;
    restart_with({});
    publish(hub_, {"new"}, "acme/b");
    other_.config.keep = {"acme/a"};
    world_.start(other_);
    world_.run_for(10s);
    EXPECT_EQ(std::ranges::count(read_all(), "new"), 1);
}

TEST_F(OwnEvents, ThatWerePurgedUnreadAreAGapAfterARestoreMarker) {
    World::Node& reader = start();
    const SubscriptionId id = subscribe(reader);
    read(reader, id);
    const wire::Cursor cursor = reader.engine->cursor(id);
    reader.engine->unsubscribe(id);
    publish(hub_, {"three", "four"});
    world_.run_for(2s);
    ASSERT_TRUE(other_.engine->purge({"acme"}));
    world_.settle(other_);
    retire(other_);
    hub_.clock_ms = -3'600'000;
    restart_with({});
    publish(hub_, Lines(5, "new"));
    world_.start(other_);
    world_.run_for(5s);
    EXPECT_EQ(std::ranges::count(read(reader, resume(reader, cursor)), "expired 2..4"), 1);
}

TEST_F(OwnEvents, AreNotSentBackIfNoneIsLost) {
    publish(hub_, Lines(200, "more"));
    world_.run_for(1min);
    EXPECT_EQ(hub_.engine->counters().bytes_received, 0U);
}

}  // namespace
}  // namespace grapevine::services::topics
