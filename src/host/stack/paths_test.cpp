// Whole nodes behind NATs: they find the path to each other, and lose nothing when it changes.

#include <numeric>

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "net/wire/path_probe.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

const std::string kRelay = "https://relay.example/";
constexpr std::string_view kAppAlpn = "test/paths";

// A gateway that anybody reaches, and two nodes that nobody does. A datagram takes 20 ms, through the relay 40 ms.
class PathsTest : public ::testing::Test {
protected:
    explicit PathsTest(std::uint64_t seed = 1) : cluster_(seed) {}
    void build(const std::optional<paths::NatBehavior>& first, const std::optional<paths::NatBehavior>& second) {
        cluster_.latency = 20ms;
        gateway_ = add("gateway", {}, std::nullopt);
        a_ = add("broker", {gateway_}, first);
        b_ = add("compute", {gateway_}, second);
    }
    std::size_t add(const std::string& type, const std::vector<std::size_t>& seeds,
                    const std::optional<paths::NatBehavior>& nat) {
        const std::size_t index = cluster_.size();
        if (nat) cluster_.put_behind(index, *nat);
        cluster_.add("mesh1", type, seeds, [](Config& config) { config.quic.alpns = {std::string(kAppAlpn)}; });
        if (has_relay_) cluster_.use_relay(index, kRelay);
        return index;
    }
    [[nodiscard]] bool ping(std::size_t from, std::size_t to) {
        auto& member = cluster_.member(from);
        member.events.clear();
        (void)cluster_.stack(from).ping(cluster_.stack(to).id(), cluster_.now());
        cluster_.settle(from);
        const auto answered = [&] {
            return std::any_of(member.events.begin(), member.events.end(), [](const Event& event) {
                const auto* done = std::get_if<PingDone>(&event);
                return done != nullptr && done->rtt.has_value();
            });
        };
        return cluster_.run_until(answered, 5s);
    }
    // The path that `from` sends to `to`; empty: there is no connection.
    [[nodiscard]] std::string path_between(std::size_t from, std::size_t to) {
        for (const WhyPath& path : cluster_.stack(from).why(cluster_.stack(to).id().hex(), cluster_.now()).paths)
            if (path.row.is_active) return path.remote_text;
        return {};
    }
    [[nodiscard]] Obstacle obstacle(std::size_t from, std::size_t to) {
        return cluster_.stack(from).why(cluster_.stack(to).id().hex(), cluster_.now()).obstacle;
    }
    // By all, to guess them.
    [[nodiscard]] std::uint64_t ports_asked() {
        std::uint64_t sum = 0;
        for (std::size_t node = 0; node < cluster_.size(); ++node)
            for (const telemetry::NamedCounter& counter : cluster_.stack(node).named_counters())
                if (counter.name == "guessing.challenges") sum += counter.value;
        return sum;
    }
    [[nodiscard]] bool is_direct(std::size_t from, std::size_t to) {
        return !path_between(from, to).empty() && path_between(from, to).find("relay") == std::string::npos;
    }

    [[nodiscard]] bool become_direct_with_traffic(base::Duration limit) {
        for (const base::TimePoint end = cluster_.now() + limit; cluster_.now() < end; cluster_.run_for(200ms))
            if (ping(a_, b_) && is_direct(a_, b_) && is_direct(b_, a_)) return true;
        return false;
    }

    bool has_relay_ = true;
    TestCluster cluster_;
    std::size_t gateway_ = 0, a_ = 0, b_ = 0;
};

struct Pair {
    const char* name;
    paths::NatBehavior first, second;
    bool direct;
};

class NatPairs : public PathsTest, public ::testing::WithParamInterface<Pair> {};

