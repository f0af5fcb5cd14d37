// Streams by name between whole stacks: bytes both ways, back-pressure, ends, bounds.

#include "host/stack/streams_testing.hpp"

namespace grapevine::stack::streams_testing {
namespace {

TEST_F(Streams, CarryBytesBothWaysUntilBothHaveFinished) {
    expect_echo(1, 5'000'000, 60s);
    EXPECT_GT(apps_[0].rooms, 0) << "more than a buffer was written";
    run_for(1s);
    expect_nothing_left();
    EXPECT_EQ(counter(0, "streams.opened"), 1U);
    EXPECT_EQ(counter(1, "streams.accepted"), 1U);
    EXPECT_EQ(counter(1, "streams.finished"), 1U);
}

TEST_F(Streams, ArriveWholeOverALossyNetwork) {
    cluster_.loss = 0.05;
    expect_echo(1, 300'000, 600s);
}

TEST_F(Streams, OfANodeToItselfAreTheSame) {
    apps_[0].reading = App::Reading::echoes;
    const auto message = submit(name(0));
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(message); }));
    ASSERT_EQ(apps_[0].ends[message].ending, Ending::acknowledged);
    const ByteStreamRef ours = services::ByteStreams::ref_of(message);
    const ByteStreamRef theirs = apps_[0].taken.at(0);
    apps_[0].reading = App::Reading::reads;
    const base::Bytes sent = pattern(1'000'000);
    const auto first = cluster_.stack(0).services()->streams.write(ours, sent, Last::yes, cluster_.now());
    ASSERT_TRUE(first);
    EXPECT_EQ(*first, services::kLocalWindow);
    std::size_t at = *first;
    ASSERT_TRUE(run_until([&] {
        const auto taken = cluster_.stack(0).services()->streams.write(ours, base::ByteView(sent).subspan(at),
                                                                       Last::yes, cluster_.now());
        at += taken.value_or(0);
        return apps_[0].finished[theirs];
    }));
    EXPECT_EQ(apps_[0].received[theirs], sent);
    EXPECT_FALSE(cluster_.stack(0).services()->streams.write(ours, sent, Last::no, cluster_.now()))
        << "it was finished";
    ASSERT_TRUE(cluster_.stack(0).services()->streams.write(theirs, {}, Last::yes, cluster_.now()));
    cluster_.settle(0);
    hear_all();
    EXPECT_EQ(apps_[0].over.size(), 2U);
    EXPECT_EQ(apps_[0].over[ours].ending, StreamEnding::finished);
    expect_nothing_left();
}

TEST_F(Streams, OfANodeToItselfAreResetAtBothEnds) {
    const auto message = submit(name(0));
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(message); }));
    const ByteStreamRef theirs = apps_[0].taken.at(0);
    cluster_.stack(0).services()->streams.reset(theirs, 9, cluster_.now());
    cluster_.settle(0);
    hear_all();
    EXPECT_EQ(apps_[0].over[theirs].ending, StreamEnding::reset_here);
    EXPECT_EQ(apps_[0].over[services::ByteStreams::ref_of(message)].ending, StreamEnding::reset);
    EXPECT_EQ(apps_[0].over[services::ByteStreams::ref_of(message)].code, 9U);
    expect_nothing_left();
}

TEST_F(Streams, ThatNobodyTakesSayWhy) {
    apps_[1].taking = apps_[2].taking = App::Taking::refuses;
    const auto refused = submit("mesh1.broker");
    const auto nobody = submit("mesh1.registry");
    cluster_.stack(2).services()->delivery.stop_serving("", cluster_.now());
    const auto unserved = submit(name(2));
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.size() == 3; }));
    EXPECT_EQ(apps_[0].ends[refused].ending, Ending::refused);
    EXPECT_EQ(apps_[0].ends[nobody].ending, Ending::no_such_node);
    EXPECT_EQ(apps_[0].ends[unserved].ending, Ending::refused);
    run_for(1s);
    expect_nothing_left();
}

