#include "services/topics/groups/groups.hpp"

#include "services/topics/groups/groups_testing.hpp"

namespace grapevine::services::topics {
namespace {

TEST_F(GroupsTest, SlowJobsOfOnePublisherGoToWhoeverIsFreeAndEachTopicStaysInOrder) {
    start_keeper();
    World::Node& publisher = start();
    std::map<std::string, Lines> by_topic;
    for (int i = 0; i < 4; ++i) {
        Worker& one = worker();
        one.work = [](const Worker::Job&) { return Worker::Result{1s}; };
        one.on_done = [&](const Worker::Job& job) { by_topic[job.topic].push_back(job.payload); };
    }
    for (int topic = 0; topic < 8; ++topic)
        publish(publisher, numbers(5), "acme/" + std::to_string(topic));
    world_.run_for(12s);
    EXPECT_EQ(by_topic.size(), 8U);
    for (const auto& [topic, payloads] : by_topic)
        EXPECT_EQ(payloads, numbers(5)) << topic;
    for (const Worker& one : workers_)
        EXPECT_GE(one.done.size(), 9U);
}

TEST_F(GroupsTest, AnUnsettledEventThatExpiresIsAGapOnce) {
    World::Node& keeper = start({.has_disk = true, .keep = {"**"}, .retention_age = 1h});
    Worker& first = worker({"g", "acme/**", {}, 2, 10min});
    first.work = [](const Worker::Job& job) { return Worker::Result{job.payload == "slow" ? 1h : 0h}; };
    publish(keeper, {"fast"}, "acme/b");
    publish(keeper, {"slow"}, "acme/a");
    publish(keeper, {"fast"}, "acme/b");
    world_.run_for(2s);
    first.leave();
    for (const std::size_t gaps : {1U, 0U}) {
        world_.run_for(2h);
        publish(keeper, {"new"});
        Worker& next = worker();
        world_.run_for(5s);
        EXPECT_EQ(next.done, Lines{"new"});
        EXPECT_EQ(next.gaps.size(), gaps);
        next.leave();
    }
}

TEST_F(GroupsTest, AGapThatIsFoundWithoutMembersWaitsForOne) {
    World::Node &keeper = start_keeper(), &publisher = start();
    for (const Lines& later : {Lines{}, Lines{"later"}}) {
        Worker& first = worker();
        publish(publisher, {"done"});
        world_.run_for(5s);
        first.leave();
        world_.set_cut(keeper.index, publisher.index, true);
        publish(publisher, {"lost"});
        ASSERT_TRUE(publisher.engine->purge({"acme"}));
        publish(publisher, later);
        world_.set_cut(keeper.index, publisher.index, false);
        world_.run_for(1min);
        for (std::size_t epoch = 0; epoch < later.size() * wire::kCursorRunsMax; ++epoch) {
            restart(publisher);
            publish(publisher, {"elsewhere"}, "acme/dead-letters/other");
        }
        for (const std::size_t gaps : {1U, 0U}) {
            (void)world_.leave(keeper);
            world_.start(keeper);
            world_.run_for(5s);
            Worker& next = worker();
            world_.run_for(15s);
            EXPECT_EQ(next.gaps.size(), gaps);
            next.leave();
        }
    }
}

TEST_F(GroupsTest, AnUnsettledEventThatExpiresIsAGapAlsoIfNoEventFollows) {
    World::Node& keeper = start({.has_disk = true, .keep = {"**"}, .retention_age = 1h});
    Worker& first = worker({"g", "acme/a", {}, 1, 10min});
    first.work = [](const Worker::Job&) { return Worker::Result{1h}; };
    publish(keeper, {"slow"}, "acme/a");
    publish(keeper, {"other"}, "acme/b");
    world_.run_for(2s);
    first.leave();
    for (const std::size_t gaps : {1U, 0U}) {
        world_.run_for(2h);
        Worker& next = worker({"g", "acme/a"});
        world_.run_for(5s);
        EXPECT_EQ(next.gaps.size(), gaps);
        EXPECT_TRUE(next.has_caught_up);
        next.leave();
    }
}

TEST_F(GroupsTest, EventsThatWaitBehindASlowJobLeaveTheOtherSlotFree) {
    World::Node& keeper = start_keeper();
    publish(keeper, {"slow", "slow", "slow"}, "acme/a");
    publish(keeper, numbers(200), "acme/b");
    Worker& one = worker({"g", "acme/**", {}, 2, 10min});
    one.work = [](const Worker::Job& job) { return Worker::Result{job.payload == "slow" ? 60'000ms : 30ms}; };
    world_.run_for(30s);
    EXPECT_EQ(one.done, numbers(200));
}

TEST_F(GroupsTest, JobsThatTurnSlowGoToAnIdleMemberAndRunOnce) {
    World::Node& keeper = start_keeper();
    Lines begun;
    const auto work = [&](const Worker::Job& job) {
        if (job.topic != "acme/fast") begun.push_back(job.payload);
        return Worker::Result{job.topic == "acme/fast" ? 0ms : 29'500ms};
    };
    worker().work = work;
    publish(keeper, numbers(30), "acme/fast");
    publish(keeper, {"a"}, "acme/a");
    publish(keeper, {"b"}, "acme/b");
    publish(keeper, {"c"}, "acme/c");
    Worker& idle = worker();
    idle.work = work;
    world_.run_for(2s);
    EXPECT_EQ(begun, (Lines{"a", "b"}));
    world_.run_for(5min);
    EXPECT_EQ(begun, (Lines{"a", "b", "c"}));
    EXPECT_EQ(keeper.engine->counters().group_failed, 0U);
}

TEST_F(GroupsTest, AJobThatHasWaitedForASlotHasItsWholeTime) {
    World::Node& keeper = start_keeper();
    Worker& one = worker({"g", "acme/**", {}, 1, 1s});
    one.work = [](const Worker::Job& job) { return Worker::Result{job.topic == "acme/fast" ? 0ms : 800ms}; };
    publish(keeper, numbers(30), "acme/fast");
    one.done.clear();
    publish(keeper, {"a1", "a2"}, "acme/a");
    publish(keeper, {"b1", "b2"}, "acme/b");
    world_.run_for(1min);
    EXPECT_EQ(std::ranges::count_if(one.done, [](const std::string& job) { return job >= "a"; }), 4);
    EXPECT_EQ(one.note, "");
}

TEST_F(GroupsTest, TheListHasOnlyTheIdleMembersThatAnswer) {
    World::Node& keeper = start_keeper();
    Worker &alive = worker(), &dead = worker();
    world_.run_for(10s);
    world_.crash(dead.node());
    for (int round = 0; round < 3; ++round, world_.run_for(3s))
        EXPECT_EQ(inquire(keeper, {{}, "**"}).groups.at(0).second.members, std::vector{alive.node().key.id()});
}

TEST_F(GroupsTest, AMemberWithoutAKeeperInReachSaysSoAndCountsFromWhenItBegan) {
    World::Node &keeper = start_keeper(), &publisher = start();
    Worker& one = worker();
    world_.run_for(5s);
    world_.crash(keeper);
    world_.run_for(1min);
    one.has_caught_up = false;
    one.join({"h", "acme/**", wire::ReadStart::ago(0)});
    world_.run_for(20s);
    EXPECT_TRUE(one.has_caught_up);
    publish(publisher, {"meanwhile"});
    world_.run_for(20s);
    world_.start(keeper);
    world_.run_for(30s);
    EXPECT_EQ(one.done, Lines{"meanwhile"});
}

TEST_F(GroupsTest, APublisherCannotForgeTheHeadersOfADeadLetter) {
    World::Node& keeper = start_keeper();
    worker({"g", "acme/a", {}, 1, 30s, 1}).work = [](const Worker::Job&) { return Worker::Result{{}, false}; };
    const SubscriptionId letters = subscribe(keeper, "acme/dead-letters/g");
    ASSERT_TRUE(keeper.engine->publish("acme/a", {{"dead-topic", "acme/forged"}}, {}, {}));
    world_.settle(keeper);
    world_.run_for(5s);
    wire::EventHeaders headers;
    while (const auto item = keeper.engine->next(letters))
        if (const auto* event = std::get_if<Event>(&*item)) headers = wire::read_headers(event->content);
    ASSERT_EQ(headers.size(), 4U);
    EXPECT_EQ(headers[1], (wire::EventHeaders::value_type{"dead-topic", "acme/a"}));
    EXPECT_EQ(headers[3], (wire::EventHeaders::value_type{"source-dead-topic", "acme/forged"}));
}

TEST_F(GroupsTest, FastJobsDoNotWaitForRoundTripsAndANewcomerGetsAShare) {
    world_.latency = 40ms;
    World::Node& keeper = start_keeper();
    for (int i = 0; i < 20'000; ++i)
        ASSERT_TRUE(keeper.engine->publish("acme/" + std::to_string(i % 8), {}, base::as_bytes("x"), {}));
    world_.settle(keeper);
    Worker& first = worker();
    first.work = [](const Worker::Job&) { return Worker::Result{500us}; };
    Worker& second = worker();
    second.work = first.work;
    world_.run_for(8s);
    EXPECT_EQ(first.done.size() + second.done.size(), 20'000U);
    EXPECT_GT(second.done.size(), 5000U);
}

TEST_F(GroupsTest, AGroupOfOneGoesOnWhereItWasAlsoAfterItsKeeperHasRestarted) {
    World::Node &keeper = start_keeper(), &publisher = start();
    publish(publisher, {"1", "2"});
    Worker& first = worker();
    world_.run_for(3s);
    EXPECT_EQ(first.done, (Lines{"1", "2"}));
    EXPECT_TRUE(first.has_caught_up);
    first.leave();
    publish(publisher, {"3"});
    restart(keeper);
    EXPECT_EQ(keeper.engine->group_lags().begin()->second, 1U);
    Worker& second = worker();
    world_.run_for(2s);
    EXPECT_EQ(second.done, Lines{"3"});
}

TEST_F(GroupsTest, AnEventThatFailsHoldsUpOnlyItsTopicAndBecomesADeadLetter) {
    start_keeper();
    World::Node& publisher = start();
    Worker& one = worker({"g", "acme/**", {}, 1, 30s, 3});
    std::vector<base::TimePoint> attempts;
    one.work = [&](const Worker::Job& job) {
        if (job.payload == "bad") attempts.push_back(world_.now());
        EXPECT_EQ(job.attempt, job.payload == "bad" ? attempts.size() : 1);
        return Worker::Result{{}, job.payload != "bad"};
    };
    publish(publisher, {"before", "bad", "after"});
    publish(publisher, {"other"}, "acme/b");
    world_.run_for(10s);
    EXPECT_EQ(one.done, (Lines{"before", "other", "after"}));
    ASSERT_EQ(attempts.size(), 3U);
    EXPECT_GE(attempts[2] - attempts[1], 2s);
    EXPECT_EQ(read(publisher, subscribe(publisher, "acme/dead-letters/g")), (Lines{"bad", "caught up"}));
}

TEST_F(GroupsTest, AConsumerThatHangsLosesItsShareAndFailsNoMoreEvents) {
    World::Node& keeper = start_keeper();
    Worker& stuck = worker({"g", "acme/**", {}, 1, 2s, 2});
    world_.run_for(1s);
    stuck.hangs = true;
    publish(keeper, numbers(3));
    world_.run_for(1min);
    EXPECT_EQ(keeper.engine->counters().group_failed, 1U);
    Worker& other = worker();
    world_.run_for(1s);
    EXPECT_EQ(other.done, numbers(3));
    other.leave();
    stuck.hangs = false;
    stuck.take();
    publish(keeper, {"later"});
    world_.run_for(1s);
    EXPECT_EQ(stuck.done, Lines{"later"});
}

TEST_F(GroupsTest, ConsumersThatHadDiedUnnoticedFailNoEvent) {
    World::Node& keeper = start_keeper();
    const Membership once{"g", "acme/**", {}, 1, 30s, 1};
    Worker &dead = worker(once), &alive = worker(once);
    world_.run_for(1s);
    world_.crash(dead.node());
    publish(keeper, {"1"});
    world_.run_for(6s);
    EXPECT_EQ(alive.done, Lines{"1"});
    EXPECT_EQ(keeper.engine->counters().group_failed, 0U);
}

TEST_F(GroupsTest, AnEventThatCrashesItsConsumerBecomesADeadLetter) {
    World::Node& keeper = start_keeper();
    const Membership twice{"g", "acme/**", {}, 1, 30s, 2};
    Worker& one = worker(twice);
    one.work = [](const Worker::Job& job) { return Worker::Result{job.payload == "bad" ? 1h : 0h}; };
    publish(keeper, {"bad", "good"});
    for (int crashes = 0; crashes < 2; ++crashes) {
        world_.run_for(100ms);
        restart(one.node());
        world_.run_for(10s);
        one.join(twice);
    }
    world_.run_for(1s);
    EXPECT_EQ(one.done, Lines{"good"});
}

TEST_F(GroupsTest, AreListedRewoundAndDeletedOnAllKeepers) {
    World::Node &a = start_keeper(), &b = start_keeper();
    publish(a, {"1", "2"});
    Worker& one = worker();
    world_.run_for(2s);
    World::Node& idle = &serving() == &a ? b : a;
    const auto change = [&](wire::GroupAction action, wire::ReadStart from) {
        EXPECT_EQ(inquire(a, {action, "acme/**", "g", from}, &idle).answers.at(idle.key.id()), wire::GroupAnswer());
        world_.run_for(3s);
    };
    change(wire::GroupAction::rewind, {});
    EXPECT_EQ(one.done, (Lines{"1", "2", "1", "2"}));
    one.leave();
    publish(a, {"skipped"});
    world_.run_for(1s);
    for (const auto& [keeper, group] : inquire(a, {{}, "acme/a"}).groups)
        EXPECT_EQ(group.lag, 1U);
    change(wire::GroupAction::rewind, wire::ReadStart::ago(0));
    world_.run_for(1h);
    publish(a, {"3"});
    one.join({"g", "acme/**"});
    world_.run_for(2s);
    EXPECT_EQ(one.done, (Lines{"1", "2", "1", "2", "3"}));
    change(wire::GroupAction::remove, {});
    EXPECT_EQ(one.fatal, "group g: it was deleted");
    EXPECT_TRUE(inquire(a, {{}, "other/**"}).groups.empty());
}

TEST_F(GroupsTest, AnotherPatternOrNoKeeperIsRefusedInWords) {
    start_keeper("acme/a/**");
    worker({"g", "acme/a/**"});
    Worker &narrower = worker({"g", "acme/a/x"}), &wider = worker({"h", "acme/**"}), &other = worker({"g", "b/**"});
    world_.run_for(2s);
    EXPECT_NE(narrower.fatal.find("exists with the pattern acme/a/**"), std::string::npos) << narrower.fatal;
    EXPECT_NE(wider.fatal.find("does not keep all"), std::string::npos) << wider.fatal;
    EXPECT_NE(other.fatal.find("no keeper"), std::string::npos) << other.fatal;
}

TEST_F(GroupsTest, TheListSaysIfTheLagLacksAPublisherThatIsThere) {
    World::Node &keeper = start_keeper(), &publisher = start();
    worker();
    publisher.lie = [](wire::LogFrame& frame) {
        if (std::holds_alternative<wire::ListEnd>(frame)) frame = wire::Park{};
    };
    publish(publisher, {"1"});
    const auto unreachable = [&] {
        world_.run_for(1min);
        return inquire(keeper, {{}, "**"}).groups.at(0).second.unreachable;
    };
    EXPECT_EQ(unreachable(), 1U);
    publisher.lie = nullptr;
    EXPECT_EQ(unreachable(), 0U);
}

TEST_F(GroupsTest, TheListAsksAnIdlePublisherWhoseWakeUpFails) {
    World::Node &keeper = start_keeper(), &publisher = start();
    Worker& one = worker();
    publish(publisher, {"1"});
    world_.run_for(5min);
    const auto unreachable = [&] { return inquire(keeper, {{}, "**"}).groups.at(0).second.unreachable; };
    EXPECT_EQ(unreachable(), 0U);
    world_.run_for(40s);
    const std::uint64_t dials = world_.dials;
    EXPECT_EQ(unreachable(), 0U);
    EXPECT_EQ(world_.dials, dials) << "the publisher was heard a moment ago";

    world_.run_for(5min);
    publisher.lie = [](wire::LogFrame& frame) { frame = wire::Park{}; };
    publish(publisher, {"2"});
    world_.run_for(1min);
    ASSERT_EQ(one.done, Lines{"1"});
    EXPECT_EQ(unreachable(), 1U);
    publisher.lie = nullptr;
    world_.run_for(1min);
    EXPECT_EQ(unreachable(), 0U);
    EXPECT_EQ(one.done, (Lines{"1", "2"}));
}

TEST_F(GroupsTest, AMemberTakesNoEventFromAKeeperWithoutTheGrant) {
    World::Node& keeper = start_keeper();
    Worker& one = worker();
    publish(keeper, {"1"});
    world_.run_for(2s);
    keeper.may_keep = false;
    publish(keeper, {"2"});
    world_.run_for(1min);
    EXPECT_EQ(one.done, Lines{"1"});
    EXPECT_NE(one.note.find("no --keep"), std::string::npos) << one.note;
}

TEST_F(GroupsTest, PurgedEventsAreAGap) {
    World::Node& keeper = start_keeper();
    Worker& first = worker();
    world_.run_for(2s);
    first.leave();
    publish(keeper, {"1", "2"});
    world_.run_for(2s);
    ASSERT_TRUE(keeper.engine->purge({"acme"}));
    world_.settle(keeper);
    Worker& second = worker();
    world_.run_for(5s);
    EXPECT_EQ(second.done, Lines{});
    EXPECT_EQ(second.gaps.size(), 1U);
}

TEST_F(GroupsTest, AnIdleOneCostsNothing) {
    World::Node& keeper = start_keeper();
    start_keeper();
    worker();
    publish(keeper, {"1"});
    world_.run_for(10min);
    const std::uint64_t before = world_.bytes;
    world_.run_for(1h);
    EXPECT_EQ(world_.bytes, before);
}

}  // namespace
}  // namespace grapevine::services::topics
