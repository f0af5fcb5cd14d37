// Leaves, between whole stacks: attaching, moving, being reached, and their events.

#include <algorithm>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "host/stack/leaves_testing.hpp"
#include "host/stack/mesh_health.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {
namespace {

TEST_F(Leaves, ComeAndGoWithoutADigest) {
    add_members();
    ASSERT_TRUE(attaches(add_leaf(0)));
    cluster_.run_for(10s);
    const std::uint64_t accepted = cluster_.counter(1, "directory.accepted");
    for (int round = 0; round < 5; ++round) {
        const std::size_t leaf = add_leaf(0);
        ASSERT_TRUE(attaches(leaf));
        EXPECT_EQ(services(0).parent.size(), 2U);
        cluster_.stack(leaf).leave(cluster_.now());
        cluster_.settle(leaf);
        ASSERT_TRUE(cluster_.run_until([&] { return services(0).parent.size() == 1; }, 1s));
    }
    EXPECT_EQ(cluster_.counter(1, "directory.accepted"), accepted);
    EXPECT_TRUE(cluster_.converged({0, 1, 2}));
}

TEST_F(Leaves, AnIdleOneSendsOnlyItsEchoes) {
    add_members([](Config& config) { config.topics.keep = {"**"}; });
    const std::size_t leaf = add_leaf(0);
    cluster_.put_behind(leaf, paths::kSymmetric);
    ASSERT_TRUE(attaches(leaf, 5s));
    publish(leaf, "farm/temp", "21");
    cluster_.run_for(2min);
    const std::uint64_t before = bytes_of(leaf);
    cluster_.run_for(1h);
    EXPECT_LE(bytes_of(leaf) - before, 2 * 29 * (3600 / 25 + 1));
    EXPECT_EQ(cluster_.counter(leaf, "leaves.attachments"), 1U);
    const std::uint64_t handshakes = cluster_.counter(leaf, "quic.handshakes_completed");
    EXPECT_EQ(ask(0, name(leaf)), "3");
    EXPECT_EQ(ask(leaf, name(0)), "0");
    EXPECT_EQ(cluster_.counter(leaf, "quic.handshakes_completed"), handshakes);
}

TEST_F(Leaves, AreReachedBehindSymmetricNatsWhereverTheyGo) {
    const auto keep = [](Config& config) { config.topics.keep = {"**"}; };
    add("hub", {}, keep);
    add("hub", {0}, keep);
    add("laptop", {0});
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({0, 1, 2}); }, 5s));
    cluster_.put_behind(2, paths::kSymmetric);
    cluster_.use_relay(2, kLeafRelay);
    const std::size_t leaf = add_leaf(0);
    cluster_.put_behind(leaf, paths::kSymmetric);
    cluster_.stack(leaf).set_relays({{kLeafRelay}}, cluster_.now());
    ASSERT_TRUE(attaches(leaf, 5s));
    cluster_.run_for(1h);
    const base::TimePoint began = cluster_.now();
    EXPECT_EQ(ask(2, name(leaf)), "3");
    EXPECT_LT(cluster_.now() - began, 500ms);  // No retransmission was awaited.

    cluster_.run_for(2min);
    cluster_.nat(leaf).forget(base::SocketAddr::v4(203, 0, 113, 99, 0));
    cluster_.run_for(node::kLeafKeepAlive + 2s);
    EXPECT_EQ(ask(2, "mesh1.sensor"), "3");
    EXPECT_EQ(cluster_.counter(leaf, "leaves.attachments"), 1U);

    cluster_.silence(0);
    ASSERT_TRUE(cluster_.run_until([&] { return parent_of(leaf) == std::vector{id(1)}; }, 60s));
    cluster_.run_for(1s);
    EXPECT_EQ(ask(2, name(leaf)), "3");
}

TEST_F(Leaves, WithoutARelayAWokenOneDialsItsCaller) {
    add_members();
    const std::size_t leaf = add_leaf(0);
    cluster_.put_behind(leaf, paths::kSymmetric);
    ASSERT_TRUE(attaches(leaf, 5s));
    EXPECT_EQ(ask(1, id(leaf).hex()), "3");
}

