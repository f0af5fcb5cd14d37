// What was acknowledged is kept: whatever the clocks say, whatever happens to files, and whoever lies.

#include "services/topics/engine_testing.hpp"
#include "services/topics/jobs_testing.hpp"

namespace grapevine::services::topics {
namespace {

using Clocks = EngineTest;
using Healing = EngineTest;
using Retention = EngineTest;
using Retries = EngineTest;
using Liars = EngineTest;

constexpr std::int64_t kYearMs = 365 * 86'400'000LL;

TEST_F(Clocks, ASubscriberFromNowGetsWhatAnOfflineSensorPublishedWithAnyClock) {
    for (const std::int64_t error_ms : {-20 * kYearMs, std::int64_t{-3'600'000}, 20 * kYearMs}) {
        const std::string tenant = "t" + std::to_string(world_.size());
        World::Node &sensor = start(), &reader = start();
        publish(sensor, {"old"}, tenant + "/a");
        world_.run_for(1min);
        const SubscriptionId id = subscribe(reader, tenant + "/**", wire::ReadStart::ago(0));
        world_.set_cut(sensor.index, reader.index, true);
        sensor.clock_ms = error_ms;
        publish(sensor, {"offline"}, tenant + "/a");
        sensor.clock_ms = 0;
        restart(sensor);
        world_.set_cut(sensor.index, reader.index, false);
        EXPECT_EQ(std::ranges::count(read(reader, id, 30s), "offline"), 1) << error_ms;
    }
}

TEST_F(Clocks, OnlyRunningTimeLetsEventsExpire) {
    World::Node& node = start({.has_disk = true, .retention_age = 10h});
    node.clock_ms = -kYearMs;
    publish(node, {"1"});
    node.clock_ms = kYearMs;
    world_.run_for(6h);
    restart(node);
    world_.run_for(3h);
    EXPECT_EQ(read_all(), (Lines{"1", "caught up"}));
    world_.run_for(2h + 1min);
    EXPECT_EQ(read_all(), Lines{"caught up"}) << "the time before the crash counts, but for an hour at most";
}

TEST_F(Clocks, FilesFromAnotherKeeperDoNotSeemOld) {
    World::Node &publisher = start(), &first = start_keeper();
    publish(publisher, {"1"}, "acme/a", 1);
    retire(publisher);
    restart(first);
    world_.crash(first);
    for (int i = 0; i < 4; ++i) {
        World::Node& second = start_keeper();
        world_.crash(second);
        for (const auto& [path, bytes] : first.disk.files)
            second.disk.files.try_emplace(path, bytes);
        world_.start(second);
        world_.run_for(1min);
        EXPECT_EQ(read(second, subscribe(second)).front(), "1");
        retire(second);
    }
}

TEST_F(Clocks, FilesFromAnotherKeeperAgeFromWhenTheyWereFound) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"1", "2"}, "acme/a", 1);
    retire(publisher);
    const auto between = wire::ReadStart::at_time(keeper.unix_ms());
    world_.start(publisher);
    world_.run_for(2s);
    publish(publisher, {"3"}, "acme/a", 1);
    retire(publisher);
    world_.crash(keeper);
    std::erase_if(keeper.disk.files, [](const auto& file) { return file.first.starts_with(kStateFile); });
    world_.start(keeper);
    world_.run_for(2h);
    for (int starts = 0; starts < 2; ++starts, restart(keeper)) {
        EXPECT_EQ(read(keeper, subscribe(keeper, "acme/**", between)), (Lines{"3", "caught up"}));
        EXPECT_EQ(read(keeper, subscribe(keeper, "acme/**", wire::ReadStart::ago(600'000))), Lines{"caught up"});
    }
}

// The new epochs lie among those that the cursor and the keeper's tombstone no longer tell apart.
TEST_F(Clocks, AnOldBackupWithItsOldClockLosesNothing) {
    World::Node &publisher = start(), &reader = start();
    World::Node& keeper = start({.has_disk = true, .keep = {"**"}, .retention_age = 1h});
    const SubscriptionId id = subscribe(reader);
    publish(publisher, {"backed up"});
    const MemoryDisk backup = publisher.disk;
    for (std::size_t boot = 0; boot < 2 * wire::kCursorRunsMax; ++boot) {
        restart(publisher);
        publish(publisher, {"later"});
        read(reader, id, 100ms);
    }
    world_.run_for(2h);
    for (const World::Node* other : {&keeper, &reader})
        world_.set_cut(publisher.index, other->index, true);
    world_.crash(publisher);
    publisher.disk = backup;
    publisher.clock_ms = -kYearMs;
    world_.start(publisher);
    world_.run_for(2s);
    publish(publisher, {"restored"}, "acme/a", 1);
    for (const World::Node* other : {&keeper, &reader})
        world_.set_cut(publisher.index, other->index, false);
    EXPECT_EQ(std::ranges::count(read(reader, id, 2min), "restored"), 1);
    EXPECT_EQ(acks_[tokens_ - 1], "stored");
    retire(publisher);
    EXPECT_EQ(std::ranges::count(read_all(), "restored"), 1);
}

TEST_F(Healing, AKeeperFindsDamageByItselfAndFetchesFromAnother) {
    World::Node &publisher = start(), &keeper = start_keeper(), &other = start_keeper();
    for (const char* word : {"flipped", "deleted", "shortened", "whole"}) {
        publish(publisher, {"a", word, "z"});
        restart(publisher);
    }
    retire(publisher);
    damage(keeper, "flipped");
    keeper.disk.files.erase(path_with(keeper, "deleted"));
    file_with(keeper, "shortened").resize(200);
    world_.run_for(2 * kCheckPauseMin);
    EXPECT_NE(troubles_of(keeper).find("damaged"), std::string::npos);
    retire(other);
    restart(keeper);
    EXPECT_EQ(read(keeper, subscribe(keeper)).size(), 13U);
    EXPECT_EQ(keeper.engine->counters().gaps, 0U);
    EXPECT_EQ(keeper.engine->shortfall(), wire::Shortfall());
}

TEST_F(Healing, AHoleIsSaidUntilAHolderOfItAppears) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"first", "second", "third"});
    retire(publisher);
    damage(keeper, "second");
    restart(keeper);
    world_.run_for(10s);
    EXPECT_EQ(keeper.engine->shortfall().missing, 1U);
    EXPECT_NE(troubles_of(keeper).find("lacks 1 events"), std::string::npos) << troubles_of(keeper);
    const SubscriptionId id = subscribe(keeper);
    EXPECT_EQ(read(keeper, id), (Lines{"first", "missing 1..2", "third", "caught up"}));
    world_.start(publisher);
    EXPECT_EQ(read(keeper, id, 10s).front(), "second");
    world_.run_for(kIncidentShownFor);
    EXPECT_EQ(troubles_of(keeper), "");
}

