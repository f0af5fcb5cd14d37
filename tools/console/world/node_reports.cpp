#include "tools/console/world/node_reports.hpp"

#include <algorithm>
#include <utility>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/utf8.hpp"
#include "services/common/operation.hpp"
#include "tools/console/world/node_replies.hpp"

namespace grapevine::console {
namespace {

constexpr base::Duration kReviewAfter = std::chrono::milliseconds(20);

bool is_present(const NodeRow& row) {
    return row.state == NodeState::member || row.state == NodeState::suspected;
}

}  // namespace

NodeReports::NodeReports(io::Runtime& runtime, World& world, Routes routes, std::function<void()> changed,
                         Telemetry telemetry)
    : runtime_(runtime),
      world_(world),
      routes_(std::move(routes)),
      changed_(std::move(changed)),
      telemetry_(std::move(telemetry)) {}

// Deferred, because a follower must not be destroyed by its own handler.
void NodeReports::review() {
    if (!review_.is_pending()) review_.after(runtime_, kReviewAfter, {}, [this] { follow_present(); });
}

// A node that was declared dead is kept until it fails to answer, because it may only be cut off from its mesh.
void NodeReports::follow_present() {
    for (auto next = nodes_.begin(); next != nodes_.end();) {
        auto& [id, node] = *next++;
        const NodeRow* row = world_.nodes().find(id);
        const bool is_dead = row != nullptr && row->state == NodeState::dead && node.follower->is_open();
        if (!std::exchange(node.is_dead, is_dead) && is_dead) node.follower->ask(Query::status);
        if (row == nullptr || row->digest.started_unix_ms != node.started_unix_ms || !(is_present(*row) || is_dead))
            drop(Id(id));
    }
    world_.nodes().each([&](const Id& id, const NodeRow& row) {
        if (opening_ < kOpeningMax && nodes_.size() < kNodesMax && is_present(row) && !nodes_.contains(id))
            follow(id, row);
    });
    changed_();
}

void NodeReports::follow(const Id& id, const NodeRow& row) {
    auto route = routes_(id);
    if (!route) return;
    route->line_max = kLineMax;
    Followed& node = nodes_[id];
    node.started_unix_ms = row.digest.started_unix_ms;
    ++opening_;
    host::NodeFollower::Handlers handlers{
        [this, id] {
            poll(id, Query::status);
            if (telemetry_) poll(id, Query::metrics);
        },
        [this, id](const boost::json::object& event) { on_event(id, event); },
        [this, id](Query question, std::string_view line) {
            if (question == Query::status) return on_status(id, line);
            if (const auto answer = services::decode_control_answer("node", line))
                take_telemetry(id, "metrics", *answer);
        },
        [this, id](const base::Error& error) { on_lost(id, error); },
        [this, &node] {
            return boost::json::serialize(boost::json::object{
                {"op", "watch"}, {"own", true}, {"telemetry", telemetry_ != nullptr}, {"after", node.sequence}});
        }};
    node.follower = std::make_unique<host::NodeFollower>(runtime_, *route, std::move(handlers), kRetryMax);
}

void NodeReports::drop(const Id& id) {
    if (nodes_.at(id).is_opening) --opening_;
    nodes_.erase(id);
    world_.on_silent(id, "", moment());
}

void NodeReports::clear() {
    while (!nodes_.empty())
        drop(Id(nodes_.begin()->first));
}

bool NodeReports::is_refused() const {
    return std::ranges::any_of(
        nodes_, [](const auto& one) { return one.second.has_refused && !one.second.follower->is_open(); });
}

void NodeReports::end_opening(Followed& node) {
    if (!std::exchange(node.is_opening, false)) return;
    --opening_;
    review();
}

void NodeReports::attend() {
    const bool before = is_attended();
    attended_until_ = runtime_.now() + kAttendedFor;
    if (before) return;
    // The requests are spread out, because the nodes may be many.
    base::Duration delay{};
    for (auto& [id, node] : nodes_) {
        if (!node.follower->is_open()) continue;
        node.status_due.after(runtime_, delay, {}, [this, of = id] { poll(of, Query::status); });
        if (telemetry_) node.metrics_due.after(runtime_, delay, {}, [this, of = id] { poll(of, Query::metrics); });
        delay += base::Duration(std::chrono::seconds(1)) / kAsksPerSecond;
    }
}

void NodeReports::poll(const Id& id, Query question) {
    Followed& node = nodes_.at(id);
    if (!node.follower->is_open()) return;
    node.follower->ask(question);
    const bool is_status = question == Query::status;
    const base::Duration usual = !is_attended() ? kIdleEvery : is_status ? kStatusEvery : kMetricsEvery;
    const base::Duration every = std::max<base::Duration>(usual, std::chrono::seconds(nodes_.size() / kAsksPerSecond));
    (is_status ? node.status_due : node.metrics_due).after(runtime_, every, every / 8, [this, id, question] {
        poll(id, question);
    });
}

void NodeReports::on_event(const Id& id, const boost::json::object& object) {
    Followed& node = nodes_.at(id);
    const bool is_batch = base::text_in(object, "event") == "telemetry";
    if (is_batch ? node.bytes.empty(kByteRate, runtime_.now()) : !node.events.take(kEventRate, runtime_.now())) {
        ++counters_.nodes_cut_off;
        return node.follower->give_up(
            {base::ErrorCode::exhausted, node.follower->route().shown_as + ": it sends too much"});
    }
    if (is_batch) {
        const std::uint64_t sequence =
            std::min<std::uint64_t>(base::number_in(object, "sequence"), services::kExactInJsonMax);
        if (node.sequence != 0 && sequence != node.sequence + 1) ++counters_.batches_missed;
        node.sequence = sequence;
        return take_telemetry(id, base::text_in(object, "signal") == "logs" ? "logs" : "traces", object);
    }
    node.follower->ask_later(Query::status, kStatusSoon);
    const auto event = decode_event(object);
    if (!event || !is_about_reporter(event->kind)) return;
    world_.on_event(id, *event, moment());
    changed_();
}

void NodeReports::take_telemetry(const Id& id, std::string_view signal, const boost::json::object& carrier) {
    const std::string text = base::text_in(carrier, "body");
    nodes_.at(id).bytes.charge(kByteRate, static_cast<std::uint32_t>(16 + text.size() / 1024), runtime_.now());
    const auto body = base::base64_decode(text);
    const base::Status taken =
        body && telemetry_ ? telemetry_(id, signal, base::as_text(*body)) : base::invalid("is not base64");
    if (taken) return;
    ++counters_.batches_refused;
    runtime_.log().write(io::LogLevel::warn, "collector.mesh", "telemetry of %s is dropped: %s", id.short_hex().c_str(),
                         taken.error().message.c_str());
}

void NodeReports::on_status(const Id& id, std::string_view line) {
    Followed& node = nodes_.at(id);
    const auto answer = services::decode_control_answer("status", line);
    const auto neighbors = answer ? decode_neighbors(line) : tl::unexpected(answer.error());
    const auto issues = neighbors ? decode_issues(line) : tl::unexpected(neighbors.error());
    if (!issues) return node.follower->give_up(issues.error());
    end_opening(node);
    world_.on_answer(id, decode_profile(line, *neighbors), moment());
    world_.on_neighbors(id, *neighbors, moment());
    if (const auto load = decode_load(line)) world_.on_load(id, *load, moment());
    world_.on_issues(id, *issues, moment());
    changed_();
}

void NodeReports::on_lost(const Id& id, const base::Error& error) {
    Followed& node = nodes_.at(id);
    end_opening(node);
    node.has_refused = error.code == base::ErrorCode::denied;
    const std::string& label = node.follower->route().shown_as;
    const std::string why = error.message.starts_with(label) ? error.message : label + ": " + error.message;
    world_.on_silent(id, std::string(base::cut_utf8(why, kIssueTextMax)), moment());
    review();
    changed_();
}

}  // namespace grapevine::console
