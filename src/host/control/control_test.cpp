#include "host/control/control.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "host/control/control_request.hpp"
#include "host/control/control_server.hpp"
#include "platform/files/files.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/control_socket.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;

// Answers `ls` at once, remembers pings, and makes watchers of those who watch.
class FakeNode : public LineHandler {
public:
    explicit FakeNode(const std::filesystem::path& dir, base::Duration idle = ControlServer::kIdle) {
        auto made = ControlServer::listen(runtime, dir, *this, ledger, idle);
        EXPECT_TRUE(made) << (made ? "" : made.error().message);
        server = std::move(*made);
    }

    bool may_take_long(std::string_view line) const override {
        const auto request = decode_control_request(line);
        return request && std::holds_alternative<services::Operation::Waiting>(request->operation().run);
    }

    base::Status on_line(ClientId client, std::string_view line) override {
        const auto request = decode_control_request(line);
        if (!request) return tl::unexpected(request.error());
        const std::string_view op = request->operation().name;
        if (op == "ping") {
            pings.push_back(client);
        } else if (op == "watch") {
            server->start_watching(client, R"({"ok":true})");
        } else if (op == "produce") {
            server->say(client, R"({"event":"progress"})");
            loading.push_back(client);
        } else {
            server->answer(client, listing);
        }
        return {};
    }

    void on_gone(ClientId client) override { gone.push_back(client); }

    // The client's next line, with the node's loop running meanwhile.
    base::Result<std::string> line(ControlClient& client) {
        base::Result<std::optional<std::string>> got = std::optional<std::string>();
        EXPECT_TRUE(io::run_until(runtime, [&] {
            got = client.try_line();
            return !got || got->has_value();
        }));
        if (!got) return tl::unexpected(got.error());
        return got->value_or("");
    }

    io::Runtime runtime;
    telemetry::Ledger ledger;
    std::string listing = R"({"ok":true,"nodes":[]})";
    std::vector<ClientId> pings, loading, gone;
    std::unique_ptr<ControlServer> server;
};

ControlClient connected(const std::filesystem::path& dir) {
    auto client = ControlClient::connect(dir, 5s);
    EXPECT_TRUE(client) << (client ? "" : client.error().message);
    return std::move(*client);
}

TEST(ControlSocket, LinesComeAheadOfTheAnswerAndWhoGoesAwayIsNoticed) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    {
        auto client = connected(temp.path());
        ASSERT_TRUE(client.send(R"({"op":"produce","name":"n"})", 1s));
        EXPECT_EQ(*node.line(client), R"({"event":"progress"})");
        node.server->say(node.loading.at(0), "more");
        node.server->answer(node.loading.at(0), "end");
        EXPECT_EQ(*node.line(client), "more");
        EXPECT_EQ(*node.line(client), "end");
        ASSERT_TRUE(client.send(R"({"op":"produce","name":"n"})", 1s));
        EXPECT_EQ(*node.line(client), R"({"event":"progress"})");
        EXPECT_TRUE(node.gone.empty());
    }
    EXPECT_TRUE(io::run_until(node.runtime, [&] { return !node.gone.empty(); }));
    EXPECT_EQ(node.gone, (std::vector<ClientId>{node.loading.at(1)}));
    node.server->say(node.loading.at(1), "to nobody");
    auto client = connected(temp.path());
    ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    EXPECT_EQ(*node.line(client), node.listing);
}

TEST(ControlSocket, IsPrivateAndWorksUnderALongPath) {
    const io::TempDir temp;
    const auto dir = temp.path() / std::string(120, 'd');
    std::filesystem::create_directory(dir);
    FakeNode node(dir);
    const auto file = std::filesystem::status(dir / io::kControlSocketName);
    if (std::filesystem::is_socket(file))
        EXPECT_EQ(file.permissions(), std::filesystem::perms(0600));
    else
        EXPECT_TRUE(io::read_file("pipe's name", dir / io::kControlSocketName, 100, io::Privacy::owner_only));
    auto client = connected(dir);
    ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    EXPECT_EQ(*node.line(client), node.listing);
}