TEST_P(NatPairs, FindADirectPathWhereThereIsOne) {
    build(GetParam().first, GetParam().second);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    ASSERT_TRUE(ping(a_, b_));
    const bool found = cluster_.run_until([&] { return is_direct(a_, b_) && is_direct(b_, a_); }, 1s);
    EXPECT_EQ(found, GetParam().direct) << path_between(a_, b_) << ", " << path_between(b_, a_);
    cluster_.run_for(60s);
    EXPECT_EQ(is_direct(a_, b_), GetParam().direct);
    EXPECT_TRUE(ping(b_, a_));
    EXPECT_TRUE(cluster_.converged({gateway_, a_, b_}));
}

INSTANTIATE_TEST_SUITE_P(Paths, NatPairs,
                         ::testing::Values(Pair{"FullConeFullCone", paths::kFullCone, paths::kFullCone, true},
                                           Pair{"FullConeAddress", paths::kFullCone, paths::kAddressRestricted, true},
                                           Pair{"FullConePort", paths::kFullCone, paths::kPortRestricted, true},
                                           Pair{"FullConeSymmetric", paths::kFullCone, paths::kSymmetric, true},
                                           Pair{"AddressAddress", paths::kAddressRestricted, paths::kAddressRestricted,
                                                true},
                                           Pair{"AddressPort", paths::kAddressRestricted, paths::kPortRestricted, true},
                                           Pair{"AddressSymmetric", paths::kAddressRestricted, paths::kSymmetric, true},
                                           Pair{"SymmetricAddress", paths::kSymmetric, paths::kAddressRestricted, true},
                                           Pair{"PortPort", paths::kPortRestricted, paths::kPortRestricted, true},
                                           Pair{"SymmetricSymmetric", paths::kSymmetric, paths::kSymmetric, false}),
                         [](const auto& row) { return row.param.name; });

// The hard router is on either side: who begins makes no difference.
class GuessedPorts : public PathsTest, public ::testing::WithParamInterface<Pair> {
protected:
    GuessedPorts() : PathsTest(3) {}  // With one seed in fifty, all guesses miss.
};

TEST_P(GuessedPorts, LeadThroughARouterThatDrawsThem) {
    build(GetParam().first, GetParam().second);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    cluster_.run_for(60s);
    EXPECT_EQ(ports_asked(), 0U) << "nothing is guessed for an idle pair";
    ASSERT_TRUE(become_direct_with_traffic(10s)) << path_between(a_, b_) << ", " << path_between(b_, a_) << ", "
                                                 << name(obstacle(a_, b_).kind) << ", " << ports_asked();
    cluster_.run_for(10s);
    const std::size_t hard = GetParam().first.mapping == paths::kSymmetric.mapping ? a_ : b_;
    EXPECT_EQ(cluster_.stack(hard).side_ports().size(), 1U) << "all but the one that was hit are closed";
    const std::uint64_t asked = ports_asked();
    EXPECT_LE(asked, 1024U + 256U);
    cluster_.run_for(10min);
    EXPECT_TRUE(is_direct(a_, b_) && is_direct(b_, a_));
    EXPECT_EQ(ports_asked(), asked);
    EXPECT_TRUE(ping(b_, a_));
}

TEST_P(GuessedPorts, CarryNewConnectionsWhileTheRelayIsDown) {
    build(GetParam().first, GetParam().second);
    cluster_.run_for(60s);
    ASSERT_TRUE(become_direct_with_traffic(10s));
    cluster_.dead_relays.insert(kRelay);
    for (const auto& [from, to] : {std::pair(a_, b_), std::pair(b_, a_), std::pair(a_, b_)}) {
        cluster_.run_for(2min);  // Their session ends.
        EXPECT_TRUE(ping(from, to)) << from;
    }
}

INSTANTIATE_TEST_SUITE_P(Paths, GuessedPorts,
                         ::testing::Values(Pair{"PortSymmetric", paths::kPortRestricted, paths::kSymmetric, true},
                                           Pair{"SymmetricPort", paths::kSymmetric, paths::kPortRestricted, true}),
                         [](const auto& row) { return row.param.name; });

