#include "net/relay/home_relay.hpp"

#include <gtest/gtest.h>

namespace grapevine::relay {
namespace {

using namespace std::chrono_literals;
using State = RelayCandidate::State;
using Indexes = std::vector<std::size_t>;

TEST(HomeRelay, TwoCandidatesAreBothKept) {
    const HomeChoice choice = choose_home({{}, {}}, std::nullopt);
    EXPECT_EQ(choice.home, std::nullopt);
    EXPECT_EQ(choice.keep, (Indexes{0, 1}));
}

TEST(HomeRelay, OfManyTheFastestAreTriedOnceMeasured) {
    EXPECT_EQ(choose_home({{}, {}, {}}, std::nullopt).keep, Indexes{});
    const RelayCandidate slow{State::unknown, true, 90ms}, fast{State::unknown, true, 20ms},
        mute{State::unknown, true, {}};
    EXPECT_EQ(choose_home({mute, slow, fast}, std::nullopt).keep, (Indexes{2, 1}));
    EXPECT_EQ(choose_home({mute, {}, fast}, std::nullopt).keep, (Indexes{2, 0}));
}

TEST(HomeRelay, TheHomeStaysUnlessAnotherIsMuchFaster) {
    const RelayCandidate home{State::answering, true, 30ms}, bit{State::answering, true, 21ms},
        much{State::answering, true, 19ms};
    EXPECT_EQ(choose_home({home, bit}, 0).home, 0U);
    EXPECT_EQ(choose_home({home, much}, 0).home, 1U);
    EXPECT_EQ(choose_home({home, bit}, std::nullopt).home, 1U);
}

TEST(HomeRelay, AFailedHomeIsReplacedAndTriedLast) {
    const RelayCandidate failed{State::failed, true, 10ms}, spare{State::answering, true, 50ms},
        third{State::unknown, true, 70ms};
    const HomeChoice choice = choose_home({failed, spare, third}, 0);
    EXPECT_EQ(choice.home, 1U);
    EXPECT_EQ(choice.keep, (Indexes{1, 2}));
}

}  // namespace
}  // namespace grapevine::relay
