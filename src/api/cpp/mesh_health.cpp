// The public health API.

#include <chrono>
#include <string>

#include "api/cpp/mesh_part.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine {

namespace {

using telemetry::HealthNews;

Issue convert(const telemetry::HealthIssue& held, base::Duration age) {
    Issue issue;
    issue.code = std::string(held.code.name);
    issue.subject = held.subject;
    issue.text = held.text;
    issue.critical = held.code.severity == telemetry::Severity::critical;
    issue.age = std::chrono::duration_cast<std::chrono::milliseconds>(age);
    return issue;
}

}  // namespace

void MeshPart::on_health(const HealthNews& news) {
    if (control_) control_->on_health(news);
    if (listeners_.on_issue && news.kind != HealthNews::Kind::lasts) {
        const bool began = news.kind == HealthNews::Kind::began;
        const auto kind = began ? IssueEvent::Kind::began : IssueEvent::Kind::ended;
        tell("the listener of Node::on_issue", listeners_.on_issue, IssueEvent{kind, convert(news.issue, news.lasted)});
    }
}

std::vector<Issue> Node::issues() const {
    std::vector<Issue> all;
    for (const telemetry::HealthIssue& held : impl().host().health().issues())
        all.push_back(convert(held, impl().now() - held.since));
    return all;
}

}  // namespace grapevine
