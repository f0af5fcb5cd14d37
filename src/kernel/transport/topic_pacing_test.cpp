#include "kernel/transport/topic_pacing.hpp"

#include <gtest/gtest.h>

#include "base/blake3.hpp"

namespace grapevine::transport {
namespace {

using namespace std::chrono_literals;

base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + 1h + since_start;
}

const base::TopicId kTopic{base::blake3(base::as_bytes("one"))};
const base::TopicId kOtherTopic{base::blake3(base::as_bytes("another"))};
base::EndpointId id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}

const TopicStream kStream{kTopic, quic::ConnectionRef{1}, id(1)};
const TopicStream kSecond{kTopic, quic::ConnectionRef{2}, id(2)};

template <typename T>
std::optional<T> next(TopicPacing& pacing) {
    const auto report = pacing.poll();
    const T* found = report ? std::get_if<T>(&*report) : nullptr;
    return found == nullptr ? std::nullopt : std::optional(*found);
}

TEST(TopicPacing, AFullStreamTakesTheRoomOfItsTopicAlone) {
    TopicPacing pacing;
    pacing.on_written(kStream, 1000, 0, at(0s));
    EXPECT_TRUE(pacing.has_room(kTopic));
    EXPECT_EQ(pacing.next_deadline(), std::nullopt);
    pacing.on_written(kStream, 0, 1, at(0s));
    EXPECT_FALSE(pacing.has_room(kTopic));
    EXPECT_TRUE(pacing.has_room(kOtherTopic));
    pacing.on_written(kStream, 1, 0, at(1s));
    EXPECT_TRUE(pacing.has_room(kTopic));
    EXPECT_FALSE(pacing.poll()) << "it was never behind";
}

TEST(TopicPacing, CreditWaitsForRoom) {
    TopicPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.hold(kTopic, id(3), {quic::ConnectionRef{3}, quic::StreamRef{7}, 100});
    pacing.hold(kTopic, id(3), {quic::ConnectionRef{3}, quic::StreamRef{7}, 20});
    EXPECT_TRUE(pacing.release().empty());
    pacing.on_written(kStream, 1, 0, at(1s));
    const auto due = pacing.release();
    ASSERT_EQ(due.size(), 1U);
    EXPECT_EQ(due.front().bytes, 120U);
    EXPECT_TRUE(pacing.release().empty());
}

TEST(TopicPacing, WhoSendsDoesNotWaitForItself) {
    TopicPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    EXPECT_TRUE(pacing.has_room_for(kTopic, id(1)));
    EXPECT_FALSE(pacing.has_room_for(kTopic, id(2)));
    EXPECT_TRUE(pacing.has_room_for(kOtherTopic, id(2)));
    pacing.on_written(kSecond, 0, 1, at(0s));
    EXPECT_FALSE(pacing.has_room_for(kTopic, id(1)));
}

TEST(TopicPacing, WhoTakesTooLittleIsNotWaitedFor) {
    TopicPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.on_written(kSecond, 0, 1, at(0s));
    pacing.on_written(kSecond, kProgressBytes, 1, at(4s));
    EXPECT_EQ(pacing.next_deadline(), at(kStallMax));
    pacing.on_deadline(at(kStallMax));
    EXPECT_FALSE(pacing.has_room(kTopic)) << "the second made progress";
    EXPECT_EQ(pacing.next_deadline(), at(4s + kStallMax));
    EXPECT_TRUE(next<TopicPeerBehind>(pacing));
    pacing.on_written(kSecond, 1, 0, at(6s));
    EXPECT_TRUE(pacing.has_room(kTopic));
    pacing.on_written(kStream, 0, 2, at(6s));
    EXPECT_TRUE(pacing.has_room(kTopic)) << "still behind";
    pacing.on_missed(kStream);
    pacing.on_missed(kStream);
    EXPECT_FALSE(pacing.poll());
    pacing.on_written(kStream, 2, 0, at(7s));
    EXPECT_EQ(next<TopicPeerMissed>(pacing)->messages, 2U);
}

TEST(TopicPacing, AnAuthorMayBroadcastSoMuchAtOnce) {
    TopicPacing pacing;
    EXPECT_TRUE(pacing.may_broadcast(kTopic, at(0s)));
    pacing.on_broadcast(kTopic, kBurstBytes, at(0s));
    EXPECT_FALSE(pacing.may_broadcast(kTopic, at(0s)));
    EXPECT_TRUE(pacing.may_broadcast(kOtherTopic, at(0s)));
    EXPECT_EQ(pacing.burst_end(kTopic), at(kBurstTime));
    EXPECT_TRUE(pacing.may_broadcast(kTopic, at(kBurstTime)));
    for (std::size_t i = 0; i < kBurstMessages; ++i)
        pacing.on_broadcast(kTopic, 1, at(kBurstTime));
    EXPECT_FALSE(pacing.may_broadcast(kTopic, at(kBurstTime)));
    pacing.on_broadcast(kOtherTopic, 1, at(1s));
    EXPECT_EQ(pacing.burst_end(kTopic), std::nullopt) << "a topic that is not used any more is forgotten";
}

TEST(TopicPacing, AConnectionThatIsGoneLeavesNothing) {
    TopicPacing pacing;
    pacing.on_written(kStream, 0, 1, at(0s));
    pacing.on_missed(kSecond);
    EXPECT_TRUE(next<TopicPeerBehind>(pacing));
    pacing.forget(kStream.connection);
    pacing.forget(kSecond.connection);
    EXPECT_TRUE(pacing.has_room(kTopic));
    EXPECT_EQ(next<TopicPeerMissed>(pacing)->messages, 1U);
    EXPECT_EQ(pacing.next_deadline(), std::nullopt);
}

}  // namespace
}  // namespace grapevine::transport
