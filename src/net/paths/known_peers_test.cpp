#include "net/paths/known_peers.hpp"

#include <set>

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;

std::vector<wire::EndpointAddr> members(std::uint8_t from, std::uint8_t to) {
    std::vector<wire::EndpointAddr> all;
    for (std::uint8_t n = from; n < to; ++n)
        all.push_back(endpoint(n));
    return all;
}

std::set<EndpointId> ids(const std::vector<KnownPeer>& peers) {
    std::set<EndpointId> all;
    for (const KnownPeer& peer : peers)
        all.insert(peer.addr.id);
    return all;
}

TEST(KnownPeers, TheLivingThenWhoWasAliveLast) {
    const std::vector<KnownPeer> past{{endpoint(9), 1h}, {endpoint(8), 2h}};
    EXPECT_EQ(choose_known(id(1), members(2, 4), past, 3),
              (std::vector<KnownPeer>{{endpoint(2), {}}, {endpoint(3), {}}, {endpoint(9), 1h}}));
}

TEST(KnownPeers, OfManyEachNodeKeepsItsOwnChoiceWhoeverComesAndGoes) {
    const auto one = ids(choose_known(id(1), members(10, 250), {}, 16));
    const auto two = ids(choose_known(id(2), members(10, 250), {}, 16));
    EXPECT_EQ(one.size(), 16U);
    EXPECT_NE(one, two);
    std::size_t kept = 0;
    for (const EndpointId& peer : ids(choose_known(id(1), members(10, 240), {}, 16)))
        kept += one.count(peer);
    std::size_t gone = 0;
    for (const EndpointId& peer : one)
        gone += peer.bytes[0] >= 240 ? 1 : 0;
    EXPECT_EQ(kept, 16 - gone) << "who is still there stays";
}

}  // namespace
}  // namespace grapevine::paths
