// The last event of each topic: the index, retained batches, and how readers and keepers get them.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

class LastEvents : public EngineTest {
protected:
    static Config keeper(wire::Patterns keep_last = {"acme/set/**"}) {
        return {.has_disk = true, .keep = {"**"}, .retention_age = 1h, .keep_last = std::move(keep_last)};
    }
    SubscriptionId from_last(World::Node& node, std::string pattern = "acme/**") {
        return resume(node, wire::Cursor::from_last(std::move(pattern)));
    }
    Lines last_events(std::string pattern = "acme/**") {
        World::Node& reader = start();
        return read(reader, from_last(reader, std::move(pattern)));
    }
    // Publishes "a2" and "b1" as settings, and "x1" as another event. Then the publisher goes for good.
    void publish_settings() {
        World::Node& publisher = start();
        publish(publisher, {"a1", "a2"}, "acme/set/a");
        publish(publisher, {"b1"}, "acme/set/b");
        publish(publisher, {"x1"}, "acme/x");
        retire(publisher);
    }
    // The keeper retains "old" and gets "other". It never sees the successor of "old".
    void miss_an_event(World::Node& hub, World::Node& publisher) {
        publish(publisher, {"old"}, "acme/set/a");
        world_.run_for(2h);
        world_.crash(hub);
        publish(publisher, {"missed"}, "acme/set/a");
        ASSERT_TRUE(publisher.engine->purge({"acme"}));
        publish(publisher, {"other"}, "acme/set/b");
        world_.start(hub);
        world_.run_for(20s);
    }
    static std::size_t files_of(const World::Node& node, std::string_view suffix) {
        const auto fits = [&](const auto& file) {
            return file.first.ends_with(suffix) && file.first.starts_with("acme");
        };
        return static_cast<std::size_t>(std::ranges::count_if(node.disk.files, fits));
    }
    static base::Bytes& file_of(World::Node& node, std::string_view suffix) {
        return std::ranges::find_if(node.disk.files, [&](const auto& file) { return file.first.ends_with(suffix); })
            ->second;
    }
    // Fills some large segments, with "old" at the very beginning.
    void fill(World::Node& publisher) {
        publish(publisher, {"old"}, "acme/rare");
        for (int i = 0; i < 40; ++i)
            publish(publisher, {std::string(100'000, '.')}, "acme/bulk");
        publish(publisher, {"new"}, "acme/bulk");
    }
};

TEST_F(LastEvents, ComeInOrderAndThenAllNewOnes) {
    World::Node &one = start(), &reader = start();
    for (const std::string payload : {"a1", "b1", "a2", "c1", "b2"})  // One batch.
        ASSERT_TRUE(one.engine->publish("acme/" + payload.substr(0, 1), {}, base::as_bytes(payload), {}));
    world_.settle(one);
    publish(one, {"c2"}, "acme/c");
    world_.run_for(2s);
    const SubscriptionId id = from_last(reader);
    EXPECT_EQ(read(reader, id), (Lines{"a2", "b2", "c2", "caught up"}));
    publish(one, {"a3", "a4"});
    EXPECT_EQ(read(reader, id), (Lines{"a3", "a4"}));
    publish(start(), {"new1", "new2"});
    EXPECT_EQ(read(reader, id), (Lines{"new1", "new2", "caught up"}));
    EXPECT_EQ(last_events("acme/b"), (Lines{"b2", "caught up"}));
}

TEST_F(LastEvents, NeedNoScanAfterARestart) {
    World::Node& publisher = start({.has_disk = true, .retention_bytes = 16U << 20U});
    fill(publisher);
    publisher.engine->stop();
    world_.run_for(1s);
    restart(publisher);
    publisher.bytes_read = 0;
    EXPECT_EQ(last_events(), (Lines{"old", "new", "caught up"}));
    EXPECT_LT(publisher.bytes_read, 10'000U);
}

TEST_F(LastEvents, AreFoundWithADamagedOrWrongIndex) {
    World::Node& publisher = start({.has_disk = true, .retention_bytes = 16U << 20U});
    fill(publisher);
    wire::SegmentIndex wrong = *wire::decode_segment_index(file_of(publisher, ".index"));
    ++wrong.topics.at("acme/rare").at;
    for (const base::Bytes& bytes : {wire::encode(wrong), base::Bytes(5)}) {
        file_of(publisher, ".index") = bytes;
        restart(publisher);
        EXPECT_EQ(last_events(), (Lines{"old", "new", "caught up"}));
        EXPECT_EQ(troubles_of(publisher), "");
    }
}

TEST_F(LastEvents, ComeWithAGapIfANewerOneMayBeLost) {
    World::Node& publisher = start();
    publish(publisher, {"first", "second"});
    publish(publisher, {"other"}, "acme/b");
    damage(publisher, "second");
    EXPECT_EQ(last_events(), (Lines{"missing 1..2", "first", "other", "caught up"}));
}

TEST_F(LastEvents, GoOnAtACursorThatWasTakenAmongThem) {
    World::Node &publisher = start(), &reader = start();
    for (const std::string payload : {"a1", "a2", "b1", "b2"})
        ASSERT_TRUE(publisher.engine->publish("acme/" + payload.substr(0, 1), {}, base::as_bytes(payload), {}));
    world_.settle(publisher);
    publish(publisher, {"c1", "c2"}, "acme/c");
    wire::Cursor cursor = wire::Cursor::from_last("acme/**");
    for (const std::string_view expected : {"a2", "b2", "c2"}) {
        world_.run_for(2s);
        const SubscriptionId id = resume(reader, cursor);
        world_.run_for(2s);
        EXPECT_EQ(base::as_text(std::get<Event>(*reader.engine->next(id)).content.payload), expected);
        cursor = reader.engine->cursor(id);
        reader.engine->unsubscribe(id);
    }
    publish(publisher, {"c3", "c4"}, "acme/c");
    EXPECT_EQ(read(reader, resume(reader, cursor)), (Lines{"c3", "c4", "caught up"}));
}

TEST_F(LastEvents, OfTooManyTopicsAreAllEvents) {
    World::Node& publisher = start();
    publish(publisher, {"first", "second"});
    for (std::size_t i = 0; i < kLastTopicsMax; ++i) {
        ASSERT_TRUE(publisher.engine->publish("acme/n/" + std::to_string(i), {}, {}, {}));
        if (i % 1000 == 0) world_.settle(publisher), world_.run_for(10ms);
    }
    world_.settle(publisher);
    EXPECT_EQ(last_events("acme/a"), (Lines{"first", "second", "caught up"}));
    EXPECT_NE(publisher.warnings.back().find("too many topics"), std::string::npos);
}

TEST_F(LastEvents, OutliveTheRetentionIfTheirTopicsAreNamed) {
    World::Node& hub = start(keeper());
    publish_settings();
    EXPECT_EQ(last_events(), (Lines{"a2", "b1", "x1", "caught up"}));
    world_.run_for(2h);
    EXPECT_EQ(last_events(), (Lines{"a2", "b1", "caught up"}));
    EXPECT_EQ(read_all(), Lines{"caught up"});
    hub.config.keep_last.clear();
    restart(hub);
    EXPECT_EQ(last_events("acme/set/b"), (Lines{"b1", "caught up"}));
    EXPECT_EQ(files_of(hub, ""), 2U);  // The tombstone, and these.
}

TEST_F(LastEvents, AreTakenOverByANewKeeper) {
    World::Node& old = start(keeper());
    publish_settings();
    world_.run_for(2h);
    old.config.keep.clear();
    restart(old);
    EXPECT_FALSE(old.engine->holdings().sole.empty());
    World::Node& next = start(keeper({"acme/set/a"}));
    world_.run_for(10s);
    EXPECT_NE(troubles_of(next).find("acme/set/b, but has no --keep-last for it"), std::string::npos);
    EXPECT_TRUE(old.engine->holdings().sole.empty());
    retire(old);
    EXPECT_EQ(last_events(), (Lines{"a2", "b1", "caught up"}));
}

TEST_F(LastEvents, AreFetchedAgainAfterDamage) {
    World::Node& hub = start(keeper());
    World::Node& other = start(keeper());
    publish_settings();
    world_.run_for(2h);
    damage(hub, "acme/set/b");
    EXPECT_EQ(read(hub, from_last(hub)), (Lines{"a2", "b1", "caught up"}));
    EXPECT_NE(troubles_of(hub).find("is damaged"), std::string::npos);
    world_.run_for(10s);
    retire(other);
    EXPECT_EQ(last_events(), (Lines{"a2", "b1", "incomplete"}));
}

TEST_F(LastEvents, AreMissedIfTheirFileIsGoneOlderOrEmpty) {
    World::Node &hub = start(keeper()), &publisher = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    const auto backup = hub.disk.files;
    publish(publisher, {"new"}, "acme/set/a");
    retire(publisher);
    world_.run_for(2h);
    const auto whole = hub.disk.files;
    const auto is_of_log = [](const auto& file) { return file.first.starts_with("acme/"); };
    for (const std::string_view fault : {"gone", "older", "empty"}) {
        world_.crash(hub);
        hub.disk.files = whole;
        fault == "empty" ? file_of(hub, ".last").clear() : (void)std::erase_if(hub.disk.files, is_of_log);
        for (const auto& file : backup)
            if (fault == "older" && is_of_log(file)) hub.disk.files.insert(file);
        world_.start(hub);
        world_.run_for(2s);
        EXPECT_NE(troubles_of(hub).find("may lack their last event"), std::string::npos) << fault;
        EXPECT_EQ(last_events().front(), "missing 0..2") << fault;
    }
    world_.run_for(kRetainedLossRecentFor);
    EXPECT_EQ(last_events(), Lines{"caught up"});
}

TEST_F(LastEvents, ComeWithAGapIfTheKeeperHasMissedNewerEvents) {
    World::Node &hub = start(keeper()), &publisher = start();
    miss_an_event(hub, publisher);
    retire(publisher);
    for (int round = 0; round < 2; ++round, world_.run_for(2h))
        EXPECT_EQ(last_events(), (Lines{"missing 1..2", "old", "other", "caught up"}));
}

TEST_F(LastEvents, ComeWithThatGapUntilTheyArePublishedAgain) {
    World::Node &hub = start(keeper()), &publisher = start();
    miss_an_event(hub, publisher);
    world_.run_for(kRetainedLossRecentFor + 24h);
    EXPECT_EQ(last_events(), (Lines{"missing 1..2", "old", "other", "caught up"}));
    EXPECT_EQ(last_events("acme/set/b"), (Lines{"other", "caught up"}));
    publish(publisher, {"new"}, "acme/set/a");
    retire(publisher);
    for (int round = 0; round < 2; ++round, world_.run_for(2h))
        EXPECT_EQ(last_events(), (Lines{"other", "new", "caught up"}));
}

TEST_F(LastEvents, ComeWithThatGapFromAKeeperThatHasCopiedThem) {
    World::Node &hub = start(keeper()), &publisher = start();
    miss_an_event(hub, publisher);
    retire(publisher);
    world_.run_for(kRetainedLossRecentFor + 24h);
    World::Node& next = start(keeper());
    world_.run_for(10s);
    retire(hub);
    restart(next);
    EXPECT_EQ(last_events(), (Lines{"missing 1..2", "old", "other", "incomplete"}));
}

TEST_F(LastEvents, ComeWithoutThatGapOnceTheNewKeeperHasCopiedTheLostEvents) {
    World::Node &hub = start(keeper()), &publisher = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    publish(publisher, {"new"}, "acme/set/a");
    retire(publisher);
    damage(hub, "new");
    world_.run_for(2h);
    World::Node& next = start(keeper());
    world_.run_for(10s);
    retire(hub);
    EXPECT_EQ(last_events(), (Lines{"missing 1..2", "old", "incomplete"}));
    world_.start(publisher);
    world_.run_for(20s);
    retire(publisher);
    restart(next);
    for (int round = 0; round < 2; ++round, world_.run_for(2h))
        EXPECT_EQ(last_events(), (Lines{"new", "incomplete"}));
}

TEST_F(LastEvents, AreIncompleteWhileTheOnlyHolderOfANewerOneIsAway) {
    World::Node &hub = start(keeper()), &behind = start(keeper()), &publisher = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    retire(behind);
    publish(publisher, {"new"}, "acme/set/a");
    world_.run_for(2h);
    retire(publisher), retire(hub);
    publisher.disk.files.clear();
    world_.start(publisher), world_.start(behind);
    world_.run_for(20s);
    EXPECT_EQ(last_events(), (Lines{"old", "incomplete"}));
    world_.start(hub);
    world_.run_for(20s);
    EXPECT_EQ(last_events(), (Lines{"new", "caught up"}));
}

TEST_F(LastEvents, ComeWithoutAGapThatAnotherKeeperHasClaimedBeforeTheyWerePublished) {
    World::Node &liar = start(keeper()), &publisher = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    ASSERT_TRUE(publisher.engine->purge({"acme"}));
    liar.lie = [](wire::LogFrame& frame) {
        if (auto* listed = std::get_if<wire::LogListed>(&frame))
            listed->retained.lost = {{}, {listed->end.epoch, 1000}};
    };
    World::Node& next = start(keeper());
    world_.run_for(10s);
    ASSERT_NE(troubles_of(next).find("had lost some"), std::string::npos);
    retire(liar);
    publish(publisher, {"new"}, "acme/set/a");
    world_.run_for(10s);
    retire(publisher);
    world_.run_for(kRetainedLossRecentFor + 24h);
    EXPECT_EQ(last_events(), (Lines{"new", "incomplete"}));
}

TEST_F(LastEvents, ComeWithoutThatGapFromAKeeperThatHasMissedNothing) {
    World::Node &hub = start(keeper()), &other = start(keeper()), &publisher = start();
    publish(publisher, {"c1"}, "acme/set/c");
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    world_.crash(hub);
    publish(publisher, {"new"}, "acme/set/a");
    retire(publisher);
    world_.run_for(2h);
    world_.start(hub);
    world_.run_for(2h);
    retire(hub);
    EXPECT_EQ(last_events(), (Lines{"c1", "new", "incomplete"}));  // The other keeper is away.
    EXPECT_EQ(troubles_of(other).find("last event"), std::string::npos);
}

TEST_F(LastEvents, MustBeAmongTheKeptTopics) {
    EXPECT_TRUE(check({.has_disk = true, .keep = {"acme/set/a"}, .keep_last = {"acme/**"}}));
    EXPECT_FALSE(check({.has_disk = true, .keep = {"acme/**"}, .keep_last = {"acne/**"}}));
}

TEST_F(LastEvents, ComeWithAGapIfANewerOneWasDamagedBeforeItExpired) {
    World::Node& hub = start(keeper());
    publish_settings();
    world_.run_for(59min + 50s);
    damage(hub, "acme/set/b");
    world_.run_for(1h);
    const Lines lines = last_events();
    EXPECT_TRUE(lines.front().starts_with("missing")) << lines.front();
}

TEST_F(LastEvents, ComeFromThePublisherIfItHasMoreAndFromANarrowKeeperBeforeThat) {
    Config narrow = keeper();
    narrow.keep = {"acme/set/**"};
    World::Node& publisher = start({.has_disk = true, .retention_age = 5h});
    start(narrow);
    start(keeper({}));
    publish(publisher, {"a1"}, "acme/set/a");
    world_.run_for(4h);
    publish(publisher, {"x1", "x2"}, "acme/x");
    world_.run_for(2h);
    EXPECT_EQ(last_events(), (Lines{"a1", "x2", "caught up"}));
}

TEST_F(LastEvents, DoNotComeFromAFormerKeeperThatIsBehind) {
    World::Node &old = start(keeper()), &publisher = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    start(keeper());
    old.config.keep.clear();
    restart(old);
    publish(publisher, {"new"}, "acme/set/a");
    retire(publisher);
    world_.run_for(2h);
    for (int reader = 0; reader < 6; ++reader)
        EXPECT_EQ(last_events(), (Lines{"new", "caught up"}));
}

TEST_F(LastEvents, StayPurgedWhileAnotherKeeperHasThem) {
    World::Node &hub = start(keeper()), &other = start(keeper());
    publish_settings();
    world_.run_for(2h);
    for (World::Node* node : {&hub, &other}) {
        EXPECT_EQ(node->engine->purge({"acme"}).value().events, 2U);
        world_.settle(*node);
        world_.run_for(2s);
        restart(*node);
    }
    EXPECT_EQ(last_events(), Lines{"caught up"});
}

TEST_F(LastEvents, ComeFromTheKeeperThatWasNotPurged) {
    World::Node &one = start(keeper()), &two = start(keeper());
    for (World::Node* purged : {&one, &two}) {
        World::Node& publisher = start({.has_disk = true, .retention_age = 1h});
        const std::string prefix = "acme/set/" + std::to_string(purged->index);
        publish(publisher, {"before"}, prefix + "/a");
        world_.run_for(2h);
        ASSERT_TRUE(purged->engine->purge({"acme"}));
        world_.settle(*purged);
        restart(publisher);
        publish(publisher, {"after"}, prefix + "/b");
        world_.run_for(2h);
        for (World::Node* reader : {&one, &two, &publisher})
            EXPECT_EQ(read(*reader, from_last(*reader, prefix + "/*")), (Lines{"before", "after", "caught up"}));
    }
}

TEST_F(LastEvents, ComeLateFromAKeeperThatWasAwayUnlessANewerOneHasCome) {
    World::Node &hub = start(keeper()), &publisher = start({.has_disk = true, .retention_age = 1h}), &reader = start();
    for (const std::string payload : {"a1", "b1", "c1"})  // One batch.
        ASSERT_TRUE(publisher.engine->publish("acme/set/" + payload.substr(0, 1), {}, base::as_bytes(payload), {}));
    world_.settle(publisher);
    world_.run_for(2h);
    retire(hub);
    publish(publisher, {"a2"}, "acme/set/a");
    const SubscriptionId running = from_last(reader);
    EXPECT_EQ(read(reader, running), (Lines{"a2", "incomplete"}));
    wire::Cursor cursor = reader.engine->cursor(running);
    world_.start(hub);
    Lines late = read(reader, running, 20s);
    std::erase(late, "incomplete");
    EXPECT_EQ(late, (Lines{"b1", "c1", "caught up"}));

    const SubscriptionId interrupted = resume(reader, cursor);
    world_.run_for(2s);
    EXPECT_EQ(base::as_text(std::get<Event>(*reader.engine->next(interrupted)).content.payload), "b1");
    cursor = reader.engine->cursor(interrupted);
    for (const Lines& expected : {Lines{"c1", "caught up"}, Lines{"caught up"}}) {
        const SubscriptionId id = resume(reader, cursor);
        EXPECT_EQ(read(reader, id), expected);
        cursor = reader.engine->cursor(id);
    }
}

TEST_F(LastEvents, AreAGapIfTheKeeperReturnsTooLateToLearnOfNewerOnes) {
    World::Node &hub = start(keeper()), &publisher = start({.has_disk = true, .retention_age = 1h}), &reader = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    retire(hub);
    publish(publisher, {"new"}, "acme/set/a");
    const SubscriptionId id = from_last(reader);
    EXPECT_EQ(read(reader, id), (Lines{"new", "incomplete"}));
    retire(publisher);
    world_.start(hub);
    EXPECT_EQ(read(reader, id, 20s), (Lines{"missing 0..1", "caught up"}));
}

TEST_F(LastEvents, AreAGapIfTheKeeperReturnsAfterANewerOneIsGone) {
    World::Node &hub = start(keeper()), &publisher = start({.has_disk = true, .retention_age = 1h}), &reader = start();
    publish(publisher, {"old"}, "acme/set/a");
    world_.run_for(2h);
    retire(hub);
    publish(publisher, {"new"}, "acme/set/a");
    const SubscriptionId id = from_last(reader);
    EXPECT_EQ(read(reader, id), (Lines{"new", "incomplete"}));
    ASSERT_TRUE(publisher.engine->purge({"acme"}));
    world_.settle(publisher);
    world_.start(hub);
    Lines lines = read(reader, id, 20s);
    publish(publisher, {"other"}, "acme/set/b");
    std::ranges::copy(read(reader, id, 20s), std::back_inserter(lines));
    std::ranges::sort(lines);
    EXPECT_EQ(lines, (Lines{"caught up", "missing 0..1", "other"}));
}

TEST_F(LastEvents, AreAGapIfOnlyAPurgedKeeperWasThere) {
    World::Node &hub = start(keeper()), &purged = start(keeper()), &reader = start();
    publish_settings();
    world_.run_for(2h);
    ASSERT_TRUE(purged.engine->purge({"acme"}));
    world_.settle(purged);
    retire(hub);
    const SubscriptionId id = from_last(reader);
    EXPECT_EQ(read(reader, id), Lines{"incomplete"});
    world_.start(hub);
    EXPECT_EQ(read(reader, id, 20s), (Lines{"missing 0..4", "caught up"}));
}

TEST_F(LastEvents, SurviveAFullDiskWhichStillGetsRoom) {
    World::Node &hub = start(keeper()), &publisher = start();
    for (int i = 0; i < 6; ++i) {
        publish(publisher, {"a" + std::to_string(i)}, "acme/set/a");
        world_.run_for(5min);
    }
    retire(publisher);
    hub.is_disk_full = true;
    world_.run_for(2h);
    EXPECT_EQ(files_of(hub, ".stale") + files_of(hub, ".log"), 1U);
    EXPECT_NE(troubles_of(hub).find("cannot be compacted"), std::string::npos);
    hub.is_disk_full = false;
    restart(hub);
    EXPECT_EQ(last_events(), (Lines{"a5", "caught up"}));
}

TEST_F(LastEvents, AreDroppedOldestFirstForRoomAndThatIsSaid) {
    Config config = keeper();
    config.retention_bytes = 8U << 10U;
    World::Node &hub = start(config), &publisher = start();
    for (const std::string name : {"a", "b", "c", "d", "e", "f"})
        publish(publisher, {std::string(3000, name[0])}, "acme/set/" + name, 1), world_.run_for(1s);
    retire(publisher);
    EXPECT_NE(troubles_of(hub).find("dropped for room"), std::string::npos);
    world_.run_for(2h);
    EXPECT_EQ(last_events(), (Lines{"missing 0..4", std::string(16, 'e'), std::string(16, 'f'), "caught up"}));
}

TEST_F(LastEvents, CannotBeForgedByAKeeper) {
    World::Node& hub = start(keeper());
    publish_settings();
    hub.tamper = [](base::Bytes& batch) {
        if (const std::size_t at = base::as_text(batch).rfind("acme/set/a"); at != std::string_view::npos)
            batch[at + 9] = 'z';
        return true;
    };
    EXPECT_EQ(last_events(), (Lines{"complaint", "incomplete"}));
}

}  // namespace
}  // namespace grapevine::services::topics
