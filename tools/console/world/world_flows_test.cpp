#include <gtest/gtest.h>

#include "tools/console/world/world.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

// Nodes 1 and 2 are in mesh m, 3 and 4 in mesh n.
class FlowsTest : public ::testing::Test {
protected:
    FlowsTest() {
        std::vector rows{testing::row_of(1), testing::row_of(2), testing::row_of(3), testing::row_of(4)};
        rows[2].digest.mesh = rows[3].digest.mesh = "n";
        for (const DirectoryRow& viewer : {rows[0], rows[2]}) {
            world_.on_viewer(viewer.id, viewer.digest.mesh, at_);
            world_.on_directory(viewer.id, rows, at_);
        }
    }
    void send(std::uint32_t from, std::uint32_t to, const char* outcome = "acknowledged") {
        MessageSample sample = testing::message(from, to);
        sample.unix_ms = at_.wall.unix_ms;
        sample.outcome = outcome;
        world_.on_message(sample, at_);
    }
    void lose(std::uint32_t from, const char* name) {
        MessageSample sample = testing::message(from, from);
        sample.to = "";
        sample.name = name;
        sample.outcome = "unreachable";
        world_.on_message(sample, at_);
    }
    void pass(base::Duration time) {
        at_.now += time;
        at_.wall.unix_ms += static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
        world_.on_deadline(at_);
    }
    [[nodiscard]] const LinkRow* flow(std::uint32_t a, std::uint32_t b) const {
        return world_.links().find({testing::id_of(a), testing::id_of(b), LinkKind::delivery});
    }

    Moment at_ = testing::start();
    World world_{1000, at_};
};

TEST_F(FlowsTest, TheRateIsRightFromTheFirstSecondsAndFadesInAMinute) {
    for (int half_seconds = 1; half_seconds <= 180; ++half_seconds) {
        send(1, 3);
        pass(std::chrono::milliseconds(500));
        if (half_seconds < 10) continue;
        ASSERT_NEAR(flow(1, 3)->rate, 2.0, 0.25) << half_seconds;
        ASSERT_EQ(flow(1, 3)->rate_from_a, flow(1, 3)->rate);
    }
    EXPECT_EQ(flow(1, 3)->failed_from_a, 0);
    pass(std::chrono::minutes(1));
    EXPECT_EQ(world_.links().size(), 0U);
}

TEST_F(FlowsTest, MessagesThatReachNobodyFailTheFlowsToTheirName) {
    send(1, 3);
    send(1, 4);
    lose(1, "n.t");
    lose(1, "n.t");
    EXPECT_EQ(flow(1, 3)->failed_from_a, flow(1, 3)->rate / 2);
    EXPECT_EQ(flow(1, 4)->failed_from_a, flow(1, 4)->rate / 2);
    lose(2, "n.t");
    ASSERT_NE(flow(2, 3), nullptr) << "none of its messages ever arrived";
    EXPECT_EQ(flow(2, 3)->failed_from_a, flow(2, 3)->rate);
    lose(2, "n.other");
    lose(2, "nowhere.t");
    EXPECT_EQ(world_.links().size(), 3U);
}

TEST_F(FlowsTest, WithinAMeshOnlyAFailingFlowIsALink) {
    send(2, 1);
    send(2, 1, "cancelled");
    EXPECT_EQ(flow(1, 2), nullptr);
    send(2, 1, "deadline");
    ASSERT_NE(flow(1, 2), nullptr);
    EXPECT_GT(flow(1, 2)->failed_from_b, 0);
    EXPECT_EQ(flow(1, 2)->failed_from_a, 0);
    pass(std::chrono::seconds(30));
    EXPECT_NE(flow(1, 2), nullptr) << "nothing has arrived since";
    send(2, 1);
    pass(World::kFlowStep);
    EXPECT_EQ(flow(1, 2), nullptr);
}

}  // namespace
}  // namespace grapevine::console
