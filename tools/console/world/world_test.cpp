#include "tools/console/world/world.hpp"

#include <gtest/gtest.h>

#include "base/rng.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;
using Kind = MeshEvent::Kind;

class WorldTest : public ::testing::Test {
protected:
    void view(std::uint32_t viewer, std::initializer_list<DirectoryRow> rows) {
        world_.on_viewer(id_of(viewer), "m", at_);
        world_.on_directory(id_of(viewer), std::vector<DirectoryRow>(rows), at_);
    }
    void links(std::uint32_t viewer, std::initializer_list<NeighborFact> neighbors) {
        world_.on_neighbors(id_of(viewer), std::vector<NeighborFact>(neighbors), at_);
    }
    void pass(base::Duration time) {
        at_.now += time;
        at_.wall.unix_ms += static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
        while (world_.next_deadline() && *world_.next_deadline() <= at_.now)
            world_.on_deadline(at_);
    }
    [[nodiscard]] NodeState state(std::uint32_t node) const { return world_.nodes().find(id_of(node))->state; }
    [[nodiscard]] const LinkRow* link(std::uint32_t a, std::uint32_t b) const {
        return world_.links().find({id_of(a), id_of(b), LinkKind::overlay});
    }
    [[nodiscard]] const AlertRow* alert(const std::string& id) const { return world_.alerts().find(id); }

    Moment at_ = start();
    World world_{1000, at_};
};

TEST_F(WorldTest, TheLargerSequenceWins) {
    view(1, {row_of(1, 1), row_of(2, 5)});
    DirectoryRow old = row_of(2, 4);
    old.digest.load.cpu_millicores = 99;
    DirectoryRow fresh = row_of(2, 6);
    fresh.digest.load.cpu_millicores = 7;
    view(3, {old});
    EXPECT_EQ(world_.nodes().find(id_of(2))->digest.load.cpu_millicores, 0U);
    EXPECT_EQ(world_.nodes().find(id_of(2))->digest.source, id_of(1));
    view(3, {fresh});
    EXPECT_EQ(world_.nodes().find(id_of(2))->digest.load.cpu_millicores, 7U);
    EXPECT_EQ(world_.nodes().find(id_of(2))->digest.source, id_of(3));
}

// Dead once the last that held it says so.
TEST_F(WorldTest, DeadIsWhatTheSurvivorsSay) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    view(2, {row_of(1), row_of(2), row_of(3)});
    world_.on_event(id_of(1), {Kind::suspected, id_of(3), "m.t.3", {id_of(1)}, "silent"}, at_);
    EXPECT_EQ(state(3), NodeState::suspected);
    EXPECT_EQ(world_.nodes().find(id_of(3))->suspected_by, std::vector{id_of(1)});
    EXPECT_NE(alert("node_suspected:" + id_of(3).hex()), nullptr);
    world_.on_event(id_of(1), {Kind::died, id_of(3), "m.t.3", {id_of(1)}, ""}, at_);
    EXPECT_EQ(state(3), NodeState::member) << "the other still holds it, without an accuser";
    world_.on_event(id_of(2), {Kind::died, id_of(3), "m.t.3", {id_of(1)}, ""}, at_);
    EXPECT_EQ(state(3), NodeState::dead);
    EXPECT_NE(alert("node_dead:" + id_of(3).hex()), nullptr);
    EXPECT_EQ(alert("node_suspected:" + id_of(3).hex()), nullptr);
    pass(World::kGoneShown + World::kTidyEvery);
    EXPECT_EQ(world_.nodes().find(id_of(3)), nullptr);
    EXPECT_EQ(alert("node_dead:" + id_of(3).hex()), nullptr);
    EXPECT_NE(world_.nodes().find(id_of(2)), nullptr);
}

