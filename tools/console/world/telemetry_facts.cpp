#include "tools/console/world/telemetry_facts.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/encoding.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/metric_catalogue.hpp"
#include "tools/console/world/node_replies.hpp"

namespace grapevine::console {
namespace {

std::string value_of(const otlp::RowAttributes& attributes, std::string_view key) {
    const auto found = std::find_if(attributes.begin(), attributes.end(),
                                    [&](const otlp::RowAttribute& attribute) { return attribute.key == key; });
    return found == attributes.end() ? std::string{} : found->value;
}

std::optional<std::uint64_t> number_of(const otlp::RowAttributes& attributes, std::string_view key) {
    const std::string text = value_of(attributes, key);
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

}  // namespace

std::vector<MessageSample> messages_in(const otlp::Decoded<otlp::SpanRow>& spans) {
    std::vector<MessageSample> out;
    for (const otlp::SpanRow& span : spans.rows) {
        std::string outcome = span.name == telemetry::spans::kDeliver.name ? value_of(span.attributes, "outcome") : "";
        if (outcome.empty()) continue;
        MessageSample& message = out.emplace_back();
        message.unix_ms = span.start_unix_ns / 1'000'000;
        message.from = spans.resources.at(span.resource).find("service.instance.id");
        message.to = value_of(span.attributes, "peer_id");
        message.name = value_of(span.attributes, "name");
        message.latency_us = (span.end_unix_ns - span.start_unix_ns) / 1000;
        message.outcome = std::move(outcome);
        message.bytes = number_of(span.attributes, "size_bytes");
        message.path = value_of(span.attributes, "path");
        message.trace_id = span.trace_id;
    }
    return out;
}

std::map<base::EndpointId, std::vector<IssueFact>> issues_in(const otlp::Decoded<otlp::PointRow>& points) {
    std::map<base::EndpointId, std::vector<IssueFact>> out;
    for (const otlp::PointRow& point : points.rows) {
        if (point.metric != telemetry::metrics::kHealthIssues.name) continue;
        const auto node = base::EndpointId::parse(points.resources.at(point.resource).find("service.instance.id"));
        if (!node) continue;
        std::vector<IssueFact>& issues = out[*node];
        const std::string code = base::printable(value_of(point.attributes, "code"));
        if (point.value <= 0 || code.empty() || issues.size() >= kIssuesOfAnswerMax) continue;
        const bool is_critical = value_of(point.attributes, "severity") == "critical";
        issues.push_back({code, "", is_critical ? Severity::critical : Severity::warning,
                          "reports " + code + "; grapevine health on its machine says why"});
    }
    return out;
}

}  // namespace grapevine::console
