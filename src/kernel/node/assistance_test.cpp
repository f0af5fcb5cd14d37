#include "kernel/node/assistance.hpp"

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

base::EndpointId asker(std::size_t number) {
    base::EndpointId id;
    id.bytes[0] = static_cast<std::uint8_t>(number);
    id.bytes[1] = static_cast<std::uint8_t>(number >> 8U);
    return id;
}

TEST(AssistanceLimits, ABusyAskerIsRefusedAndAnEndlessOneIsNamed) {
    AssistanceLimits limits;
    base::TimePoint now;
    for (std::uint32_t i = 0; i < kAssistanceBudget.burst + 10; ++i)
        EXPECT_EQ(limits.grant(asker(1), 1, now), i < kAssistanceBudget.burst);
    EXPECT_TRUE(limits.offenders(now).empty());
    EXPECT_TRUE(limits.grant(asker(1), 1, now += 500ms));
    for (std::uint32_t i = 0; i < kRefusalsToBlame; ++i)
        EXPECT_FALSE(limits.grant(asker(1), 1, now));
    for (int i = 0; i < 100; ++i)
        EXPECT_FALSE(limits.grant(asker(1), 1, now += 10s));
    EXPECT_EQ(limits.offenders(now), std::vector{asker(1)});
    EXPECT_TRUE(limits.grant_dial(asker(2), now));
    EXPECT_TRUE(limits.grant(asker(1), 1, now += kOffenderPause));
    EXPECT_TRUE(limits.offenders(now).empty());
}

TEST(AssistanceLimits, ANodeThatKeepsItsOwnAccountIsNeverRefused) {
    AssistanceLimits own, helper;
    std::size_t asked = 0;
    for (base::TimePoint now; now < base::TimePoint() + 10min; now += 10ms)
        for (const std::uint32_t cost : {kRequestCost + kDialCost, kRequestCost})
            if (own.may_ask(asker(2), cost, now)) {
                ++asked;
                ASSERT_TRUE(helper.grant(asker(1), cost, now));
            }
    EXPECT_GT(asked, 600U);
}

TEST(AssistanceLimits, ManyKeysGetNoMoreDials) {
    AssistanceLimits limits;
    for (std::size_t key = 0; key < 2 * kAskersMax; ++key)
        EXPECT_EQ(limits.grant_dial(asker(key), {}), key < kDialsForOthers.burst);
}

}  // namespace
}  // namespace grapevine::node