// A node that came back before it was seen dead tells who accuses it, and never that this ended.
TEST_F(WorldTest, WhatANodeHearsAgainstItselfIsNoSuspicion) {
    view(1, {row_of(1), row_of(2)});
    view(2, {row_of(1), row_of(2)});
    world_.on_event(id_of(2), {Kind::suspected, id_of(2), "m.t.2", {id_of(1)}, "silent"}, at_);
    EXPECT_EQ(state(2), NodeState::member);
    world_.on_event(id_of(1), {Kind::suspected, id_of(2), "m.t.2", {id_of(1)}, "silent"}, at_);
    EXPECT_EQ(state(2), NodeState::suspected);
    world_.on_event(id_of(1), {Kind::refuted, id_of(2), "m.t.2", {id_of(2)}, ""}, at_);
    EXPECT_EQ(state(2), NodeState::member);
}

TEST_F(WorldTest, LeavingAndStaleAreNoDeaths) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    world_.on_event(id_of(1), {Kind::left, id_of(2), "m.t.2", {}, ""}, at_);
    world_.on_event(id_of(1), {Kind::stale, id_of(3), "m.t.3", {}, ""}, at_);
    EXPECT_EQ(state(2), NodeState::away);
    EXPECT_EQ(state(3), NodeState::unknown);
    EXPECT_EQ(alert("node_dead:" + id_of(2).hex()), nullptr);
    view(1, {row_of(1), row_of(2, 9), row_of(3, 9)});
    EXPECT_EQ(state(2), NodeState::member);
    EXPECT_EQ(state(3), NodeState::member);
}

TEST_F(WorldTest, WhatNobodyTellsOfIsUnknown) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    world_.on_event(id_of(1), {Kind::died, id_of(3), "m.t.3", {id_of(1)}, ""}, at_);
    pass(std::chrono::seconds(5));
    world_.on_viewer_lost(id_of(1), WorldInput::Loss::silent, at_);
    EXPECT_EQ(state(1), NodeState::unknown);
    EXPECT_EQ(state(2), NodeState::unknown);
    EXPECT_EQ(state(3), NodeState::dead) << "that was known before";
    EXPECT_EQ(world_.nodes().find(id_of(2))->since_unix_ms, at_.wall.unix_ms);
    EXPECT_FALSE(world_.meshes().find("m")->known);
    ASSERT_NE(alert("mesh_unknown:m"), nullptr);
    EXPECT_EQ(alert("mesh_unknown:m")->severity, Severity::unknown);
    EXPECT_EQ(world_.nodes().find(id_of(1))->process, ProcessState::ready) << "nobody said that it ended";
    world_.on_viewer_lost(id_of(1), WorldInput::Loss::ended, at_);
    EXPECT_EQ(world_.nodes().find(id_of(1))->process, ProcessState::ended);
    EXPECT_FALSE(world_.nodes().find(id_of(1))->here);
    view(2, {row_of(1), row_of(2)});
    EXPECT_EQ(state(2), NodeState::member);
    EXPECT_EQ(alert("mesh_unknown:m"), nullptr);
}

TEST_F(WorldTest, ALinkIsWhatItsEndsSay) {
    view(1, {row_of(1, 1, {2}), row_of(2, 1, {1, 3}), row_of(3)});
    ASSERT_NE(link(1, 2), nullptr);
    EXPECT_EQ(link(1, 2)->said_by, Ends::both);
    EXPECT_EQ(link(1, 2)->eager, Eager::unknown);
    ASSERT_NE(link(2, 3), nullptr);
    EXPECT_EQ(link(2, 3)->said_by, Ends::a) << "3 does not say it";
    links(1, {{id_of(2), true}});
    EXPECT_EQ(link(1, 2)->eager, Eager::unknown) << "the other end cannot be asked";
    view(2, {row_of(1, 1, {2}), row_of(2, 1, {1, 3}), row_of(3)});
    links(2, {{id_of(1), false}});
    EXPECT_EQ(link(1, 2)->eager, Eager::a);
    EXPECT_EQ(link(2, 3), nullptr) << "its own table counts more than its digest";
    links(1, {});
    EXPECT_EQ(link(1, 2)->said_by, Ends::b);
    world_.on_event(id_of(1), {Kind::left, id_of(2), "", {}, ""}, at_);
    EXPECT_NE(link(1, 2), nullptr) << "2 holds itself";
    world_.on_viewer_lost(id_of(2), WorldInput::Loss::ended, at_);
    EXPECT_EQ(link(1, 2), nullptr);
}

