#include <gmock/gmock.h>
#include <sys/resource.h>

#include "api/c/api_testing.hpp"
#include "platform/loop/process_ledger.hpp"

namespace grapevine::capi {
namespace {

TEST(CApi, WithoutDescriptorsStartingFailsAtEachStep) {
#ifdef __SANITIZE_ADDRESS__
    GTEST_SKIP() << "the sanitizer needs a pipe to check the type of an exception";
#endif
    EXPECT_EQ(start_with({"mesh=m", "type=t", "bind=127.0.0.1:0"}), "");
    rlimit before{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
    const auto open = io::kernel_counts()->descriptors;
    rlimit limit{open, before.rlim_max};
    for (std::string error = "?"; !error.empty() && limit.rlim_cur < open + 64; ++limit.rlim_cur) {
        ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
        error = start_with({"mesh=m", "type=t", "bind=127.0.0.1:0"});
    }
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
    EXPECT_GT(limit.rlim_cur, open + 3);
    EXPECT_LT(limit.rlim_cur, open + 64);
    EXPECT_EQ(io::kernel_counts()->descriptors, open);
}

}  // namespace
}  // namespace grapevine::capi