TEST_F(Leaves, ReachMembersOutsideTheirViewAndLeavesOfOtherParents) {
    add_members([](Config& config) { config.topics.keep = {"**"}; });
    add("keeper", {0}, [](Config& config) { config.topics.keep = {"**"}; });
    cluster_.run_for(3s);
    const std::size_t first = add_leaf(0), second = add_leaf(3, "valve");
    ASSERT_TRUE(attaches(first) && attaches(second));
    EXPECT_EQ(cluster_.stack(first).node().directory_size(), 3U);
    EXPECT_EQ(ask(first, "mesh1.worker"), "1");
    EXPECT_EQ(ask(first, name(2)), "2");
    EXPECT_EQ(ask(first, "mesh1.valve"), "5");
    EXPECT_EQ(ask(second, name(first)), "4");
    EXPECT_EQ(ask(first, "mesh1.nobody"), delivery::name(delivery::Ending::no_such_node));
    EXPECT_EQ(ask(1, "mesh1.sensor.000000"), delivery::name(delivery::Ending::no_such_node));
}

TEST_F(Leaves, ReachOtherMeshesAndAreReachedFromThem) {
    add_two_meshes();
    EXPECT_EQ(ask(3, name(4)), "4");
    EXPECT_EQ(ask(4, "office.gateway"), "2");
}

TEST_F(Leaves, ReadOtherMeshesAndAreReadFromThemWithoutAKeeper) {
    add_two_meshes();
    const auto at_laptop = subscribe(3, "farm/**"), at_leaf = subscribe(4, "office/**");
    for (const std::string text : {"one", "two"}) {
        publish(4, "farm/temp", text);
        publish(3, "office/order", text);
        EXPECT_EQ(read(3, at_laptop, 30s), text);
        EXPECT_EQ(read(4, at_leaf, 30s), text);
        cluster_.run_for(3min);
    }
}

TEST_F(Leaves, AGatewayDoesNotDenyOneWhoseParentIsSilent) {
    add_two_meshes();
    std::optional<fabric::LookupStatus> verdict;
    cluster_.silence(1);
    services(2).lookup.ask(name(4), cluster_.now() + 10s, cluster_.now(),
                           [&](const fabric::Outcome& outcome) { verdict = outcome.verdict; });
    cluster_.settle(2);
    ASSERT_TRUE(cluster_.run_until([&] { return verdict.has_value(); }, 11s));
    EXPECT_EQ(verdict, fabric::LookupStatus::unreachable);
}

TEST_F(Leaves, APoolOfThemIsUsedAsItChanges) {
    add_members();
    const std::size_t client = add_leaf(0, "client"), first = add_leaf(0, "job"), second = add_leaf(0, "job");
    ASSERT_TRUE(attaches(client) && attaches(first) && attaches(second));
    EXPECT_NE(ask(client, "mesh1.job/stretch"), std::to_string(first));
    for (const std::size_t job : {first, second}) {
        (void)services(job).delivery.serve("/stretch", {}, cluster_.now());
        cluster_.settle(job);
        cluster_.run_for(3s);
        const base::TimePoint began = cluster_.now();
        EXPECT_EQ(ask(client, "mesh1.job/stretch"), std::to_string(job));
        EXPECT_LT(cluster_.now() - began, 3s);
        cluster_.stack(job).leave(cluster_.now());
        cluster_.settle(job);
        cluster_.run_for(1s);
    }
}

TEST_F(Leaves, ACallerDoesNotWaitForOneThatHasLeft) {
    add_members();
    std::vector<std::size_t> jobs;
    while (jobs.size() < 8)
        jobs.push_back(add_leaf(0, "job"));
    ASSERT_TRUE(attaches(jobs.back()));
    const std::string answered = ask(2, "mesh1.job");
    const std::size_t last = answered == std::to_string(jobs[0]) ? jobs[1] : jobs[0];
    for (const std::size_t job : jobs)
        if (job != last && std::to_string(job) != answered) cluster_.stack(job).leave(cluster_.now());
    for (const std::size_t job : jobs)
        cluster_.settle(job);
    cluster_.run_for(1s);
    for (int round = 0; round < 8; ++round) {
        const std::string by = ask(2, "mesh1.job");
        EXPECT_TRUE(by == answered || by == std::to_string(last)) << by;
    }
}