TEST_F(Streams, ThatAreNotAnsweredEndAtTheirDeadline) {
    apps_[1].taking = App::Taking::silent;
    const auto message = submit(name(1), MessageKind::stream, 2s);
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(message); }));
    EXPECT_EQ(apps_[0].ends[message].ending, Ending::deadline);
    run_for(1s);
    expect_nothing_left();
}

// Each of them is a message in the window of its peer.
TEST_F(Streams, ThatAreGivenUpLeaveTheWindowToOthers) {
    apps_[1].taking = App::Taking::silent;
    for (int round = 0; round < 4; ++round) {
        for (std::size_t i = 0; i < 1000; ++i)
            submit(name(1), MessageKind::stream, 20ms);
        run_for(1s);
    }
    const auto message = submit(name(1), MessageKind::send);
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(message); }));
    EXPECT_EQ(apps_[0].ends[message].ending, Ending::acknowledged);
    expect_nothing_left();
}

// The first one is a gateway and asks two brokers; the second is the broker that refuses, and asks itself as well.
TEST_F(Streams, ThatOneRefusesBelongToWhoTakesThem) {
    apps_[1].taking = App::Taking::refuses;
    apps_[2].reading = App::Reading::echoes;
    for (std::size_t i = 0; i < 16; ++i) {  // Either of the two may be asked first.
        const std::size_t from = i % 2;
        const auto message = submit("mesh1.broker", MessageKind::stream, 5s, from);
        ASSERT_TRUE(run_until([&] { return apps_[from].ends.contains(message); }));
        ASSERT_EQ(apps_[from].ends[message].ending, Ending::acknowledged);
        const ByteStreamRef stream = services::ByteStreams::ref_of(message);
        apps_[from].owed[stream] = base::to_bytes("hello");
        apps_[from].finished[stream] = true;
        push(from, stream);
        cluster_.settle(from);
        ASSERT_TRUE(run_until([&] { return apps_[from].over.contains(stream); }));
        EXPECT_EQ(base::to_text(apps_[from].received[stream]), "hello");
    }
    run_for(1s);
    expect_nothing_left();
}

TEST_F(Streams, KeepTheirSessionForAsLongAsTheyAreOpen) {
    apps_[1].reading = App::Reading::echoes;
    const ByteStreamRef stream = open();
    run_for(3 * transport::kMeshIdle);
    apps_[0].owed[stream] = base::to_bytes("still here");
    push(0, stream);
    cluster_.settle(0);
    EXPECT_TRUE(run_until([&] { return base::to_text(apps_[0].received[stream]) == "still here"; }, 1s));
    cluster_.stack(0).services()->streams.reset(stream, 0, cluster_.now());
    cluster_.settle(0);
    run_for(2 * transport::kMeshIdle);
    EXPECT_EQ(alive(0, telemetry::Kind::mesh_session), 0U);
    EXPECT_EQ(alive(1, telemetry::Kind::mesh_session), 0U);
}

TEST_F(Streams, WaitForAReaderAndGoOnWithIt) {
    apps_[1].reading = App::Reading::never;
    const ByteStreamRef stream = open();
    const std::size_t taken = fill(0, stream);
    EXPECT_LE(taken, quic::kFirstStreamWindow + quic::kStreamShareMin);
    EXPECT_GE(taken, quic::kFirstStreamWindow);
    const ByteStreamRef theirs = apps_[1].taken.at(0);
    EXPECT_LE(apps_[1].received[theirs].size(), quic::kFirstStreamWindow);
    apps_[1].reading = App::Reading::reads;
    const int rooms = apps_[0].rooms;
    cluster_.stack(1).services()->streams.consume(theirs, apps_[1].received[theirs].size(), cluster_.now());
    cluster_.settle(1);
    EXPECT_TRUE(run_until([&] { return apps_[1].received[theirs].size() == taken; }));
    EXPECT_GT(apps_[0].rooms, rooms);
}