TEST_F(WorldTest, AProcessThatEndedSaysNothing) {
    view(1, {row_of(1, 1, {2}), row_of(2, 1, {1})});
    links(1, {{id_of(2), true}});
    EXPECT_EQ(link(1, 2)->said_by, Ends::both);
    const auto process = [&](ProcessState state) {
        world_.on_process({"m.t.2", "m", id_of(2).hex(), state, "", ""}, at_);
    };
    process(ProcessState::ended);
    ASSERT_NE(link(1, 2), nullptr) << "1 still says it";
    EXPECT_EQ(link(1, 2)->said_by, Ends::a);
    process(ProcessState::ready);
    EXPECT_EQ(link(1, 2)->said_by, Ends::a) << "its digest is of its last incarnation";
    view(1, {row_of(1, 1, {2}), row_of(2, 2, {1})});
    EXPECT_EQ(link(1, 2)->said_by, Ends::both);
}

TEST_F(WorldTest, AnEndThatWasAskedForIsNoAlarm) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    world_.on_process({"m.t.2", "m", id_of(2).hex(), ProcessState::ended, "ended", "killed on request, signal 9", true},
                      at_);
    EXPECT_EQ(alert("node_dead:" + id_of(2).hex()), nullptr) << "it is gone, as was wished, and not missed yet";
    world_.on_event(id_of(1), {Kind::died, id_of(2), "m.t.2", {id_of(1), id_of(3)}, ""}, at_);
    ASSERT_NE(alert("node_dead:" + id_of(2).hex()), nullptr);
    EXPECT_EQ(alert("node_dead:" + id_of(2).hex())->severity, Severity::info);
    EXPECT_EQ(alert("node_dead:" + id_of(2).hex())->text, "m.t.2 died: killed on request; accused by 2");
    EXPECT_TRUE(world_.nodes().find(id_of(2))->supervised) << "it can be started again";
    world_.on_process({"m.t.3", "m", id_of(3).hex(), ProcessState::ended, "ended", "signal 11", false}, at_);
    ASSERT_NE(alert("node_dead:" + id_of(3).hex()), nullptr) << "a crash is one before its mesh knows";
    EXPECT_EQ(alert("node_dead:" + id_of(3).hex())->severity, Severity::critical);
    world_.on_process({"m.t.3", "m", id_of(3).hex(), ProcessState::starting, "restart", ""}, at_);
    EXPECT_EQ(alert("node_dead:" + id_of(3).hex()), nullptr) << "it comes again";
}

TEST_F(WorldTest, ANodeJoinsOnceALife) {
    const std::uint64_t now = at_.wall.unix_ms;
    const auto row = [&](std::uint32_t node, std::uint64_t started, std::uint64_t sequence = 1) {
        DirectoryRow out = row_of(node, sequence);
        out.digest.started_unix_ms = started;
        out.digest.heard = at_.now + std::chrono::seconds(sequence - 1);
        return out;
    };
    const auto joined = [&] {
        std::vector<std::string> out;
        for (const TimelineEvent& event : world_.timeline().after(0))
            if (event.kind == "joined") out.push_back(event.text);
        return out;
    };
    view(1, {row(1, now - 3'600'000), row(2, now - 3'600'000)});
    EXPECT_EQ(joined(), std::vector<std::string>{}) << "they are older than this console";
    view(1, {row(1, now - 3'600'000), row(2, now - 3'600'000), row(3, now)});
    world_.on_event(id_of(3), {Kind::joined, id_of(1), "m.t.1", {}, ""}, at_);
    view(3, {row(1, now - 3'600'000), row(2, now - 3'600'000), row(3, now)});
    EXPECT_EQ(joined(), std::vector<std::string>{"m.t.3 joined"}) << "a newcomer learns of the others";
    world_.on_event(id_of(1), {Kind::died, id_of(3), "m.t.3", {}, ""}, at_);
    view(1, {row(1, now - 3'600'000), row(2, now - 3'600'000), row(3, now, 5)});
    view(1, {row(1, now - 3'600'000), row(2, now - 3'600'000), row(3, now + 1000, 9)});
    EXPECT_EQ(joined(), (std::vector<std::string>{"m.t.3 joined", "m.t.3 is back: it was unreachable, but kept running",
                                                  "m.t.3 joined again"}));
    world_.on_event(id_of(1), {Kind::died, id_of(3), "m.t.3", {}, ""}, at_);
    EXPECT_EQ(std::ranges::count(world_.timeline().after(0), "died", &TimelineEvent::kind), 2);
}

