#include "host/net/port_mapping.hpp"

#include <gtest/gtest.h>

#include "host/net/home_network_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/gateway.hpp"

namespace grapevine::host {
namespace {

using base::SocketAddr;
using Speaks = HomeNetwork::Speaks;
using std::chrono::milliseconds;

constexpr std::uint16_t kPort = 7421;
constexpr std::string_view kSpeaksNone = "the router does not support PCP, NAT-PMP or UPnP";
const SocketAddr kForwarded = SocketAddr::v4(5, 6, 7, 8, kPort);

// As the real one, in a hurry.
paths::PortMapperConfig quick() {
    paths::PortMapperConfig config;
    config.pcp_timeout = milliseconds(300);
    config.again_after = milliseconds(1);
    return config;
}

struct MappedNode {
    io::Runtime runtime;
    int changes = 0;
    std::optional<PortMapping> mapping{std::in_place, runtime, kPort, [this] { ++changes; }, quick()};

    void expect_mapped_by(std::string_view protocol) {
        EXPECT_TRUE(io::run_until(runtime, [this] { return mapping->mapped().has_value(); })) << mapping->why_not();
        if (!mapping->mapped()) return;
        EXPECT_EQ(mapping->mapped()->external, kForwarded);
        EXPECT_EQ(mapping->mapped()->protocol, protocol);
        EXPECT_GT(mapping->mapped()->until, runtime.now() + std::chrono::minutes(119));
        EXPECT_EQ(mapping->why_not(), "");
        EXPECT_EQ(changes, 1);
    }
};

class PortMappingTest : public ::testing::Test {
protected:
    void SetUp() override {
        if (const std::string why = HomeNetwork::cannot(); !why.empty()) GTEST_SKIP() << why;
    }
};

TEST_F(PortMappingTest, PcpMapsAndTheEndDeletes) {
    HomeNetwork::run([](HomeNetwork& home) {
        home.start_router(Speaks::all);
        MappedNode node;
        node.expect_mapped_by("pcp");
        EXPECT_TRUE(home.is_forwarded(kPort));
        // So is a node that was killed and comes back with its port: the router still has its mapping, and wants the
        // same nonce.
        MappedNode next_incarnation;
        next_incarnation.expect_mapped_by("pcp");
        next_incarnation.mapping.reset();
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return !home.is_forwarded(kPort); }));
    });
}

TEST_F(PortMappingTest, ARouterThatRestartsIsAskedAtOnce) {
    HomeNetwork::run([](HomeNetwork& home) {
        home.start_router(Speaks::all);
        MappedNode node;
        node.expect_mapped_by("pcp");
        home.stop_router();
        ASSERT_TRUE(home.on_router("nft flush chain inet filter prerouting_miniupnpd"));
        // Its epoch must not go on as if nothing had happened: that takes it more than 2 s. It counts whole seconds,
        // and may have reached 1 by its announcement.
        const base::TimePoint later = node.runtime.now() + milliseconds(5500);
        io::run_until(node.runtime, [&] { return node.runtime.now() > later; });
        home.start_router(Speaks::all);
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return home.is_forwarded(kPort); }));
        EXPECT_EQ(node.changes, 1);
    });
}

TEST_F(PortMappingTest, NatPmpMapsWherePcpIsNotHeard) {
    HomeNetwork::run([](HomeNetwork& home) {
        home.start_router(Speaks::all);
        // PCP begins with version 2.
        ASSERT_TRUE(
            home.on_router("nft add chain inet filter input { type filter hook input priority 0 \\; } &&"
                           " nft add rule inet filter input udp dport 5351 @th,64,8 2 drop"));
        MappedNode node;
        node.expect_mapped_by("nat-pmp");
        EXPECT_TRUE(home.is_forwarded(kPort));
        node.mapping.reset();
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return !home.is_forwarded(kPort); }));
    });
}

TEST_F(PortMappingTest, UpnpMapsWhereNothingElseIsSpoken) {
    HomeNetwork::run([](HomeNetwork& home) {
        home.start_router(Speaks::upnp_only);
        MappedNode node;
        node.expect_mapped_by("upnp");
        EXPECT_TRUE(home.is_forwarded(kPort));
        node.mapping->end();
        EXPECT_TRUE(node.mapping->is_ending());
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return !node.mapping->is_ending(); }));
        EXPECT_EQ(node.changes, 2);
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return !home.is_forwarded(kPort); }));
        EXPECT_EQ(node.mapping->mapped().has_value(), false);
    });
}

// What answers to the search is a router, but not the one that this host uses.
TEST_F(PortMappingTest, OnlyTheGatewayIsBelieved) {
    HomeNetwork::run([](HomeNetwork& home) {
        home.start_router(Speaks::upnp_only);
        home.rename_gateway();
        MappedNode node;
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.mapping->why_not() == kSpeaksNone; }));
        EXPECT_EQ(node.changes, 0);
    });
}

TEST_F(PortMappingTest, WithoutARouterItSaysSo) {
    HomeNetwork::run([](HomeNetwork& home) {
        MappedNode node;
        EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.mapping->why_not() == kSpeaksNone; }));
        EXPECT_TRUE(can_be_mapped(SocketAddr::v4(192, 168, 77, 2, kPort)));
        EXPECT_TRUE(home.on_router("ip link del lan"));
        node.mapping->network_changed();
        EXPECT_EQ(node.mapping->why_not(), "no gateway");
        EXPECT_EQ(io::default_gateway(), std::nullopt);
        EXPECT_EQ(node.changes, 0);
    });
}

TEST(PortMapping, OnlySocketsTowardsTheRouterCanBeMapped) {
    EXPECT_TRUE(can_be_mapped(SocketAddr::v4(0, 0, 0, 0, kPort)));
    EXPECT_FALSE(can_be_mapped(SocketAddr::v4(127, 0, 0, 1, kPort)));
    EXPECT_FALSE(can_be_mapped(SocketAddr::v4(198, 51, 100, 7, kPort)));
    EXPECT_FALSE(can_be_mapped(SocketAddr::v6({}, kPort)));
}

}  // namespace
}  // namespace grapevine::host
