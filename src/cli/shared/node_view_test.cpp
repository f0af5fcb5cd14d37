#include "cli/shared/node_view.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "host/control/control_server.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"

namespace grapevine::apps {
namespace {

// Plays a node that holds its answers back.
struct NodeViewTest : ::testing::Test, host::LineHandler {
    base::Status on_line(host::ClientId client, std::string_view line) override {
        const std::string op = base::text_in(*base::parse_json_object("request", line), "op");
        if (op == "watch") server->start_watching(client, R"({"ok":true})");
        if (op == "status") wants_status = client;
        if (op == "ls") server->answer(client, directory);
        return {};
    }
    bool answer_status(std::string_view line) {
        if (!io::run_until(runtime, [&] { return wants_status.has_value(); })) return false;
        server->answer(*std::exchange(wants_status, std::nullopt), line);
        return true;
    }

    io::TempDir dir;
    io::Runtime runtime;
    telemetry::Ledger ledger;
    std::unique_ptr<host::ControlServer> server = *host::ControlServer::listen(runtime, dir.path(), *this, ledger);
    std::optional<host::ClientId> wants_status;
    std::string directory = R"({"ok":true,"nodes":[{"id":"aa"}]})";
};

TEST_F(NodeViewTest, AnOldAnswerDoesNotHideANewNeighbour) {
    const NodeView view(runtime, dir.path(), [] {});
    ASSERT_TRUE(io::run_until(runtime, [&] { return wants_status && view.directory(); }));
    directory = R"({"ok":true,"nodes":[{"id":"aa"},{"id":"bb"}]})";
    server->publish(R"({"event":"neighbor_up","id":"bb"})");
    server->publish(R"({"event":"joined","id":"bb"})");
    ASSERT_TRUE(io::run_until(runtime, [&] { return view.directory() == IdSet{"aa", "bb"}; }));

    ASSERT_TRUE(answer_status(R"({"ok":true,"neighbors":[]})"));
    ASSERT_TRUE(answer_status(R"({"ok":true,"neighbors":[{"id":"bb"}]})"));
    EXPECT_TRUE(io::run_until(runtime, [&] { return view.neighbors() == IdSet{"bb"}; }));
}

}  // namespace
}  // namespace grapevine::apps
