#include "cli/relay/relay_access.hpp"

#include <string>

#include <gtest/gtest.h>

namespace grapevine::apps {
namespace {

const std::string kLowKey(64, '1');
const std::string kHighKey(64, 'e');

TEST(RelayAccess, HasKeysAndTokens) {
    const auto access =
        parse_relay_access("# who\n" + kHighKey + "\n\n  token abc  # for guests\r\n" + kLowKey + "\n" + kLowKey);
    ASSERT_TRUE(access) << access.error().message;
    EXPECT_EQ(access->tokens, std::vector<std::string>{"abc"});
    ASSERT_EQ(access->ids.size(), 2U);
    EXPECT_EQ(access->ids.front().hex(), kLowKey);
}

TEST(RelayAccess, ErrorsNameTheLine) {
    EXPECT_TRUE(parse_relay_access(kLowKey + "\nabc").error().message.starts_with("line 2: neither 'token WORD' nor"));
    EXPECT_EQ(parse_relay_access("token a b").error().message, "line 1: a token has 1 to 256 visible ASCII characters");
    EXPECT_EQ(parse_relay_access("# nobody\n").error().message, "names no key and no token");
}

}  // namespace
}  // namespace grapevine::apps