TEST_F(Leaves, OneThatWasJustFoundOutlastsTheEndOfAnOldSession) {
    add_members();
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf) && attaches(add_leaf(1)));
    cluster_.silence(1);  // So the search goes on after its find.
    ASSERT_TRUE(
        services(2).delivery.submit({{name(leaf)}, delivery::MessageKind::request, {}, {}, {}}, cluster_.now()));
    cluster_.settle(2);
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.stack(2).node().contact(id(leaf)) != nullptr; }, 1s));
    services(2).search.forget(id(leaf));
    EXPECT_EQ(ask(2, name(leaf)), "3");
}

TEST_F(Leaves, OneThatFloodsSlowsOnlyItself) {
    add_members([](Config& config) { config.topics.keep = {"**"}; });
    const std::size_t flooder = add_leaf(0), honest = add_leaf(0, "valve");
    ASSERT_TRUE(attaches(flooder) && attaches(honest));
    const auto subscription = subscribe(2, "farm/honest");
    std::size_t unanswered = 0;
    for (int second = 0; second < 5; ++second) {
        for (int i = 0; i < 500; ++i) {
            const std::string nobody = "mesh1.none-" + std::to_string(second * 500 + i);
            services(flooder).lookup.ask(nobody, cluster_.now() + 5s, cluster_.now(), [&](const auto& outcome) {
                unanswered += outcome.verdict != fabric::LookupStatus::no_such_node ? 1U : 0U;
            });
            (void)services(flooder).topics.publish("farm/junk", {}, base::Bytes(1000), std::nullopt, cluster_.now());
        }
        cluster_.settle(flooder);
        const base::TimePoint began = cluster_.now();
        publish(honest, "farm/honest", "here");
        EXPECT_EQ(ask(honest, "mesh1.worker"), "1");
        EXPECT_EQ(read(2, subscription), "here");
        EXPECT_LT(cluster_.now() - began, second == 0 ? 3s : 500ms);
        cluster_.run_for(1s);
    }
    cluster_.run_for(6s);
    EXPECT_GT(unanswered, 1000U);
    EXPECT_EQ(cluster_.counter(honest, "leaves.attachments"), 1U);
}

TEST_F(Leaves, WaitForAsManyCopiesAsTheyAskFor) {
    const auto keep = [](Config& config) { config.topics.keep = {"**"}; };
    add_members(keep);
    add("keeper", {0}, keep);
    cluster_.run_for(3s);
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf));
    for (int round = 0; round < 2; ++round) {
        const services::topics::AckRequest ack{.copies = 2};
        ASSERT_TRUE(services(leaf).topics.publish("farm/temp", {}, base::as_bytes("21"), ack, cluster_.now()));
        cluster_.settle(leaf);
        cluster_.run_for(10s);
        EXPECT_EQ(services(leaf).topics.engine().shortfall().under_copied, 0U);
        cluster_.run_for(5min);
    }
}

TEST_F(Leaves, ADeadOneIsNoticedAfterItsKeepAliveAndTwentySeconds) {
    add_members();
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf));
    cluster_.run_for(5min);
    cluster_.silence(leaf);
    EXPECT_FALSE(cluster_.run_until([&] { return services(0).parent.size() == 0; }, 19s));
    EXPECT_TRUE(cluster_.run_until([&] { return services(0).parent.size() == 0; }, 27s));
    EXPECT_LE(services(0).issuing.roster().find(id(leaf))->last_seen_unix_s + 19,
              services(0).admission.state().estimate(cluster_.now()).unix_ms / 1000);
    cluster_.unsilence(leaf);
    EXPECT_TRUE(cluster_.run_until([&] { return cluster_.counter(leaf, "leaves.attachments") == 2; }, 60s));
}

