#include "tools/console/world/telemetry_facts.hpp"

#include <gtest/gtest.h>

#include "tools/console/collector/store_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;

TEST(TelemetryFacts, AMessageIsKnownFromItsSendersSpanAlone) {
    otlp::SpanRow sent = span_of(1, 1, 0, "mesh.deliver", 5 * kSecond, 250'000);
    sent.attributes = {attribute("name", "m.t"), attribute("outcome", "acknowledged"), attribute("size_bytes", "200"),
                       attribute("path", "direct 127.0.0.1:7"), attribute("peer_id", "receiver")};
    otlp::SpanRow lost = span_of(2, 1, 0, "mesh.deliver");
    lost.attributes = {attribute("name", "n.t"), attribute("outcome", "unreachable")};
    const auto messages =
        messages_in(spans_of({sent, span_of(1, 2, 1, "mesh.deliver.handle"), lost}, resource_of("t", "sender")));
    ASSERT_EQ(messages.size(), 2U);
    EXPECT_EQ(messages[0], (MessageSample{0, 5000, "sender-id", "receiver", "m.t", 200, "direct 127.0.0.1:7", 250,
                                          "acknowledged", sent.trace_id}));
    EXPECT_EQ(messages[1].to, "");
    EXPECT_EQ(messages[1].outcome, "unreachable");
}

TEST(TelemetryFacts, IssuesAreTheCodesWhoseGaugeIsNotZero) {
    const auto issue = [](const char* code, double count) {
        otlp::PointRow point = gauge("mesh.health.issues", count, kNow);
        point.attributes = {attribute("code", code), attribute("severity", "critical")};
        return point;
    };
    const base::EndpointId node{{7}};
    const otlp::ResourceRow resource{{attribute("service.instance.id", node.hex())}};
    EXPECT_TRUE(issues_in(points_of({gauge("other", 1, kNow)}, resource)).empty()) << "its health is not known";
    EXPECT_TRUE(issues_in(points_of({issue("overloaded", 0)}, resource)).at(node).empty());
    const auto issues = issues_in(points_of({issue("overloaded", 0), issue("of_a_later_release", 2)}, resource));
    ASSERT_EQ(issues.at(node).size(), 1U);
    EXPECT_EQ(issues.at(node)[0].code, "of_a_later_release");
    EXPECT_EQ(issues.at(node)[0].severity, Severity::critical);
}

}  // namespace
}  // namespace grapevine::console