TEST_F(WorldTest, RemembersWhatNodesSaidOfTheirLoad) {
    for (std::uint64_t sequence = 1; sequence <= World::kLoadsMax + 3; ++sequence) {
        DirectoryRow row = row_of(1, sequence);
        row.digest.messages_sent = sequence;
        row.digest.heard = at_.now - std::chrono::seconds(1);
        view(1, {row});
        view(1, {row});
    }
    std::size_t points = 0;
    world_.each_history([&](const base::EndpointId&, const std::deque<LoadPoint>& loads) {
        points += loads.size();
        EXPECT_EQ(loads.back().messages, World::kLoadsMax + 3);
        EXPECT_EQ(loads.back().unix_ms, at_.wall.unix_ms - 1000);
    });
    EXPECT_EQ(points, World::kLoadsMax);
}

TEST_F(WorldTest, ADeadNodeThatGoesOnAnsweringIsASplit) {
    view(1, {row_of(1), row_of(2)});
    world_.on_answer(id_of(2), {}, at_);
    pass(std::chrono::seconds(1));
    world_.on_event(id_of(1), {Kind::died, id_of(2), "", {id_of(1)}, ""}, at_);
    pass(World::kSplitAfter * 2);
    EXPECT_EQ(state(2), NodeState::dead) << "its answer is older than its death";
    EXPECT_EQ(alert("mesh_split:m"), nullptr);
    world_.on_answer(id_of(2), {}, at_);
    EXPECT_EQ(state(2), NodeState::suspected);
    pass(World::kSplitAfter / 2);
    EXPECT_EQ(alert("mesh_split:m"), nullptr);
    pass(World::kSplitAfter);
    ASSERT_NE(alert("mesh_split:m"), nullptr);
    EXPECT_EQ(alert("mesh_split:m")->severity, Severity::critical);
    EXPECT_TRUE(world_.meshes().find("m")->split);
    view(1, {row_of(1), row_of(2)});
    pass(World::kSplitEvery);
    EXPECT_EQ(alert("mesh_split:m"), nullptr);
    EXPECT_FALSE(world_.meshes().find("m")->split);
}

TEST_F(WorldTest, ARosterSaysWhoseAbsenceIsAnAlert) {
    view(1, {row_of(1)});
    const auto away = [&](std::uint32_t node, const char* type, bool is_ephemeral) {
        return RosterRow{id_of(node), "m.t.x", "host", type, true, is_ephemeral, at_.wall.unix_ms - 60'000};
    };
    const std::vector<RosterRow> roster{away(2, "nas", false), away(3, "laptop", false), away(4, "job", true)};
    world_.on_roster("m", roster, at_);
    pass(World::kGoneShown + World::kTidyEvery);
    ASSERT_NE(alert("node_dead:" + id_of(2).hex()), nullptr);
    EXPECT_EQ(alert("node_dead:" + id_of(2).hex())->since_unix_ms, roster[0].last_seen_unix_ms);
    EXPECT_EQ(world_.alerts().size(), 1U);
    EXPECT_EQ(state(3), NodeState::away);
    world_.on_roster("m", std::span(roster).subspan(1), at_);
    EXPECT_EQ(world_.alerts().size(), 0U);
}

TEST_F(WorldTest, ANodeThatAnswersSpeaksOnlyForItself) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    world_.on_answer(id_of(2), {}, at_);
    world_.on_event(id_of(2), {Kind::died, id_of(3), "", {id_of(2)}, ""}, at_);
    world_.on_directory(id_of(2), std::vector{row_of(2), row_of(9)}, at_);
    EXPECT_EQ(state(3), NodeState::member);
    EXPECT_EQ(world_.nodes().find(id_of(9)), nullptr);
    EXPECT_EQ(world_.alerts().size(), 0U);
}

