// Each way into a node of a closed mesh, tried by a stranger, by a member, and after it was opened by name.
// docs/concepts/closed-meshes.md lists the ways.

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "host/stack/admission_testing.hpp"
#include "host/stack/relay_plan.hpp"
#include "host/stack/services.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

class WaysIn : public ::testing::Test {
protected:
    void SetUp() override {
        const auto admitted = [](Config& config, const base::EndpointId& id) {
            testing::close_mesh(config, testing::signed_by(testing::authority(), testing::ticket_for(id, id.bytes[0])));
            config.quic.alpns = {"private", "public"};
            config.mesh->admission.open = {"public", kOpenSwarm.hex()};
        };
        cluster_.add("mesh1", "broker", {}, TestCluster::Configure(admitted));
        cluster_.add("mesh1", "broker", {kHost}, TestCluster::Configure(admitted));
        cluster_.add("mesh1", "broker", {kHost});
        ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({kHost, kMember}); }, 5s));
        for (const auto& swarm : {kClosedSwarm, kOpenSwarm})
            ASSERT_TRUE(cluster_.stack(kHost).join_swarm(swarm, {}, cluster_.now()));
    }
    void pass(std::size_t after_calls_of) {
        cluster_.settle(after_calls_of);
        cluster_.run_for(5s);
    }
    template <typename T>
    bool has_heard(std::size_t node) {
        return std::ranges::any_of(std::exchange(cluster_.member(node).events, {}), [](const Event& event) {
            if constexpr (std::is_same_v<T, SwarmReceived>)
                return std::holds_alternative<T>(event);
            else
                return report_in<T, AppEvent>(event) != nullptr;
        });
    }
    // Whether it is heard in the swarm, and whether it hears.
    std::pair<bool, bool> uses_swarm(std::size_t node, const base::SwarmId& swarm) {
        EXPECT_TRUE(cluster_.stack(node).join_swarm(swarm, {cluster_.stack(kHost).addr()}, cluster_.now()));
        pass(node);
        for (const std::size_t speaker : {node, kHost}) {
            (void)cluster_.stack(speaker).broadcast(swarm, base::Bytes{++said_}, cluster_.now());
            pass(speaker);
        }
        return {has_heard<SwarmReceived>(kHost), has_heard<SwarmReceived>(node)};
    }
    bool uses_protocol(std::size_t node, std::string_view alpn) {
        connection_ = *cluster_.stack(node).connect(cluster_.stack(kHost).addr(), alpn, cluster_.now());
        pass(node);
        return has_heard<quic::Connected>(kHost);
    }
    bool uses_relay(const base::EndpointId& id, const base::Bytes& ticket) {
        const RelayPlan plan(cluster_.stack(kHost), {}, cluster_.now());
        return plan.admits(id, "..!." + base::base32_encode(ticket), cluster_.now()).has_value();
    }

    static constexpr std::size_t kHost = 0, kMember = 1, kStranger = 2;
    static constexpr base::SwarmId kClosedSwarm{{1}}, kOpenSwarm{{2}};
    testing::ClosedCluster cluster_{1};
    quic::ConnectionRef connection_;
    std::uint8_t said_ = 0;
};

TEST_F(WaysIn, AStrangerGetsOnlyWhatIsOpenByName) {
    EXPECT_EQ(uses_swarm(kStranger, kClosedSwarm), std::pair(false, false));
    EXPECT_FALSE(uses_protocol(kStranger, "private"));
    EXPECT_EQ(cluster_.stack(kStranger).node().directory_size(), 1U) << "the mesh's swarm, and its sessions";
    EXPECT_FALSE(cluster_.knows(kHost, cluster_.stack(kStranger).id()));
    const base::EndpointId stranger = cluster_.stack(kStranger).id();
    EXPECT_FALSE(uses_relay(stranger, {}));
    EXPECT_FALSE(uses_relay(stranger, cluster_.stack(kMember).services()->admission.view().ticket));
    EXPECT_FALSE(
        uses_relay(stranger, testing::signed_by(testing::foreign_authority(), testing::ticket_for(stranger, 7))));
    EXPECT_TRUE(uses_relay(stranger, testing::signed_by(testing::authority(), testing::ticket_for(stranger, 7))));
    EXPECT_TRUE(uses_protocol(kStranger, "public"));
    cluster_.stack(kStranger).leave_swarm(kClosedSwarm, cluster_.now());
    EXPECT_EQ(uses_swarm(kStranger, kOpenSwarm), std::pair(true, true));
}

TEST_F(WaysIn, AMemberGetsEverythingUntilItIsRevoked) {
    EXPECT_EQ(uses_swarm(kMember, kClosedSwarm), std::pair(true, true));
    EXPECT_TRUE(uses_protocol(kMember, "private"));
    const base::EndpointId member = cluster_.stack(kMember).id();
    const base::Bytes ticket = cluster_.stack(kMember).services()->admission.view().ticket;
    EXPECT_TRUE(uses_relay(member, ticket));
    EXPECT_TRUE(cluster_.stack(kHost).services()->records.publish(testing::removal_of(member, member.bytes[0]),
                                                                  cluster_.now()));
    pass(kHost);
    EXPECT_FALSE(cluster_.stack(kMember).connection_stats(connection_));
    EXPECT_EQ(uses_swarm(kMember, kClosedSwarm), std::pair(false, false));
    EXPECT_FALSE(uses_protocol(kMember, "private"));
    EXPECT_FALSE(uses_relay(member, ticket));
}

}  // namespace
}  // namespace grapevine::stack
