#include "kernel/transport/swarm_pacing.hpp"

#include <gtest/gtest.h>

#include "base/blake3.hpp"

namespace grapevine::transport {
namespace {

using namespace std::chrono_literals;

base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + 1h + since_start;
}

const base::SwarmId kSwarm{base::blake3(base::as_bytes("one"))};
const base::SwarmId kOtherSwarm{base::blake3(base::as_bytes("another"))};
base::EndpointId id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}

const SwarmStream kStream{kSwarm, quic::ConnectionRef{1}, id(1)};
const SwarmStream kSecond{kSwarm, quic::ConnectionRef{2}, id(2)};

template <typename T>
std::optional<T> next(SwarmPacing& pacing) {
    const auto report = pacing.poll();
    const T* found = report ? std::get_if<T>(&*report) : nullptr;
    return found == nullptr ? std::nullopt : std::optional(*found);
}

TEST(SwarmPacing, AFullStreamTakesTheRoomOfItsSwarmAlone) {
    SwarmPacing pacing;
    pacing.on_written(kStream, 1000, 0, at(0s));
    EXPECT_TRUE(pacing.has_room(kSwarm));
    EXPECT_EQ(pacing.next_deadline(), std::nullopt);
    pacing.on_written(kStream, 0, 1, at(0s));
    EXPECT_FALSE(pacing.has_room(kSwarm));
    EXPECT_TRUE(pacing.has_room(kOtherSwarm));
    pacing.on_written(kStream, 1, 0, at(1s));
    EXPECT_TRUE(pacing.has_room(kSwarm));
    EXPECT_FALSE(pacing.poll()) << "it was never behind";
}

TEST(SwarmPacing, CreditWaitsForRoom) {
    SwarmPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.hold(kSwarm, id(3), {quic::ConnectionRef{3}, quic::StreamRef{7}, 100});
    pacing.hold(kSwarm, id(3), {quic::ConnectionRef{3}, quic::StreamRef{7}, 20});
    EXPECT_TRUE(pacing.release().empty());
    pacing.on_written(kStream, 1, 0, at(1s));
    const auto due = pacing.release();
    ASSERT_EQ(due.size(), 1U);
    EXPECT_EQ(due.front().bytes, 120U);
    EXPECT_TRUE(pacing.release().empty());
}

TEST(SwarmPacing, WhoSendsDoesNotWaitForItself) {
    SwarmPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    EXPECT_TRUE(pacing.has_room_for(kSwarm, id(1)));
    EXPECT_FALSE(pacing.has_room_for(kSwarm, id(2)));
    EXPECT_TRUE(pacing.has_room_for(kOtherSwarm, id(2)));
    pacing.on_written(kSecond, 0, 1, at(0s));
    EXPECT_FALSE(pacing.has_room_for(kSwarm, id(1)));
}

TEST(SwarmPacing, WhoTakesTooLittleIsNotWaitedFor) {
    SwarmPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.on_written(kSecond, 0, 1, at(0s));
    pacing.on_written(kSecond, kProgressBytes, 1, at(4s));
    EXPECT_EQ(pacing.next_deadline(), at(kStallMax));
    pacing.on_deadline(at(kStallMax));
    EXPECT_FALSE(pacing.has_room(kSwarm)) << "the second made progress";
    EXPECT_EQ(pacing.next_deadline(), at(4s + kStallMax));
    EXPECT_TRUE(next<SwarmPeerBehind>(pacing));
    pacing.on_written(kSecond, 1, 0, at(6s));
    EXPECT_TRUE(pacing.has_room(kSwarm));
    pacing.on_written(kStream, 0, 2, at(6s));
    EXPECT_TRUE(pacing.has_room(kSwarm)) << "still behind";
    pacing.on_missed(kStream);
    pacing.on_missed(kStream);
    EXPECT_FALSE(pacing.poll());
    pacing.on_written(kStream, 2, 0, at(7s));
    EXPECT_EQ(next<SwarmPeerMissed>(pacing)->messages, 2U);
}

TEST(SwarmPacing, AnAuthorMayBroadcastSoMuchAtOnce) {
    SwarmPacing pacing;
    EXPECT_TRUE(pacing.may_broadcast(kSwarm, at(0s)));
    pacing.on_broadcast(kSwarm, kBurstBytes, at(0s));
    EXPECT_FALSE(pacing.may_broadcast(kSwarm, at(0s)));
    EXPECT_TRUE(pacing.may_broadcast(kOtherSwarm, at(0s)));
    EXPECT_EQ(pacing.burst_end(kSwarm), at(kBurstTime));
    EXPECT_TRUE(pacing.may_broadcast(kSwarm, at(kBurstTime)));
    for (std::size_t i = 0; i < kBurstMessages; ++i)
        pacing.on_broadcast(kSwarm, 1, at(kBurstTime));
    EXPECT_FALSE(pacing.may_broadcast(kSwarm, at(kBurstTime)));
    pacing.on_broadcast(kOtherSwarm, 1, at(1s));
    EXPECT_EQ(pacing.burst_end(kSwarm), std::nullopt) << "a swarm that is not used any more is forgotten";
}

TEST(SwarmPacing, AConnectionThatIsGoneLeavesNothing) {
    SwarmPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.on_missed(kSecond);
    EXPECT_TRUE(next<SwarmPeerBehind>(pacing));
    pacing.forget(kStream.connection);
    pacing.forget(kSecond.connection);
    EXPECT_TRUE(pacing.has_room(kSwarm));
    EXPECT_EQ(next<SwarmPeerMissed>(pacing)->messages, 1U);
    EXPECT_EQ(pacing.next_deadline(), std::nullopt);
}

}  // namespace
}  // namespace grapevine::transport
