// Networks with several features at once, and those that users have reported.

#include <gtest/gtest.h>

#include "host/stack/services.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/delivery/health_codes.hpp"
#include "services/fabric/health_codes.hpp"
#include "telemetry/health_codes.hpp"
#include "tools/sim/reach_sites.hpp"
#include "tools/sim/reach_trial.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using telemetry::HealthCode;

TEST(Reach, TheCasesForAllPairsHaveEachPair) {
    using Pairs = std::set<std::pair<FeatureValue, FeatureValue>>;
    const auto add = [](Pairs& pairs, std::uint64_t seed) {
        const auto values = features_of(random_case(seed));
        for (const FeatureValue& one : values)
            for (const FeatureValue& other : values)
                pairs.emplace(one, other);
    };
    Pairs chosen, all;
    for (const std::uint64_t seed : seeds_for_all_pairs())
        add(chosen, seed);
    for (std::uint64_t seed = 10'000; seed < 12'000; ++seed)
        add(all, seed);
    EXPECT_EQ(chosen.size(), all.size());
}

void expect_all_through(const ReachCase& reach) {
    const ReachReport report = run_reach(reach, 1);
    EXPECT_EQ(report.findings, std::vector<std::string>());
    EXPECT_EQ(report.stopped, 0U);
}

TEST(Reach, TheInvariantsHoldInAHundredNetworks) {
    for (std::uint64_t seed = 1; seed <= 100; ++seed)
        EXPECT_EQ(run_reach(random_case(seed), seed).findings, std::vector<std::string>())
            << "grapevine lab sim reach --seed " << seed;
}

// A slow relay, a restarted gateway, another IP version behind a silent relay, a member that was declared dead.
TEST(Reach, ACauseIsNamedSoonAfterAChange) {
    for (const std::uint64_t seed : {1463U, 1476U, 1672U, 2076U})
        EXPECT_EQ(run_reach(random_case(seed), seed).findings, std::vector<std::string>())
            << "grapevine lab sim reach --seed " << seed;
}

TEST(Reach, ADialThatHasJustBegunDoesNotHideTheCauseOfTheLastFailure) {
    for (const std::uint64_t seed : {608U, 1675U, 1925U})
        EXPECT_EQ(run_reach(random_case(seed), seed).findings, std::vector<std::string>())
            << "grapevine lab sim reach --seed " << seed;
}

TEST(Reach, ANarrowPathIsStillNamedAfterThePeerWasAway) {
    EXPECT_EQ(run_reach(random_case(1000), 1000).findings, std::vector<std::string>());
}

TEST(Reach, AWholeMeshBehindOneRouterIsReached) {
    expect_all_through({.meshes = Meshes::two,
                        .router_b = Router::home,
                        .gateway = GatewayPlace::inside,
                        .relay = RelayPlace::first_gateway});
}

// No member joins the public gateway, so nothing but its own new relay makes it change its summary.
TEST(Reach, AWholeMeshBehindOneRouterIsReachedByAGatewayThatIsAlone) {
    bool has_arrived = false;
    ReachSites sites({.meshes = Meshes::two,
                      .router_b = Router::home,
                      .gateway = GatewayPlace::inside,
                      .relay = RelayPlace::first_gateway},
                     1, [&](Role, const stack::Event& event) {
                         has_arrived |= stack::report_in<delivery::Handle>(event) != nullptr;
                     });
    for (const Role role : {kGatewayA, kGatewayB, kWorkerB})
        sites.start(role);
    sites.run_for(10s);
    ASSERT_TRUE(sites.stack(kGatewayA).services()->delivery.submit({{"mesh2.b"}, {}, {}, {}}, sites.now()));
    sites.turn(kGatewayA);
    sites.run_for(5s);
    EXPECT_TRUE(has_arrived);
}

TEST(Reach, ANodeWithoutUdpJoinsAClosedMeshAndVisitsAnother) {
    expect_all_through({.access = Access::closed,
                        .meshes = Meshes::two,
                        .router_a = Router::no_udp,
                        .relay = RelayPlace::first_gateway});
}

TEST(Reach, ARelayInACloudAnnouncesItsPublicAddress) {
    expect_all_through({.router_a = Router::symmetric,
                        .router_b = Router::symmetric,
                        .gateway = GatewayPlace::cloud,
                        .relay = RelayPlace::gateway,
                        .seed = SeedForm::address});
}

TEST(Reach, APathThatDropsLargePacketsIsLeftForTheRelay) {
    expect_all_through({.router_a = Router::home, .relay = RelayPlace::gateway, .mtu = Mtu::narrow});
    expect_all_through({.router_a = Router::home, .relay = RelayPlace::gateway, .change = Midway::mtu_narrows});
    expect_all_through({.change = Midway::mtu_shrinks});
}