// Where most are not connected with each other, neighbours first dial whom they are asked for.
TEST_F(PathsTest, PortsAreGuessedInALargerMeshAsWell) {
    build(paths::kPortRestricted, paths::kSymmetric);
    std::vector<std::size_t> all{gateway_, a_, b_};
    while (all.size() < 16)
        all.push_back(add("broker", {gateway_}, std::nullopt));
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged(all); }, 30s));
    cluster_.run_for(60s);
    const auto is_found = [&] {
        (void)ping(a_, b_);  // Or the connection would end.
        return is_direct(a_, b_) && is_direct(b_, a_);
    };
    ASSERT_TRUE(cluster_.run_until(is_found, 20s)) << path_between(a_, b_) << ", " << path_between(b_, a_);
    EXPECT_GT(ports_asked(), 0U);
}

TEST_F(PathsTest, OfTwoRoutersThatDrawPortsNoneIsGuessed) {
    build(paths::kSymmetric, paths::kSymmetric);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    cluster_.run_for(10min);
    EXPECT_EQ(cluster_.stack(a_).node().observed().mapping(), paths::NatMapping::random) << "both know why";
    EXPECT_FALSE(become_direct_with_traffic(20s));
    EXPECT_EQ(ports_asked(), 0U);
    EXPECT_EQ(obstacle(a_, b_).kind, ObstacleKind::random_ports);
    EXPECT_EQ(obstacle(b_, a_).kind, ObstacleKind::random_ports);
    const Why why = cluster_.stack(a_).why(cluster_.stack(b_).id().hex(), cluster_.now());
    for (const WhyAddress& address : why.addresses)
        if (std::holds_alternative<wire::RelayUrl>(address.candidate.addr))
            EXPECT_TRUE(address.path && address.path->is_active) << "it is in use, not one that was not tried";
}

TEST_F(PathsTest, APeerThatRestartsIsReachedByThePortThatWasGuessed) {
    build(paths::kPortRestricted, paths::kSymmetric);
    ASSERT_TRUE(become_direct_with_traffic(20s));
    const auto guessed = cluster_.stack(b_).side_ports();
    cluster_.restart(a_, {gateway_});
    cluster_.use_relay(a_, kRelay);
    const auto is_found = [&] { return ping(b_, a_) && is_direct(a_, b_) && is_direct(b_, a_); };
    ASSERT_TRUE(cluster_.run_until(is_found, 20s)) << path_between(a_, b_) << ", " << path_between(b_, a_);
    const auto used = cluster_.stack(b_).side_ports();
    ASSERT_FALSE(used.empty());
    for (const auto port : used)
        EXPECT_EQ(std::ranges::count(guessed, port), 1) << "it is a new guess";
    cluster_.silence(a_);
    cluster_.run_for(3min);
    EXPECT_TRUE(cluster_.stack(b_).side_ports().empty()) << "nobody needs it any more";
}

// Sends bytes over an application's stream, and measures the longest time in which none arrived.
class StreamOverPaths : public PathsTest {
protected:
    void open() {
        build(paths::kPortRestricted, paths::kPortRestricted);
        ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
        auto connection = cluster_.stack(a_).connect(cluster_.stack(b_).addr(), kAppAlpn, cluster_.now());
        ASSERT_TRUE(connection);
        connection_ = *connection;
        cluster_.settle(a_);
        const auto ready = [&] {
            const auto stats = cluster_.stack(a_).connection_stats(connection_);
            return stats && stats->handshake_complete && is_direct(a_, b_) && is_direct(b_, a_);
        };
        ASSERT_TRUE(cluster_.run_until(ready, 3s));
        const auto stream = cluster_.stack(a_).open_stream(connection_, quic::Direction::unidirectional);
        ASSERT_TRUE(stream);
        stream_ = *stream;
    }
    // Until `bytes` more have arrived.
    void transfer(std::size_t bytes) {
        const base::Bytes chunk(64 * 1024, 7);
        const std::size_t wanted = received_ + bytes;
        base::TimePoint last = cluster_.now();
        pause_ = {};
        const base::TimePoint limit = cluster_.now() + 60s;
        while (received_ < wanted && cluster_.now() < limit) {
            if (const auto taken = cluster_.stack(a_).write(connection_, stream_, chunk, false); taken && *taken > 0)
                cluster_.settle(a_);
            const std::size_t before = received_;
            cluster_.run_for(5ms);
            read();
            if (received_ == before) continue;
            pause_ = std::max(pause_, cluster_.now() - last);
            last = cluster_.now();
        }
        EXPECT_GE(received_, wanted);
    }
    void read() {
        auto& events = cluster_.member(b_).events;
        for (const Event& event : events) {
            const auto* app = std::get_if<AppEvent>(&event);
            const auto* data = app == nullptr ? nullptr : std::get_if<quic::StreamData>(app);
            if (data == nullptr) continue;
            received_ += data->data.size();
            cluster_.stack(b_).consume(data->connection, data->stream, data->data.size());
        }
        events.clear();
        cluster_.settle(b_);
    }

