#include "net/quic/flight_limit.hpp"

#include <gtest/gtest.h>

namespace grapevine::quic {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kThinByte = 125us;  // 64 kbit/s.

// All that may be in flight is sent, and acknowledged at once, as behind TCP.
void fill(FlightLimit& limit, base::Duration rtt) {
    limit.on_reached();
    limit.on_acknowledged(limit.bytes(), rtt);
}

base::Duration queue_of(const FlightLimit& limit) {
    return static_cast<int>(limit.bytes()) * kThinByte;
}

TEST(FlightLimit, DoublesWithEachRoundTripWhileDataWaits) {
    FlightLimit limit;
    for (int trip = 0; trip < 10; ++trip) {
        EXPECT_EQ(limit.bytes(), kFlightFirst << trip);
        fill(limit, 200ms);
    }
    limit.on_acknowledged(100'000, 200ms);
    EXPECT_EQ(limit.bytes(), kFlightFirst << 10);
}

TEST(FlightLimit, BeginsAgainAfterAPause) {
    FlightLimit limit;
    const base::TimePoint now = base::TimePoint{} + 100s;
    limit.on_sending(kFlightFirst, now);
    fill(limit, 200ms);
    limit.on_sending(0, now + 300ms);
    EXPECT_EQ(limit.bytes(), 2 * kFlightFirst);
    limit.on_sending(0, now + 500ms);
    EXPECT_EQ(limit.bytes(), kFlightFirst);
}

TEST(FlightLimit, GrowsOnAPathByASatellite) {
    FlightLimit limit;
    for (int trip = 0; trip < 12; ++trip)
        fill(limit, 700ms);
    EXPECT_GT(limit.bytes(), 1'000'000U);
}

TEST(FlightLimit, KeepsTheQueueOfASlowLinkShort) {
    FlightLimit limit;
    limit.on_acknowledged(30, 20ms);
    for (int trip = 0; trip < 10; ++trip) {
        fill(limit, 20ms + queue_of(limit));
        EXPECT_LT(queue_of(limit), 500ms);
    }
}

TEST(FlightLimit, TellsOfASlowPathEverMoreSeldom) {
    FlightLimit limit;
    limit.on_acknowledged(30, 20ms);
    EXPECT_FALSE(limit.tells_slow());
    int told = 0;
    for (int trip = 0; trip < 300; ++trip) {  // A megabyte.
        fill(limit, 20ms + queue_of(limit));
        told += limit.tells_slow() ? 1 : 0;
    }
    EXPECT_GE(told, 5);
    EXPECT_LE(told, 9);
}

TEST(FlightLimit, DoesNotKeepAQueueThatWasThereBefore) {
    FlightLimit limit;
    fill(limit, 3s);
    for (int trip = 0; trip < 10; ++trip) {
        fill(limit, queue_of(limit));
        EXPECT_LE(queue_of(limit), kFlightRttMax + kFlightQueueing);
    }
}

}  // namespace
}  // namespace grapevine::quic
