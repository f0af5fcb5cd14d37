#include "host/control/fault_request.hpp"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "host/control/control_request.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;

const std::string kFaultyPeer(64, 'a');

base::Result<FaultRequest> fault_of(const std::string& members) {
    const auto request = decode_control_request(R"({"op":"fault",)" + members + "}");
    if (!request) return tl::unexpected(request.error());
    return decode_fault(*request);
}

TEST(FaultRequest, DecodesAllThatCanBeAskedFor) {
    const auto link =
        fault_of(R"("peers":[")" + kFaultyPeer +
                 R"("],"direction":"in","loss":0.25,"delay_ms":200,"cycles":3,"down_ms":1000,"up_ms":500,)"
                 R"("seed":7)");
    ASSERT_TRUE(link) << link.error().message;
    PacketRule rule;
    rule.peers = {*base::EndpointId::parse(kFaultyPeer)};
    rule.direction = FaultDirection::in;
    rule.loss = 0.25;
    rule.delay = 200ms;
    rule.flapping = Flapping{3, 1s, 500ms};
    rule.seed = 7;
    EXPECT_EQ(link->spec.packets, rule);
    const auto others =
        fault_of(R"("firewall":true,"clock_skew_ms":-60000,"disk_full":true,"nat_shift":true,"relay":"shut","seed":0)");
    ASSERT_TRUE(others) << others.error().message;
    EXPECT_EQ(others->spec.packets->firewall, Firewall::stateful);
    EXPECT_EQ(others->spec.clock_skew, -60s);
    EXPECT_EQ(others->spec.disk, DiskFault::full);
    EXPECT_EQ(others->spec.port, PortFault::shifted);
    EXPECT_EQ(others->spec.relay, RelayFault::shut);
    EXPECT_TRUE(fault_of(R"("end":true)")->end);
    EXPECT_EQ(fault_of(R"("loss":1)")->spec.packets->loss, 1);
    EXPECT_FALSE(fault_of(R"("disk_full":true)")->spec.packets);
}

TEST(FaultRequest, WhatIsWrongIsNamedWithItsRule) {
    const std::vector<std::pair<std::string, std::string>> bad = {
        {R"("x":1)", "unknown argument 'x'"},
        {R"("seed":1)", "'seed' needs one of"},
        {R"("peers":[")" + kFaultyPeer + "\"]", "'peers' needs one of"},
        {R"("peers":[],"loss":1)", "'peers' must be a list of 1 to 256 ids"},
        {R"("peers":["mesh1.broker"],"loss":1)", "'peers': endpoint id"},
        {R"("peers":[1],"loss":1)", "'peers' must be a list of strings"},
        {R"("peers":[")" + kFaultyPeer + "\",\"" + kFaultyPeer + R"("],"loss":1)", "names a node twice"},
        {R"("loss":0)", "'loss' must be a share above 0, up to 1"},
        {R"("loss":1.01)", "'loss' must be a share above 0, up to 1"},
        {R"("loss":"half")", "'loss' must be a number"},
        {R"("loss":1,"direction":"up")", "'direction' must be one of in, out, both"},
        {R"("delay_ms":0)", "'delay_ms' must be a number from 1 to 10000"},
        {R"("delay_ms":10001)", "'delay_ms' must be a number from 1 to 10000"},
        {R"("loss":1,"cycles":2)", "go together"},
        {R"("loss":1,"cycles":2,"down_ms":9,"up_ms":10)", "'down_ms' must be a number from 10 to 600000"},
        {R"("firewall":1)", "'firewall' must be true or false"},
        {R"("clock_skew_ms":0)", "names no fault"},
        {R"("clock_skew_ms":1e300)", "'clock_skew_ms' must be a number from -"},
        {R"("relay":"")", "'relay' must be one of drop, shut"},
        {R"("disk_full":true,"end":true)", "'end' stands alone"},
        {R"("end":false)", "names no fault"},
    };
    for (const auto& [members, rule] : bad) {
        const auto request = fault_of(members);
        ASSERT_FALSE(request) << members;
        EXPECT_EQ(request.error().code, base::ErrorCode::invalid);
        EXPECT_NE(request.error().message.find(rule), std::string::npos) << members << ": " << request.error().message;
    }
    const std::string whole = R"({"op":"fault","loss":0.5,"delay_ms":10})";
    for (std::size_t size = 0; size < whole.size(); ++size)
        EXPECT_FALSE(decode_control_request(whole.substr(0, size)));
}

TEST(FaultRequest, AFaultIsToldInWordsAndAsItWasAskedFor) {
    const auto spec = fault_of(R"("loss":0.125,"delay_ms":50,"direction":"out","disk_full":true,"seed":3)")->spec;
    const boost::json::object row = fault_object({4, 1, spec, base::TimePoint(1s)}, base::TimePoint(3s));
    const boost::json::object expected{{"number", 4},
                                       {"text",
                                        "loses 12.5 % of what goes to everybody; delays what goes to everybody by 50 "
                                        "ms; the disk is full"},
                                       {"age_ms", 2000},
                                       {"direction", "out"},
                                       {"loss", 0.125},
                                       {"delay_ms", 50},
                                       {"seed", 3},
                                       {"disk_full", true}};
    EXPECT_EQ(row, expected) << boost::json::value(row);
    const auto flap = fault_of(R"("loss":1,"cycles":2,"down_ms":3000,"up_ms":1000,"clock_skew_ms":-5)")->spec;
    EXPECT_EQ(
        describe(flap),
        "drops what goes to and comes from everybody, 2 times for 3000 ms with 1000 ms between; the clock is 5 ms "
        "slow");
}

}  // namespace
}  // namespace grapevine::host
