#include "platform/net/interfaces.hpp"

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

TEST(Interfaces, TheKernelKnowsWhichAddressesAreHere) {
    EXPECT_TRUE(is_on_this_machine(base::SocketAddr::v4(127, 0, 0, 1, 4000)));
    EXPECT_FALSE(is_on_this_machine(base::SocketAddr::v4(192, 0, 2, 1, 4000))) << "RFC 5737: for documentation only";
}

}  // namespace
}  // namespace grapevine::io
