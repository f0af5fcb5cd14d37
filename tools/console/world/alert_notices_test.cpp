#include "tools/console/world/alert_notices.hpp"

#include <gtest/gtest.h>

#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;
using namespace std::chrono_literals;

Moment after(std::chrono::milliseconds time) {
    const Moment begin = start();
    return {begin.now + time, {begin.wall.unix_ms + static_cast<std::uint64_t>(time.count())}};
}

struct AlertNoticesTest : ::testing::Test {
    AlertNoticesTest() {
        world.on_viewer(id_of(1), "m", start());
        const std::vector<DirectoryRow> rows{row_of(1), row_of(2)};
        world.on_directory(id_of(1), rows, start());
    }
    void process(ProcessState state, std::chrono::milliseconds time) {
        world.on_process({"m.t.2", "m", id_of(2).hex(), state, "", ""}, after(time));
    }
    std::vector<std::string> look(std::chrono::milliseconds time) {
        std::vector<std::string> out;
        for (const AlertNotice& notice : notices.look(world, after(time))) {
            out.push_back(std::string(name(notice.event)) + " " + notice.alert.kind + " " + notice.node + " " +
                          std::to_string(notice.unix_ms - start().wall.unix_ms));
        }
        return out;
    }

    World world{1, start()};
    AlertNotices notices;
};

using Told = std::vector<std::string>;

TEST_F(AlertNoticesTest, EachIsToldOnceWhenItBeginsAndOnceWhenItEnds) {
    EXPECT_EQ(look(0ms), Told{});
    EXPECT_EQ(notices.next_deadline(), std::nullopt);
    process(ProcessState::wedged, 10ms);
    const std::string node = world.nodes().find(id_of(2))->digest.name;
    EXPECT_EQ(look(20ms), Told{});
    EXPECT_EQ(notices.next_deadline(), start().now + 2020ms);
    EXPECT_EQ(look(2020ms), Told{"begins process_wedged " + node + " 2020"});
    EXPECT_EQ(notices.next_deadline(), std::nullopt);
    EXPECT_EQ(look(3000ms), Told{});
    process(ProcessState::wedged, 4000ms);
    EXPECT_EQ(look(9000ms), Told{}) << "it only goes on";
    process(ProcessState::ready, 9060ms);
    EXPECT_EQ(look(9070ms), Told{"ends process_wedged " + node + " 9070"});
    EXPECT_EQ(look(9080ms), Told{});
}

TEST_F(AlertNoticesTest, WhatIsOverAtOnceIsNotTold) {
    process(ProcessState::wedged, 0ms);
    EXPECT_EQ(look(0ms), Told{});
    process(ProcessState::ready, 1000ms);
    EXPECT_EQ(look(1000ms), Told{});
    process(ProcessState::wedged, 1500ms);
    EXPECT_EQ(look(1500ms), Told{});
    EXPECT_EQ(look(2500ms), Told{}) << "its time begins anew";
    EXPECT_EQ(look(3500ms).size(), 1U);
}

TEST_F(AlertNoticesTest, AsJsonItSaysWhatAndWho) {
    process(ProcessState::wedged, 0ms);
    EXPECT_EQ(notices.look(world, after(0ms)).size(), 0U);
    const auto told = notices.look(world, after(2000ms));
    ASSERT_EQ(told.size(), 1U);
    const auto json = notice_json(told[0]);
    EXPECT_EQ(json.at("event").as_string(), "begins");
    EXPECT_EQ(json.at("severity").as_string(), "warning");
    EXPECT_EQ(json.at("subject").as_string(), id_of(2).hex());
    EXPECT_EQ(json.at("mesh").as_string(), "m");
    EXPECT_NE(json.at("text").as_string().find("is frozen"), boost::json::string::npos);
}

}  // namespace
}  // namespace grapevine::console
