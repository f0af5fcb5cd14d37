// Last events at a keeper whose patterns have changed, or that has missed the end of a log.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

// The hub retains "a1" and "b1", which have expired everywhere.
class RetainedEvents : public EngineTest {
protected:
    RetainedEvents() {
        publish(publisher_, {"a1"}, "acme/a");
        publish(publisher_, {"b1"}, "acme/b");
        world_.run_for(6h);
    }
    void keep(const wire::Patterns& patterns) {
        hub_.config.keep = hub_.config.keep_last = patterns;
        restart(hub_);
    }
    Lines last_events(std::string pattern) {
        World::Node& reader = start();
        return read(reader, resume(reader, wire::Cursor::from_last(std::move(pattern))), 20s);
    }

    World::Node& hub_ = start({.has_disk = true, .keep = {"acme/**"}, .retention_age = 4h, .keep_last = {"acme/**"}});
    World::Node& publisher_ = start({.has_disk = true, .retention_age = 1h});
};

TEST_F(RetainedEvents, ComeWithAGapOnceANarrowedKeeperMayHaveLeftOutANewerOne) {
    keep({"acme/b"});
    EXPECT_EQ(last_events("acme/a"), (Lines{"complaint", "a1", "caught up"}));
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    for (int round = 0; round < 3; ++round, restart(hub_)) {
        world_.run_for(3h);
        EXPECT_EQ(last_events("acme/a"), (Lines{"complaint", "missing 0..4", "a1", "caught up"}));
        EXPECT_EQ(last_events("acme/b"), (Lines{"b2", "caught up"}));
    }
    keep({"acme/**"});
    retire(publisher_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 0..4", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapIfTheNarrowedKeeperHasLeftOutNothing) {
    keep({"acme/b"});
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/a"), (Lines{"complaint", "a1", "caught up"}));
    keep({"acme/**"});
    EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithAGapAlsoIfTheStateFileWasNotSavedSince) {
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    world_.run_for(2h);
    const auto before = hub_.disk.files;
    keep({"acme/**"});
    world_.run_for(6h);
    world_.crash(hub_);
    const auto is_state = [](const auto& file) { return file.first.starts_with(kStateFile); };
    std::erase_if(hub_.disk.files, is_state);
    std::ranges::copy_if(before, std::inserter(hub_.disk.files, hub_.disk.files.end()), is_state);
    restart(hub_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 0..3", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithAGapIfWhatWasLeftOutExpiresAfterTheWidening) {
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(2h);
    keep({"acme/**"});
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapIfTheWidenedKeeperFetchesWhatItLeftOut) {
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(1min);
    keep({"acme/**"});
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a2", "b2", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapIfTheNarrowedKeeperStillKeepsThemAll) {
    keep({"acme/a", "acme/b"});
    publish(publisher_, {"x1"}, "acme/x");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/**"), (Lines{"complaint", "a1", "b2", "caught up"}));
    keep({"acme/**"});
    EXPECT_EQ(last_events("acme/**"), (Lines{"a1", "b2", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithAGapIfKeepersAreSplitByTopicButNotIfTheyKeepTheSame) {
    const auto narrow = [](const std::string& topic) {
        return Config{.has_disk = true, .keep = {topic}, .retention_age = 1h, .keep_last = {topic}};
    };
    start(narrow("other/a")), start(narrow("other/a"));
    publish(publisher_, {"a1"}, "other/a");
    world_.run_for(2h);
    EXPECT_EQ(last_events("other/**"), (Lines{"complaint", "a1", "caught up"}));
    start(narrow("other/b"));
    publish(publisher_, {"b1"}, "other/b");
    world_.run_for(2h);
    const Lines lines = last_events("other/**");
    EXPECT_EQ(std::ranges::count(lines, "missing 0..2"), 1);
    EXPECT_EQ(std::ranges::count(lines, "complaint"), 1);
    EXPECT_EQ(last_events("other/b"), (Lines{"b1", "caught up"}));
}

TEST_F(RetainedEvents, AreSaidToBeAbsentIfOnlyANarrowKeeperIsThere) {
    start({.has_disk = true, .keep = {"acme/a"}, .retention_age = 1h, .keep_last = {"acme/a"}});
    world_.run_for(1min);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a1", "b1", "caught up"}));
    retire(hub_);
    EXPECT_EQ(last_events("acme/**"), (Lines{"complaint", "incomplete"}));
    EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "incomplete"}));
}

TEST_F(RetainedEvents, AreSaidToBeAbsentAlsoIfTheNarrowKeeperRetainsNothingOfTheirPublisher) {
    start({.has_disk = true, .keep = {"acme/c"}, .retention_age = 1h, .keep_last = {"acme/c"}});
    world_.run_for(1min);
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a1", "b2", "caught up"}));
    retire(hub_);
    for (const bool is_publisher_there : {true, false}) {
        if (!is_publisher_there) retire(publisher_);
        EXPECT_EQ(last_events("acme/**"), (Lines{"complaint", "incomplete"}));
        EXPECT_EQ(last_events("acme/c"), Lines{"incomplete"});
    }
}

TEST_F(RetainedEvents, ComeWithoutAGapFromANewKeeperThatHasOnlyThem) {
    hub_.config.keep_last = {"acme/a"};
    restart(hub_);
    publish(publisher_, {"x1"}, "acme/x");
    world_.run_for(6h);
    start(hub_.config);
    for (const bool is_publisher_there : {true, false}) {
        is_publisher_there ? world_.run_for(1min) : retire(publisher_);
        for (int reader = 0; reader < 8; ++reader)
            EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "caught up"}));
    }
}

TEST_F(RetainedEvents, ComeWithoutAGapOnceTheirDiskIsMountedAgain) {
    world_.crash(hub_);
    const auto all = hub_.disk.files;
    const auto is_of_log = [](const auto& file) { return file.first.starts_with("acme/"); };
    std::erase_if(hub_.disk.files, is_of_log);
    restart(hub_);
    EXPECT_EQ(last_events("acme/**").front(), "missing 0..2");
    world_.crash(hub_);
    std::erase_if(hub_.disk.files, is_of_log);
    std::ranges::copy_if(all, std::inserter(hub_.disk.files, hub_.disk.files.end()), is_of_log);
    restart(hub_);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a1", "b1", "caught up"}));
}

TEST_F(RetainedEvents, AreAtRiskAtAFormerKeeperWithoutASuccessor) {
    keep({});
    world_.run_for(2min);
    EXPECT_NE(troubles_of(hub_).find("no keeper has taken over"), std::string::npos);
    start({.has_disk = true, .keep = {"acme/**"}, .keep_last = {"acme/**"}});
    world_.run_for(2min);
    EXPECT_EQ(troubles_of(hub_).find("no keeper has taken over"), std::string::npos);
}

TEST_F(RetainedEvents, ComeWithAGapFromARestoredKeeperThatHasMetTheirPublisher) {
    const auto backup = hub_.disk.files;
    publish(publisher_, {"a2"}, "acme/a");
    world_.run_for(2h);
    world_.crash(hub_);
    hub_.disk.files = backup;
    world_.start(hub_);
    world_.run_for(1min);
    EXPECT_NE(troubles_of(hub_).find("may lack their last event"), std::string::npos);
    retire(publisher_);
    restart(hub_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "caught up"}));
    world_.start(publisher_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapOnceAnotherKeeperHasMadeUpForARestoreOrANarrowing) {
    World::Node& other = start(hub_.config);
    world_.run_for(1min);
    const auto backup = hub_.disk.files;
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(6h);
    hub_.config = other.config;
    for (const bool is_restored : {false, true}) {
        retire(other), world_.crash(hub_);
        if (is_restored) hub_.disk.files = backup;
        world_.start(hub_);
        world_.run_for(is_restored ? 1min : 20min);
        EXPECT_NE(troubles_of(hub_).find("may lack their last event"), std::string::npos);
        world_.start(other);
        world_.run_for(1min);
        EXPECT_EQ(troubles_of(hub_), "");
        retire(other), restart(hub_);
        EXPECT_EQ(last_events("acme/**"), (Lines{"a2", "b2", "incomplete"}));
        world_.start(other);
    }
    publish(publisher_, {"b3"}, "acme/b");
    world_.run_for(6h);
    retire(other);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a2", "b3", "incomplete"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapFromANewNarrowKeeperWhileTheirPublisherIsIdle) {
    start({.has_disk = true, .keep = {"acme/a"}, .keep_last = {"acme/a"}});
    world_.run_for(1min);
    for (int reader = 0; reader < 8; ++reader)
        EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "caught up"}));
    retire(hub_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "incomplete"}));
}

TEST_F(RetainedEvents, ComeWithAGapFromANewKeeperThatHasMissedWhatFollowedThem) {
    retire(publisher_);
    World::Node& next = start(hub_.config);
    world_.run_for(1min);
    retire(hub_), retire(next);
    world_.start(publisher_);
    world_.run_for(1min);
    publish(publisher_, {"a2"}, "acme/a");
    ASSERT_TRUE(publisher_.engine->purge({"acme"}));
    publish(publisher_, {"b2"}, "acme/b");
    world_.start(next);
    for (int round = 0; round < 2; ++round) {
        world_.run_for(3h);
        EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "incomplete"}));
    }
}

TEST_F(RetainedEvents, AreNotMadeGoodByACopyOfTheirDamagedFile) {
    damage(hub_, "acme/b");
    start({.has_disk = true, .keep = {"acme/**"}, .keep_last = {"acme/**"}});
    world_.run_for(1h);
    for (int round = 0; round < 2; ++round, world_.crash(hub_))
        EXPECT_EQ(last_events("acme/**").front(), "missing 0..2");
}

TEST_F(RetainedEvents, IncludeTheBeginningOfASegmentWhoseEndWasRepaired) {
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"the end"}, "acme/b");
    world_.run_for(2s);
    restart(hub_);
    damage(hub_, "the end");
    read_all();
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a2", "the end", "caught up"}));
}

TEST_F(RetainedEvents, OrTheirSuccessorsComeBeforeAReaderHasCaughtUp) {
    World::Node& reader = start();
    for (auto delay = 0ms; delay < 200ms; delay += 2ms) {
        const SubscriptionId id = resume(reader, wire::Cursor::from_last("acme/a"));
        world_.run_for(delay);
        publish(publisher_, {"a2"}, "acme/a");
        EXPECT_NE(read(reader, id).front(), "caught up") << delay.count();
        reader.engine->unsubscribe(id);
    }
}

TEST_F(RetainedEvents, ComeWithOneGapFromARestoredKeeperThatHasMetANarrowOne) {
    const auto backup = hub_.disk.files;
    start({.has_disk = true, .keep = {"acme/b"}, .retention_age = 1h, .keep_last = {"acme/b"}});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(2h);
    retire(publisher_), world_.crash(hub_);
    hub_.disk.files = backup;
    for (World::Node* node : {&hub_, &publisher_}) {
        world_.start(*node);
        world_.run_for(1min);
        EXPECT_EQ(last_events("acme/**"), (Lines{"missing 2..4", "a1", "b2", "caught up"}));
    }
}

TEST_F(RetainedEvents, DoNotComeFromAFormerKeeperWhileThePublisherHasTheirSuccessors) {
    start({.has_disk = true, .keep = {"acme/**"}, .retention_age = 1min, .keep_last = {"acme/**"}});
    world_.run_for(1min);
    keep({});
    publish(publisher_, {"a2"}, "acme/a");
    world_.run_for(5min);
    for (int reader = 0; reader < 8; ++reader)
        EXPECT_EQ(last_events("acme/a"), (Lines{"a2", "caught up"}));
}

TEST_F(RetainedEvents, AreAHealthIssueForAsLongAsAllReadersGetAGap) {
    damage(hub_, "acme/b");
    EXPECT_EQ(last_events("acme/**").front(), "missing 0..2");
    world_.crash(hub_);
    hub_.troubles.clear();
    world_.start(hub_);
    world_.run_for(1s);
    EXPECT_NE(troubles_of(hub_).find("may lack their last event"), std::string::npos);
    world_.run_for(kRetainedLossRecentFor - 1h);
    EXPECT_NE(troubles_of(hub_).find("may lack their last event"), std::string::npos);
    world_.run_for(2h);
    EXPECT_EQ(troubles_of(hub_), "");
}

}  // namespace
}  // namespace grapevine::services::topics
