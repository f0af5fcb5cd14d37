#include "kernel/wire/release.hpp"

#include <gtest/gtest.h>

namespace grapevine::wire {
namespace {

TEST(Release, TextIsThreeNumbers) {
    EXPECT_EQ(Release::parse("0.2.17"), (Release{{0, 2, 17}}));
    EXPECT_EQ((Release{{0, 2, 17}}).text(), "0.2.17");
    for (const std::string_view bad :
         {"", "1", "1.2", "1.2.", "1.2.3.4", "1.2.3-rc1", "a.b.c", "1..2", "-1.2.3", "1.2.4294967296", " 1.2.3"})
        EXPECT_FALSE(Release::parse(bad)) << bad;
}

TEST(Release, ThoseThatAreNotToldAreTheOldest) {
    EXPECT_FALSE(Release{}.is_told());
    EXPECT_EQ(Release{}.text(), "");
    EXPECT_LT(Release{}, *Release::parse("0.2.0"));
    EXPECT_LT(*Release::parse("0.9.0"), *Release::parse("0.10.0"));
}

}  // namespace
}  // namespace grapevine::wire
