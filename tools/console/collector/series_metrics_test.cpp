#include "tools/console/collector/series_metrics.hpp"

#include <gtest/gtest.h>

#include "platform/files/temp_dir_testing.hpp"
#include "tools/console/collector/open_metrics_testing.hpp"
#include "tools/console/collector/store_testing.hpp"
#include "tools/console/world/world_metrics.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

otlp::PointRow point(const std::string& metric, otlp::PointRow::Kind kind, double value) {
    otlp::PointRow row = testing::gauge(metric, value, testing::kNow);
    row.kind = kind;
    row.monotonic = kind == otlp::PointRow::Kind::sum;
    row.description = "As it is.";
    return row;
}

TEST(SeriesMetrics, TheNewestPointOfEveryNodeWithItsLabels) {
    const io::TempDir dir;
    const auto store = Store::open(dir.path(), {});
    ASSERT_TRUE(store) << store.error().message;
    otlp::PointRow times = point("mesh.time", otlp::PointRow::Kind::histogram, 6);
    times.bounds = {1, 10};
    times.buckets = {1, 2, 0};
    times.count = 3;
    otlp::PointRow drops = point("mesh.drops", otlp::PointRow::Kind::sum, 7);
    drops.attributes = {testing::attribute("cause", "a \"b\""), testing::attribute("node", "is taken")};
    for (const char* node : {"mesh1.broker.a", "mesh1.broker.b"}) {
        const auto added =
            (*store)->add(testing::points_of({times, drops, point("mesh.peers", otlp::PointRow::Kind::gauge, 4)},
                                             testing::resource_of("broker", node)),
                          testing::kWall);
        ASSERT_TRUE(added) << added.error().message;
    }
    OpenMetrics metrics;
    ASSERT_TRUE(add_series(metrics, **store, testing::kWall));
    const std::string text = metrics.text();
    EXPECT_EQ(open_metrics_fault(text), "");
    EXPECT_EQ(metrics.left_out(), 0U);
    const std::string labels = "{mesh=\"mesh1\",type=\"broker\",node=\"mesh1.broker.b\",id=\"mesh1.broker.b-id\"";
    EXPECT_NE(text.find("# TYPE mesh_peers gauge\n# HELP mesh_peers As it is.\n"), std::string::npos) << text;
    EXPECT_NE(text.find("\nmesh_peers" + labels + "} 4\n"), std::string::npos) << text;
    EXPECT_NE(text.find("\nmesh_drops_total" + labels + ",cause=\"a \\\"b\\\"\"} 7\n"), std::string::npos) << text;
    EXPECT_NE(text.find("\nmesh_time_bucket" + labels + ",le=\"10.0\"} 3\n"), std::string::npos) << text;

    OpenMetrics later;
    ASSERT_TRUE(add_series(later, **store, {testing::kWall.unix_ms + 301'000}));
    EXPECT_EQ(later.text(), "# EOF\n") << "what is no longer said is no longer shown";
}

TEST(WorldMetrics, EveryNodeMeshAndAlertWithItsLabels) {
    World world(1, testing::start());
    testing::SimulatedFabric(40, 2).begin(world, testing::start());
    world.on_process({"m.t.3", "m", testing::id_of(3).hex(), ProcessState::wedged, "wedged", ""}, testing::start());
    OpenMetrics metrics;
    add_world(metrics, world, testing::start());
    const std::string text = metrics.text();
    EXPECT_EQ(open_metrics_fault(text), "");
    EXPECT_EQ(metrics.left_out(), 0U);
    const std::string id = "id=\"" + testing::id_of(3).hex() + "\"} ";
    std::size_t nodes = 0;
    for (std::size_t at = text.find("\ngrapevine_node_up{"); at != std::string::npos;
         at = text.find("\ngrapevine_node_up{", at + 1)) {
        ++nodes;
    }
    EXPECT_EQ(nodes, 40U);
    EXPECT_NE(text.find("\ngrapevine_alert{kind=\"process_wedged\",severity=\"warning\",mesh="), std::string::npos);
    EXPECT_NE(text.find(id + "1\n"), std::string::npos);
    EXPECT_NE(text.find("\ngrapevine_mesh_members{mesh="), std::string::npos);
}

}  // namespace
}  // namespace grapevine::console