TEST(ControlSocket, ADeadNodesSocketIsReplacedAndNobodyIsNotFound) {
    const io::TempDir temp;
    EXPECT_EQ(ControlClient::connect(temp.path() / "none", 1s).error().code, base::ErrorCode::not_found);
    {
        const auto dead = io::ControlListener::open(temp.path() / "dead", 1, 0600);
        ASSERT_EQ(io::rename_file(temp.path() / "dead", temp.path() / io::kControlSocketName), 0);
    }
    EXPECT_TRUE(std::filesystem::exists(temp.path() / io::kControlSocketName));
    const auto refused = ControlClient::connect(temp.path(), 1s);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, base::ErrorCode::not_found);
    EXPECT_EQ(refused.error().message, "data directory '" + temp.path().string() + "': no node runs there");
    {
        FakeNode node(temp.path());
        auto client = connected(temp.path());
        ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
        EXPECT_EQ(*node.line(client), node.listing);
    }
    EXPECT_FALSE(std::filesystem::exists(temp.path() / io::kControlSocketName));
}

// Whoever removes the file, the node is reached again, and clients that are connected stay so.
TEST(ControlServer, ListensAgainWhereItsSocketWasRemoved) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto before = connected(temp.path());
    std::filesystem::remove(temp.path() / io::kControlSocketName);
    ASSERT_TRUE(node.server->stay_reachable());
    ASSERT_TRUE(node.server->stay_reachable());
    auto after = connected(temp.path());
    for (ControlClient* client : {&before, &after}) {
        ASSERT_TRUE(client->send(R"({"op":"ls"})", 1s));
        const auto line = node.line(*client);
        ASSERT_TRUE(line) << (client == &before ? "the one that was connected: " : "the new one: ")
                          << line.error().message;
        EXPECT_EQ(*line, node.listing);
    }
}

TEST(ControlServer, LeavesTheSocketOfItsSuccessor) {
    const io::TempDir temp;
    std::optional<FakeNode> old(temp.path());
    const FakeNode successor(temp.path());
    old.reset();
    EXPECT_TRUE(std::filesystem::exists(temp.path() / io::kControlSocketName));
}

TEST(ControlServer, GarbageIsAnsweredAndTheClientMayGoOn) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto client = connected(temp.path());
    ASSERT_TRUE(client.send("\x01\xff garbage", 1s));
    EXPECT_NE(node.line(client)->find("\"ok\":false"), std::string::npos);
    ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    EXPECT_EQ(*node.line(client), node.listing);
    EXPECT_EQ(node.server->counters().refused_requests, 1U);
}

TEST(ControlServer, ALineWithoutEndIsRefusedAndEndsTheClient) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto client = connected(temp.path());
    const std::string half(kControlLineMax / 2, 'x');
    std::size_t sent = 0;
    base::Result<std::optional<std::string>> got = std::optional<std::string>();
    EXPECT_TRUE(io::run_until(node.runtime, [&] {
        sent += io::send_some(client.fd(), base::as_bytes(half)).bytes;
        got = client.try_line();
        return !got || got->has_value();
    }));
    EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.server->clients() == 0; }));
    EXPECT_EQ(node.server->counters().dropped_overlong, 1U);
    EXPECT_LT(sent, 16 * kControlLineMax);
}

TEST(ControlServer, TheClientBeyondTheBoundIsToldSo) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    std::vector<ControlClient> clients;
    for (std::size_t i = 0; i < ControlServer::kClientsMax; ++i) {
        clients.push_back(connected(temp.path()));
        ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.server->clients() == i + 1; }));
    }
    auto extra = connected(temp.path());
    EXPECT_NE(node.line(extra)->find("too many clients"), std::string::npos);
    EXPECT_FALSE(node.line(extra)) << "and is closed";
    EXPECT_EQ(node.server->counters().refused_full, 1U);
    auto late = connected(temp.path());
    ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.server->counters().refused_full == 2; }));
    const auto answer = late.ask(R"({"op":"ls"})", 1s);
    ASSERT_TRUE(answer) << "who asks after it was closed reads why: " << answer.error().message;
    EXPECT_NE(answer->find("busy"), std::string::npos);
    clients.pop_back();
    ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.server->clients() == ControlServer::kClientsMax - 1; }));
    auto next = connected(temp.path());
    ASSERT_TRUE(next.send(R"({"op":"ls"})", 1s));
    EXPECT_EQ(*node.line(next), node.listing);
    EXPECT_EQ(node.ledger[telemetry::Kind::control_client].alive(), ControlServer::kClientsMax);
}

