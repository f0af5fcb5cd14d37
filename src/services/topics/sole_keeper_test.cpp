// The only keeper of some events loses its files, or is told to keep less, after their publisher has gone for good.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

class SoleKeeper : public EngineTest {
protected:
    void wipe() {
        std::erase_if(keeper_.disk.files, [](const auto& file) { return file.first.find('/') != std::string::npos; });
    }
    void keep(wire::Patterns patterns) {
        keeper_.config.keep = std::move(patterns);
        restart(keeper_);
    }
    // As a job does that runs every night.
    Lines read_on() {
        const SubscriptionId id = resume(reader_, cursor_);
        const Lines lines = read(reader_, id);
        cursor_ = reader_.engine->cursor(id);
        reader_.engine->unsubscribe(id);
        return lines;
    }
    World::Node& replace(World::Node& old) {
        World::Node& next = start_keeper();
        old.config.keep = {};
        restart(old);
        retire(old);
        return next;
    }
    void purge(World::Node& node) {
        world_.run_for(2s);
        ASSERT_TRUE(node.engine->purge({"acme"}));
        world_.settle(node);
    }

    World::Node& keeper_ = start({.has_disk = true, .keep = {"**"}, .retention_age = 2h});
    World::Node &publisher_ = start(), &reader_ = start();
    wire::Cursor cursor_{"acme/**", {}, {}};
};

