#include "host/control/health_view.hpp"

#include <algorithm>
#include <cstdint>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

namespace {

namespace json = boost::json;
using telemetry::HealthIssue;
using telemetry::HealthNews;

void put_issue(json::object& out, const HealthIssue& issue) {
    out["code"] = issue.code.name;
    out["severity"] = telemetry::name(issue.code.severity);
    out["subject"] = issue.subject;
    out["text"] = issue.text;
}

std::string situation_text(const Host& host) {
    switch (host.join_state()) {
        case stack::JoinState::joining: return "looks for its mesh";
        case stack::JoinState::first: return "alone, waits for others";
        case stack::JoinState::alone: return "has no neighbour";
        case stack::JoinState::joined: break;
    }
    const std::size_t neighbors = host.stack().neighbors(host.now()).size();
    return std::to_string(neighbors) + (neighbors == 1 ? " neighbour" : " neighbours");
}

json::array seeds_array(const Host& host) {
    json::array seeds;
    for (const stack::SeedRow& seed : host.stack().seeds(host.now())) {
        seeds.emplace_back(
            json::object{{"id", seed.id.hex()},
                         {"state", stack::name(seed.state)},
                         {"addrs", base::array_of(seed.addrs, &base::SocketAddr::text)},
                         {"missed_ms", seed.missed_since ? json::value(base::json_ms(host.now() - *seed.missed_since))
                                                         : json::value()}});
    }
    return seeds;
}

}  // namespace

std::string_view health_state(const Host& host) {
    const auto worst = host.health().worst();
    if (host.join_state() == stack::JoinState::joining && worst != telemetry::Severity::critical) return "joining";
    return worst ? telemetry::name(*worst) : "healthy";
}

std::string health_line(const Host& host) {
    const std::vector<HealthIssue> issues = host.health().issues();
    std::string text(health_state(host));
    text += ", " + situation_text(host);
    if (issues.empty()) return text;
    const auto worst = std::find_if(issues.begin(), issues.end(), [&](const HealthIssue& issue) {
        return issue.code.severity == host.health().worst();
    });
    text += ": " + worst->text;
    return issues.size() == 1 ? text : text + " (and " + std::to_string(issues.size() - 1) + " more)";
}

json::object health_object(const Host& host) {
    json::array issues;
    for (const HealthIssue& issue : host.health().issues()) {
        json::object row;
        put_issue(row, issue);
        row["age_ms"] = base::json_ms(host.now() - issue.since);
        issues.emplace_back(std::move(row));
    }
    return {{"state", health_state(host)},
            {"text", situation_text(host)},
            {"issues", std::move(issues)},
            {"refused", host.health().refused()},
            {"seeds", seeds_array(host)}};
}

json::object health_result(const Host& host) {
    json::object answer;
    answer["name"] = host.stack().node().own_name();
    answer["id"] = host.stack().id().hex();
    for (auto& member : health_object(host))
        answer[member.key()] = std::move(member.value());
    return answer;
}

std::optional<std::string> encode_health_news(const HealthNews& news, base::WallTime now) {
    if (news.kind == HealthNews::Kind::lasts) return std::nullopt;
    json::object out;
    out["unix_ms"] = now.unix_ms;
    out["event"] = news.kind == HealthNews::Kind::began ? "issue_began" : "issue_ended";
    put_issue(out, news.issue);
    out["lasted_ms"] = base::json_ms(news.lasted);
    return json::serialize(out);
}

void log_health(io::Log& log, const HealthNews& news) {
    const bool critical = news.issue.code.severity == telemetry::Severity::critical;
    const io::LogLevel level = critical ? io::LogLevel::error : io::LogLevel::warn;
    const std::string code(news.issue.code.name);
    const std::string lasted = stack::lasted_text(news.lasted);
    switch (news.kind) {
        case HealthNews::Kind::began:
            log.write(level, "node.health", "%s: %s", code.c_str(), news.issue.text.c_str());
            break;
        case HealthNews::Kind::lasts:
            log.write(level, "node.health", "%s, for %s now: %s", code.c_str(), lasted.c_str(),
                      news.issue.text.c_str());
            break;
        case HealthNews::Kind::ended:
            log.write(level, "node.health", "%s is over after %s; it was: %s", code.c_str(), lasted.c_str(),
                      news.issue.text.c_str());
            break;
    }
}

}  // namespace grapevine::host
