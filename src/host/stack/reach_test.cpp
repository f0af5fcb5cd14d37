// Who reaches whom where one path is missing: no UDP, a silent relay, one IP version only, another network than before.

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "host/stack/relay_plan.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

const std::string kHomeRelay = "https://home.example/";
const std::string kSpareRelay = "https://spare.example/";

class ReachTest : public ::testing::Test {
protected:
    std::size_t join(const std::string& type, const std::optional<paths::NatBehavior>& nat = std::nullopt) {
        const std::size_t index = cluster_.size();
        if (nat) cluster_.put_behind(index, *nat);
        cluster_.latency = 20ms;
        const std::vector<std::size_t> seeds = index == 0 ? std::vector<std::size_t>() : std::vector<std::size_t>{0};
        cluster_.add("mesh1", type, seeds, [](Config& config) { config.mesh->release = wire::Release{{0, 3, 0}}; });
        return index;
    }
    [[nodiscard]] bool is_whole() {
        std::vector<std::size_t> all;
        for (std::size_t i = 0; i < cluster_.size(); ++i)
            all.push_back(i);
        return cluster_.run_until([&] { return cluster_.converged(all); }, 20s);
    }
    [[nodiscard]] bool answers(std::size_t from, std::size_t to, base::Duration within) {
        auto& events = cluster_.member(from).events;
        events.clear();
        (void)cluster_.stack(from).ping(cluster_.stack(to).id(), cluster_.now());
        cluster_.settle(from);
        const auto answered = [&] {
            return std::any_of(events.begin(), events.end(), [](const Event& event) {
                const auto* done = std::get_if<PingDone>(&event);
                return done != nullptr && done->rtt.has_value();
            });
        };
        return cluster_.run_until(answered, within);
    }
    TestCluster cluster_{3};
};

// Its router shows each peer another port, so nobody can begin, but it can.
TEST_F(ReachTest, WhoCannotBeReachedIsAskedToDial) {
    join("gateway");
    const std::size_t open = join("broker");
    const std::size_t hard = join("compute", paths::kSymmetric);
    ASSERT_TRUE(is_whole());
    EXPECT_TRUE(answers(open, hard, 2s));
}

TEST_F(ReachTest, WhoseNetworkBlocksUdpReachesAPublicNodeThatHasNoRelay) {
    join("gateway");
    const std::size_t open = join("broker");
    const std::size_t blocked = join("compute");
    cluster_.cut = {std::minmax(open, blocked)};
    cluster_.use_relay(blocked, kHomeRelay);
    ASSERT_TRUE(is_whole());
    EXPECT_TRUE(answers(blocked, open, 2s));
    EXPECT_GT(cluster_.relayed, 0U);
}

// Its clients notice that only after 20 s.
TEST_F(ReachTest, ASilentRelayCutsNobodyOffWhileThereIsASpareOne) {
    join("gateway");
    const std::size_t a = join("broker", paths::kSymmetric);
    const std::size_t b = join("compute", paths::kSymmetric);
    for (const std::size_t node : {a, b})
        cluster_.use_relays(node, {kHomeRelay, kSpareRelay});
    ASSERT_TRUE(is_whole());
    cluster_.run_for(2s);
    cluster_.dead_relays.insert(kHomeRelay);
    EXPECT_TRUE(answers(a, b, 2s));
    cluster_.dead_relays = {kSpareRelay};
    EXPECT_TRUE(answers(b, a, 2s));
}

// A gateway serves one relay at two addresses. Who has IPv6 only names the one that others cannot reach.
TEST_F(ReachTest, ARelayIsReachedByTheAddressThatThisMachineCanReach) {
    const std::size_t gateway = join("gateway");
    const std::size_t modern = join("broker");
    const std::size_t old = join("compute");
    const auto v4 = cluster_.member(gateway).addr;
    const auto v6 = base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8}, 4000);
    const std::string by_v4 = "http://" + v4.text() + '/', by_v6 = "http://" + v6.text() + '/';
    cluster_.stack(gateway).set_addrs({v4, v6}, cluster_.now());
    cluster_.use_relays(gateway, {by_v4, by_v6});
    RelayPlan plan(cluster_.stack(modern), {}, cluster_.now());
    cluster_.stack(modern).set_local_addrs({base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 1}, 4000)}, cluster_.now());
    ASSERT_TRUE(is_whole());
    cluster_.run_for(5s);
    plan.refresh(cluster_.now());
    EXPECT_EQ(plan.candidate_links(), std::vector{wire::RelayUrl{by_v6}});
    plan.on_reached_at(plan.candidate_links(), cluster_.now());
    cluster_.settle(modern);
    cluster_.run_for(3s);
    const auto paths = [&](std::size_t from, std::size_t to) {
        const node::Node& node = cluster_.stack(from).node();
        std::vector<std::string> texts;
        for (const auto& addr : node.candidates(cluster_.stack(to).id(), cluster_.now()))
            if (paths::is_relayed(addr)) texts.push_back(node.relay_addrs().text(addr));
        return texts;
    };
    EXPECT_EQ(paths(old, modern), std::vector{"relay " + by_v4});
    EXPECT_EQ(paths(modern, gateway), std::vector{"relay " + by_v6});
}

TEST_F(ReachTest, WhatPeersSawInAnotherNetworkDoesNotCountAnyMore) {
    join("gateway");
    const std::size_t a = join("broker", paths::kPortRestricted);
    const std::size_t b = join("compute", paths::kPortRestricted);
    for (const std::size_t node : {a, b})
        cluster_.use_relay(node, kHomeRelay);
    cluster_.stack(a).set_local_addrs({base::SocketAddr::v4(192, 168, 1, 5, 4000)}, cluster_.now());
    ASSERT_TRUE(is_whole());
    ASSERT_TRUE(answers(a, b, 5s));
    cluster_.run_for(5s);
    const auto& observed = cluster_.stack(a).node().observed();
    ASSERT_FALSE(observed.all().empty());
    cluster_.stack(a).set_local_addrs({base::SocketAddr::v4(192, 168, 7, 7, 4000)}, cluster_.now());
    EXPECT_TRUE(observed.all().empty());
    cluster_.run_for(1s);
    EXPECT_FALSE(observed.all().empty()) << "they say anew where they see it";
}

}  // namespace
}  // namespace grapevine::stack