TEST_F(Healing, AWiderPatternFetchesThePastBeforeItConfirms) {
    World::Node &publisher = start(), &keeper = start_keeper("acme/b");
    publish(publisher, {"before"}, "acme/a", 1);
    publish(publisher, {"b"}, "acme/b");
    world_.run_for(2s);
    restart(keeper);
    keeper.config.keep = {"acme/**"};
    restart(keeper);
    publish(publisher, {"after"}, "acme/a", 1);
    retire(publisher);
    EXPECT_EQ(acks_, (decltype(acks_){{0, "stored"}, {1, "stored"}, {2, "stored"}}));
    EXPECT_EQ(read_all(), (Lines{"before", "b", "after", "caught up"}));
}

TEST_F(Healing, ACopyCoversWhatWasDeletedUnderARunningKeeper) {
    for (const bool is_sealed : {false, true}) {
        const std::string topic = is_sealed ? "sealed/a" : "open/a";
        World::Node &publisher = start(), &keeper = start_keeper(topic);
        publish(publisher, {"1"}, topic, 1);
        restart(publisher);
        publish(publisher, {"2"}, topic, 1);
        world_.run_for(1s);
        if (is_sealed) restart(publisher);
        keeper.disk.files.clear();
        publish(publisher, {"3"}, topic, 1);
        ASSERT_TRUE(world_.run_until([&] { return acks_.contains(tokens_ - 1); }, 10s));
        world_.crash(publisher);
        world_.run_for(4s);
        EXPECT_EQ(read(keeper, subscribe(keeper, topic)), (Lines{"1", "2", "3", "caught up"}));
    }
}

