#include "net/paths/nat.hpp"

#include <gtest/gtest.h>

namespace grapevine::paths {
namespace {

using namespace std::chrono_literals;

const base::SocketAddr kInner = base::SocketAddr::v4(192, 168, 1, 2, 4000);
const base::SocketAddr kOuter = base::SocketAddr::v4(203, 0, 113, 1, 0);
const base::SocketAddr kServer = base::SocketAddr::v4(198, 51, 100, 1, 1000);
const base::SocketAddr kSameHost = base::SocketAddr::v4(198, 51, 100, 1, 2000);
const base::SocketAddr kOther = base::SocketAddr::v4(198, 51, 100, 2, 1000);
const base::TimePoint kNow{100s};

struct Row {
    const char* name;
    NatBehavior behavior;
    bool same_port;       // Towards another server.
    bool lets_same_host;  // After a datagram to kServer.
    bool lets_anybody;
};

class NatKinds : public ::testing::TestWithParam<Row> {};

TEST_P(NatKinds, MapsAndFiltersAsItsNameSays) {
    base::Rng rng(1);
    Nat nat(GetParam().behavior, kOuter, rng);
    const auto seen = nat.leave(kInner, kServer, kNow);
    EXPECT_EQ(seen.ip, kOuter.ip);
    EXPECT_EQ(nat.enter(seen, kServer, kNow), kInner);
    EXPECT_EQ(nat.enter(seen, kSameHost, kNow).has_value(), GetParam().lets_same_host);
    EXPECT_EQ(nat.enter(seen, kOther, kNow).has_value(), GetParam().lets_anybody);
    EXPECT_EQ(nat.leave(kInner, kOther, kNow) == seen, GetParam().same_port);
    EXPECT_EQ(nat.leave(kInner, kServer, kNow), seen);
}

INSTANTIATE_TEST_SUITE_P(Nat, NatKinds,
                         ::testing::Values(Row{"full cone", kFullCone, true, true, true},
                                           Row{"address-restricted", kAddressRestricted, true, true, false},
                                           Row{"port-restricted", kPortRestricted, true, false, false},
                                           Row{"symmetric", kSymmetric, false, false, false}));

TEST(Nat, ACountingOneGivesTheNextPort) {
    base::Rng rng(1);
    Nat nat(kSymmetricCounted, kOuter, rng);
    const auto first = nat.leave(kInner, kServer, kNow);
    EXPECT_EQ(nat.leave(kInner, kOther, kNow).port, first.port + 1);
}

TEST(Nat, AMappingThatNothingLeftByEnds) {
    base::Rng rng(1);
    Nat nat(kFullCone, kOuter, rng);
    const auto seen = nat.leave(kInner, kServer, kNow);
    EXPECT_TRUE(nat.enter(seen, kServer, kNow + 30s));
    EXPECT_FALSE(nat.enter(seen, kServer, kNow + 31s)) << "what comes in does not keep it";
    EXPECT_NE(nat.leave(kInner, kServer, kNow + 31s), seen);
}

TEST(Nat, ARestartForgetsAllAndMayMove) {
    base::Rng rng(1);
    Nat nat(kFullCone, kOuter, rng);
    const auto seen = nat.leave(kInner, kServer, kNow);
    nat.forget(base::SocketAddr::v4(203, 0, 113, 9, 0));
    EXPECT_FALSE(nat.enter(seen, kServer, kNow));
    EXPECT_EQ(nat.leave(kInner, kServer, kNow).ip[3], 9);
}

}  // namespace
}  // namespace grapevine::paths
