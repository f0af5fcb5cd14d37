// Streams by name while their network is cut, and when their peer restarts.

#include "host/stack/streams_testing.hpp"

namespace grapevine::stack::streams_testing {
namespace {

struct StreamsInOutage : Streams {
    void cut_for(base::Duration time) {
        cluster_.apart = {1};
        run_for(time);
        cluster_.apart.clear();
    }
    // Both ends send, with full congestion windows when the outage begins.
    void expect_transfer_through(const std::function<void()>& outage, base::Duration limit) {
        const ByteStreamRef ours = open(), theirs = apps_[1].taken.back();
        const base::Bytes sent = pattern(1'000'000);
        send(0, ours, sent);
        send(1, theirs, sent);
        ASSERT_TRUE(run_until([&] { return apps_[1].received[theirs].size() > 100'000; }));
        outage();
        EXPECT_TRUE(
            run_until([&] { return apps_[1].received[theirs] == sent && apps_[0].received[ours] == sent; }, limit))
            << apps_[1].received[theirs].size() << " " << apps_[0].received[ours].size();
        EXPECT_TRUE(apps_[0].over.empty() && apps_[1].over.empty());
    }
    void rejoin() {
        ASSERT_TRUE(run_until([&] { return cluster_.converged({0, 1, 2}); }, 60s));
    }
};

TEST_F(StreamsInOutage, GoOnAfterAMinuteThoughThePeerWasDeclaredDead) {
    expect_transfer_through(
        [&] {
            cut_for(60s);
            EXPECT_FALSE(cluster_.stack(0).node().is_member(cluster_.stack(1).id()));
        },
        5s);
    rejoin();
    EXPECT_EQ(request(1), Ending::acknowledged);
}

TEST_F(StreamsInOutage, GoOnAfterOneDirectionWasCut) {
    for (const std::size_t deaf : {0U, 1U}) {
        expect_transfer_through(
            [&] {
                cluster_.deaf = {deaf};
                run_for(45s);
                cluster_.deaf.clear();
            },
            5s);
        rejoin();
    }
}

TEST_F(StreamsInOutage, GoOnFromAnotherAddress) {
    for (const std::size_t moved : {0U, 1U}) {
        cluster_.use_relay(moved, "http://relay.test/");
        run_for(3s);
        expect_transfer_through(
            [&] {
                cut_for(45s);
                cluster_.put_behind(moved, {});
            },
            10s);
        rejoin();
    }
}

TEST_F(StreamsInOutage, LeaveNoConnectionsBehind) {
    for (int outage = 0; outage < 20; ++outage) {
        expect_transfer_through([&] { cut_for(1s + outage * 700ms); }, 5s);
        rejoin();
    }
    run_for(3 * transport::kMeshIdle);
    EXPECT_LE(alive(1, telemetry::Kind::mesh_session), 2U);
}

TEST_F(StreamsInOutage, DoNotKeepMessagesWaitingOrDeliverThemLate) {
    const ByteStreamRef stream = open();
    cluster_.apart = {1};
    const auto began = cluster_.now();
    EXPECT_EQ(request(1, 30s), Ending::in_doubt);
    EXPECT_LT(cluster_.now() - began, 6s);
    cut_for(40s);
    send(0, stream, base::to_bytes("back"));
    run_for(5s);
    EXPECT_EQ(base::to_text(apps_[1].received[apps_[1].taken.at(0)]), "back");
    EXPECT_EQ(counter(1, "delivery.accepted"), 1U) << "the stream alone";
}

TEST_F(StreamsInOutage, AreLostWhenItLastsTooLong) {
    const ByteStreamRef stream = open();
    cut_for(80s);
    EXPECT_EQ(apps_[0].over.at(stream).ending, StreamEnding::lost);
    EXPECT_EQ(apps_[1].over.size(), 1U);
    expect_nothing_left();
}

TEST_F(StreamsInOutage, EndWhenThePeerHasRestarted) {
    for (unsigned variant = 0; variant < 8; ++variant) {
        (variant & 1U) != 0 ? open(1, 0) : open(0, 1);
        cut_for((variant & 2U) != 0 ? 20s : 0s);
        (variant & 4U) != 0 ? cluster_.restart(1, {0}) : cluster_.restart_elsewhere(1, {0});
        apps_[1] = {};
        (void)cluster_.stack(1).services()->delivery.serve("", {}, cluster_.now());
        ASSERT_TRUE(run_until([&] { return apps_[0].over.size() == variant + 1; }, 4s)) << variant;
        rejoin();
    }
}

}  // namespace
}  // namespace grapevine::stack::streams_testing
