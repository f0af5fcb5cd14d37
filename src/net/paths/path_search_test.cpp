#include "net/paths/path_search.hpp"

#include <gtest/gtest.h>

namespace grapevine::paths {
namespace {

using namespace std::chrono_literals;

class PathSearchTest : public ::testing::Test {
protected:
    PathSearchTest() { search_.restart(start_); }

    const base::TimePoint start_{1h};
    PathSearch search_;
};

TEST_F(PathSearchTest, NothingIsSoughtWithoutTraffic) {
    EXPECT_EQ(search_.due(), std::nullopt);
}

TEST_F(PathSearchTest, OneRequestGetsOneLightSearch) {
    search_.on_data(start_ + 5s);
    EXPECT_EQ(search_.due(), start_ + 5s);
    EXPECT_EQ(search_.begin(start_ + 5s), SearchEffort::light);
    EXPECT_EQ(search_.due(), std::nullopt);
}

TEST_F(PathSearchTest, SustainedDataDoesNotWaitForTheBackoffOfAnIdleNeighbour) {
    search_.on_linked(start_);
    for (int i = 0; i < 40; ++i)
        EXPECT_EQ(search_.begin(start_), SearchEffort::light);
    EXPECT_EQ(search_.due(), start_ + kSearchPauseMax);
    search_.on_data(start_ + 1s);
    search_.on_data(start_ + 2s);
    EXPECT_EQ(search_.due(), start_ + 2s);
    EXPECT_EQ(search_.begin(start_ + 2s), SearchEffort::thorough);
    search_.on_data(start_ + 2500ms);
    EXPECT_GT(search_.due(), start_ + 3s) << "only once";
}

TEST_F(PathSearchTest, SymmetricNatsGiveUpUntilTheNetworkChanges) {
    search_.on_linked(start_);
    search_.on_routers(RouterPair::both_symmetric);
    while (const auto due = search_.searches() < 100 ? search_.due() : std::nullopt)
        search_.begin(*due);
    EXPECT_EQ(search_.searches(), kSearchesBeforeGivingUp);
    search_.restart(start_ + 1h);
    EXPECT_EQ(search_.due(), start_ + 1h);
}

}  // namespace
}  // namespace grapevine::paths
