#include "tools/chaos/fault.hpp"

#include <gtest/gtest.h>

namespace grapevine::chaos {
namespace {

using namespace std::chrono_literals;

std::string refusal(std::string_view line) {
    const auto fault = parse_fault(line);
    return fault ? "taken: " + to_text(*fault) : fault.error().message;
}

TEST(Primitives, TheTableIsSound) {
    for (const PrimitiveSpec& one : primitives()) {
        EXPECT_EQ(parse_primitive(one.name), one.primitive);
        EXPECT_GT(one.notice.within, 0s) << one.name;
        EXPECT_GT(one.heal.within, 0s) << one.name;
        EXPECT_FALSE(one.notice.reason.empty() || one.heal.reason.empty() || one.summary.empty()) << one.name;
        EXPECT_EQ(one.targets == 0, find(one, Parameter::count) != nullptr) << one.name;
        for (const ParameterSpec& rule : one.parameters) {
            EXPECT_LE(rule.least, rule.usual);
            EXPECT_LE(rule.usual, rule.most);
        }
        EXPECT_EQ(parse_fault(to_text(usual(one.primitive))), usual(one.primitive)) << one.name;
    }
}

TEST(Faults, AreOneLineOfWords) {
    const auto slow = parse_fault("slow-link mesh1.broker.0c73aa  mesh1.broker.edbb46 delay=1.5s");
    ASSERT_TRUE(slow);
    EXPECT_EQ(slow->primitive, Primitive::slow_link);
    EXPECT_EQ(slow->targets, (std::vector<std::string>{"mesh1.broker.0c73aa", "mesh1.broker.edbb46"}));
    EXPECT_EQ(slow->time(Parameter::delay), 1500ms);
    EXPECT_EQ(to_text(*slow), "slow-link mesh1.broker.0c73aa mesh1.broker.edbb46 delay=1500ms");

    EXPECT_EQ(parse_fault("clock-skew a offset=-30s")->time(Parameter::offset), -30s);
    EXPECT_EQ(parse_fault("lossy-link a b loss=15%")->value(Parameter::loss), 15);
    EXPECT_EQ(parse_fault("burst-kill count=5")->value(Parameter::count), 5);
    EXPECT_EQ(parse_fault("burst-kill a b c d")->value(Parameter::count), 4);
    EXPECT_EQ(parse_fault("relay-killed https://relay0/?a=b")->targets.front(), "https://relay0/?a=b");
    EXPECT_TRUE(parse_fault("kill-node")->targets.empty()) << "somebody will be chosen";
}

TEST(Faults, RefusalsNameTheOffenderAndTheRule) {
    EXPECT_EQ(refusal("kil-node"), "'kil-node': is not a known fault; did you mean kill-node?");
    EXPECT_EQ(refusal(""), "'': is not a known fault; they are listed by grapevine chaos ls");
    EXPECT_EQ(refusal("kill-node a b"), "kill-node: has 2 targets: want 1");
    EXPECT_EQ(refusal("burst-kill a"), "burst-kill: has 1 target: want 2 or more");
    EXPECT_EQ(refusal("slow-link delay=1s delay=2s"), "'delay': is given twice");
    EXPECT_EQ(refusal("clock-skew offset=0s"), "offset: 0 would change nothing");
    EXPECT_TRUE(refusal("kill-node \x1b[2J").ends_with("a target has printable ASCII only"));
    EXPECT_EQ(refusal("flap-link a a"), "'a': is named twice");
    EXPECT_EQ(refusal("kill-node a loss=10"), "'loss': kill-node does not take it");
    EXPECT_EQ(refusal("lossy-link a b loss=95"), "loss: '95': want 10% to 90%");
    EXPECT_EQ(refusal("lossy-link a b loss=x"), "loss: 'x': want 10% to 90%");
    EXPECT_EQ(refusal("burst-kill count="), "count: '': want 2 to 64");
    EXPECT_NE(refusal("slow-link a b delay=1h").find("delay"), std::string::npos);
    EXPECT_NE(refusal("slow-link a b delay=-1s").find("delay"), std::string::npos);
    EXPECT_NE(refusal("clock-skew a offset=--1s").find("offset"), std::string::npos);
    EXPECT_NE(refusal("kill-node " + std::string(300, 'x')).find("at most 256 bytes"), std::string::npos);
    EXPECT_NE(refusal("kill-node " + std::string(20'000, ' ')).find("at most 20000 bytes"), std::string::npos);
}

}  // namespace
}  // namespace grapevine::chaos
