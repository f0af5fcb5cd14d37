#include "quic/flight_limit.hpp"

#include <gtest/gtest.h>

namespace grapevine::quic {
namespace {

using namespace std::chrono_literals;

TEST(FlightLimit, DoublesWithEachRoundTripAndBeginsAnewAfterAnIdleTime) {
    FlightLimit limit;
    base::TimePoint now = base::TimePoint{} + 100s;
    for (int trip = 0; trip < 10; ++trip) {
        const std::uint64_t bytes = limit.bytes(now);
        EXPECT_GE(bytes, kFlightFirst << trip);
        limit.on_acknowledged(bytes, 200ms, 0, now += 200ms);
    }
    EXPECT_EQ(limit.bytes(now + 10s), kFlightFirst);
}

TEST(FlightLimit, KeepsTheQueueOfASlowLinkBelowASecond) {
    FlightLimit limit;
    base::TimePoint now = base::TimePoint{} + 100s;
    limit.on_acknowledged(30, 20ms, 0, now);
    for (int packet = 0; packet < 100; ++packet) {  // 64 kbit/s.
        limit.on_reached();
        limit.on_acknowledged(1200, 500ms, 1200, now += 150ms);
        EXPECT_LT(limit.bytes(now), 8000U);
    }
}

}  // namespace
}  // namespace grapevine::quic