TEST_F(WorldTest, BudgetsAndSourcesAlarm) {
    DirectoryRow row = row_of(2);
    row.digest.load = {501, 500, 10, 10};
    view(1, {row_of(1), row});
    EXPECT_NE(alert("cpu_budget:" + id_of(2).hex()), nullptr);
    EXPECT_EQ(alert("memory_budget:" + id_of(2).hex()), nullptr);
    row.digest.load.cpu_millicores = 500;
    ++row.digest.sequence;
    view(1, {row_of(1), row});
    EXPECT_EQ(alert("cpu_budget:" + id_of(2).hex()), nullptr);
    world_.on_source("supervisor", SourceState::down, "gone", at_);
    EXPECT_EQ(alert("source_down:supervisor")->severity, Severity::unknown);
    world_.on_source("supervisor", SourceState::up, "here", at_);
    EXPECT_EQ(alert("source_down:supervisor"), nullptr);
}

TEST_F(WorldTest, WhatANodeSaysIsWrongWithItIsAnAlert) {
    world_.on_viewer(id_of(1), "m", at_);
    const std::string seed = id_of(7).hex();
    const std::vector<IssueFact> both{{"no_neighbor", "", Severity::critical, "in no mesh"},
                                      {"seed_silent", seed, Severity::warning, "no answer"}};
    world_.on_issues(id_of(1), both, at_);
    const AlertRow* alone = alert("no_neighbor:" + id_of(1).hex());
    ASSERT_NE(alone, nullptr);
    EXPECT_EQ(alone->severity, Severity::critical);
    EXPECT_NE(alone->text.find("in no mesh"), std::string::npos);
    world_.on_issues(id_of(1), std::span(both).subspan(1), at_);
    EXPECT_EQ(alert("no_neighbor:" + id_of(1).hex()), nullptr);
    EXPECT_NE(alert("seed_silent:" + id_of(1).hex() + " " + seed), nullptr);
    world_.on_viewer_lost(id_of(1), WorldInput::Loss::ended, at_);
    EXPECT_EQ(alert("seed_silent:" + id_of(1).hex() + " " + seed), nullptr);
}

TEST_F(WorldTest, ManyTellOfOneEvent) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    view(2, {row_of(1), row_of(2), row_of(3)});
    for (const std::uint32_t viewer : {1U, 2U})
        world_.on_event(id_of(viewer), {Kind::died, id_of(3), "", {id_of(1), id_of(2)}, ""}, at_);
    ASSERT_EQ(world_.timeline().size(), 1U);
    const TimelineEvent died = world_.timeline().after(0).front();
    EXPECT_EQ(died.kind, "died");
    EXPECT_EQ(died.text, "m.t.3 died, accused by m.t.1, m.t.2");
    EXPECT_EQ(died.who, (std::vector{id_of(1).hex(), id_of(2).hex()}));
    world_.on_event(id_of(1), {Kind::joined, id_of(3), "m.t.3", {}, ""}, at_);
    world_.on_event(id_of(1), {Kind::died, id_of(3), "m.t.3", {id_of(1)}, ""}, at_);
    EXPECT_EQ(world_.timeline().size(), 2U) << "it died once more";
}