TEST(ControlServer, ManyWhoWaitDoNotKeepOutWhoOnlyLooks) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    std::vector<ControlClient> waiting;
    for (std::size_t i = 0; i < ControlServer::kLongMax; ++i) {
        waiting.push_back(connected(temp.path()));
        ASSERT_TRUE(waiting.back().send(R"({"op":"ping","name":"a"})", 1s));
        ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.pings.size() == i + 1; }));
    }
    auto late = connected(temp.path());
    ASSERT_TRUE(late.send(R"({"op":"ping","name":"a"})", 1s));
    EXPECT_NE(node.line(late)->find("busy"), std::string::npos);
    ASSERT_TRUE(late.send(R"({"op":"status"})", 1s));
    EXPECT_EQ(*node.line(late), node.listing);
    node.server->answer(node.pings.front(), "{}");
    ASSERT_TRUE(late.send(R"({"op":"ping","name":"a"})", 1s));
    EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.pings.size() == ControlServer::kLongMax + 1; }));
}

TEST(ControlServer, SilentClientsAreClosedButWatchersMayBeSilent) {
    const io::TempDir temp;
    FakeNode node(temp.path(), 200ms);
    auto watcher = connected(temp.path());
    while (!watcher.send(R"({"op":"watch"})", 1s) || !node.line(watcher)) {
        ASSERT_LT(node.server->counters().dropped_idle, 100U);  // On a busy machine it may have been too slow.
        watcher = connected(temp.path());
    }
    const std::uint64_t dropped = node.server->counters().dropped_idle;
    auto silent = connected(temp.path());
    EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.server->counters().dropped_idle == dropped + 1; }));
    EXPECT_EQ(node.server->clients(), 1U);
    node.server->publish(R"({"event":"joined"})");
    EXPECT_EQ(*node.line(watcher), R"({"event":"joined"})");
}

TEST(ControlServer, AWatcherThatDoesNotReadIsDroppedNotWaitedFor) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto slow = connected(temp.path());
    auto quick = connected(temp.path());
    for (ControlClient* client : {&slow, &quick}) {
        ASSERT_TRUE(client->send(R"({"op":"watch"})", 1s));
        ASSERT_TRUE(node.line(*client));
    }
    const std::string event = R"({"event":")" + std::string(4096, 'e') + "\"}";
    std::size_t published = 0;
    std::size_t read = 0;
    while (node.server->counters().dropped_slow == 0 && published < 4096) {
        node.server->publish(event);
        ++published;
        const auto line = node.line(quick);
        ASSERT_TRUE(line) << "the quick one gets everything";
        ASSERT_EQ(*line, event);
        ++read;
    }
    EXPECT_EQ(node.server->counters().dropped_slow, 1U);
    EXPECT_EQ(read, published);
    EXPECT_EQ(node.server->watchers(), 1U);
}

TEST(ControlServer, ClientsThatAskWithoutReadingCostOneAnswer) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    node.listing = std::string(4U * 1024U * 1024U, 'x');
    auto client = connected(temp.path());
    for (int i = 0; i < 50; ++i)
        ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    EXPECT_TRUE(io::run_until(node.runtime, [&] { return node.server->counters().requests == 1; }));
    EXPECT_FALSE(io::run_until(node.runtime, [&] { return node.server->counters().requests > 1; }, 20ms));
    for (int i = 0; i < 50; ++i)
        ASSERT_EQ(node.line(client)->size(), node.listing.size());
    EXPECT_EQ(node.server->counters().requests, 50U);
}

TEST(ControlServer, LateAnswersComeInOrderAndTheGoneAreForgotten) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto client = connected(temp.path());
    ASSERT_TRUE(client.send(R"({"op":"ping","name":"a"})", 1s));
    ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.pings.size() == 1; }));
    EXPECT_FALSE(*client.try_line());
    node.server->answer(node.pings[0], R"({"ok":true,"rtt_us":1})");
    EXPECT_EQ(*node.line(client), R"({"ok":true,"rtt_us":1})");
    EXPECT_EQ(*node.line(client), node.listing);
    {
        auto gone = connected(temp.path());
        ASSERT_TRUE(gone.send(R"({"op":"ping","name":"a"})", 1s));
        ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.pings.size() == 2; }));
    }
    ASSERT_TRUE(io::run_until(node.runtime, [&] { return node.server->clients() == 1; }));
    node.server->answer(node.pings[1], "{}");
    const auto& tally = node.ledger[telemetry::Kind::control_client];
    EXPECT_EQ(tally.born - tally.ended, 1U);
}