    quic::ConnectionRef connection_;
    quic::StreamRef stream_;
    std::size_t received_ = 0;
    base::Duration pause_{};
};

TEST_F(StreamOverPaths, ADirectPathThatDiesIsLeftWithinASecondAndComesBack) {
    open();
    transfer(2'000'000);
    cluster_.cut = {std::minmax(a_, b_)};
    transfer(2'000'000);
    EXPECT_LE(pause_, 1s);
    EXPECT_FALSE(is_direct(a_, b_));
    EXPECT_FALSE(is_direct(b_, a_));
    cluster_.cut.clear();
    ASSERT_TRUE(cluster_.run_until([&] { return is_direct(a_, b_) && is_direct(b_, a_); }, 20s));
    transfer(2'000'000);
    EXPECT_LE(pause_, 1s);
}

TEST_F(StreamOverPaths, AnotherAddressOfTheRouterIsNoticedAndNothingIsLost) {
    open();
    cluster_.run_for(2s);  // The two become neighbours.
    transfer(2'000'000);
    cluster_.nat(a_).forget(base::SocketAddr::v4(203, 0, 113, 99, 0));
    transfer(2'000'000);
    EXPECT_LE(pause_, 1s);
    cluster_.nat(b_).forget(base::SocketAddr::v4(203, 0, 113, 98, 0));
    transfer(2'000'000);
    EXPECT_LE(pause_, 1s);
    ASSERT_TRUE(cluster_.run_until([&] { return is_direct(a_, b_) && is_direct(b_, a_); }, 20s));
}

TEST_F(StreamOverPaths, ARelayThatDiesIsNoLossWhileThereIsADirectPath) {
    open();
    cluster_.dead_relays.insert(kRelay);
    transfer(2'000'000);
    EXPECT_LE(pause_, 100ms);
}

TEST_F(PathsTest, WithoutARelayACommonNeighbourBringsThemTogether) {
    has_relay_ = false;
    build(paths::kPortRestricted, paths::kPortRestricted);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    const base::TimePoint asked = cluster_.now();
    ASSERT_TRUE(ping(a_, b_));
    EXPECT_LE(cluster_.now() - asked, 1s);
    EXPECT_TRUE(is_direct(a_, b_)) << path_between(a_, b_);
    EXPECT_EQ(cluster_.relayed, 0U);
}

TEST_F(PathsTest, WithoutARelayTwoSymmetricNatsAreNotOvercomeAndTheCauseIsKnown) {
    has_relay_ = false;
    build(paths::kSymmetric, paths::kSymmetric);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    EXPECT_FALSE(ping(a_, b_)) << "the test above would pass without the neighbour's help";
    EXPECT_EQ(obstacle(a_, b_).kind, ObstacleKind::no_relay);
    EXPECT_FALSE(obstacle(a_, b_).tried.empty());
    EXPECT_EQ(obstacle(a_, gateway_).kind, ObstacleKind::none);
    EXPECT_EQ(obstacle(gateway_, b_).kind, ObstacleKind::none);
    ASSERT_TRUE(cluster_.run_until([&] { return !cluster_.stack(a_).cut_off(cluster_.now()).empty(); }, 60s));
    EXPECT_EQ(cluster_.stack(a_).cut_off(cluster_.now()), std::vector{cluster_.stack(b_).id()});
    EXPECT_TRUE(cluster_.stack(gateway_).cut_off(cluster_.now()).empty());
    cluster_.use_relay(gateway_, kRelay);
    for (const std::size_t node : {a_, b_})
        cluster_.use_relay(node, kRelay);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.stack(a_).cut_off(cluster_.now()).empty(); }, 10s));
    EXPECT_TRUE(ping(a_, b_));
}

