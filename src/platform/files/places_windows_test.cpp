#include "platform/files/places.hpp"

#include <map>

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

Environment with(std::map<std::string, const char*> variables) {
    return [variables](const char* name) { return variables.contains(name) ? variables.at(name) : nullptr; };
}

TEST(Places, AreInTheUsersProfile) {
    const auto given = with({{"APPDATA", R"(C:\roaming)"}, {"LOCALAPPDATA", R"(C:\local)"}});
    EXPECT_EQ(config_dir(given), R"(C:\roaming\grapevine)");
    EXPECT_EQ(state_dir(given), R"(C:\local\grapevine)");
    EXPECT_TRUE(state_dir(with({{"LOCALAPPDATA", "relative"}})).empty());
}

}  // namespace
}  // namespace grapevine::io
