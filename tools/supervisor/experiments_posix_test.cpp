#include "tools/supervisor/experiments.hpp"

#include <fstream>
#include <map>

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "cli/shared/json_rows.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "tools/chaos/primitive.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

std::string words_of(std::string_view members) {
    const auto request = decode_supervisor_request(R"({"op":"experiment",)" + std::string(members) + "}");
    if (!request) return request.error().message;
    std::string out;
    for (const std::string& word : std::get<ExperimentRequest>(*request).words)
        out += (out.empty() ? "" : " ") + word;
    return out;
}

TEST(ExperimentRequest, BecomesTheCommandThatAUserWouldType) {
    EXPECT_EQ(words_of(R"("kind":"chaos-run","fault":"slow-link m.t.1 m.t.2 delay=1s","control":true)"),
              "chaos run slow-link m.t.1 m.t.2 delay=1s --control --seed 1");
    EXPECT_EQ(words_of(R"("kind":"chaos-soak","for_ms":90000,"seed":7,"primitives":["kill-node","wedge-node"],)"
                       R"("messages_per_s":30)"),
              "chaos soak --for 90s --primitives kill-node,wedge-node --while delivery=30/s --seed 7");
    EXPECT_EQ(words_of(R"("kind":"test","tests":["one"],"faults":true)"), "test run one --with-faults --seed 1");
    EXPECT_EQ(words_of(R"("kind":"test")"), "test run --all --seed 1");
}

TEST(ExperimentRequest, WhatIsWrongIsNamed) {
    for (const auto& [members, part] : std::map<std::string, std::string>{
             {R"("kind":"rm")", "'kind' must be"},
             {R"("kind":"chaos-run","fault":"kill-nod")", "did you mean kill-node?"},
             {R"("kind":"chaos-run","fault":"slow-link delay=9h")", "delay"},
             {R"("kind":"chaos-run","fault":"kill-node --control")", "'--control' is not a node"},
             {R"("kind":"chaos-run","fault":"kill-node","for_ms":9)", "for_ms"},
             {R"("kind":"chaos-soak","primitives":["x"]})", "x"},
             {R"("kind":"chaos-soak","for_ms":1)", "for_ms"},
             {R"("kind":"test","tests":["--json"])", "--json"}})
        EXPECT_NE(words_of(members).find(part), std::string::npos) << members << ": " << words_of(members);
}

// A grapevine command that does as the file "script" in its folder says.
struct ExperimentsTest : ::testing::Test {
    ExperimentsTest() { play("exit 0"); }
    void play(const std::string& script) {
        std::ofstream(dir.path() / "grapevine") << "#!/bin/sh\n" + script + "\n";
        std::filesystem::permissions(dir.path() / "grapevine", std::filesystem::perms::owner_all);
    }
    std::unique_ptr<Experiments> make(bool allow_faults = true) {
        return std::make_unique<Experiments>(
            runtime, Experiments::Config{dir.path(), dir.path(), allow_faults},
            Experiments::Effects{[this](host::ClientId, const std::string& line) { answers.push_back(line); },
                                 [this](const std::string& line) { told.push_back(line); }});
    }
    object answer() {
        EXPECT_TRUE(io::run_until(runtime, [&] { return !answers.empty(); }));
        if (answers.empty()) return {};
        const std::string line = answers.front();
        answers.erase(answers.begin());
        return boost::json::parse(line).as_object();
    }
    object start(Experiments& experiments) {
        const auto begun = experiments.start({1}, {ExperimentKind::chaos_run, {"chaos", "run", "kill-node"}, true});
        EXPECT_TRUE(begun) << (begun ? "" : begun.error().message);
        return answer();
    }
    static std::string run_text(const object& from, std::string_view member) {
        const object* run = object_in(from, "run");
        return run == nullptr ? "" : text_in(*run, member);
    }

    io::TempDir dir;
    io::Runtime runtime;
    std::vector<std::string> answers, told;
};

constexpr const char* kBegun = R"(echo '{"event":"begun","at":1}';)";
constexpr const char* kPassed = R"(echo '{"event":"ended","at":2,"passed":1,"failed":0,"skipped":0}')";

