#include "services/topics/engine.hpp"

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

TEST_F(EngineTest, ASubscriberGetsWhatMatchesInOrderAlsoOfALaterPublisher) {
    World::Node &publisher = start(), &reader = start({});
    publish(publisher, {"1", "2"});
    publish(publisher, {"no"}, "acme/b");
    publish(publisher, {"no"}, "other/a");
    const SubscriptionId id = subscribe(reader, "*/a/**"), local = subscribe(publisher, "acme/a");
    EXPECT_EQ(read(reader, subscribe(reader, "acme/a")), (Lines{"1", "2", "caught up"}));
    EXPECT_EQ(read(publisher, local), (Lines{"1", "2", "caught up"}));
    EXPECT_EQ(read(reader, id).size(), 4U);
    publish(start({}), {"later"});
    EXPECT_EQ(read(reader, id), (Lines{"later", "caught up"}));
}

TEST_F(EngineTest, FromNowAndFromATime) {
    World::Node &publisher = start(), &reader = start();
    publish(publisher, {"old"});
    world_.run_for(10s);
    const std::uint64_t between = publisher.unix_ms();
    publish(publisher, {"middle"});
    world_.run_for(10s);
    publisher.clock_ms = 86'400'000;
    const SubscriptionId now = subscribe(reader, "acme/**", wire::ReadStart::ago(0));
    publish(publisher, {"new"});
    EXPECT_EQ(std::ranges::count(read(reader, now), "new"), 1);
    EXPECT_EQ(reader.engine->counters().received, 1U) << "whatever the publisher's clock says";
    EXPECT_EQ(read(reader, subscribe(reader, "acme/**", wire::ReadStart::at_time(between))),
              (Lines{"middle", "new", "caught up"}));
    EXPECT_FALSE(reader.engine->subscribe({"acme/**", wire::ReadStart::at_time(between * 2), {}}, {}));
}

TEST_F(EngineTest, WhatHasExpiredIsAGapOnlyForWhoWasReadingAlready) {
    World::Node &publisher = start({.has_disk = true, .retention_age = 1min}), &reader = start();
    const SubscriptionId early = subscribe(reader);
    read(reader, early);
    const wire::Cursor cursor = reader.engine->cursor(early);
    publish(publisher, {"1", "2"});
    world_.run_for(2min);
    restart(publisher);
    EXPECT_EQ(read(reader, resume(reader, cursor)), (Lines{"expired 0..2", "caught up"}));
    const SubscriptionId id = subscribe(reader);
    EXPECT_EQ(read(reader, id), Lines{"caught up"});
    publish(publisher, {"3"});
    EXPECT_EQ(read(reader, id), Lines{"3"});
}

