#include "base/toml_text.hpp"

#include <gtest/gtest.h>

#include "base/utf8.hpp"

namespace grapevine::base {
namespace {

TEST(TomlText, EveryByteComesBack) {
    std::string all;
    for (int byte = 0; byte < 256; ++byte)
        all += static_cast<char>(byte);
    EXPECT_TRUE(is_utf8(to_toml_parser(all)));
    EXPECT_THROW((void)to_toml_parser(std::string(kTomlDotsMax + 1, '.')), std::length_error);
    EXPECT_EQ(from_toml_parser(to_toml_parser(all)), all);
    EXPECT_EQ(to_toml_parser("\ufeffgr\u00fcn"), "gr\U000F00C3\U000F00BCn");
}

}  // namespace
}  // namespace grapevine::base
