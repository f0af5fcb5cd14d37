// Streams by name in great numbers, and on long paths.

#include "host/stack/streams_testing.hpp"

namespace grapevine::stack::streams_testing {
namespace {

TEST_F(Streams, ThousandsAreOpenAtOnceAndFurtherOnesWait) {
    const auto streams = open_many(services::kByteStreamsOfPeer / 2);
    open_many(services::kByteStreamsOfPeer / 2);
    EXPECT_EQ(counter(0, "streams.opened"), services::kByteStreamsOfPeer);
    const auto busy = submit(name(1), MessageKind::stream, 1s);
    const auto patient = submit(name(1), MessageKind::stream, 10s);
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(busy); }));
    EXPECT_EQ(apps_[0].ends[busy].ending, Ending::peer_busy);
    EXPECT_EQ(request(1), Ending::acknowledged);
    EXPECT_TRUE(apps_[0].over.empty());
    cluster_.stack(0).services()->streams.reset(streams[3], 1, cluster_.now());
    cluster_.settle(0);
    ASSERT_TRUE(run_until([&] { return apps_[0].ends.contains(patient); }));
    EXPECT_EQ(apps_[0].ends[patient].ending, Ending::acknowledged);
}

TEST_F(Streams, HundredsAreOpenedInAFewRoundTrips) {
    cluster_.latency = 100ms;
    open_many(500);
    EXPECT_EQ(counter(0, "streams.opened"), 500U);
}

// Together they hold twice the window of their connection.
TEST_F(Streams, ThatNobodyReadsHoldUpNothingElse) {
    apps_[1].reading = App::Reading::never;
    const auto streams = open_many(500);
    for (const auto& stream : streams)
        send(0, stream, base::Bytes(100'000));
    run_for(5s);
    EXPECT_GT(counter(1, "quic.stream_memory_bytes"), 499 * quic::kFirstStreamWindow);
    EXPECT_LE(counter(1, "quic.stream_memory_bytes"), 500 * quic::kFirstStreamWindow);
    const auto began = cluster_.now();
    EXPECT_EQ(request(1), Ending::acknowledged);
    EXPECT_LE(cluster_.now() - began, 3 * cluster_.latency);
    expect_echo(1, 3'000'000, 5s);
    for (const auto& stream : streams)
        cluster_.stack(0).services()->streams.reset(stream, 0, cluster_.now());
    cluster_.settle(0);
    run_for(1s);
    EXPECT_EQ(counter(0, "quic.stream_memory_bytes") + counter(1, "quic.stream_memory_bytes"), 0U);
}

TEST_F(Streams, StayWithinTheBudgetAndOneWindowOfTheirConnection) {
    const std::size_t small = cluster_.add("mesh1", "broker", {0}, [](Config& config) {
        config.quic.limits.stream_memory_bytes = config.quic.limits.connection_window_bytes = 1'000'000;
    });
    (void)cluster_.stack(small).services()->delivery.serve("", {}, cluster_.now());
    apps_.emplace_back().reading = App::Reading::never;
    run_for(1s);
    std::vector<ByteStreamRef> streams(100);
    for (auto& stream : streams)
        stream = open(small);
    for (const auto& stream : streams)
        send(0, stream, base::Bytes(100'000));
    run_for(5s);
    EXPECT_LE(counter(small, "quic.stream_memory_bytes"), 2'000'000U);
    apps_[small].reading = App::Reading::reads;
    for (const auto& [stream, bytes] : apps_[small].received)
        cluster_.stack(small).services()->streams.consume(stream, bytes.size(), cluster_.now());
    cluster_.settle(small);
    run_for(5s);
    for (const auto& stream : apps_[small].taken)
        EXPECT_EQ(apps_[small].received[stream].size(), 100'000U);
}

// With a fixed window of 1.25 MB, this takes 40 round trips after the slow start.
TEST_F(Streams, HaveWindowsThatGrowOnALongPath) {
    cluster_.latency = 100ms;
    run_for(30s);
    const ByteStreamRef stream = open();
    send(0, stream, base::Bytes(50'000'000));
    const base::Bytes& got = apps_[1].received[apps_[1].taken.at(0)];
    EXPECT_TRUE(run_until([&] { return got.size() == 50'000'000; }, 25 * 200ms)) << got.size();
}

}  // namespace
}  // namespace grapevine::stack::streams_testing
