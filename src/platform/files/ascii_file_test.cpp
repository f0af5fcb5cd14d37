#include "platform/files/ascii_file.hpp"

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

using namespace std::string_literals;

TEST(AsciiFile, WhatPowerShellWritesIsRead) {
    EXPECT_EQ(to_ascii("gv\r\n"), "gv\r\n");
    EXPECT_EQ(to_ascii("\xef\xbb\xbfgv\r\n"), "gv\r\n");
    EXPECT_EQ(to_ascii("\xff\xfeg\0v\0\r\0\n\0"s), "gv\r\n");
    EXPECT_EQ(to_ascii("\xff\xfe"), "");
    EXPECT_EQ(to_ascii("g\0v"s), "g\0v"s);
}

}  // namespace
}  // namespace grapevine::io
