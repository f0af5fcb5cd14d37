#include "base/timeout.hpp"

#include <gtest/gtest.h>

namespace grapevine::base {
namespace {

Now moment(Duration since_start, int multiplier = 1) {
    return {TimePoint{} + since_start, multiplier};
}

TEST(Timeout, LastsOnePeriodForEachUnitOfTheMultiplier) {
    Timeout timeout(moment(0s), 1s);
    EXPECT_FALSE(timeout.expires(moment(999ms)));
    EXPECT_FALSE(timeout.expires(moment(1s, 3)));
    EXPECT_FALSE(timeout.expires(moment(2s, 3)));
    EXPECT_EQ(timeout.due(), moment(3s).time());
    EXPECT_TRUE(timeout.expires(moment(3s, 3)));
}

TEST(Timeout, APauseOfTheProcessUsesUpOneRound) {
    Timeout timeout(moment(0s), 1s);
    EXPECT_FALSE(timeout.expires(moment(1h, 2)));
    EXPECT_EQ(timeout.due(), moment(1h + 1s).time());
}

TEST(Timeout, EndsWithItsRoundWhenTheMultiplierFalls) {
    Timeout timeout(moment(0s), 1s);
    EXPECT_FALSE(timeout.expires(moment(1s, 8)));
    EXPECT_TRUE(timeout.expires(moment(2s, 1)));
}

TEST(Timeout, ShorteningItAgainAndAgainUsesUpNoRounds) {
    Timeout timeout(moment(0s), 3s);
    timeout.shorten(1s);
    EXPECT_FALSE(timeout.expires(moment(1s, 2)));
    timeout.shorten(1s);
    timeout.shorten(5s);
    EXPECT_EQ(timeout.due(), moment(2s).time());
}

}  // namespace
}  // namespace grapevine::base