TEST(ControlServer, AnAnswerBeyondTheLimitBecomesAnError) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    node.listing = std::string(kControlAnswerMax + 1, 'x');
    auto client = connected(temp.path());
    ASSERT_TRUE(client.send(R"({"op":"ls"})", 1s));
    EXPECT_NE(node.line(client)->find("the answer is too long"), std::string::npos);
}

TEST(ControlClient, NoAnswerInTimeIsAnError) {
    const io::TempDir temp;
    FakeNode node(temp.path());
    auto client = connected(temp.path());
    const auto line = client.ask(R"({"op":"ls"})", 20ms);
    ASSERT_FALSE(line);
    EXPECT_EQ(line.error().code, base::ErrorCode::busy);
}

// Takes lines as they are.
class EchoHandler : public LineHandler {
public:
    explicit EchoHandler(const std::filesystem::path& dir)
        : server(std::move(*ControlServer::listen(runtime, dir, *this, ledger, ControlServer::kIdle,
                                                  io::ControlPeer::supervisor))) {}
    base::Status on_line(ClientId client, std::string_view line) override {
        if (line == "bad") return base::fail(base::ErrorCode::exhausted, "line: bad");
        const Feed feed = line == "own" ? Feed::own : Feed::published;
        line == "echo" ? server->answer(client, line) : server->start_watching(client, line, feed);
        last = client;
        return {};
    }
    void on_gone(ClientId client) override { gone.push_back(client); }

    io::Runtime runtime;
    telemetry::Ledger ledger;
    ClientId last;
    std::vector<ClientId> gone;
    std::unique_ptr<ControlServer> server;
};

TEST(ControlServer, AnotherDecoderHasItsOwnSocketAndFeeds) {
    io::TempDir temp;
    EchoHandler handler(temp.path());
    EXPECT_EQ(ControlClient::connect(temp.path(), 1s).error().code, base::ErrorCode::not_found);
    const auto next = [&](ControlClient& client) {
        std::optional<std::string> got;
        EXPECT_TRUE(io::run_until(handler.runtime, [&] {
            got = client.try_line().value_or(std::string("closed"));
            return got.has_value();
        }));
        return got.value_or("");
    };
    auto own = std::make_unique<ControlClient>(*ControlClient::connect(temp.path(), 1s, io::ControlPeer::supervisor));
    ASSERT_TRUE(own->send("bad", 1s));
    EXPECT_NE(next(*own).find("exhausted"), std::string::npos);
    ASSERT_TRUE(own->send("own", 1s));
    EXPECT_EQ(next(*own), "own");
    const ClientId first = handler.last;
    auto published = *ControlClient::connect(temp.path(), 1s, io::ControlPeer::supervisor);
    ASSERT_TRUE(published.send("published", 1s));
    EXPECT_EQ(next(published), "published");
    EXPECT_EQ(handler.server->watchers(), 2U);
    handler.server->publish("to all");
    handler.server->tell(first, "to one");
    EXPECT_EQ(next(*own), "to one");
    EXPECT_EQ(next(published), "to all");
    own.reset();
    EXPECT_TRUE(io::run_until(handler.runtime, [&] { return handler.gone == std::vector<ClientId>{first}; }));
}

TEST(ControlServer, AFeedOfItsOwnThatIsNotReadIsClosed) {
    io::TempDir temp;
    EchoHandler handler(temp.path());
    auto client = *ControlClient::connect(temp.path(), 1s, io::ControlPeer::supervisor);
    ASSERT_TRUE(client.send("own", 1s));
    ASSERT_TRUE(io::run_until(handler.runtime, [&] { return handler.last.value != 0; }));
    const std::string line(4096, 'x');
    for (int i = 0; i < 1000 && handler.gone.empty(); ++i)
        handler.server->tell(handler.last, line);
    EXPECT_EQ(handler.gone, std::vector<ClientId>{handler.last});
    EXPECT_EQ(handler.server->counters().dropped_slow, 1U);
}

}  // namespace
}  // namespace grapevine::host