TEST_F(Healing, ABadFileStopsNoOtherLogAndIsNeverDeleted) {
    World::Node& node = start({.has_disk = true, .retention_age = 1h});
    publish(node, {"unreadable"}, "one/a");
    publish(node, {"flipped", "fine"}, "two/a");
    damage(node, "flipped");
    node.disk.files["two/notes.txt"] = {1};
    node.unreadable = "one/";
    restart(node);
    EXPECT_NE(troubles_of(node).find("Input/output error"), std::string::npos);
    EXPECT_EQ(read(node, subscribe(node, "two/a")), (Lines{"missing 0..1", "fine", "caught up"}));
    node.unreadable.clear();
    world_.run_for(1min);
    EXPECT_EQ(read(node, subscribe(node, "one/a")), (Lines{"unreadable", "caught up"}));
    world_.run_for(2h);
    EXPECT_TRUE(path_with(node, "fine").starts_with(kSetAsideFolder));
    EXPECT_TRUE(node.disk.files.contains("two/notes.txt"));
}

TEST_F(Retention, TakesTheOldestOfAllLogs) {
    start({.has_disk = true, .keep = {"**"}, .retention_bytes = 256U << 10U});
    for (int job = 0; job < 20; ++job) {
        World::Node& node = start();
        publish(node, Lines(12, "old" + std::string(1000, 'x')));
        retire(node);
    }
    World::Node& node = start();
    publish(node, Lines(100, "new" + std::string(1000, 'x')));
    retire(node);
    EXPECT_EQ(std::ranges::count(read_all(), "new" + std::string(13, 'x')), 100);
}

TEST_F(Retention, APublisherHoldsWhatAKeeperWaitsForAndSaysSo) {
    World::Node& keeper = start_keeper();
    World::Node& publisher = start({.has_disk = true, .retention_bytes = 64U << 10U, .retention_age = 1h});
    retire(keeper);
    publish(publisher, {"1"});
    restart(publisher);
    world_.run_for(3h);
    EXPECT_EQ(publisher.engine->shortfall().uncopied, 1U);
    EXPECT_GE(publisher.engine->shortfall().uncopied_age_s, 3U * 3600);
    EXPECT_NE(troubles_of(publisher).find("1 events are on no keeper"), std::string::npos);
    world_.start(keeper);
    world_.run_for(1min);
    EXPECT_EQ(troubles_of(publisher), "");
    EXPECT_EQ(publisher.engine->counters().segments_expired, 1U);
    EXPECT_EQ(keeper.engine->counters().kept, 1U);
    retire(keeper);
    publish(publisher, Lines(100, std::string(1000, 'x')));
    EXPECT_NE(troubles_of(publisher).find("dropped for room"), std::string::npos);
}

TEST_F(Retention, WhatIsPurgedIsNotCopiedAgain) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"purged"});
    publish(publisher, {"other"}, "other/a");
    world_.run_for(1s);
    EXPECT_EQ(keeper.engine->purge({"nobody"}).error().code, base::ErrorCode::not_found);
    EXPECT_EQ(keeper.engine->purge({"acme"}).value().events, 1U);
    world_.run_for(1s);
    restart(keeper);
    publish(publisher, {"kept"}, "acme/a", 1);
    retire(publisher);
    EXPECT_EQ(acks_[2], "stored");
    EXPECT_EQ(read_all(), (Lines{"kept", "caught up"}));
    EXPECT_EQ(read(keeper, subscribe(keeper, "other/a")), (Lines{"other", "caught up"}));
}

TEST_F(Retention, CostsLevelOffWithEverNewPublishers) {
    Jobs jobs(1h);
    jobs.run(2 * kDormantLogsMax + 300);
    const Jobs::Costs before = jobs.costs();
    jobs.restart_keeper();
    jobs.restart_subscriber();
    jobs.run(kDormantLogsMax / 2);
    for (const auto cost : {&Jobs::Costs::files, &Jobs::Costs::logs, &Jobs::Costs::cursor_bytes})
        EXPECT_LE(jobs.costs().*cost, before.*cost * 11 / 10);
    EXPECT_EQ(jobs.failures(), 0U);
}

