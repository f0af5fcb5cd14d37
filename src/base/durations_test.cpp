#include "base/durations.hpp"

#include <gtest/gtest.h>

namespace grapevine::base {
namespace {

constexpr DurationRange kDay{1ms, 24h};

TEST(Durations, AreANumberWithAUnit) {
    struct Case {
        const char* text;
        Duration is;
    };
    for (const Case& one : {Case{"500ms", 500ms}, Case{"5s", 5s}, Case{"5", 5s}, Case{"90m", 90min}, Case{"2h", 2h},
                            Case{"1d", 24h}, Case{"1.5h", 90min}, Case{"0.25", 250ms}, Case{"2000us", 2ms}}) {
        const auto read = parse_duration("--for", one.text, kDay);
        ASSERT_TRUE(read) << read.error().message;
        EXPECT_EQ(*read, one.is) << one.text;
    }
    EXPECT_EQ(parse_duration("--for", "52w", {1min, 24h * 3650}), Duration(24h * 7 * 52));
}

TEST(Durations, ABareNumberOfAMillisecondSettingStaysInMilliseconds) {
    constexpr DurationRange range{50ms, 1h, 1ms};
    EXPECT_EQ(parse_duration("--staleness", "30000", range), Duration(30s));
    EXPECT_EQ(parse_duration("--staleness", "30s", range), Duration(30s));
    EXPECT_EQ(parse_duration("--staleness", "40", range).error().message,
              "--staleness: '40' is not a time from 50ms to 1h: a number with us, ms, s, m, h, d or w (without: "
              "milliseconds)");
}

TEST(Durations, OthersAreRefusedWithTheRule) {
    for (const char* bad : {"", "s", "0s", "-1s", "+1", "1 s", "25h", "1y", "1S", "1.s", ".5s", "1.2345s", "1.5.5s",
                            "1h30m", "99999999999999999999", "9223372036854775807w", "0x5"}) {
        const auto refused = parse_duration("--for", bad, kDay);
        ASSERT_FALSE(refused) << bad;
        EXPECT_EQ(refused.error().code, ErrorCode::invalid);
        EXPECT_EQ(refused.error().message,
                  "--for: '" + std::string(bad) +
                      "' is not a time from 1ms to 1d: a number with us, ms, s, m, h, d or w (without: seconds)");
    }
}

TEST(Durations, AreWrittenInTheLargestUnitThatHoldsThem) {
    EXPECT_EQ(written(90s), "90s");
    EXPECT_EQ(written(24h), "1d");
    EXPECT_EQ(written(24h * 14), "2w");
    EXPECT_EQ(written(1500us), "1500us");
    EXPECT_EQ(written(Duration(1005)), "1.005us");
    EXPECT_EQ(written(0s), "0s");
}

}  // namespace
}  // namespace grapevine::base
