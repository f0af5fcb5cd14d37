#include "host/stack/obstacle.hpp"

#include <set>
#include <string>

#include <gtest/gtest.h>

namespace grapevine::stack {
namespace {

TEST(Obstacle, TheTextNamesTheCauseWhatHelpsAndWhatWasTried) {
    EXPECT_EQ(text_of({}), "");
    EXPECT_EQ(text_of({ObstacleKind::silent, {"192.0.2.1:4000", "relay http://192.0.2.2:80/"}}),
              "no answer from 192.0.2.1:4000, relay http://192.0.2.2:80/");
    const std::string text = text_of({ObstacleKind::no_relay, {"192.0.2.1:4000"}});
    for (const char* words : {"both nodes are behind NATs", "no relay is known", "--serve-relay", "192.0.2.1:4000"})
        EXPECT_NE(text.find(words), std::string::npos) << text;
    EXPECT_EQ(text_of({ObstacleKind::silent, {"1", "2", "3", "4", "5", "6"}}), "no answer from 1, 2, 3, 4 and 2 more");
}

TEST(Obstacle, EachReasonForARelayHasItsOwnWords) {
    std::set<std::string> texts;
    for (int kind = static_cast<int>(ObstacleKind::no_udp); kind <= static_cast<int>(ObstacleKind::closed); ++kind) {
        const std::string text = text_of({static_cast<ObstacleKind>(kind), {"192.0.2.1:4000"}});
        EXPECT_TRUE(text.starts_with("reachable only through a relay: ")) << text;
        texts.insert(text);
    }
    EXPECT_EQ(texts.size(), 7U);
}

}  // namespace
}  // namespace grapevine::stack
