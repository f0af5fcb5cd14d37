// Derives alerts from the rows. An alert ends when its cause does.

#include <algorithm>

#include "tools/console/world/world.hpp"

namespace grapevine::console {
namespace {

// How the process ended. A requested end is shortened to, e.g., "killed on request".
std::string how_it_ended(const NodeRow& node) {
    return node.end_was_asked ? node.ended.substr(0, node.ended.find(',')) : node.ended;
}

std::string words_of_end(const NodeRow& node) {
    if (node.state == NodeState::away) return label_of(node) + " is away, and is expected to be there";
    const bool dead = node.state == NodeState::dead;
    std::string out = label_of(node) + (dead ? " died" : " has ended");
    if (!node.ended.empty()) out += ": " + how_it_ended(node);
    if (!dead) return node.state == NodeState::unknown ? out : out + "; its mesh has not noticed yet";
    return node.suspected_by.empty() ? out : out + "; accused by " + std::to_string(node.suspected_by.size());
}

std::string words_of_wedge(const NodeRow& node) {
    return node.digest.name + " is frozen (SIGSTOP)" +
           (node.state == NodeState::dead        ? ", and its mesh considers it dead"
            : node.state == NodeState::suspected ? ", and is suspected"
                                                 : "");
}

std::string mebibytes(std::uint32_t kib) {
    const std::uint64_t tenths = (std::uint64_t{kib} * 10 + 512) / 1024;
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " MiB";
}

}  // namespace

void World::set_alert(const std::string& kind, const std::string& subject, Severity severity, const std::string& text,
                      const Moment& at) {
    const std::string id = kind + ":" + subject;
    const AlertRow* known = alerts_.find(id);
    if (known == nullptr && alerts_.size() >= kAlertsMax) {
        ++counters_.alerts_refused;
        return;
    }
    AlertRow row{severity, kind, subject, text, at.wall.unix_ms, 0};
    if (known != nullptr) {
        row.since_unix_ms = known->since_unix_ms;
        row.seen_unix_ms = known->severity == severity ? known->seen_unix_ms : 0;
    }
    if (known == nullptr || *known != row) alerts_.change(id, next()) = std::move(row);
}

void World::clear_alert(const std::string& kind, const std::string& subject) {
    const std::string id = kind + ":" + subject;
    if (alerts_.find(id) != nullptr) alerts_.erase(id, next());
}

// Updates a node's alerts. `row` is null if the node is no longer shown.
void World::judge(const Id& id, const NodeRow* row, const Moment& at) {
    const std::string subject = id.hex();
    const auto say = [&](bool holds, const char* kind, Severity severity, const std::string& text,
                         const std::optional<Moment>& since = std::nullopt) {
        if (holds)
            set_alert(kind, subject, severity, text, since.value_or(at));
        else
            clear_alert(kind, subject);
    };
    const NodeRow none;
    const NodeRow& node = row != nullptr ? *row : none;
    const Load& load = node.digest.load;
    const std::string name = label_of(node);
    const bool down = is_down(node);
    const bool wedged = node.process == ProcessState::wedged;
    const bool runs = !down && !wedged && (node.state == NodeState::member || node.state == NodeState::suspected);
    say(runs && node.state == NodeState::suspected && node.presence != Presence::optional, "node_suspected",
        node.end_was_asked ? Severity::info : Severity::warning,
        name + " is suspected by " + std::to_string(node.suspected_by.size()));
    Moment end = at;
    if (node.state != NodeState::member && node.state != NodeState::suspected)
        end.wall.unix_ms = std::min(node.since_unix_ms, at.wall.unix_ms);  // The console may have learned of it late.
    say(down, "node_dead", node.end_was_asked ? Severity::info : Severity::critical, words_of_end(node), end);
    const auto info = infos_.find(id);
    const bool stuck = node.process == ProcessState::starting && info != infos_.end() &&
                       info->second.process_since + kStartMax <= at.now;
    say(stuck, "process_starting", Severity::warning,
        name + " has not been ready for " + std::to_string(kStartMax / std::chrono::seconds(1)) + " s since its start");
    say(wedged, "process_wedged", Severity::warning, words_of_wedge(node));
    say(runs && load.cpu_budget_millicores > 0 && load.cpu_millicores > load.cpu_budget_millicores, "cpu_budget",
        Severity::warning,
        name + " uses " + std::to_string(load.cpu_millicores) + " millicores of " +
            std::to_string(load.cpu_budget_millicores));
    say(runs && load.memory_budget_kib > 0 && load.memory_kib > load.memory_budget_kib, "memory_budget",
        Severity::warning, name + " uses " + mebibytes(load.memory_kib) + " of " + mebibytes(load.memory_budget_kib));
}

// Clears the issues that are no longer listed.
void World::set_issues(const Id& id, std::span<const IssueFact> issues, Issues& standing, const Moment& at) {
    const NodeRow* row = nodes_.find(id);
    const std::string name = row != nullptr && !row->digest.name.empty() ? label_of(*row) : id.short_hex();
    Issues before = std::exchange(standing, {});
    for (const IssueFact& issue : issues) {
        const std::string subject = id.hex() + (issue.subject.empty() ? "" : " " + issue.subject);
        if (alerts_.size() >= kAlertsMax - kAlertsMax / 4 && !before.contains({issue.code, subject}) &&
            !standing.empty()) {
            ++counters_.alerts_refused;  // The rest of the table is left for other nodes' first alerts.
            continue;
        }
        set_alert(issue.code, subject, issue.severity, name + ": " + issue.text, at);
        standing.emplace(issue.code, subject);
        before.erase({issue.code, subject});
    }
    for (const auto& [kind, subject] : before)
        clear_alert(kind, subject);
}

void World::on_issues(base::EndpointId viewer, std::span<const IssueFact> issues, const Moment& at) {
    if (const auto report = reports_.find(viewer); report != reports_.end())
        set_issues(viewer, issues, report->second.issues, at);
}

void World::on_exported_issues(base::EndpointId node, std::span<const IssueFact> issues, const Moment& at) {
    const NodeRow* row = nodes_.find(node);
    if (row == nullptr || (row->health_known && !exports_.contains(node))) return;  // The node is queried directly.
    if (row->state != NodeState::member && row->state != NodeState::suspected) return;
    Export& exported = exports_[node];
    exported.came = at.now;
    set_issues(node, issues, exported.issues, at);
    refresh(node, at);
}

void World::drop_export(const Id& id, const Moment& at) {
    if (auto exported = exports_.extract(id)) set_issues(id, {}, exported.mapped().issues, at);
}

void World::check_splits(const Moment& at) {
    split_checked_ = at.now;
    for (const auto& [mesh, since] : std::exchange(split_dirty_, {}))
        check_split(mesh, since);
    for (const auto& [mesh, since] : std::map(differ_since_)) {
        const MeshRow* row = meshes_.find(mesh);
        if (row == nullptr || row->split || since + kSplitAfter > at.now) continue;
        MeshRow split = *row;
        split.split = true;
        put_mesh(mesh, split);
        set_alert("mesh_split", mesh, Severity::critical,
                  mesh + ": nodes that it has declared dead have been answering for over " +
                      std::to_string(kSplitAfter / std::chrono::seconds(1)) + " s",
                  at);
    }
}

void World::check_split(const std::string& mesh, base::TimePoint since) {
    const bool differ = std::ranges::any_of(reports_, [&](const auto& report) {
        const NodeRow* row = nodes_.find(report.first);
        return row != nullptr && row->digest.mesh == mesh && row->state == NodeState::suspected &&
               answers_while_dead(report.first, infos_[report.first]);
    });
    if (differ) {
        differ_since_.emplace(mesh, since);
        return;
    }
    differ_since_.erase(mesh);
    clear_alert("mesh_split", mesh);
    if (const MeshRow* row = meshes_.find(mesh); row != nullptr && row->split) {
        MeshRow whole = *row;
        whole.split = false;
        put_mesh(mesh, whole);
    }
}

}  // namespace grapevine::console