TEST_F(WorldTest, DeltasAreWhatChanged) {
    view(1, {row_of(1), row_of(2), row_of(3)});
    const Version before = world_.version();
    EXPECT_TRUE(world_.reaches(before));
    EXPECT_FALSE(world_.reaches(before + 1));
    EXPECT_FALSE(world_.reaches(999)) << "of another incarnation";
    view(1, {row_of(1), row_of(2), row_of(3)});
    EXPECT_EQ(world_.version(), before) << "nothing is new";
    view(1, {row_of(1), row_of(2, 2), row_of(3)});
    std::vector<base::EndpointId> changed;
    world_.nodes().changed_since(before, [&](const auto& id, const auto&) { changed.push_back(id); });
    EXPECT_EQ(changed, std::vector{id_of(2)});
}

// Undoing what came after gives the world of a moment, each moment.
TEST_F(WorldTest, ThePastIsAsItWas) {
    struct Kept {
        std::uint64_t unix_ms;
        PastWorld world;
    };
    std::vector<Kept> kept;
    base::Rng rng(7);
    for (int step = 0; step < 200; ++step) {
        std::vector<DirectoryRow> rows{row_of(1, 1)};
        for (std::uint32_t node = 2; node < 12; ++node)
            if (rng.below(4) > 0)
                rows.push_back(row_of(node, static_cast<std::uint64_t>(step) + 1, {1 + rng.index(11) % 11U}));
        world_.on_viewer(id_of(1), "m", at_);
        world_.on_directory(id_of(1), rows, at_);
        kept.push_back({at_.wall.unix_ms, *world_.at(at_.wall.unix_ms)});
        pass(std::chrono::milliseconds(500));
    }
    for (const Kept& then : kept) {
        const auto again = world_.at(then.unix_ms);
        ASSERT_TRUE(again);
        EXPECT_EQ(again->nodes, then.world.nodes);
        EXPECT_EQ(again->links, then.world.links);
    }
    EXPECT_FALSE(world_.at(kept.front().unix_ms - 1)) << "before it began to look";
}

TEST_F(WorldTest, TheLoadOfANodeThatAnswersIsItsAnswer) {
    const auto cpu = [&] { return world_.nodes().find(id_of(1))->digest.load.cpu_millicores; };
    view(1, {row_of(1, 1)});
    pass(std::chrono::minutes(5));
    world_.on_load(id_of(1), {{70, 50, 1, 0}, 0, 0}, at_);
    EXPECT_EQ(world_.nodes().find(id_of(1))->digest.heard, at_.now);
    EXPECT_NE(alert("cpu_budget:" + id_of(1).hex()), nullptr);
    view(1, {row_of(1, 2)});
    EXPECT_EQ(cpu(), 70U);
    pass(World::kAnswerFresh);
    view(1, {row_of(1, 3)});
    EXPECT_EQ(cpu(), 0U);
}

TEST_F(WorldTest, ALinkIsRelayedWhileEitherEndSaysSo) {
    view(1, {row_of(1, 1, {2}), row_of(2, 1, {1})});
    EXPECT_FALSE(link(1, 2)->path);
    view(2, {row_of(1), row_of(2)});
    links(1, {{id_of(2), true, LinkPath{"", 900}}});
    links(2, {{id_of(1), true, LinkPath{"http://r/", 500}}});
    EXPECT_EQ(link(1, 2)->path, (LinkPath{"http://r/", 500}));
    pass(std::chrono::seconds(1));
    links(2, {{id_of(1), true, LinkPath{"", 300}}});
    EXPECT_EQ(link(1, 2)->path, (LinkPath{"", 900}));
    const auto told = world_.timeline().find({.kind = "path"});
    ASSERT_EQ(told.size(), 2U);
    EXPECT_EQ(told[0].text, "m.t.1 and m.t.2 now talk directly");
    EXPECT_EQ(world_.at(at_.wall.unix_ms - 500)->links.begin()->second.path->relay, "http://r/");
}

