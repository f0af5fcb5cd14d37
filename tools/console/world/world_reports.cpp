// What nodes answer about themselves, and the rosters that say who should be there.

#include "tools/console/world/world.hpp"

namespace grapevine::console {

void World::on_answer(base::EndpointId node, const Profile& profile, const Moment& at) {
    const NodeRow* row = nodes_.find(node);
    if (row == nullptr) return;
    Report& report = reports_[node];
    report.answered = at.now;
    report.profile = profile;
    if (row->state == NodeState::dead) split_dirty_.emplace(row->digest.mesh, at.now);
    refresh(node, at);
    settle_links(at);
}

void World::on_silent(base::EndpointId node, const std::string& why, const Moment& at) {
    if (nodes_.find(node) == nullptr) return;
    infos_[node].why_silent = why;
    drop_report(node, at);
    relink(node, at);
    settle_links(at);
}

void World::drop_report(const Id& id, const Moment& at) {
    if (auto report = reports_.extract(id)) set_issues(id, {}, report.mapped().issues, at);
    const NodeRow* row = nodes_.find(id);
    if (row != nullptr && differ_since_.contains(row->digest.mesh)) split_dirty_.emplace(row->digest.mesh, at.now);
    refresh(id, at);
}

bool World::answers_while_dead(const Id& id, const Info& info) const {
    const auto report = reports_.find(id);
    return report != reports_.end() && info.removal == Removal::died && info.missed &&
           report->second.answered > *info.missed;
}

void World::on_roster(const std::string& mesh, std::span<const RosterRow> rows, const Moment& at) {
    std::set<Id> dropped;
    nodes_.each([&](const Id& id, const NodeRow& row) {
        if (row.digest.mesh == mesh && infos_[id].rostered) dropped.insert(id);
    });
    for (const RosterRow& member : rows) {
        if (member.is_away && nodes_.find(member.id) == nullptr) show_away(mesh, member, at);
        const NodeRow* row = nodes_.find(member.id);
        if (row == nullptr || row->digest.mesh != mesh) continue;
        dropped.erase(member.id);
        infos_[member.id].rostered = member.is_ephemeral ? Presence::optional : Presence::expected;
        if (member.is_away && row->digest.host != member.host) {
            NodeRow renamed = *row;
            renamed.digest.host = member.host;
            put(member.id, std::move(renamed), at);
        }
        refresh(member.id, at);
    }
    // Those that are not listed any more were removed, so their absence is no alert.
    for (const Id& id : dropped) {
        infos_[id].rostered.reset();
        const NodeState state = nodes_.find(id)->state;
        state == NodeState::member || state == NodeState::suspected ? refresh(id, at) : drop_node(id, at);
    }
    settle_links(at);
}

void World::show_away(const std::string& mesh, const RosterRow& member, const Moment& at) {
    if (nodes_.size() >= kNodesMax) return refuse_node(at);
    constexpr std::uint64_t kAgoMsMax = 3650ULL * 86'400'000;
    const std::uint64_t ago_ms =
        std::min(at.wall.unix_ms - std::min(member.last_seen_unix_ms, at.wall.unix_ms), kAgoMsMax);
    NodeRow row;
    std::tie(row.digest.name, row.digest.mesh, row.digest.type, row.digest.host) =
        std::tie(member.name, mesh, member.type, member.host);
    row.digest.heard = at.now - std::chrono::milliseconds(ago_ms);
    row.state = NodeState::away;
    row.since_unix_ms = at.wall.unix_ms - ago_ms;
    put(member.id, std::move(row), at);
}

}  // namespace grapevine::console
