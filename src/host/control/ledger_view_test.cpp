// The ledger, its invariants and the log's filter as a client of the control socket sees them.

#include "host/control/ledger_view.hpp"

#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "host/control/node_control_testing.hpp"
#include "platform/process/process.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;
using boost::json::object;
using telemetry::Kind;

class LedgerViewTest : public ControlledNode {
protected:
    void on_event(stack::Event& event) override {
        ControlledNode::on_event(event);
        if (std::holds_alternative<stack::LimitExceeded>(event)) ++broken_;
        if (std::holds_alternative<stack::LimitKept>(event)) ++kept_;
    }

    std::map<std::string, object> rows(ControlClient& client) {
        std::map<std::string, object> all;
        const object answer = ask(client, R"({"op":"ledger"})");
        for (const auto& row : answer.at("kinds").as_array())
            all[base::text_in(row.as_object(), "kind")] = row.as_object();
        return all;
    }
    std::uint64_t counter(const std::string& name) {
        for (const stack::NamedCounter& entry : host_->named_counters())
            if (entry.name == name) return entry.value;
        return 999;
    }

    int broken_ = 0;
    int kept_ = 0;
};

TEST_F(LedgerViewTest, EveryKindHasARowAndTheKernelAgrees) {
    auto client = *ControlClient::connect(temp_.path(), 1s);
    auto kinds = rows(client);
    EXPECT_EQ(kinds.size(), telemetry::kKinds);
    for (const auto& [kind, row] : kinds)
        EXPECT_NE(base::string_member(row, "state"), "broken") << kind;
    EXPECT_EQ(base::unsigned_member(kinds["control_client"], "alive"), 1U);
    EXPECT_EQ(base::unsigned_member(kinds["control_client"], "limit"), ControlServer::kClientsMax);
    EXPECT_TRUE(kinds["control_client"].at("oldest_ms").is_int64());
    EXPECT_TRUE(kinds["connection"].at("oldest_ms").is_null());
    EXPECT_EQ(base::unsigned_member(kinds["directory_entry"], "alive"), 1U);
    EXPECT_EQ(base::unsigned_member(kinds["gossip_swarm"], "alive"), 1U);
    EXPECT_EQ(base::string_member(kinds["app_timer"], "state"), "none");
    EXPECT_FALSE(ask(client, R"({"op":"ledger","kind":"x"})").at("ok").as_bool());
    const object answer = ask(client, R"({"op":"ledger"})");
    if (!io::kIsLinux && answer.at("kernel").is_null()) GTEST_SKIP() << "this kernel does not tell its counts";
    const object& kernel = answer.at("kernel").as_object();
    EXPECT_EQ(base::unsigned_member(kernel, "descriptors"), base::unsigned_member(kinds["descriptor"], "alive"));
    EXPECT_EQ(base::unsigned_member(kernel, "sockets"), base::unsigned_member(kinds["socket"], "alive"));
#if !defined(__SANITIZE_THREAD__)  // It has a thread of its own.
    EXPECT_EQ(base::unsigned_member(kernel, "threads"), base::unsigned_member(kinds["thread"], "alive"));
#endif
}

TEST_F(LedgerViewTest, TheFilterIsShownAndSet) {
    auto client = *ControlClient::connect(temp_.path(), 1s);
    const telemetry::Filter before = runtime_.log().filter();
    EXPECT_EQ(base::string_member(ask(client, R"({"op":"log-level"})"), "filter"), before.text());
    EXPECT_EQ(base::string_member(ask(client, R"({"op":"log-level","filter":"warn,sync=debug"})"), "filter"),
              "warn,sync=debug");
    EXPECT_TRUE(runtime_.log().enabled(telemetry::Target::sync, io::LogLevel::debug));
    for (const char* wrong : {R"({"op":"log-level","filter":"loud"})", R"({"op":"log-level","filter":7})",
                              R"({"op":"log-level","level":"info"})"}) {
        const object answer = ask(client, wrong);
        EXPECT_FALSE(answer.at("ok").as_bool()) << wrong;
        EXPECT_EQ(base::string_member(answer.at("error").as_object(), "code"), "invalid") << wrong;
    }
    EXPECT_EQ(runtime_.log().filter().text(), "warn,sync=debug");
}

// Timers that nobody cancels, and streams that never end: both leaks are told to watchers and to the listener, logged
// and counted, and told again when they have healed. Takes the invariants' grace of 20 s of real time.
TEST_F(LedgerViewTest, ALeakOnPurposeIsToldToAllWhoListen) {
    auto client = *ControlClient::connect(temp_.path(), 1s);
    EXPECT_TRUE(ask(client, R"({"op":"watch"})").at("watching").as_bool());
    std::vector<io::TaskId> timers;
    for (int i = 0; i < 200; ++i)
        timers.push_back(runtime_.at(runtime_.now() + 1h, {}, [] {}));
    std::vector<telemetry::LedgerEntry> streams;
    for (int i = 0; i < 50; ++i)
        streams.emplace_back(host_->ledger(), Kind::stream);
    host_->touch();
    EXPECT_TRUE(io::run_until(runtime_, [&] { return broken_ == 2; }, 60s));
    std::map<std::string, object> told;
    while (told.size() < 2) {
        const std::string line = next_line(client, 5s);
        const auto event = base::parse_json_object("event", line);
        ASSERT_TRUE(event.has_value()) << line;
        if (base::string_member(*event, "event") == "invariant_broken")
            told[*base::string_member(*event, "kind")] = *event;
    }
    EXPECT_GE(base::unsigned_member(told["timer"], "alive"), 200U);
    EXPECT_EQ(base::unsigned_member(told["timer"], "limit"), 64U);
    EXPECT_EQ(base::unsigned_member(told["stream"], "alive"), 50U);
    EXPECT_EQ(counter("ledger.invariants_broken"), 2U);
    auto second = *ControlClient::connect(temp_.path(), 1s);
    EXPECT_EQ(base::string_member(rows(second)["timer"], "state"), "broken");
    for (const io::TaskId timer : timers)
        runtime_.cancel(timer);
    streams.clear();
    EXPECT_TRUE(io::run_until(runtime_, [&] { return kept_ == 2; }, 60s));
    EXPECT_EQ(counter("ledger.invariants_broken"), 0U);
    EXPECT_EQ(counter("ledger.invariants_broken_ever"), 2U);
    EXPECT_EQ(broken_, 2);
}

}  // namespace
}  // namespace grapevine::host
