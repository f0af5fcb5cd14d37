#include "base/holdings.hpp"

#include <gtest/gtest.h>

namespace grapevine::base {
namespace {

TEST(Holdings, ManySmallOnesOfOneNetworkGoBeforeALargeOneOfAnother) {
    Holdings<int> held;
    held.add(0, SocketAddr::v4(10, 0, 0, 1, 1), 250);
    for (std::uint8_t key = 1; key <= 3; ++key)
        held.add(key, SocketAddr::v4(10, 0, 1, key, 1), 100U + key);
    EXPECT_EQ(held.take_next_to_go(), 3);
    EXPECT_EQ(held.take_next_to_go(), 0);
    EXPECT_EQ(held.bytes(), 203U);
}

}  // namespace
}  // namespace grapevine::base
