#include "platform/process/spawn_process.hpp"

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

TEST(WaitStatus, IsDescribed) {
    EXPECT_EQ(describe_wait_status(3 << 8), "exit code 3");
    EXPECT_TRUE(describe_wait_status(9).starts_with("signal 9"));
}

}  // namespace
}  // namespace grapevine::io