// Who is dead is not behind a NAT for that reason.
TEST_F(PathsTest, OfOneThatDiedNobodySaysThatARelayWouldHelp) {
    has_relay_ = false;
    build(paths::kPortRestricted, paths::kPortRestricted);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    cluster_.run_for(5s);
    cluster_.silence(b_);
    for (int second = 0; second < 120; ++second) {
        cluster_.run_for(1s);
        ASSERT_TRUE(cluster_.stack(a_).cut_off(cluster_.now()).empty()) << "after " << second << " s";
    }
    EXPECT_EQ(obstacle(a_, b_).kind, ObstacleKind::fell_silent);
}

// A member of an open mesh may name what it likes.
TEST_F(PathsTest, TheRelayOfMostMembersIsKnownAmongMany) {
    gateway_ = add("gateway", {}, std::nullopt);
    for (std::size_t i = 0; i < node::kKnownRelaysMax + 4; ++i)
        add("broker", {gateway_}, std::nullopt);
    std::vector<std::size_t> by_id(cluster_.size());
    std::iota(by_id.begin(), by_id.end(), std::size_t{0});
    std::sort(by_id.begin(), by_id.end(),
              [&](std::size_t a, std::size_t b) { return cluster_.stack(a).id() < cluster_.stack(b).id(); });
    for (std::size_t i = 0; i + 2 < by_id.size(); ++i)
        cluster_.use_relay(by_id[i], "https://relay" + std::to_string(i) + ".example/");
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged(by_id); }, 20s));
    cluster_.run_for(5s);
    const auto known = cluster_.stack(gateway_).node().known_relays().relays;
    EXPECT_EQ(known.size(), node::kKnownRelaysMax);
    EXPECT_EQ(std::ranges::count(known, wire::RelayUrl{kRelay}, &node::KnownRelay::url), 1);
}

// The kernel joins datagrams of one length and a shorter one after them (UDP_GRO).
TEST_F(PathsTest, AProbeAtTheEndOfATrainOfPacketsIsRead) {
    build(std::nullopt, std::nullopt);
    const auto dropped = [&] {
        for (const telemetry::NamedCounter& counter : cluster_.stack(a_).named_counters())
            if (counter.name == "paths.dropped_stranger") return counter.value;
        return std::uint64_t{0};
    };
    base::Bytes batch(2 * 1200, 0x40);
    const base::Bytes probe = wire::encode(wire::PathProbe{}, wire::ProbeKey{{}, {{1}}});
    batch.insert(batch.end(), probe.begin(), probe.end());
    cluster_.stack(a_).on_datagram({{}, cluster_.member(b_).addr, quic::Ecn::not_ect, batch, 1200}, cluster_.now());
    EXPECT_EQ(dropped(), 1U);
}

TEST_F(PathsTest, NodesThatAnybodyReachesUseNoRelayAndSendNoProbes) {
    build(std::nullopt, std::nullopt);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({gateway_, a_, b_}); }, 10s));
    ASSERT_TRUE(ping(a_, b_));
    cluster_.run_for(5s);
    const std::uint64_t relayed = cluster_.relayed;
    cluster_.run_for(60s);
    EXPECT_EQ(cluster_.relayed, relayed);
    EXPECT_TRUE(is_direct(a_, b_));
}

}  // namespace
}  // namespace grapevine::stack