TEST_F(Retries, AnIdIsTakenOnceAlsoAfterACrashButNotForEver) {
    World::Node& node = start();
    const auto publish_as = [&](const std::string& id) {
        const auto position =
            node.engine->publish("acme/a", {{"event-id", id}}, base::as_bytes(id), AckRequest{tokens_++});
        world_.settle(node);
        world_.run_for(1s);
        EXPECT_EQ(acks_[tokens_ - 1], "stored");
        return position.value_or(wire::Position());
    };
    const wire::Position first = publish_as("a");
    EXPECT_EQ(publish_as("a"), first);
    restart(node);
    publish_as("b");
    restart(node);
    EXPECT_EQ(publish_as("a"), first);
    world_.run_for(kIdWindow);
    publish_as("a");
    EXPECT_EQ(read_all(), (Lines{"a", "b", "a", "caught up"}));
    EXPECT_EQ(node.engine->publish("acme/a", {{"event-id", std::string(129, 'x')}}, {}, {}).error().message,
              "event id: has 129 bytes, where 1 to 128 are allowed");
}

TEST_F(Liars, AHolderWithoutAGrantIsNotBelieved) {
    World::Node &publisher = start(), &camera = start_keeper();
    publish(publisher, {"carried in"});
    retire(publisher);
    camera.may_keep = false;
    EXPECT_EQ(read_all(), Lines{"caught up"});
}

TEST_F(Liars, AKeepersWordAloneMovesNoCursor) {
    World::Node &publisher = start(), &keeper = start_keeper(), &reader = start();
    publish(publisher, {"old"});
    retire(publisher);
    keeper.lie = [](wire::LogFrame& frame) {
        constexpr wire::Position kFar{0xfULL << 60U, 1};
        if (auto* begin = std::get_if<wire::ReadBegin>(&frame)) begin->position = kFar;
        if (auto* listed = std::get_if<wire::LogListed>(&frame)) listed->end = kFar;
    };
    const SubscriptionId id = subscribe(reader, "acme/**", wire::ReadStart::ago(0));
    read(reader, id);
    const wire::Cursor cursor = reader.engine->cursor(id);
    world_.crash(keeper);
    world_.start(publisher);
    world_.run_for(5s);
    publish(publisher, {"new"});
    EXPECT_EQ(read(reader, resume(reader, cursor)).front(), "new");
}

TEST_F(Liars, AKeeperMustShowATicketThatGrantedTheTopic) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"1"});
    retire(publisher);
    EXPECT_EQ(read_all(), (Lines{"1", "caught up"}));
    keeper.lie = [](wire::LogFrame& frame) {
        if (auto* shown = std::get_if<wire::ReadTicket>(&frame)) shown->ticket = {'c', 'a', 'm'};
    };
    EXPECT_EQ(read_all(), (Lines{"denied 0..1", "caught up"}));
}

TEST_F(Liars, NarrowedRightsHoldForWhatNoKeeperHasTaken) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"taken"});
    retire(keeper);
    publish(publisher, {"too late"});
    publisher.ticket = "acme/b";
    world_.start(keeper);
    publish(publisher, {"granted"}, "acme/b", 1);
    world_.run_for(5s);
    EXPECT_EQ(acks_[2], "stored");
    retire(publisher);
    EXPECT_EQ(read_all(), (Lines{"taken", "missing 1..2", "granted", "caught up"}));
}

TEST_F(Liars, WhatAKeeperLeavesOutHasNoCopyUntilItIsGranted) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publisher.ticket = "acme/b";
    publish(publisher, {"denied"}, "acme/a", 1);
    publish(publisher, {"granted"}, "acme/b", 1);
    world_.run_for(5s);
    EXPECT_NE(troubles_of(keeper).find("acme/a were left out"), std::string::npos);
    (void)world_.leave(keeper);
    world_.start(keeper);
    world_.run_for(10s);
    EXPECT_EQ(acks_, (decltype(acks_){{1, "stored"}}));
    publisher.ticket = "**";
    publish(publisher, {"last"}, "acme/b");
    retire(publisher);
    EXPECT_EQ(acks_[0], "stored");
    EXPECT_EQ(read_all(), (Lines{"denied", "granted", "last", "caught up"}));
}

}  // namespace
}  // namespace grapevine::services::topics