TEST_F(ExperimentsTest, AreToldAsTheyHappenAndRemembered) {
    play(std::string(kBegun) + "echo nonsense; echo \"$*\" > $(dirname $0)/args;" + kPassed);
    const auto experiments = make();
    EXPECT_EQ(run_text(start(*experiments), "state"), "running");
    const auto is_over = [&] { return experiments->runs().back().state == ExperimentRun::State::ended; };
    ASSERT_TRUE(io::run_until(runtime, is_over));
    const ExperimentRun& run = experiments->runs().back();
    EXPECT_EQ(run.outcome, "passed");
    EXPECT_EQ(run.command, "grapevine chaos run kill-node");
    EXPECT_EQ(run.events.size(), 2U);
    ASSERT_EQ(told.size(), 3U) << "both events, and its end";
    EXPECT_NE(told[0].find(R"("news":{"event":"begun","at":1})"), std::string::npos) << told[0];
    EXPECT_NE(told[2].find(R"("outcome":"passed")"), std::string::npos) << told[2];
    std::string args;
    std::getline(std::ifstream(dir.path() / "args") >> std::ws, args);
    EXPECT_EQ(args, "chaos run kill-node --events --up " + dir.path().string());
}

TEST_F(ExperimentsTest, OneThatCannotBeginSaysWhyAndLeavesNothing) {
    play("echo 'grapevine: another grapevine chaos is hurting nodes' >&2; exit 1");
    const auto experiments = make();
    const object refused = start(*experiments);
    EXPECT_EQ(text_in(*object_in(refused, "error"), "message"), "another grapevine chaos is hurting nodes");
    EXPECT_TRUE(experiments->runs().empty());
    EXPECT_TRUE(told.empty());
}

TEST_F(ExperimentsTest, ThereIsOneAtATimeAndItCanBeStopped) {
    play(std::string(kBegun) + "trap 'exit 3' TERM; while :; do sleep 0.01; done");
    const auto experiments = make();
    start(*experiments);
    const auto second = experiments->start({2}, {});
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, base::ErrorCode::busy);
    EXPECT_EQ(second.error().message, "grapevine chaos run kill-node is running; wait for it to end, or stop it");
    ASSERT_TRUE(experiments->stop({3}));
    EXPECT_EQ(run_text(answer(), "outcome"), "stopped");
    EXPECT_FALSE(experiments->stop({3})) << "nothing is at work";
}

TEST_F(ExperimentsTest, ACommandThatWasStartedElsewhereReportsItsRun) {
    const auto experiments = make();
    const auto report = [&](std::uint64_t client, const char* event) {
        return experiments->report({client}, {ExperimentKind::chaos_run, "grapevine chaos run kill-node", event});
    };
    EXPECT_FALSE(report(1, R"({"event":"applied","at":1})")) << "its beginning was refused";
    ASSERT_TRUE(report(1, R"({"event":"begun","at":1})"));
    EXPECT_FALSE(report(2, R"({"event":"begun","at":1})"));
    EXPECT_FALSE(experiments->start({2}, {}));
    EXPECT_FALSE(experiments->stop({2}));
    ASSERT_TRUE(report(1, R"({"event":"ended","at":2,"passed":1,"failed":0})"));
    EXPECT_EQ(experiments->runs().back().outcome, "passed");
    EXPECT_EQ(told.size(), 3U) << "both events, and its end";
    ASSERT_TRUE(report(2, R"({"event":"begun","at":3})"));
    experiments->on_gone({1});
    EXPECT_EQ(experiments->runs().back().state, ExperimentRun::State::running);
    experiments->on_gone({2});
    EXPECT_EQ(experiments->runs().back().outcome, "broken");
}

TEST_F(ExperimentsTest, FaultsNeedPermission) {
    const auto experiments = make(false);
    const auto refused = experiments->start({1}, {ExperimentKind::chaos_run, {"chaos", "run"}, true});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, base::ErrorCode::denied);
}

TEST_F(ExperimentsTest, EventsAreBounded) {
    play(std::string(kBegun) + R"(i=0; while [ $i -lt 4100 ]; do echo '{"event":"x","at":1}'; i=$((i+1)); done;)" +
         kPassed);
    const auto experiments = make();
    start(*experiments);
    ASSERT_TRUE(
        io::run_until(runtime, [&] { return experiments->runs().back().state == ExperimentRun::State::ended; }));
    EXPECT_EQ(experiments->runs().back().events.size(), Experiments::kEventsMax);
    EXPECT_EQ(experiments->runs().back().left_out, 102U);
}

TEST_F(ExperimentsTest, TheListTellsTestsOrWhyThereAreNone) {
    const auto none = make();
    none->list({1});
    const object without = answer();
    EXPECT_EQ(text_in(without, "why_no_tests"), "this version of grapevine has no named tests");
    EXPECT_EQ(objects_in(without, "primitives").size(), chaos::kPrimitives);
    play(R"(echo '{"name":"one","summary":"does it"}'; echo '{"name":"--x"}')");
    const auto some = make();
    some->list({1});
    const object with = answer();
    ASSERT_EQ(objects_in(with, "tests").size(), 1U);
    EXPECT_EQ(text_in(*objects_in(with, "tests").front(), "summary"), "does it");
}

}  // namespace
}  // namespace grapevine::apps
