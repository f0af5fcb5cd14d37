#include "host/control/node_follower.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "host/control/control_server.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"

namespace grapevine::host {
namespace {

using Query = NodeFollower::Query;

// A node that answers, holds its answers back, or refuses to be watched.
class FollowedNode : public LineHandler {
public:
    FollowedNode(io::Runtime& runtime, const std::filesystem::path& dir) {
        auto made = ControlServer::listen(runtime, dir, *this, ledger_);
        EXPECT_TRUE(made) << (made ? "" : made.error().message);
        server = std::move(*made);
    }
    base::Status on_line(ClientId client, std::string_view line) override {
        const std::string op = base::string_member(*base::parse_json_object("request", line), "op").value_or("");
        asked.push_back(op);
        if (op != "watch") {
            waiting.push_back(client);
            return {};
        }
        if (!may_watch) return base::fail(base::ErrorCode::denied, "no");
        server->start_watching(client, R"({"ok":true,"watching":true})");
        return {};
    }
    // Answers those who wait.
    void answer() {
        for (const ClientId client : std::exchange(waiting, {}))
            server->answer(client, R"({"ok":true,"nodes":[]})");
    }
    [[nodiscard]] std::ptrdiff_t count(std::string_view op) const { return std::count(asked.begin(), asked.end(), op); }

    std::vector<std::string> asked;
    std::vector<ClientId> waiting;
    bool may_watch = true;

private:
    telemetry::Ledger ledger_;  // Outlives what it counts.

public:
    std::unique_ptr<ControlServer> server;
};

class NodeFollowerTest : public ::testing::Test {
protected:
    NodeFollower::Handlers handlers() {
        return {[this] { ++opened_; },
                [this](const boost::json::object& event) { events_.push_back(base::text_in(event, "event")); },
                [this](Query question, std::string_view) { answers_.push_back(question); },
                [this](const base::Error& error) { lost_.push_back(error.message); }};
    }
    io::TempDir dir_;
    io::Runtime runtime_;
    int opened_ = 0;
    std::vector<std::string> events_, lost_;
    std::vector<Query> answers_;
};

TEST_F(NodeFollowerTest, TellsWhatHappensAndAsksOnceForMany) {
    FollowedNode node(runtime_, dir_.path());
    NodeFollower follower(runtime_, dir_.path(), handlers());
    follower.ask(Query::status);  // It is not open yet.
    ASSERT_TRUE(io::run_until(runtime_, [&] { return opened_ == 1; }));
    node.server->publish(R"({"event":"joined"})");
    ASSERT_TRUE(io::run_until(runtime_, [&] { return events_.size() == 1; }));
    for (int i = 0; i < 5; ++i)
        follower.ask(Query::directory);
    ASSERT_TRUE(io::run_until(runtime_, [&] { return node.waiting.size() == 1; }));
    follower.ask(Query::directory);  // While the first waits: once more, then.
    follower.ask(Query::directory);
    node.answer();
    ASSERT_TRUE(io::run_until(runtime_, [&] { return node.waiting.size() == 1; }));
    node.answer();
    ASSERT_TRUE(io::run_until(runtime_, [&] { return answers_.size() == 2; }));
    EXPECT_EQ(node.count("ls"), 2);
    EXPECT_EQ(node.count("status"), 0);
    EXPECT_TRUE(lost_.empty());
}

TEST_F(NodeFollowerTest, AsksLaterUnlessItIsAskedBefore) {
    FollowedNode node(runtime_, dir_.path());
    NodeFollower follower(runtime_, dir_.path(), handlers());
    ASSERT_TRUE(io::run_until(runtime_, [&] { return opened_ == 1; }));
    follower.ask_later(Query::directory, std::chrono::milliseconds(5));
    follower.ask_later(Query::directory, std::chrono::milliseconds(5));
    ASSERT_TRUE(io::run_until(runtime_, [&] { return node.waiting.size() == 1; }));
    node.answer();
    ASSERT_TRUE(io::run_until(runtime_, [&] { return answers_.size() == 1; }));
    follower.ask_later(Query::directory, std::chrono::hours(1));
    follower.ask(Query::directory);
    ASSERT_TRUE(io::run_until(runtime_, [&] { return node.waiting.size() == 1; }));
    EXPECT_EQ(node.count("ls"), 2);
}

TEST_F(NodeFollowerTest, ComesBackWhenTheNodeDoes) {
    auto node = std::make_unique<FollowedNode>(runtime_, dir_.path());
    NodeFollower follower(runtime_, dir_.path(), handlers());
    ASSERT_TRUE(io::run_until(runtime_, [&] { return opened_ == 1; }));
    node.reset();
    ASSERT_TRUE(io::run_until(runtime_, [&] { return lost_.size() >= 2; })) << "gone, and tried in vain";
    EXPECT_FALSE(follower.is_open());
    FollowedNode again(runtime_, dir_.path());
    ASSERT_TRUE(io::run_until(runtime_, [&] { return opened_ == 2; }));
    follower.ask(Query::status);
    ASSERT_TRUE(io::run_until(runtime_, [&] { return again.waiting.size() == 1; }));
}

TEST_F(NodeFollowerTest, IsLostWhereItMayNotWatch) {
    FollowedNode node(runtime_, dir_.path());
    node.may_watch = false;
    NodeFollower follower(runtime_, dir_.path(), handlers());
    ASSERT_TRUE(io::run_until(runtime_, [&] { return !lost_.empty(); }));
    EXPECT_EQ(opened_, 0);
}

TEST_F(NodeFollowerTest, AQuestionHasADeadline) {
    FollowedNode node(runtime_, dir_.path());
    std::optional<base::Result<std::string>> answer;
    ControlStream stream(runtime_);
    stream.ask(dir_.path(), R"({"op":"ls"})", std::chrono::milliseconds(20),
               [&](base::Result<std::string> line) { answer = std::move(line); });
    ASSERT_TRUE(io::run_until(runtime_, [&] { return answer.has_value(); }));
    ASSERT_FALSE(*answer);
    EXPECT_EQ(answer->error().code, base::ErrorCode::busy);
}

}  // namespace
}  // namespace grapevine::host