TEST_F(SoleKeeper, AWipeIsAGapAcrossRestartsUntilTheEventsWouldHaveExpired) {
    publish(publisher_, {"one"});
    retire(publisher_);
    world_.crash(keeper_);
    wipe();
    world_.start(keeper_);
    world_.run_for(2s);
    EXPECT_NE(troubles_of(keeper_).find("event files are missing"), std::string::npos);
    EXPECT_EQ(read_on(), (Lines{"missing 0..1", "caught up"}));
    EXPECT_EQ(read_on(), (Lines{"caught up"}));
    world_.run_for(70min);
    restart(keeper_);
    EXPECT_EQ(keeper_.engine->shortfall().missing, 1U);
    EXPECT_EQ(read_all(), (Lines{"missing 0..1", "caught up"}));
    world_.run_for(70min);
    EXPECT_EQ(keeper_.engine->shortfall().missing, 0U);
    EXPECT_EQ(read_all(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, AWipeWhileItRunsIsAGapUntilItIsPurged) {
    publish(publisher_, {"one"});
    world_.run_for(2s);
    EXPECT_EQ(read_on(), (Lines{"one", "caught up"}));
    publish(publisher_, {"two"});
    retire(publisher_);
    wipe();
    EXPECT_EQ(read_all(), (Lines{"missing 0..2", "caught up"}));
    world_.run_for(2min);
    restart(keeper_);
    EXPECT_EQ(read_on(), (Lines{"missing 1..2", "caught up"}));
    purge(keeper_);
    EXPECT_EQ(read_all(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, AWipeHealsWhenThePublisherReturns) {
    publish(publisher_, {"one"});
    retire(publisher_);
    wipe();
    restart(keeper_);
    EXPECT_EQ(read_on(), (Lines{"missing 0..1", "caught up"}));
    world_.start(publisher_);
    world_.run_for(2s);
    retire(publisher_);
    EXPECT_EQ(keeper_.engine->shortfall().missing, 0U);
    EXPECT_EQ(read_on(), (Lines{"one", "caught up"}));
}

TEST_F(SoleKeeper, ItServesWhatItNoLongerKeeps) {
    publish(publisher_, {"one"});
    retire(publisher_);
    for (const wire::Patterns& patterns : {wire::Patterns{"acme/b"}, {"other/**"}, {}, {}}) {
        keep(patterns);
        EXPECT_EQ(read(reader_, subscribe(reader_, "acme/a")), (Lines{"one", "caught up"}));
    }
    keeper_.disk.files.erase(std::string(kStateFile));
    restart(keeper_);
    retire(keeper_);
    EXPECT_EQ(read_on(), (Lines{"incomplete"})) << "it has the only copy";
    world_.start(keeper_);
    world_.run_for(10s);
    EXPECT_NE(troubles_of(keeper_).find("no keeper has taken over"), std::string::npos);
    start_keeper();
    world_.run_for(10s);
    EXPECT_EQ(troubles_of(keeper_), "");
    retire(keeper_);
    EXPECT_EQ(read_all(), (Lines{"one", "caught up"}));
}

TEST_F(SoleKeeper, AKeeperThatCannotStoreItsCopiesHasNotTakenOver) {
    publish(publisher_, {"one"});
    retire(publisher_);
    keep({});
    World::Node& next = world_.add({true, {"**"}});
    next.is_disk_full = true;
    world_.start(next);
    world_.run_for(10s);
    EXPECT_FALSE(keeper_.engine->holdings().sole.empty());
    next.is_disk_full = false;
    world_.run_for(10s);
    EXPECT_TRUE(keeper_.engine->holdings().sole.empty());
}

TEST_F(SoleKeeper, ItTakesOverItsOwnEventsWhenItsDiskHasRoomAgain) {
    World::Node& other = start_keeper();
    keeper_.is_disk_full = true;
    publish(keeper_, {"one"});
    world_.run_for(2s);
    other.config.keep = {};
    restart(other);
    world_.run_for(5min);
    EXPECT_FALSE(other.engine->holdings().sole.empty());
    keeper_.is_disk_full = false;
    world_.run_for(5s);
    EXPECT_TRUE(other.engine->holdings().sole.empty());
}

TEST_F(SoleKeeper, ASuccessorTakesItsWordBackAfterAPurge) {
    publish(publisher_, {"one"});
    retire(publisher_);
    World::Node& next = start_keeper();
    keep({});
    world_.run_for(5min);
    EXPECT_EQ(troubles_of(keeper_), "");
    purge(next);
    world_.run_for(2s);
    EXPECT_NE(troubles_of(keeper_), "");
}

TEST_F(SoleKeeper, ItTellsWhatAPublisherHasLostAtItsEnd) {
    retire(keeper_);
    publish(publisher_, {"one"});
    publisher_.disk.files.erase(path_with(publisher_, "one"));
    restart(publisher_);
    world_.start(keeper_);
    world_.run_for(2s);
    retire(publisher_);
    EXPECT_EQ(read_on(), (Lines{"missing 0..1", "caught up"}));
}

TEST_F(SoleKeeper, ASmallerKeeperHasNotTakenOverItsOwnEvents) {
    publish(keeper_, Lines(8, std::string(5000, 'x')));
    keep({});
    EXPECT_NE(troubles_of(keeper_), "") << "at once";
    start({.has_disk = true, .keep = {"**"}, .retention_bytes = 20'000});
    world_.run_for(10s);
    EXPECT_NE(troubles_of(keeper_), "");
    start_keeper();
    EXPECT_EQ(troubles_of(keeper_), "");
}

TEST_F(SoleKeeper, ItsSuccessorGetsWhatThePublisherMayNoLongerPublish) {
    publish(publisher_, {"one"});
    publish(publisher_, {"two"}, "acme/b");
    publish(publisher_, {"three"});
    retire(keeper_);
    publisher_.ticket = "acme/a";
    restart(publisher_);
    start_keeper();
    world_.run_for(5s);
    keeper_.config.keep = {};
    world_.start(keeper_);
    retire(keeper_);
    retire(publisher_);
    EXPECT_EQ(read_on(), (Lines{"one", "two", "three", "caught up"}));
}

TEST_F(SoleKeeper, AFirstEventThatIsTooLargeIsAGap) {
    keeper_.config.retention_bytes = 100'000;
    restart(keeper_);
    publish(publisher_, {std::string(100'000, 'x'), "two"});
    retire(publisher_);
    EXPECT_EQ(read_all(), (Lines{"missing 0..1", "two", "caught up"}));
}

TEST_F(SoleKeeper, AWipeRightAfterACrashIsAGapUpToTheLastEvent) {
    publish(publisher_, {"one"});
    world_.run_for(2s);
    EXPECT_EQ(read_on(), (Lines{"one", "caught up"}));
    publish(publisher_, {"two", "three"});
    retire(publisher_);
    wipe();
    restart(keeper_);
    EXPECT_EQ(read_on(), (Lines{"missing 1..3", "caught up"}));
}

TEST_F(SoleKeeper, TheJournalStaysSmallAndLosesNothingAtASave) {
    publish(publisher_, Lines(6000, "x"));
    retire(publisher_);
    EXPECT_LE(keeper_.disk.files.at(std::string(kJournalFile)).size(), kJournalBytesMax);
    wipe();
    restart(keeper_);
    EXPECT_EQ(keeper_.engine->shortfall().missing, 6000U);
}

TEST_F(SoleKeeper, ItsSuccessorsTellWhatItHasLost) {
    publish(publisher_, {"one"});
    retire(publisher_);
    wipe();
    restart(keeper_);
    World::Node& second = replace(keeper_);
    keeper_.disk.files.clear();
    world_.start(keeper_);  // As a plain member.
    restart(second);
    EXPECT_EQ(read_on(), (Lines{"missing 0..1", "caught up"}));
    EXPECT_EQ(read_on(), (Lines{"caught up"}));
    EXPECT_EQ(read(reader_, subscribe(reader_, "acme/**", wire::ReadStart::ago(0))), (Lines{"caught up"}));
    World::Node& third = replace(second);
    EXPECT_EQ(read_all(), (Lines{"missing 0..1", "caught up"}));
    purge(third);
    EXPECT_EQ(read_all(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, ItsSuccessorTellsACursorWhatHasExpired) {
    EXPECT_EQ(read_on(), (Lines{"caught up"}));
    publish(publisher_, {"one"});
    retire(publisher_);
    purge(keeper_);
    replace(keeper_);
    EXPECT_EQ(read_on(), (Lines{"expired 0..1", "caught up"}));
    EXPECT_EQ(read_all(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, AGapThatItInventsHidesNoEventFromItsSuccessor) {
    publish(publisher_, {"one"});
    keeper_.lie = [](wire::LogFrame& frame) {
        if (auto* listed = std::get_if<wire::LogListed>(&frame)) listed->lost = {{{}, {listed->end.epoch + 1, 99}}};
    };
    world_.run_for(2s);
    replace(keeper_);
    publish(publisher_, {"two"});
    retire(publisher_);
    EXPECT_EQ(read_all(), (Lines{"one", "two", "caught up"}));
}

TEST_F(SoleKeeper, AnEventLargerThanItsRetentionEvictsNothing) {
    keeper_.config.retention_bytes = 100'000;
    restart(keeper_);
    publish(publisher_, {"one", std::string(100'000, 'x'), "three"}, "acme/a", 1);
    retire(publisher_);
    EXPECT_EQ(acks_.size(), 1U);
    EXPECT_NE(troubles_of(keeper_).find("raise --retention-size"), std::string::npos);
    EXPECT_EQ(read_on(), (Lines{"one", "missing 1..2", "three", "caught up"}));
    keeper_.config.retention_bytes = 200'000;
    restart(keeper_);
    world_.start(publisher_);
    retire(publisher_);
    EXPECT_EQ(read_on(), (Lines{std::string(16, 'x'), "caught up"}));
}

TEST_F(SoleKeeper, ItServesWhatItNoLongerKeepsOfALogThatGoesOn) {
    publish(publisher_, {"old"});
    purge(publisher_);
    keep({"acme/b"});
    publish(publisher_, {"new"});
    EXPECT_EQ(read(reader_, subscribe(reader_, "acme/a")), (Lines{"old", "new", "caught up"}));
}

TEST_F(SoleKeeper, AWideReaderLearnsThatANarrowKeeperHasMore) {
    keep({"acme/a"});
    publish(publisher_, {"one"}, "acme/b");
    publish(publisher_, {"two"});
    purge(publisher_);
    EXPECT_EQ(read_all(), (Lines{"complaint", "missing 0..2", "caught up"}));
    retire(publisher_);
    purge(keeper_);
    EXPECT_EQ(read_all(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, ItKnowsWhatItKeptAfterAStartWithoutItsDiskOrItsState) {
    publish(publisher_, {"old"});
    world_.run_for(2s);
    keep({"acme/b"});
    publish(publisher_, {"new"}, "acme/b");
    retire(publisher_);
    auto disk = keeper_.disk.files;
    wipe();
    restart(keeper_);
    EXPECT_EQ(read(reader_, subscribe(reader_, "acme/a", wire::ReadStart::ago(600'000))),
              (Lines{"missing 0..2", "caught up"}));
    EXPECT_EQ(read(reader_, subscribe(reader_, "acme/b", wire::ReadStart::ago(0))), (Lines{"caught up"}));
    keeper_.disk.files.merge(disk);
    for (int round = 0; round < 2; ++round) {
        restart(keeper_);
        EXPECT_EQ(read(reader_, subscribe(reader_, "acme/a")), (Lines{"old", "caught up"}));
        keeper_.disk.files.erase(std::string(kStateFile));
    }
}

TEST_F(SoleKeeper, OtherPatternsDeleteNoPartOfABatch) {
    keep({"acme/a"});
    for (const std::string_view topic : {"acme/a", "acme/b"})
        ASSERT_TRUE(publisher_.engine->publish(topic, {}, base::as_bytes(topic), {}));
    world_.settle(publisher_);
    world_.run_for(2s);
    keep({"acme/b"});
    retire(publisher_);
    for (const std::string topic : {"acme/a", "acme/b"}) {
        keep({topic});
        EXPECT_EQ(read(reader_, subscribe(reader_, topic)), (Lines{topic, "caught up"}));
    }
}

TEST_F(SoleKeeper, ItMissesTheFileOfABranchThatARestoreCutOff) {
    publish(publisher_, {"first"});
    const auto backup = publisher_.disk.files;
    restart(publisher_);
    publish(publisher_, {"cut off"});
    retire(publisher_);
    publisher_.disk.files = backup;
    world_.start(publisher_);
    world_.run_for(2s);
    publish(publisher_, {"last"});
    world_.run_for(2s);
    keeper_.disk.files.erase(path_with(keeper_, "cut off"));
    restart(keeper_);
    EXPECT_EQ(keeper_.engine->shortfall().missing, 1U);
    EXPECT_EQ(read_on(), (Lines{"first", "last", "missing 1..2", "caught up"}));
    EXPECT_EQ(read_on(), (Lines{"caught up"}));
}

TEST_F(SoleKeeper, WhatItHasPurgedStaysAGapForACursor) {
    EXPECT_EQ(read_on(), (Lines{"caught up"}));
    publish(publisher_, {"unread"});
    retire(publisher_);
    auto backup = keeper_.disk.files;
    purge(keeper_);
    world_.run_for(1s);
    keeper_.disk.files.merge(backup);
    keep({});
    EXPECT_TRUE(path_with(keeper_, "unread").starts_with(kSetAsideFolder));
    wipe();
    restart(keeper_);
    EXPECT_EQ(read_on(), (Lines{"expired 0..1", "caught up"}));
}

TEST_F(SoleKeeper, AReaderFromATimeGetsWhatThePublisherHasLetExpire) {
    cursor_.start = wire::ReadStart::at_time(publisher_.unix_ms());
    publish(publisher_, {"one"});
    purge(publisher_);
    retire(keeper_);
    EXPECT_EQ(read_on(), (Lines{"incomplete"}));
    world_.start(keeper_);
    world_.run_for(2s);
    EXPECT_EQ(read_on(), (Lines{"one", "caught up"}));
}

TEST_F(SoleKeeper, APurgeMakesRoomOnAFullDisk) {
    publish(publisher_, {"one"});
    world_.run_for(2s);
    keeper_.is_disk_full = true;
    publish(publisher_, {"two"});
    purge(keeper_);
    EXPECT_EQ(keeper_.engine->counters().segments_expired, 1U);
}

}  // namespace
}  // namespace grapevine::services::topics