TEST(Reach, ASenderOnAThinUplinkIsNotDeclaredDead) {
    expect_all_through({.router_a = Router::home, .uplink = Uplink::thin});
}

TEST(Reach, ARelayedPairIsBackSoonAfterItsRelay) {
    for (const RelayPlace relay : {RelayPlace::gateway, RelayPlace::apart}) {
        const ReachCase reach{
            .router_a = Router::symmetric, .router_b = Router::symmetric, .relay = relay, .change = Midway::relay_away};
        EXPECT_LT(run_reach(reach, 1).recovered_after.value_or(1h), 4s);
    }
}

// Workers that send each other a request every second.
class BusyWorld {
public:
    explicit BusyWorld(const ReachCase& reach)
        : world(reach, 1, [this](Role role, const stack::Event& event) {
              if (const auto* handle = stack::report_in<delivery::Handle>(event))
                  world.stack(role).services()->delivery.answer(handle->handle, {}, world.now());
          }) {
        for (const Role role : {kGatewayA, kGatewayB, kWorkerA, kWorkerB})
            world.start(role);
        names_ = {world.stack(kWorkerB).node().own_name(), world.stack(kWorkerA).node().own_name()};
        world.run_for(3s);
    }
    // Returns the issues that any node had meanwhile.
    std::map<HealthCode, std::string> run(base::Duration time) {
        std::map<HealthCode, std::string> issues;
        for (const base::TimePoint end = world.now() + time; world.now() < end; world.run_for(1s))
            for (const Role role : {kWorkerA, kWorkerB, kGatewayA, kGatewayB}) {
                if (!world.runs(role)) continue;
                for (const telemetry::HealthIssue& issue : world.health(role).issues())
                    issues[issue.code] = issue.text;
                if (role > kWorkerB) continue;
                (void)world.stack(role).services()->delivery.submit(
                    {{names_[role]}, delivery::MessageKind::request, {1}, {2s}}, world.now());
                world.turn(role);
            }
        return issues;
    }
    bool is_direct() {
        return std::ranges::any_of(
            world.stack(kWorkerA).why(names_[kWorkerA], world.now()).paths,
            [](const auto& path) { return path.row.is_active && !paths::is_relayed(path.row.remote); });
    }

    ReachSites world;

private:
    std::array<std::string, 2> names_;
};

TEST(Reach, HomeToSymmetricGoesDirectAcrossMeshesAndAgainAfterTheRouterForgot) {
    BusyWorld busy({.meshes = Meshes::two,
                    .router_a = Router::home,
                    .router_b = Router::symmetric,
                    .relay = RelayPlace::first_gateway,
                    .change = Midway::b_forgets});
    busy.run(15s);
    ASSERT_TRUE(busy.is_direct());
    busy.world.change_network();
    busy.run(30s);
    EXPECT_TRUE(busy.is_direct());
}

TEST(Reach, HealthIsSilentForAnHourOfTrafficAndThroughOrderlyRestarts) {
    BusyWorld busy({.meshes = Meshes::two,
                    .router_a = Router::home,
                    .router_b = Router::symmetric,
                    .relay = RelayPlace::first_gateway});
    EXPECT_EQ(busy.run(1h), (std::map<HealthCode, std::string>()));
    for (const Role role : {kWorkerA, kWorkerB, kGatewayB, kGatewayA}) {
        busy.world.leave(role);
        auto issues = busy.run(2s);
        ASSERT_FALSE(busy.world.runs(role));
        busy.world.start(role);
        issues.merge(busy.run(90s));
        EXPECT_EQ(issues, (std::map<HealthCode, std::string>())) << int{role};
    }
}

TEST(Reach, MessagesThatFailBetweenMeshesAreAnIssueWithACause) {
    BusyWorld busy({.meshes = Meshes::two, .gateway = GatewayPlace::inside, .change = Midway::b_blocks_udp});
    EXPECT_TRUE(busy.run(10s).empty());
    busy.world.change_network();
    auto issues = busy.run(11s);
    EXPECT_NE(issues[services::kDeliveryFailing].find("firewall"), std::string::npos);
    EXPECT_TRUE(busy.run(10s).contains(services::kFabricCutOff));
}

TEST(Reach, AGatewayThatOtherMeshesCannotConnectToSaysSo) {
    BusyWorld busy({.meshes = Meshes::two, .router_b = Router::symmetric, .gateway = GatewayPlace::inside});
    EXPECT_TRUE(busy.run(20s).contains(telemetry::kNotReachable));
}

}  // namespace
}  // namespace grapevine::sim
