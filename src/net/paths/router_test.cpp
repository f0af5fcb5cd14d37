#include "net/paths/router.hpp"

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using testing::at;
using wire::MappingProtocol;
using namespace std::chrono_literals;

TEST(Router, OnlyPublicAddressesArePublic) {
    for (const wire::Ipv4& ip :
         {wire::Ipv4{5, 6, 7, 8}, {172, 32, 0, 1}, {100, 128, 0, 1}, {203, 0, 113, 5}, {223, 0, 0, 1}})
        EXPECT_TRUE(is_public(ip)) << wire::ipv4_text(ip);
    for (const wire::Ipv4& ip : {wire::Ipv4{0, 0, 0, 0},
                                 {10, 1, 2, 3},
                                 {172, 31, 0, 1},
                                 {192, 168, 0, 1},
                                 {100, 64, 0, 1},
                                 {169, 254, 1, 1},
                                 {127, 0, 0, 1},
                                 {224, 0, 0, 1},
                                 {255, 255, 255, 255}})
        EXPECT_FALSE(is_public(ip)) << wire::ipv4_text(ip);
}

TEST(Router, AnExternalPortMustFit) {
    const wire::Ipv4 ip{5, 6, 7, 8};
    EXPECT_EQ(fault_of_external(ip, 7421, 7421), std::nullopt);
    EXPECT_EQ(fault_of_external(ip, 0, 7421), "refused: the router offers port 0");
    EXPECT_EQ(fault_of_external(ip, 53, 7421), "refused: the router offers port 53");
    EXPECT_EQ(fault_of_external(ip, 53, 53), std::nullopt);
    EXPECT_EQ(fault_of_external({10, 0, 0, 1}, 7421, 7421), "the router's own address 10.0.0.1 is not public");
}

// The epochs of a router, each with the time at which it is heard.
bool last_goes_on(MappingProtocol protocol, std::vector<std::pair<std::uint32_t, base::Duration>> heard) {
    RouterEpoch epoch;
    bool goes_on = false;
    for (const auto& [value, when] : heard)
        goes_on = epoch.goes_on(protocol, value, at(when));
    return goes_on;
}

TEST(Router, AnEpochThatDoesNotGoOnAsTimeDoesIsARestart) {
    const auto pcp = MappingProtocol::pcp, nat_pmp = MappingProtocol::nat_pmp;
    for (const auto protocol : {pcp, nat_pmp}) {
        EXPECT_TRUE(last_goes_on(protocol, {{5, 0s}}));
        EXPECT_TRUE(last_goes_on(protocol, {{5, 0s}, {3605, 3600s}}));
        EXPECT_TRUE(last_goes_on(protocol, {{5, 0s}, {4, 0s}}));
        EXPECT_FALSE(last_goes_on(protocol, {{5000, 0s}, {3, 3600s}}));
        EXPECT_FALSE(last_goes_on(protocol, {{5, 0s}, {2000, 3600s}}));
    }
    // Within a sixteenth and 2 s, either way; NAT-PMP: within an eighth, and a fast clock is no restart.
    EXPECT_TRUE(last_goes_on(pcp, {{0, 0s}, {1498, 1600s}}));
    EXPECT_FALSE(last_goes_on(pcp, {{0, 0s}, {1497, 1600s}}));
    EXPECT_FALSE(last_goes_on(pcp, {{0, 0s}, {9000, 1600s}}));
    EXPECT_TRUE(last_goes_on(nat_pmp, {{0, 0s}, {1398, 1600s}}));
    EXPECT_FALSE(last_goes_on(nat_pmp, {{0, 0s}, {1397, 1600s}}));
    EXPECT_TRUE(last_goes_on(nat_pmp, {{0, 0s}, {9000, 1600s}}));
}

}  // namespace
}  // namespace grapevine::paths