TEST_F(Leaves, AFullParentRefusesInWords) {
    add_members([](Config& config) { config.mesh->leaves_max = 1; });
    ASSERT_TRUE(attaches(add_leaf(0)));
    const std::size_t late = add_leaf(0);
    EXPECT_FALSE(attaches(late, 15s));
    for (const auto& [index, code] :
         {std::pair(late, services::leaves::kLeafDeclined), {0, services::leaves::kLeavesFull}}) {
        telemetry::HealthBoard board;
        cluster_.stack(index).check_health(board, cluster_.now());
        ASSERT_NE(board.find(code), nullptr);
        EXPECT_NE(board.find(code)->text.find(index == 0 ? "limit of 1" : "it is full"), std::string::npos);
    }
}

TEST_F(Leaves, OneThatIsDeclinedDoesNotBlameThePath) {
    add_members([](Config& config) { config.mesh->leaves_max = 0; });
    cluster_.silence(1), cluster_.silence(2);
    const std::size_t leaf = add_leaf(0);
    MeshHealth health;
    telemetry::HealthBoard board;
    for (int round = 0; round < 2; ++round, cluster_.run_for(MeshHealth::kAloneGrace))
        health.check_now(cluster_.stack(leaf), board, cluster_.now());
    ASSERT_NE(board.find(telemetry::kNoNeighbor), nullptr);
    EXPECT_TRUE(board.find(telemetry::kNoNeighbor)->text.ends_with("declines: it takes no leaves"));
}

TEST_F(Leaves, ARestoredParentSendsThemToAnother) {
    add_members([](Config& config) { config.mesh->admission.kept.emplace(services::kRestoredStore, base::Bytes{1}); });
    cluster_.use_relay(1, "http://" + cluster_.member(1).addr.text() + '/');
    cluster_.use_relay(0, "http://" + cluster_.member(0).addr.text() + '/');
    cluster_.run_for(3s);
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf));
    EXPECT_NE(parent_of(leaf), std::vector{id(0)});
}

TEST_F(Leaves, AFullParentNamesAHub) {
    add_members([](Config& config) { config.mesh->leaves_max = 0; });
    cluster_.use_relay(1, "http://" + cluster_.member(1).addr.text() + '/');
    cluster_.run_for(3s);
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf));
    EXPECT_EQ(parent_of(leaf), std::vector{id(1)});
}

TEST_F(Leaves, TwoHubsShareThemAndAnyNodeListsThemByPages) {
    add_members();
    for (const std::size_t hub : {0U, 1U})
        cluster_.use_relay(hub, "http://" + cluster_.member(hub).addr.text() + '/');
    cluster_.run_for(3s);
    constexpr std::size_t kCount = services::leaves::kSharedAbove + 40;
    for (std::size_t i = 0; i < kCount; ++i) {
        add_leaf(0);
        cluster_.run_for(20ms);
    }
    cluster_.run_for(5s);
    EXPECT_GT(services(1).parent.size(), 8U);
    EXPECT_EQ(services(0).parent.size() + services(1).parent.size(), kCount);
    for (const std::size_t asker : {2U, 3U}) {
        std::set<base::EndpointId> listed;
        for (bool has_more = true; has_more;) {
            std::optional<wire::FoundLeaves> page;
            services(asker).search.list(listed.empty() ? std::nullopt : std::optional(*listed.rbegin()), cluster_.now(),
                                        [&](const wire::FoundLeaves& found) { page = found; });
            cluster_.settle(asker);
            ASSERT_TRUE(cluster_.run_until([&] { return page.has_value(); }, 6s));
            EXPECT_TRUE(page->is_complete);
            for (const wire::LeafRow& row : page->rows)
                listed.insert(row.id);
            has_more = page->has_more;
        }
        EXPECT_EQ(listed.size(), kCount);
    }
}

