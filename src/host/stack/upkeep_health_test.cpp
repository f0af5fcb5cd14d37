#include "host/stack/upkeep_health.hpp"

#include <gtest/gtest.h>

#include "telemetry/health_codes.hpp"

namespace grapevine::stack {
namespace {

class UpkeepHealthTest : public ::testing::Test {
protected:
    bool is_raised_after(quic::TrafficClass use, const quic::Usage& minute, std::uint64_t member_changes = 0) {
        sample_.traffic.add(use, minute);
        sample_.occasions += member_changes;
        health_.judge(sample_, board_, now_ += kUpkeepWindow);
        return board_.find(telemetry::kUpkeepHigh) != nullptr;
    }

    UpkeepSample sample_{{}, 0, 30};
    UpkeepHealth health_;
    telemetry::HealthBoard board_;
    base::TimePoint now_;
};

TEST_F(UpkeepHealthTest, AStormIsAnIssueWhileItLasts) {
    EXPECT_FALSE(is_raised_after(quic::TrafficClass::paths, {0, 0, 80}));
    EXPECT_TRUE(is_raised_after(quic::TrafficClass::paths, {0, 0, 80}));
    EXPECT_TRUE(is_raised_after(quic::TrafficClass::membership, {20'000'000, 0, 0}));
    EXPECT_FALSE(is_raised_after(quic::TrafficClass::membership, {25'000, 25'000, 2}));
}

TEST_F(UpkeepHealthTest, DataAndChurnAreNoStorm) {
    for (int minute = 0; minute < 3; ++minute)
        EXPECT_FALSE(is_raised_after(quic::TrafficClass::data, {1'000'000'000, 0, 1000}));
    for (int minute = 0; minute < 3; ++minute)
        EXPECT_FALSE(is_raised_after(quic::TrafficClass::membership, {50'000'000, 0, 5000}, 2400));
}

}  // namespace
}  // namespace grapevine::stack
