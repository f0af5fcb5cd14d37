// Faults as clients of the control socket inject them, between two nodes on one loop.

#include "host/faults/node_faults.hpp"

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "host/control/control.hpp"
#include "host/control/node_control.hpp"
#include "host/telemetry/load_runner_testing.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;
using boost::json::object;

struct FaultyNode : HostListener {
    FaultyNode(io::Runtime& runtime, const std::vector<wire::EndpointAddr>& seeds) : own_telemetry(runtime, {}, {}) {
        HostConfig config;
        config.telemetry = &own_telemetry;
        config.stack.mesh.emplace();
        config.stack.mesh->mesh = "m";
        config.stack.mesh->type = "t";
        config.stack.mesh->seeds = seeds;
        config.bind = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
        config.serve_relay = seeds.empty();
        host = *Host::start(runtime, config, base::SecretKey::generate(), *this);
        NodeRecord record;
        record.data_dir = temp.path().string();
        control = std::make_unique<NodeControl>(*host, record, loads, [] {});
        EXPECT_TRUE(control->listen());
    }
    void on_event(stack::Event& event) override {
        if (control) control->on_event(event);
    }
    [[nodiscard]] std::size_t known() const { return host->stack().node().directory(host->now()).size(); }
    [[nodiscard]] bool is_ill() const { return host->health().find(telemetry::kFaultInjected) != nullptr; }

    io::TempDir temp;
    IdleLoadRunner loads;
    NodeTelemetry own_telemetry;
    std::unique_ptr<Host> host;
    std::unique_ptr<NodeControl> control;
};

struct NodeFaultsTest : ::testing::Test {
    NodeFaultsTest() {
        one.control->allow_faults();
        EXPECT_TRUE(io::run_until(runtime, [&] { return one.known() == 2 && two.known() == 2; }));
    }

    object line(ControlClient& client) {
        base::Result<std::optional<std::string>> got = std::optional<std::string>();
        EXPECT_TRUE(io::run_until(runtime, [&] {
            got = client.try_line();
            return !got || got->has_value();
        }));
        return base::parse_json_object("answer", got && *got ? **got : "{}").value_or(object());
    }
    object ask(ControlClient& client, std::string_view request) {
        EXPECT_TRUE(client.send(request, 1s));
        return line(client);
    }
    static ControlClient client_of(const FaultyNode& node) { return *ControlClient::connect(node.temp.path(), 5s); }
    static std::string error_of(const object& answer) {
        const auto* error = answer.if_contains("error");
        return error == nullptr ? "" : base::text_in(error->as_object(), "message");
    }

    io::Runtime runtime;
    FaultyNode one{runtime, {}};
    FaultyNode two{runtime, {one.host->stack().addr()}};
};

TEST_F(NodeFaultsTest, APeerIsCutOffUntilTheClientIsGone) {
    ControlClient watcher = client_of(one);
    ask(watcher, R"({"op":"watch"})");
    auto client = std::make_unique<ControlClient>(client_of(one));
    const std::string id = two.host->stack().id().hex();
    const object answer = ask(*client, R"({"op":"fault","loss":1,"peers":[")" + id + "\"]}");
    ASSERT_EQ(error_of(answer), "");
    const object& fault = answer.at("fault").as_object();
    EXPECT_EQ(fault.at("targets").as_array().at(0).as_object().at("addrs").as_array().at(0).as_string(),
              two.host->addrs().front().text());
    EXPECT_TRUE(one.is_ill());
    EXPECT_TRUE(io::run_until(runtime, [&] { return one.known() == 1 && two.known() == 1; })) << "both miss each other";
    EXPECT_GT(one.host->fault_counters().dropped_in, 0U);
    EXPECT_GT(one.host->fault_counters().dropped_out, 0U);
    ControlClient other = client_of(one);
    EXPECT_EQ(ask(other, R"({"op":"status"})").at("faults").as_array().size(), 1U);
    client.reset();
    EXPECT_TRUE(io::run_until(runtime, [&] { return !one.is_ill(); }));
    EXPECT_TRUE(io::run_until(runtime, [&] { return one.known() == 2 && two.known() == 2; })) << "they meet again";
    std::string seen;
    while (seen != "fault_began fault_ended ") {
        const std::string event = base::string_member(line(watcher), "event").value_or("");
        ASSERT_NE(event, "");
        if (event.starts_with("fault")) seen += event + ' ';
    }
}

