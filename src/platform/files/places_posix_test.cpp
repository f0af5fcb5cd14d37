#include "platform/files/places.hpp"

#include <map>

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

Environment with(std::map<std::string, const char*> variables) {
    return [variables](const char* name) { return variables.contains(name) ? variables.at(name) : nullptr; };
}

TEST(Places, FollowXdg) {
    const auto given = with({{"XDG_CONFIG_HOME", "/c"}, {"XDG_STATE_HOME", "/s"}, {"HOME", "/h"}});
    EXPECT_EQ(config_dir(given), "/c/grapevine");
    EXPECT_EQ(state_dir(given), "/s/grapevine");
    const auto home = with({{"XDG_CONFIG_HOME", "relative"}, {"HOME", "/h"}});
    EXPECT_EQ(config_dir(home), "/h/.config/grapevine");
    EXPECT_EQ(state_dir(home), "/h/.local/state/grapevine");
    EXPECT_EQ(state_dir(with({{"STATE_DIRECTORY", "/var/lib/grapevine"}, {"HOME", "/h"}})), "/var/lib/grapevine");
    EXPECT_EQ(state_dir(with({{"STATE_DIRECTORY", "/var/lib/grapevine:/var/lib/more"}})), "/var/lib/grapevine");
    EXPECT_TRUE(state_dir(with({})).empty());
}

}  // namespace
}  // namespace grapevine::io
