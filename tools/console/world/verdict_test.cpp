#include "tools/console/world/verdict.hpp"

#include <gtest/gtest.h>

#include "tools/console/world/alert_notices.hpp"
#include "tools/console/world/world_metrics.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;
using Kind = MeshEvent::Kind;

class VerdictTest : public ::testing::Test {
protected:
    void view() {
        std::vector<DirectoryRow> rows;
        for (std::uint32_t node = 1; node <= 5; ++node)
            rows.push_back(row_of(node));
        world_.on_viewer(id_of(1), "m", at_);
        world_.on_directory(id_of(1), rows, at_);
        for (const DirectoryRow& row : rows)
            world_.on_exported_issues(row.id, {}, at_);
    }
    void die(std::uint32_t node) { world_.on_event(id_of(1), {Kind::died, id_of(node), "", {id_of(1)}, ""}, at_); }

    Moment at_ = start();
    World world_{1000, at_};
};

TEST_F(VerdictTest, NamesWhoIsToBlame) {
    EXPECT_EQ(verdict_of(world_).overall, Overall::unknown) << "nothing is known";
    view();
    EXPECT_EQ(verdict_of(world_).overall, Overall::well);
    EXPECT_EQ(verdict_of(world_).text, "all is well: 5 members in 1 mesh");
    die(2);
    EXPECT_EQ(verdict_of(world_).overall, Overall::critical);
    EXPECT_EQ(verdict_of(world_).text, "m.t.2 died; accused by 1");
    EXPECT_EQ(verdict_of(world_).alert, "node_dead:" + id_of(2).hex());
    EXPECT_EQ(verdict_of(world_).since_unix_ms, at_.wall.unix_ms);
    world_.on_event(id_of(1), {Kind::suspected, id_of(5), "", {id_of(1)}, ""}, at_);
    EXPECT_EQ(verdict_of(world_).text, "m.t.2 died; accused by 1 (and 1 other alert)");
    die(3);
    die(4);
    EXPECT_EQ(verdict_of(world_).text, "3 nodes are down: m.t.2, m.t.3 and 1 more (and 1 other alert)");
}

TEST_F(VerdictTest, WhatWasSeenIsNotCountedUntilItIsWorse) {
    view();
    world_.on_process({"m.t.2", "m", id_of(2).hex(), ProcessState::ended, "ended", "killed on request", true}, at_);
    die(2);
    EXPECT_EQ(verdict_of(world_).overall, Overall::info);
    EXPECT_TRUE(world_.on_alert_seen("node_dead:" + id_of(2).hex(), at_));
    EXPECT_FALSE(world_.on_alert_seen("node_dead:" + id_of(3).hex(), at_));
    EXPECT_EQ(verdict_of(world_).text, "no new alerts: 1 alert was seen");
    EXPECT_EQ(verdict_of(world_).seen, 1U);
    world_.on_process({"m.t.2", "m", id_of(2).hex(), ProcessState::ended, "ended", "signal 11", false}, at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::critical);
}

// Its stream is open until its silence is noticed.
TEST_F(VerdictTest, OneThatHangsIsNotWellOnceTheOthersBuryIt) {
    view();
    world_.on_answer(id_of(2), {}, at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::well);
    die(2);
    EXPECT_EQ(verdict_of(world_).overall, Overall::critical);
}

TEST_F(VerdictTest, WhatOnlyTheSupervisorKnowsIsTold) {
    view();
    world_.on_process({"m.t.8", "m", id_of(8).hex(), ProcessState::wedged}, at_);
    EXPECT_EQ(verdict_of(world_).text, "m.t.8 is frozen (SIGSTOP)");
    ProcessFact killed{"m.t.9", "m", id_of(9).hex(), ProcessState::ended, "", "killed on request, signal 9", true};
    killed.ended_ago_ms = 5000;
    world_.on_process(killed, at_);
    const AlertRow* alert = world_.alerts().find("node_dead:" + id_of(9).hex());
    ASSERT_NE(alert, nullptr);
    EXPECT_EQ(alert->severity, Severity::info);
    EXPECT_EQ(alert->since_unix_ms, at_.wall.unix_ms - 5000);
    killed.id = id_of(10).hex();
    killed.ended_ago_ms = 3'600'000;
    world_.on_process(killed, at_);
    EXPECT_EQ(world_.nodes().find(id_of(10)), nullptr) << "long over";
}