TEST_F(NodeFaultsTest, FaultsOfSeveralClientsAddUpAndEachEndsItsOwn) {
    ControlClient first = client_of(one);
    ControlClient second = client_of(one);
    const std::uint64_t before = runtime.wall_now().unix_ms;
    ask(first, R"({"op":"fault","clock_skew_ms":100000000})");
    ask(second, R"({"op":"fault","clock_skew_ms":50000000,"relay":"drop"})");
    EXPECT_GE(runtime.wall_now().unix_ms, before + 150'000'000U);
    EXPECT_EQ(ask(first, R"({"op":"fault","end":true})"), (object{{"ok", true}, {"ended", 1}}));
    EXPECT_LT(runtime.wall_now().unix_ms, before + 100'000'000U);
    EXPECT_GE(runtime.wall_now().unix_ms, before + 50'000'000U);
    EXPECT_EQ(ask(first, R"({"op":"fault","end":true})"), (object{{"ok", true}, {"ended", 0}}));
    EXPECT_TRUE(one.is_ill());
    ask(second, R"({"op":"fault","end":true})");
    EXPECT_FALSE(one.is_ill());
    EXPECT_LT(runtime.wall_now().unix_ms, before + 50'000'000U);
}

TEST_F(NodeFaultsTest, ADelayIsSeenInEachRoundTrip) {
    ControlClient client = client_of(one);
    ask(client, R"({"op":"fault","delay_ms":60})");
    ControlClient other = client_of(two);
    const std::string ping = R"({"op":"ping","name":")" + one.host->stack().id().hex() + "\"}";
    EXPECT_GE(ask(other, ping).at("rtt_us").as_int64(), 120'000);
    ask(client, R"({"op":"fault","end":true})");
    std::int64_t rtt_us = 60'000;
    for (int tries = 0; tries < 100 && rtt_us >= 60'000; ++tries)  // What was late may be on its way.
        rtt_us = ask(other, ping).at("rtt_us").as_int64();
    EXPECT_LT(rtt_us, 60'000);
}

TEST_F(NodeFaultsTest, AnotherPortKeepsTheConnectionAndIsAnnounced) {
    const base::SocketAddr former = one.host->addrs().front();
    ControlClient client = client_of(one);
    const object answer = ask(client, R"({"op":"fault","nat_shift":true})");
    ASSERT_EQ(error_of(answer), "");
    const base::SocketAddr present = one.host->addrs().front();
    EXPECT_NE(present, former);
    const auto sees = [&] {
        for (const auto& row : two.host->stack().node().directory(runtime.now()))
            for (const auto& addr : row.addrs)
                if (row.id == one.host->stack().id() && addr == wire::TransportAddr(present)) return true;
        return false;
    };
    EXPECT_TRUE(io::run_until(runtime, sees));
    ControlClient other = client_of(two);
    const std::string ping = R"({"op":"ping","name":")" + one.host->stack().id().hex() + "\"}";
    EXPECT_EQ(error_of(ask(other, ping)), "");
    ask(client, R"({"op":"fault","end":true})");
    EXPECT_EQ(one.host->addrs().front(), present) << "nothing is put back";
}

TEST_F(NodeFaultsTest, WhatIsNotAllowedOrNotPossibleChangesNothing) {
    ControlClient client = client_of(two);
    EXPECT_EQ(error_of(ask(client, R"({"op":"fault","loss":1})")),
              "fault: this node does not allow faults; start it with --allow-faults");
    EXPECT_FALSE(ask(client, R"({"op":"status"})").at("allows_faults").as_bool());
    two.control->allow_faults();
    EXPECT_EQ(error_of(ask(client, R"({"op":"fault","disk_full":true,"relay":"shut"})")),
              "request: 'relay': this node serves no relay");
    EXPECT_FALSE(two.is_ill());
    for (std::size_t i = 0; i < NodeFaults::kFaultsMax; ++i)
        EXPECT_EQ(error_of(ask(client, R"({"op":"fault","clock_skew_ms":1})")), "");
    EXPECT_EQ(error_of(ask(client, R"({"op":"fault","clock_skew_ms":1})")), "fault: 32 are active, which is the limit");
    EXPECT_EQ(ask(client, R"({"op":"fault","end":true})").at("ended").as_int64(), 32);
}

}  // namespace
}  // namespace grapevine::host