TEST_F(Leaves, ReturnInTurnsAndWaitAsLongAfterAFailure) {
    add("hub", {});
    constexpr std::size_t kCount = 140;  // More than are closed at once.
    for (std::size_t i = 0; i < kCount; ++i) {
        add_leaf(0);
        cluster_.run_for(20ms);
    }
    cluster_.run_for(5s);
    cluster_.stack(0).leave(cluster_.now());
    cluster_.settle(0);
    ASSERT_TRUE(cluster_.run_until([&] { return parent_of(kCount).empty(); }, 15s));
    cluster_.silence(0);
    const auto has_dialled = [&](std::size_t leaf, std::uint64_t times) {
        return cluster_.counter(leaf, "mesh.dials") > times;
    };
    cluster_.run_for(kCount / 2 * services::leaves::kReturnPerLeaf);
    for (std::size_t leaf = kCount / 2 + 10; leaf <= kCount; ++leaf)
        EXPECT_FALSE(has_dialled(leaf, 1)) << leaf;
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.counter(kCount, "leaves.attempts_failed") > 0; }, 15s));
    EXPECT_FALSE(cluster_.run_until([&] { return has_dialled(kCount, 2); }, 450ms));
    EXPECT_TRUE(cluster_.run_until([&] { return has_dialled(kCount, 2); }, 5s));
}

TEST_F(Leaves, LearnOfRemovalsAndAreRemoved) {
    add_members();
    const std::size_t leaf = add_leaf(0), stolen = add_leaf(0);
    ASSERT_TRUE(attaches(leaf) && attaches(stolen));
    ASSERT_EQ(ask(stolen, name(leaf)), "3");
    ASSERT_TRUE(services(1).records.publish(testing::removal_of(id(stolen), 1), cluster_.now()));
    cluster_.settle(1);
    cluster_.run_for(1s);
    EXPECT_EQ(cluster_.counter(leaf, "admission.records"), 1U);
    EXPECT_FALSE(services(leaf).admission.is_member(id(stolen)));
    EXPECT_EQ(services(0).parent.size(), 1U);
    EXPECT_FALSE(attaches(stolen, 60s));
}

TEST_F(Leaves, AKeeperTakesTheirEventsOnTheOneConnection) {
    add_members([](Config& config) { config.topics.keep = {"**"}; });
    const std::size_t leaf = add_leaf(0);
    ASSERT_TRUE(attaches(leaf));
    const auto subscription = subscribe(2, "farm/**");
    for (const std::string text : {"one", "two", "three"}) {
        publish(leaf, "farm/temp", text);
        EXPECT_EQ(read(2, subscription), text);
        cluster_.run_for(2min);
        EXPECT_EQ(services(leaf).topics.engine().shortfall().uncopied, 0U);
    }
    EXPECT_EQ(cluster_.counter(leaf, "quic.handshakes_completed"), 1U);
}

TEST_F(Leaves, LeaveNoGrantBehindAtAKeeperThatHasReadThem) {
    add_members([](Config& config) { config.topics.keep = {"**"}; });
    const std::size_t leaf = add_leaf(2, std::string(wire::kProgramType));
    ASSERT_TRUE(attaches(leaf));
    publish(leaf, "farm/temp", "21");
    ASSERT_TRUE(cluster_.run_until([&] { return services(0).admission.is_member(id(leaf)); }, 30s));
    cluster_.stack(leaf).leave(cluster_.now());
    cluster_.settle(leaf);
    EXPECT_TRUE(cluster_.run_until([&] { return !services(0).admission.is_member(id(leaf)); }, 60s));
}

TEST_F(Leaves, WithoutAKeeperReadersAreReferredToThem) {
    add_members();
    const auto early = subscribe(2, "farm/**");
    const std::size_t sensor = add_leaf(0), valve = add_leaf(1, "valve");
    ASSERT_TRUE(attaches(sensor) && attaches(valve));
    const auto at_parent = subscribe(0, "farm/**"), at_leaf = subscribe(valve, "farm/**");
    for (const auto& [publisher, text] : {std::pair(sensor, "one"), {sensor, "two"}, {2, "three"}, {2, "four"}}) {
        publish(publisher, "farm/temp", text);
        EXPECT_EQ(read(2, early), text);
        EXPECT_EQ(read(0, at_parent), text);
        EXPECT_EQ(read(valve, at_leaf), text);
        cluster_.run_for(3min);  // All links are parked, so the next event must wake the readers.
    }
    const std::uint64_t before = bytes_of(sensor);
    cluster_.run_for(10min);
    EXPECT_LE(bytes_of(sensor) - before, 2 * 29 * (600 / 25 + 1));
}

}  // namespace
}  // namespace grapevine::stack
