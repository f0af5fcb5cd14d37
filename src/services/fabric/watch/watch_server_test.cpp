#include "services/fabric/watch/watch_server.hpp"

#include <gtest/gtest.h>

#include "services/fabric/watch/watch_testing.hpp"

namespace grapevine::services {
namespace {

using namespace testing;

using WatchServing = MeshWatch;

TEST_F(WatchServing, RefusesByCauseAndNamesNobody) {
    const auto open = [](Gateway& gateway, std::uint32_t peer, const std::string& name) {
        gateway.open(key(peer).id(), name, TimePoint{} + 1h);
    };
    const std::string mine = wire::watch_target({gateway_.id(), wire::WatchSubject::directory});
    open(gateway_, 50, wire::watch_target({key(3).id(), wire::WatchSubject::directory}));
    open(gateway_, 50, gateway_.id().hex() + "#holders");
    open(gateway_, 50, wire::watch_target({gateway_.id(), wire::WatchSubject::meshes}));
    open(gateway_, 10, wire::watch_target({gateway_.id(), wire::WatchSubject::meshes}));
    open(gateway_, 50, mine);
    for (std::uint32_t peer = 51; peer < 59; ++peer)
        open(gateway_, peer, mine);
    Gateway broker(2, "broker");
    open(broker, 50, wire::watch_target({broker.id(), wire::WatchSubject::directory}));
    const auto& counters = gateway_.watch_server.counters();
    EXPECT_EQ(counters[WatchRefusal::bad_name], 2U);
    EXPECT_EQ(counters[WatchRefusal::not_admitted], 1U) << "no member may ask for meshes only";
    EXPECT_EQ(counters[WatchRefusal::off_duty], 1U);
    EXPECT_EQ(counters[WatchRefusal::full], 1U);
    EXPECT_EQ(gateway_.watch_server.size(), kWatchersMax);
    ASSERT_EQ(broker.answers.size(), 1U);
    EXPECT_EQ(broker.answers[0].code, wire::OutcomeCode::refused);
    EXPECT_EQ(base::to_text(broker.answers[0].payload), "only a gateway can be watched");
    EXPECT_TRUE(broker.stream.empty());
}

// As it does after a crash, while its old connection still seems to live.
TEST_F(WatchServing, WhoAsksAgainTakesThePlaceOfItsOlderWatch) {
    const std::string mine = wire::watch_target({gateway_.id(), wire::WatchSubject::directory});
    for (std::uint32_t peer = 50; peer < 50 + kWatchersMax; ++peer)
        gateway_.open(key(peer).id(), mine, at(2s));
    gateway_.open(key(50).id(), mine, at(3s));
    EXPECT_EQ(gateway_.resets, (std::vector{kWatchReplaced}));
    EXPECT_EQ(gateway_.watch_server.size(), kWatchersMax);
    EXPECT_EQ(gateway_.watch_server.counters()[WatchRefusal::full], 0U);
}

TEST_F(WatchServing, ASlowWatcherIsHeldUpToABoundAndDropped) {
    gateway_.room = 100;
    const std::string mine = wire::watch_target({gateway_.id(), wire::WatchSubject::directory});
    gateway_.open(key(50).id(), mine, at(2s));
    EXPECT_EQ(gateway_.stream.size(), 100U);
    gateway_.deadline(at(2s) + kWatchStalled);
    EXPECT_EQ(gateway_.resets, (std::vector{kWatchSlow}));
    EXPECT_EQ(gateway_.watch_server.size(), 0U);
    EXPECT_EQ(gateway_.watch_server.counters().slow, 1U);
}

TEST_F(WatchServing, WhatWaitsForAWatcherIsBounded) {
    const std::string mine = wire::watch_target({gateway_.id(), wire::WatchSubject::directory});
    gateway_.open(key(50).id(), mine, at(2s));
    gateway_.room = 0;
    std::size_t most = 0;
    for (std::uint32_t n = 100; n < 3000 && gateway_.resets.empty(); ++n) {
        gateway_.hear(signed_digest(n, 100), at(3s));
        most = std::max(most, gateway_.watch_server.waiting_bytes());
    }
    EXPECT_EQ(gateway_.resets, (std::vector{kWatchSlow}));
    EXPECT_LE(most, kWatchBehindMax + kWatchChunk);
    EXPECT_EQ(gateway_.watch_server.waiting_bytes(), 0U);
}

TEST_F(WatchServing, WhatChangesWhileItTellsIsToldOnceAndInTheEndAll) {
    gateway_.room = 150;
    watch(at(2s));
    for (std::uint32_t n = 10; n < 20; ++n)
        gateway_.hear(signed_digest(n, 200), at(3s));
    gateway_.hear(signed_digest(12, 201, wire::Presence::leaving), at(3s));
    gateway_.room = 1U << 20U;
    gateway_.watch_server.on_room(gateway_.streams.at(0), at(4s), gateway_.out);
    gateway_.carry(at(4s));
    carry(at(4s));
    EXPECT_EQ(watcher_.members(at(4s)), told());
    for (const auto& row : watcher_.watches.rows("mesh2", at(4s))) {
        const bool own = row.id == gateway_.id();
        EXPECT_TRUE(own || row.sequence.value == 200U) << row.name;
        EXPECT_TRUE(own || row.age == 1s) << row.name << ": it waited here";
    }
}

TEST_F(WatchServing, AWatcherThatSpeaksIsDropped) {
    gateway_.open(key(50).id(), wire::watch_target({gateway_.id(), wire::WatchSubject::directory}), at(2s));
    gateway_.watch_server.on_bytes(gateway_.streams.at(0), gateway_.out);
    gateway_.carry(at(2s));
    EXPECT_EQ(gateway_.resets, (std::vector{kWatchRubbish}));
    EXPECT_EQ(gateway_.watch_server.counters().rubbish, 1U);
}

TEST_F(WatchServing, BeatsWhileThereIsNothingNew) {
    watch(at(2s));
    const auto due = gateway_.watch_server.next_deadline();
    ASSERT_EQ(due, at(2s) + kWatchBeat);
    gateway_.watch_server.on_deadline(*due, gateway_.out);
    gateway_.carry(*due);
    EXPECT_EQ(gateway_.stream, wire::encode(wire::WatchBeat{}));
    EXPECT_EQ(gateway_.watch_server.next_deadline(), *due + kWatchBeat);
}

}  // namespace
}  // namespace grapevine::services