TEST_F(WorldTest, AFaultStandsBesideWhatItCauses) {
    DirectoryRow named = row_of(2);
    named.digest.name = "m.t.2";
    view(1, {row_of(1), named});
    ExperimentFact fact{"{}", "applied", {"slow-link m.t.2 m.t.9 delay=1s"}, {"m.t.2", "m.t.9"}};
    world_.on_experiment(fact, at_);
    world_.on_experiment({"{}", "noticed"}, at_);
    world_.on_experiment({"{}", "reverted"}, at_);
    world_.on_experiment({"{}", "", {}, {}, false, true}, at_);
    fact.is_control = true;
    world_.on_experiment(fact, at_);
    const auto events = world_.timeline().after(0);
    ASSERT_GE(events.size(), 2U);
    const TimelineEvent& over = events.back();
    const TimelineEvent& begun = events[events.size() - 2];
    EXPECT_EQ(begun.kind, "fault");
    EXPECT_EQ(begun.node, id_of(2).hex());
    EXPECT_EQ(begun.mesh, "m");
    EXPECT_EQ(begun.text, "slow-link m.t.2 m.t.9 delay=1s");
    EXPECT_EQ(begun.who, std::vector<std::string>{"m.t.9"}) << "nobody has that name";
    EXPECT_EQ(over.kind, "fault_over") << "and only once; what was not done is no fault";
    EXPECT_EQ(world_.experiment_news_after(3).size(), 2U);
    for (std::size_t i = 0; i < World::kExperimentNewsMax; ++i)
        world_.on_experiment({"{}", "noticed"}, at_);
    EXPECT_EQ(world_.experiment_news_after(0).size(), World::kExperimentNewsMax);
}

TEST_F(WorldTest, IsBounded) {
    world_.on_viewer(id_of(1), "m", at_);
    std::vector<DirectoryRow> rows;
    for (std::uint32_t node = 1; node <= World::kNodesMax + 10; ++node)
        rows.push_back(row_of(node));
    world_.on_directory(id_of(1), rows, at_);
    EXPECT_EQ(world_.nodes().size(), World::kNodesMax);
    EXPECT_EQ(world_.counters().nodes_refused, 10U);
    EXPECT_NE(alert("too_many_nodes:console"), nullptr);
    for (std::uint32_t viewer = 2; viewer <= World::kViewersMax + 1; ++viewer)
        world_.on_viewer(id_of(viewer), "m", at_);
    EXPECT_EQ(world_.counters().viewers_refused, 1U);
    for (int i = 0; i < 100; ++i)
        world_.on_message(message(1, 2), at_);
    EXPECT_EQ(world_.samples_after(0).size(), World::kSampleRate.burst);
    EXPECT_EQ(world_.counters().samples_left_out, 100U - World::kSampleRate.burst);
    for (std::size_t i = 0; i < Timeline::kEventsMax + 5; ++i)
        world_.on_note({0, 0, "note", "", "", std::to_string(i), {}}, at_);
    EXPECT_EQ(world_.timeline().size(), Timeline::kEventsMax);
    EXPECT_EQ(world_.timeline().counters().dropped, 5U);
}

// Same inputs, same rows and versions.
TEST(World, IsDeterministic) {
    const auto run = [] {
        SimulatedFabric fabric(60, 3);
        World world(1, start());
        Moment at = start();
        fabric.begin(world, at);
        for (int i = 0; i < 500; ++i) {
            at.now += std::chrono::milliseconds(20);
            at.wall.unix_ms += 20;
            fabric.step(world, at);
        }
        std::vector<std::pair<base::EndpointId, NodeRow>> rows;
        world.nodes().each([&](const auto& id, const auto& row) { rows.emplace_back(id, row); });
        return std::tuple(rows, world.version(), world.timeline().after(0));
    };
    EXPECT_EQ(run(), run());
}

}  // namespace
}  // namespace grapevine::console