TEST_F(EngineTest, ALogStaysWithinItsSizeAndAQuotaRefusesInstead) {
    World::Node& node = start({.has_disk = true, .retention_bytes = 64U << 10U, .quotas = {{"small", 10'000}}});
    publish(node, Lines(200, std::string(1000, 'x')));
    std::size_t bytes = 0;
    for (const auto& [path, file] : node.disk.files)
        bytes += path == kJournalFile ? 0 : file.size();
    EXPECT_LE(bytes, 64U << 10U);
    EXPECT_GE(bytes, 48U << 10U);
    publish(node, {std::string(6000, 'y')}, "small/a");
    EXPECT_EQ(node.engine->publish("small/a", {}, base::Bytes(6000), {}).error().code, base::ErrorCode::exhausted);
    EXPECT_EQ(read(node, subscribe(node, "small/a")).size(), 2U);
}

TEST_F(EngineTest, AFullDiskIsAnErrorAndWhatWasAcknowledgedStays) {
    World::Node& node = start();
    publish(node, {"safe"});
    node.is_disk_full = true;
    publish(node, {"in doubt"});
    EXPECT_EQ(acks_, (std::map<std::uint64_t, std::string>{{0, "stored"}, {1, "No space left on device"}}));
    EXPECT_EQ(node.engine->publish("acme/a", {}, {}, {}).error().code, base::ErrorCode::exhausted);
    EXPECT_EQ(node.troubles.size(), 1U);
    node.is_disk_full = false;
    world_.run_for(2s);
    EXPECT_TRUE(node.troubles.empty());
    publish(node, {"again"});
    restart(node);
    EXPECT_EQ(read(node, subscribe(node)), (Lines{"safe", "in doubt", "again", "caught up"}));
}

TEST_F(EngineTest, ATornFirstWriteLeavesNoGap) {
    World::Node& node = start();
    Lines all;
    for (const std::string next : {"1", "2"}) {
        publish(node, {"torn before " + next});
        world_.crash(node);
        file_with(node, "torn before " + next).pop_back();
        node.disk.files.erase(std::string(kJournalFile));
        world_.start(node);
        world_.run_for(2s);
        all.emplace_back("caught up");
        EXPECT_EQ(read_all(), all);
        all.back() = next;
        publish(node, {next});
        restart(node);
    }
    all.emplace_back("caught up");
    EXPECT_EQ(read_all(), all);
}

TEST_F(EngineTest, ATornTailIsIgnoredAndSaid) {
    World::Node& node = start();
    publish(node, {"whole"});
    const base::Bytes journal = node.disk.files.at(std::string(kJournalFile));
    publish(node, {"torn"});
    node.disk.files[std::string(kJournalFile)] = journal;  // As if that write had never ended.
    file_with(node, "torn").pop_back();
    restart(node);
    ASSERT_EQ(node.warnings.size(), 1U);
    EXPECT_NE(node.warnings[0].find("torn tail"), std::string::npos);
    EXPECT_EQ(read(node, subscribe(node)), (Lines{"whole", "caught up"}));
}

TEST_F(EngineTest, DamageIsFetchedFromAnotherHolderOrIsAGap) {
    World::Node &publisher = start(), &keeper = start_keeper(), &reader = start();
    publish(publisher, {"first", "second", "third", "fourth"});
    world_.run_for(2s);
    damage(publisher, "second");
    damage(keeper, "third");
    EXPECT_EQ(read(reader, subscribe(reader)), (Lines{"first", "second", "third", "fourth", "caught up"}));
    world_.run_for(2s);
    damage(keeper, "second");
    EXPECT_EQ(read(reader, subscribe(reader)), (Lines{"first", "missing 1..2", "third", "fourth", "caught up"}));
}

TEST_F(EngineTest, CopiesCountOnlyKeepersOfTheTopicAndOutliveThePublisher) {
    World::Node& publisher = start();
    start_keeper("acme/b");
    publish(publisher, {"1"}, "acme/a", 1);
    world_.run_for(10s);
    EXPECT_TRUE(acks_.empty());
    start_keeper("acme/**");
    EXPECT_EQ(acks_[0], "stored");
    world_.crash(publisher);
    World::Node& reader = start();
    EXPECT_EQ(read(reader, subscribe(reader)), (Lines{"1", "caught up"}));
}

TEST_F(EngineTest, AKeeperDoesNotConfirmWhatItHasNoRoomFor) {
    World::Node &publisher = start(), &keeper = start({true, {"**"}, 64U << 10U});
    publish(publisher, {"small", std::string(100'000, 'x')}, "acme/a", 1);
    world_.run_for(10s);
    EXPECT_FALSE(acks_.contains(1));
    EXPECT_FALSE(keeper.warnings.empty());
}

TEST_F(EngineTest, TheNewestEventDoesNotExpireWithSmallOnesBeforeIt) {
    World::Node& node = start({.has_disk = true, .retention_bytes = 1U << 20U});
    publish(node, {std::string(30'000, 'a'), std::string(1'030'000, 'b')});
    world_.run_for(1s);
    EXPECT_EQ(read(node, subscribe(node)), (Lines{std::string(16, 'b'), "caught up"}));
}

TEST_F(EngineTest, APublisherThatIsAwayIsNotAwaitedAndIsNotReadTwice) {
    World::Node &publisher = start(), &reader = start();
    publish(publisher, {"1"});
    const SubscriptionId first = subscribe(reader);
    read(reader, first);
    const wire::Cursor cursor = reader.engine->cursor(first);
    world_.crash(publisher);
    restart(reader);
    const SubscriptionId id = resume(reader, cursor);
    EXPECT_EQ(read(reader, id), Lines{"caught up"});
    world_.start(publisher);
    EXPECT_EQ(read(reader, id), Lines{});
}

TEST_F(EngineTest, AKeeperThatIsAwayIsAwaitedUntilItIsForgotten) {
    World::Node &keeper = start_keeper(), &reader = start(), &publisher = start();
    publish(publisher, {"1"});
    retire(keeper);
    restart(reader);
    EXPECT_EQ(read(reader, subscribe(reader)), (Lines{"1", "incomplete"}));
    EXPECT_EQ(read_all(), (Lines{"1", "incomplete"})) << "a newcomer hears of it from the publisher";
    world_.crash(publisher);
    restart(reader);
    const SubscriptionId id = subscribe(reader);
    EXPECT_EQ(read(reader, id), Lines{"incomplete"});
    EXPECT_TRUE(reader.engine->forget_keeper(keeper.key.id()));
    EXPECT_EQ(read(reader, id), Lines{"caught up"});
}

TEST_F(EngineTest, AKeeperOfOnlySomeTopicsIsNamedAndCausesNoGap) {
    World::Node& publisher = start();
    start_keeper("acme/b");
    publish(publisher, {"a"});
    publish(publisher, {"b"}, "acme/b");
    world_.run_for(2s);
    world_.crash(publisher);
    World::Node& reader = start();
    EXPECT_EQ(read(reader, subscribe(reader)), Lines{"incomplete"});
    EXPECT_EQ(read(reader, subscribe(reader, "acme/b")), (Lines{"b", "caught up"}));
}

TEST_F(EngineTest, WithAKeeperThePublisherSendsEachEventOnce) {
    World::Node &publisher = start(), &keeper = start_keeper();
    std::vector<std::pair<World::Node*, SubscriptionId>> readers;
    for (int i = 0; i < 8; ++i) {
        World::Node& reader = start({});
        readers.emplace_back(&reader, subscribe(reader));
    }
    publish(publisher, Lines(100, std::string(1000, 'x')));
    for (const auto& [reader, id] : readers)
        EXPECT_EQ(std::ranges::count(read(*reader, id), std::string(16, 'x')), 100);
    EXPECT_EQ(publisher.engine->counters().bytes_sent, keeper.engine->counters().bytes_received);
}

TEST_F(EngineTest, AKeeperCanNeitherForgeNorLeaveOutNorReorder) {
    World::Node &publisher = start(), &keeper = start_keeper();
    publish(publisher, {"first", "second", "third"});
    world_.run_for(2s);
    world_.crash(publisher);
    const auto is_second = [](const base::Bytes& batch) {
        return wire::read_batch({{}, "acme"}, batch)->first.offset == 1;
    };
    const auto read_with = [&](std::function<bool(base::Bytes&)> tamper) {
        keeper.tamper = std::move(tamper);
        World::Node& reader = start();
        return read(reader, subscribe(reader));
    };
    EXPECT_EQ(read_with([&](base::Bytes& batch) {
                  if (is_second(batch)) batch.back() ^= 1U;
                  return true;
              }),
              (Lines{"first", "complaint", "incomplete"}));
    const Lines noticed{"first", "missing 1..2", "third", "caught up"};
    EXPECT_EQ(read_with([&](base::Bytes& batch) { return !is_second(batch); }), noticed);
    EXPECT_EQ(read_with([&](base::Bytes& batch) {
                  if (is_second(batch)) batch = wire::filtered(*wire::read_batch({{}, "acme"}, batch), {{"acme/b"}});
                  return true;
              }),
              noticed);
    EXPECT_EQ(read_with([&, second = base::Bytes()](base::Bytes& batch) mutable {
                  const std::uint64_t offset = wire::read_batch({{}, "acme"}, batch)->first.offset;
                  if (offset == 0) second = batch;
                  if (offset == 1) batch = second;
                  return true;
              }),
              noticed);
}

TEST_F(EngineTest, AKeeperThatWithholdsTheNewestEventsIsPassedBy) {
    World::Node &publisher = start(), &keeper = start_keeper(), &reader = start();
    keeper.tamper = [](base::Bytes& batch) { return wire::read_batch({{}, "acme"}, batch)->first.offset == 0; };
    publish(publisher, {"1"});
    world_.run_for(2s);
    const SubscriptionId id = subscribe(reader);
    EXPECT_EQ(read(reader, id), (Lines{"1", "caught up"}));
    publish(publisher, {"2"});
    EXPECT_EQ(read(reader, id, kAuditEvery + 10s), Lines{"2"});
}

TEST_F(EngineTest, WhatARestoreTookFromThePublisherComesFromAKeeperInOrderOrLate) {
    World::Node &publisher = start(), &keeper = start_keeper(), &early = start(), &late = start();
    publish(publisher, {"1"});
    const MemoryDisk backup = publisher.disk;
    publish(publisher, {"2"});
    world_.run_for(2s);
    world_.set_cut(keeper.index, early.index, true);
    world_.crash(publisher);
    publisher.disk = backup;
    world_.start(publisher);
    world_.run_for(5s);
    publish(publisher, {"3"});
    EXPECT_EQ(read(late, subscribe(late)), (Lines{"1", "2", "3", "caught up"}));
    const SubscriptionId id = subscribe(early);
    EXPECT_EQ(std::ranges::count(read(early, id, 30s), "3"), 1);
    world_.set_cut(keeper.index, early.index, false);
    EXPECT_EQ(read(early, id, 30s).front(), "2");
}

TEST_F(EngineTest, AKeeperThatRestartsCausesNoGap) {
    World::Node &publisher = start({.has_disk = true, .retention_bytes = 64U << 10U}), &keeper = start_keeper(),
                &reader = start();
    const SubscriptionId id = subscribe(reader);
    publish(publisher, Lines(2000, std::string(1000, 'x')));
    world_.crash(keeper);
    const Lines before = read(reader, id, 1min);
    EXPECT_EQ(reader.engine->status(id).awaited.at(0).holder, keeper.key.id());
    world_.start(keeper);
    read(reader, id, 10s);
    EXPECT_EQ(reader.engine->counters().received, 2000U);
    EXPECT_EQ(reader.engine->counters().gaps, 0U);
}

TEST_F(EngineTest, ASlowSubscriberCostsItsPublisherNoMemory) {
    World::Node &publisher = start(), &reader = start();
    const SubscriptionId id = subscribe(reader);
    publish(publisher, Lines(200, std::string(100'000, 'x')));
    world_.run_for(1min);
    EXPECT_EQ(publisher.engine->store().unwritten_bytes(), 0U);
    EXPECT_LT(publisher.engine->links().buffered(), 2 * kReadBytes);
    EXPECT_LT(reader.engine->counters().bytes_received, 2 * kInboxBytes);
    EXPECT_EQ(std::ranges::count(read(reader, id, 30s), std::string(16, 'x')), 200);
}

TEST_F(EngineTest, ABacklogOfOneTenantDoesNotHoldUpAnother) {
    World::Node &publisher = start(), &reader = start();
    publish(publisher, Lines(400, std::string(50'000, 'x')), "flood/a");
    publish(publisher, {"urgent"}, "quiet/a");
    const Lines lines = read(reader, subscribe(reader, "**"), 20s);
    EXPECT_LT(std::ranges::find(lines, "urgent") - lines.begin(), 20);
}

TEST_F(EngineTest, AThousandPublishersOfTenThousandTopicsCostNothingWhileIdle) {
    World::Node &keeper = start_keeper(), &reader = start();
    const SubscriptionId id = subscribe(reader);
    for (int i = 0; i < 1000; ++i) {
        World::Node& node = world_.add({});
        world_.start_unseen(node, {keeper.index, reader.index});
        for (int topic = 0; topic < 10; ++topic)
            ASSERT_TRUE(node.engine->publish("acme/" + std::to_string(i) + "/" + std::to_string(topic), {},
                                             base::as_bytes("x"), {}));
        world_.settle(node);
    }
    EXPECT_EQ(std::ranges::count(read(reader, id, 1min), "x"), 10'000);
    world_.run_for(1000 * kAuditEvery);
    const std::uint64_t dials = world_.dials, bytes = world_.bytes;
    world_.run_for(24h);
    EXPECT_EQ(std::pair(world_.dials, world_.bytes), std::pair(dials, bytes));
    EXPECT_EQ(keeper.engine->links().size() + reader.engine->links().size(), 0U);
    publish(world_.node(500), {"awake"});
    EXPECT_EQ(read(reader, id, 200ms), Lines{"awake"});
}

}  // namespace
}  // namespace grapevine::services::topics
