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

TEST_F(SmallKeeper, TheHandOverCountsWhatExpiredBeforeItsConfirmation) {
    for (int i = 0; i < 6; ++i)
        publish(publisher_, {std::string(15'000, 'x')}), world_.run_for(1s);
    EXPECT_EQ(publisher_.engine->hand_over().expired_unconfirmed(), 0U);
    retire(keeper_);
    overflow();
    world_.start(keeper_);
    world_.run_for(5s);
    EXPECT_EQ(publisher_.engine->hand_over().expired_unconfirmed(), 3U);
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

TEST_F(SmallKeeper, EachStartOfAPublisherCostsABlockAndItKeepsOnlySoManyFiles) {
    for (std::size_t i = 0; i < kOwnSegmentsMax + 10; ++i) {
        publish(publisher_, {"x"});
        world_.run_for(500ms);
        world_.crash(publisher_);
        world_.start(publisher_);
        world_.run_for(2s);
    }
    const auto files = [](World::Node& node) { return node.engine->store().logs().begin()->second.segments.size(); };
    EXPECT_EQ(files(publisher_), kOwnSegmentsMax);
    EXPECT_EQ(files(keeper_), 50'000 / kSegmentBytesMin);
    keeper_.config.keep = {"acme/a"};
    restart(keeper_);
    restart(publisher_);
    publish(publisher_, {"not kept"}, "acme/b");
    for (std::size_t i = 0; i < kOwnSegmentsMax + 10; ++i)
        publish(publisher_, {"x"}), restart(publisher_);
    EXPECT_GT(files(publisher_), kOwnSegmentsMax + 10);
}

// The keeper has left out the events of other topics than acme/a.
class LateGrant : public EngineTest {
protected:
    void deny(std::size_t topics) {
        publish(publisher_, {"first"});
        retire(keeper_);
        open_ = {"acme/b/0", {hand_over().end_of("acme/a"), wire::kBeyondAll}};
        for (std::size_t i = 0; i < topics; ++i)
            publish(publisher_, {"denied"}, "acme/b/" + std::to_string(i));
        grant("acme/a");
        world_.start(keeper_);
        world_.run_for(20s);
    }
    void grant(std::string pattern) {
        publisher_.ticket = std::move(pattern);
        restart(publisher_);
        world_.run_for(10s);
    }
    const HandOver& hand_over() { return publisher_.engine->hand_over(); }

    World::Node& keeper_ = start({.has_disk = true, .keep = {"**"}, .retention_age = 10min});
    World::Node& publisher_ = start();
    UnconfirmedTopic open_;
};

TEST_F(LateGrant, ThePublisherSaysSoUntilTheKeeperHasFetchedThem) {
    deny(1);
    grant("acme/a");
    EXPECT_NE(troubles_of(publisher_).find("left out events of acme/b/0"), std::string::npos);
    EXPECT_TRUE(!hand_over().is_copied(open_) && hand_over().review(open_));
    grant("**");
    EXPECT_EQ(troubles_of(publisher_), "");
    EXPECT_TRUE(hand_over().is_copied(open_) && hand_over().review(open_));
}

TEST_F(LateGrant, AfterTheKeepersRetentionTheyAreNotCalledCopied) {
    deny(1);
    world_.run_for(20min);
    grant("**");
    EXPECT_FALSE(hand_over().review(open_));
    EXPECT_TRUE(hand_over().review(open_)) << "it is told once";
}

TEST_F(LateGrant, NorAreTheyIfThePublisherLosesTheirFile) {
    deny(1);
    publisher_.disk.files.erase(path_with(publisher_, "denied"));
    grant("**");
    EXPECT_FALSE(hand_over().review(open_));
}

TEST_F(LateGrant, ManyTopicsBlockNoOthersAndAreFetchedToo) {
    deny(wire::kPatternsMax + 1);
    const UnconfirmedTopic later{"acme/a", {hand_over().end_of("acme/a"), wire::kBeyondAll}};
    publish(publisher_, {"later"});
    world_.run_for(2s);
    EXPECT_TRUE(hand_over().is_copied(later) && !hand_over().is_copied(open_));
    grant("acme/b/**");
    retire(publisher_);
    EXPECT_EQ(std::ranges::count(read_all(), "denied"), wire::kPatternsMax + 1);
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