TEST_F(Streams, AreResetByEitherSideWithACode) {
    for (const std::size_t by : {0U, 1U}) {
        const ByteStreamRef ours = open();
        const ByteStreamRef theirs = apps_[1].taken.back();
        const ByteStreamRef here = by == 0 ? ours : theirs;
        const ByteStreamRef there = by == 0 ? theirs : ours;
        const std::size_t other = 1 - by;
        ASSERT_TRUE(cluster_.stack(by).services()->streams.write(here, base::to_bytes("lost or not"), Last::no,
                                                                 cluster_.now()));
        cluster_.stack(by).services()->streams.reset(here, 7 + static_cast<std::uint32_t>(by), cluster_.now());
        cluster_.settle(by);
        ASSERT_TRUE(run_until([&] { return apps_[other].over.contains(there); }));
        EXPECT_EQ(apps_[other].over[there].ending, StreamEnding::reset);
        EXPECT_EQ(apps_[other].over[there].code, 7 + by);
        EXPECT_EQ(apps_[by].over[here].ending, StreamEnding::reset_here);
        EXPECT_FALSE(
            cluster_.stack(other).services()->streams.write(there, base::to_bytes("x"), Last::no, cluster_.now()));
    }
    run_for(1s);
    expect_nothing_left();
}

TEST_F(Streams, EndWithTheirSession) {
    const ByteStreamRef stream = open();
    const auto asked_too = [&] {
        apps_[1].taking = App::Taking::silent;
        return submit(name(1), MessageKind::stream, 60s);
    }();
    run_for(10ms);
    cluster_.silence(1);
    ASSERT_TRUE(run_until([&] { return apps_[0].over.contains(stream) && apps_[0].ends.contains(asked_too); }, 70s));
    EXPECT_EQ(apps_[0].over[stream].ending, StreamEnding::lost);
    EXPECT_EQ(apps_[0].ends[asked_too].ending, Ending::in_doubt);
    EXPECT_EQ(alive(0, telemetry::Kind::byte_stream), 0U);
}

TEST_F(Streams, OfWhoLeavesEndSayingSo) {
    const ByteStreamRef ours = open();
    const ByteStreamRef theirs = apps_[1].taken.at(0);
    const auto itself = submit(name(1), MessageKind::stream, 5s, 1);
    ASSERT_TRUE(run_until([&] { return apps_[1].ends.contains(itself); }));
    cluster_.stack(1).leave(cluster_.now());
    cluster_.settle(1);
    ASSERT_TRUE(run_until([&] { return apps_[0].over.contains(ours) && apps_[1].over.size() == 3; }));
    EXPECT_EQ(apps_[0].over[ours].ending, StreamEnding::leaving);
    EXPECT_EQ(apps_[1].over[theirs].ending, StreamEnding::leaving);
    EXPECT_EQ(apps_[1].over[services::ByteStreams::ref_of(itself)].ending, StreamEnding::leaving);
}

// The answer comes when the one who asked has given up: the stream never was.
TEST_F(Streams, TakenTooLateAreLost) {
    apps_[1].taking = App::Taking::silent;
    const auto message = submit(name(1), MessageKind::stream, 5s);
    cluster_.run_for(50ms);
    std::optional<delivery::HandleId> handle;
    for (const auto& event : std::exchange(cluster_.member(1).events, {}))
        if (const auto* asked = report_in<delivery::Handle>(event)) handle = asked->handle;
    ASSERT_TRUE(handle);
    cluster_.stack(0).services()->delivery.cancel(message, cluster_.now());
    cluster_.settle(0);
    run_for(50ms);
    EXPECT_EQ(cluster_.stack(1).services()->delivery.answer(*handle, {}, cluster_.now()), delivery::Answered::taken);
    cluster_.settle(1);
    hear_all();
    ASSERT_TRUE(apps_[1].over.contains(services::ByteStreams::ref_of(*handle)));
    EXPECT_EQ(apps_[1].over[services::ByteStreams::ref_of(*handle)].ending, StreamEnding::lost);
    run_for(1s);
    expect_nothing_left();
}

}  // namespace
}  // namespace grapevine::stack::streams_testing