TEST_F(VerdictTest, NothingIsWellWhileAMemberIsSilent) {
    view();
    world_.on_answer(id_of(2), {}, at_);
    world_.on_silent(id_of(2), "m.t.2: it does not answer", at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::unknown);
    EXPECT_EQ(verdict_of(world_).text,
              "no problem is known, but the health of 1 member is unknown; m.t.2: it does not answer");
    world_.on_answer(id_of(2), {}, at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::well);
}

TEST_F(VerdictTest, ANodeElsewhereIsOnlyWellWhileItExportsThat) {
    view();
    world_.on_row(id_of(1), row_of(6), at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::unknown);
    EXPECT_NE(verdict_of(world_).text.find("the health of 1 member is unknown"), std::string::npos);
    const std::vector<IssueFact> ill{{"not_reachable", "", Severity::critical, "reports not_reachable"}};
    world_.on_exported_issues(id_of(6), ill, at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::critical);
    EXPECT_EQ(verdict_of(world_).text, "m.t.6: reports not_reachable");
    world_.on_event(id_of(1), {Kind::left, id_of(6), ""}, at_);
    world_.on_exported_issues(id_of(6), ill, at_);
    world_.on_exported_issues(id_of(1), ill, at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::well) << "one has left, and the other is asked itself";
    world_.on_exported_issues(id_of(2), ill, at_);
    at_.now += World::kExportFresh;
    world_.on_deadline(at_);
    EXPECT_EQ(verdict_of(world_).overall, Overall::unknown);
    EXPECT_EQ(world_.health_unknown(), 4U);
    EXPECT_EQ(world_.alerts().size(), 0U);
}

TEST_F(VerdictTest, AnIssueWithASubjectNamesItsNodeInNoticesAndMetrics) {
    view();
    world_.on_issues(id_of(1), std::vector<IssueFact>{{"delivery_failing", "n", Severity::warning, "no UDP"}}, at_);
    EXPECT_EQ(verdict_of(world_).text, "m.t.1: no UDP");
    AlertNotices notices;
    EXPECT_TRUE(notices.look(world_, at_).empty());
    at_.now += AlertNotices::kSteady;
    EXPECT_EQ(notices.look(world_, at_).at(0).node, "m.t.1");
    OpenMetrics metrics;
    add_world(metrics, world_, at_);
    const std::string line = R"(grapevine_alert{kind="delivery_failing",severity="warning",mesh="m",type="t",)"
                             R"(node="m.t.1",id=")" +
                             id_of(1).hex() + R"(",subject="n"} 1)";
    EXPECT_NE(metrics.text().find(line), std::string::npos) << metrics.text();
}

TEST_F(VerdictTest, AMemberThatWasGoneBeforeTheConsoleCameIsDownInTheMetrics) {
    view();
    world_.on_roster("m", std::vector<RosterRow>{{id_of(9), "m.t.x", "host", "nas", true, false, 0}}, at_);
    OpenMetrics metrics;
    add_world(metrics, world_, at_);
    const std::string line = R"(grapevine_node_up{mesh="m",type="nas",node="m.t.x",id=")" + id_of(9).hex() + R"("} 0)";
    EXPECT_NE(metrics.text().find(line), std::string::npos) << metrics.text();
}

TEST(Trouble, IsTheWorstOfAll) {
    NodeRow row;
    row.state = NodeState::member;
    EXPECT_EQ(trouble_of(row), Trouble::well);
    row.digest.load = {0, 0, 20, 10};
    EXPECT_EQ(trouble_of(row), Trouble::over_budget);
    row.state = NodeState::suspected;
    EXPECT_EQ(trouble_of(row), Trouble::suspected);
    row.process = ProcessState::wedged;
    row.state = NodeState::dead;
    EXPECT_EQ(trouble_of(row), Trouble::wedged) << "it can go on, whatever its mesh thinks";
    row.process = ProcessState::ended;
    EXPECT_EQ(trouble_of(row), Trouble::dead);
    row.end_was_asked = true;
    EXPECT_EQ(trouble_of(row), Trouble::ended);
    row.state = NodeState::away;
    EXPECT_EQ(trouble_of(row), Trouble::away);
}

}  // namespace
}  // namespace grapevine::console
