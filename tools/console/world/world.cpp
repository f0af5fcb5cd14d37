#include "tools/console/world/world.hpp"
#include "base/parsing.hpp"

#include <algorithm>

namespace grapevine::console {
namespace {

bool is_drawn_state(NodeState state) {
    return state == NodeState::member || state == NodeState::suspected;
}

// A node whose process has ended is not counted, even if its mesh still lists it.
std::size_t count_health_unknown(const NodeRow* row) {
    return row != nullptr && is_drawn_state(row->state) && !row->health_known && row->process != ProcessState::ended
               ? 1
               : 0;
}

}  // namespace

World::World(Version first, const Moment& at, std::string_view roaming)
    : version_(first), first_(first), began_(at.wall), past_(at.wall) {
    while (!roaming.empty())
        roaming_.emplace(base::take_until(roaming, ','));
    tidied_ = at.now;
    split_checked_ = at.now;
}

bool World::reaches(Version version) const {
    return version >= first_ && version <= version_ && nodes_.reaches(version) && links_.reaches(version) &&
           meshes_.reaches(version) && sources_.reaches(version) && alerts_.reaches(version);
}

void World::on_source(const std::string& name, SourceState state, const std::string& text, const Moment& at) {
    const MeshRow* mesh = name.starts_with("mesh ") ? meshes_.find(name.substr(5)) : nullptr;
    if (state == SourceState::down && mesh != nullptr && mesh->over)
        return on_source_gone(name, at);  // All its nodes have left, so silence is expected.
    const SourceRow* row = sources_.find(name);
    if (row != nullptr && row->state == state && row->text == text) return;
    const bool same = row != nullptr && row->state == state;
    const std::uint64_t since = same ? row->since_unix_ms : at.wall.unix_ms;
    sources_.change(name, next()) = {state, since, text};
    if (state == SourceState::down)
        set_alert("source_down", name, Severity::unknown, name + ": " + text, at);
    else
        clear_alert("source_down", name);
}

void World::on_own_certificate(Severity severity, const std::string& problem, const Moment& at) {
    if (problem.empty())
        clear_alert("certificate_expiring", "console");
    else
        set_alert("certificate_expiring", "console", severity, "console: " + problem, at);
}

void World::on_source_gone(const std::string& name, const Moment&) {
    sources_.erase(name, next());
    clear_alert("source_down", name);
}

bool World::add_view(const Id& viewer, const std::string& mesh) {
    if (!views_.contains(viewer) && views_.size() >= kViewersMax) {
        ++counters_.viewers_refused;
        return false;
    }
    views_[viewer].mesh = mesh;
    return true;
}

void World::on_watch(base::EndpointId gateway, const std::string& mesh, const Moment& at) {
    if (!add_view(gateway, mesh)) return;
    refresh(gateway, at);
    settle_links(at);
    refresh_mesh(mesh, at);
}

void World::on_viewer(base::EndpointId viewer, const std::string& mesh, const Moment& at) {
    if (!add_view(viewer, mesh)) return;
    reports_[viewer].answered = at.now;
    Info& info = infos_[viewer];
    const ProcessState process = info.process;
    if (process == ProcessState::none || process == ProcessState::starting || process == ProcessState::ended) {
        info.ended.clear();  // It may have been restarted without the supervisor.
        info.end_was_asked = false;
        set_process(viewer, ProcessState::ready, at);
    }
    refresh(viewer, at);
    relink(viewer, at);
    settle_links(at);
    refresh_mesh(mesh, at);
}

void World::on_viewer_lost(base::EndpointId viewer, Loss loss, const Moment& at) {
    if (loss != Loss::silent && infos_.contains(viewer)) {
        set_process(viewer, ProcessState::ended, at);
        infos_[viewer].removal = loss == Loss::left ? Removal::left : infos_[viewer].removal;
        refresh(viewer, at);
    }
    // A gateway through which a mesh is no longer watched may still answer.
    if (const auto info = infos_.find(viewer); info != infos_.end() && info->second.process != ProcessState::none)
        drop_report(viewer, at);
    const auto it = views_.find(viewer);
    if (it == views_.end()) {
        relink(viewer, at);
        settle_links(at);
        refresh_unknown_mesh(viewer, at);
        return;
    }
    View view = std::move(it->second);
    views_.erase(it);
    for (const auto& [id, accusers] : view.members)
        refresh(id, at);
    refresh(viewer, at);
    relink(viewer, at);
    settle_links(at);
    refresh_mesh(view.mesh, at);
    split_dirty_.emplace(view.mesh, at.now);
}

void World::on_directory(base::EndpointId viewer, std::span<const DirectoryRow> rows, const Moment& at) {
    const auto it = views_.find(viewer);
    if (it == views_.end()) return;
    View& view = it->second;
    std::map<Id, std::vector<Id>> before = std::exchange(view.members, {});
    const bool first = !std::exchange(view.known, true);
    for (const DirectoryRow& row : rows)
        if (row.digest.mesh == view.mesh && view.members.size() < kNodesMax)
            view.members.emplace(row.id, row.suspected_by);
    if (differ_since_.contains(view.mesh)) split_dirty_.emplace(view.mesh, at.now);
    for (const DirectoryRow& row : rows) {
        if (!view.members.contains(row.id)) {
            if (row.digest.mesh == view.mesh) refuse_node(at);
            continue;
        }
        if (!before.contains(row.id)) infos_[row.id].removal = Removal::none;
        learn(row, viewer, at);
        before.erase(row.id);
    }
    for (const auto& [id, accusers] : before)
        refresh(id, at);
    settle_links(at);
    if (first) refresh_mesh(view.mesh, at);
}

void World::on_row(base::EndpointId viewer, const DirectoryRow& row, const Moment& at) {
    const auto it = views_.find(viewer);
    if (it == views_.end() || !it->second.known || row.digest.mesh != it->second.mesh) return;
    auto& members = it->second.members;
    const auto [member, added] = members.insert_or_assign(row.id, row.suspected_by);
    if (added && members.size() > kNodesMax) {
        members.erase(member);
        refuse_node(at);
        return;
    }
    if (added) {
        infos_[row.id].removal = Removal::none;
        split_dirty_.emplace(it->second.mesh, at.now);
    }
    learn(row, viewer, at);
    settle_links(at);
}

// The row with the higher sequence number wins.
void World::learn(const DirectoryRow& row, const Id& viewer, const Moment& at) {
    const NodeRow* known = nodes_.find(row.id);
    if (known == nullptr && nodes_.size() >= kNodesMax) {
        refuse_node(at);
        infos_.erase(row.id);
        return;
    }
    const bool newer = known == nullptr || known->digest.sequence < row.digest.sequence ||
                       known->digest.started_unix_ms < row.digest.started_unix_ms;
    if (newer) {
        NodeRow fresh = known != nullptr ? *known : NodeRow{};
        fresh.digest = row.digest;
        fresh.digest.source = viewer;
        if (fresh.digest.neighbors.size() > kNeighborsMax) fresh.digest.neighbors.resize(kNeighborsMax);
        if (known == nullptr || !keep_answer(row.id, known->digest, fresh.digest, at))
            remember_load(row.id, row.digest, at);
        put(row.id, std::move(fresh), at);
    } else if (known->digest.host !=
               row.digest.host) {  // It comes from the ticket, which may be newer than the digest.
        NodeRow renamed = *known;
        renamed.digest.host = row.digest.host;
        put(row.id, std::move(renamed), at);
    }
    refresh(row.id, at);
    if (newer) {
        relink(row.id, at);
        tell_arrival(row, viewer, at);
    } else if (infos_[row.id].missed) {
        tell_arrival(row, viewer, at);  // After a partition it may return with an unchanged digest.
    }
}

bool World::mesh_known(const std::string& mesh) const {
    return std::any_of(views_.begin(), views_.end(),
                       [&](const auto& entry) { return entry.second.known && entry.second.mesh == mesh; });
}

NodeState World::state_of(const Id& id, const std::string& mesh, const Info& info, std::vector<Id>& accusers) const {
    bool held = false;
    for (const auto& [viewer, view] : views_) {
        if (!view.known || view.mesh != mesh) continue;
        if (const auto it = view.members.find(id); it != view.members.end()) {
            held = true;
            accusers.insert(accusers.end(), it->second.begin(), it->second.end());
        }
    }
    std::sort(accusers.begin(), accusers.end());
    accusers.erase(std::unique(accusers.begin(), accusers.end()), accusers.end());
    if (held) return accusers.empty() ? NodeState::member : NodeState::suspected;
    if (answers_while_dead(id, info)) {
        accusers = info.declared_dead_by;
        return NodeState::suspected;
    }
    switch (info.removal) {
        case Removal::died: return NodeState::dead;
        case Removal::left: return NodeState::away;
        default: return info.rostered && mesh_known(mesh) ? NodeState::away : NodeState::unknown;
    }
}

// Recomputes the derived fields of a node's row.
void World::refresh(const Id& id, const Moment& at) {
    const NodeRow* known = nodes_.find(id);
    if (known == nullptr) return;
    const Info& info = infos_[id];
    NodeRow row = *known;
    row.suspected_by.clear();
    row.state = state_of(id, row.digest.mesh, info, row.suspected_by);
    if (row.state == NodeState::dead) row.suspected_by = info.declared_dead_by;
    row.process = info.process;
    row.supervised = info.supervised;
    row.ended = info.ended;
    row.end_was_asked = info.end_was_asked;
    const auto report = reports_.find(id);
    const bool answers = report != reports_.end();
    if (answers || !is_drawn_state(row.state)) drop_export(id, at);
    row.health_known = answers || exports_.contains(id);
    row.profile = answers ? std::optional(report->second.profile) : std::nullopt;
    row.why_silent = answers || !is_drawn_state(row.state) ? std::string() : info.why_silent;
    row.presence = roaming_.contains(row.digest.type) ? Presence::optional : info.rostered.value_or(Presence::unstated);
    row.here = info.process != ProcessState::none && info.process != ProcessState::ended;
    row.peers = answers && report->second.neighbors ? report->second.neighbors->size() : row.digest.neighbors.size();
    if (row.state != known->state) {
        row.since_unix_ms = at.wall.unix_ms;
        infos_[id].since = at.now;
    }
    const bool redraw = is_drawn_state(row.state) != is_drawn_state(known->state);
    put(id, std::move(row), at);
    if (redraw) redrawn_.insert(id);
}

void World::put(const Id& id, NodeRow row, const Moment& at) {
    const NodeRow* known = nodes_.find(id);
    if (known != nullptr && *known == row) return;
    if (known == nullptr) {
        row.since_unix_ms = row.since_unix_ms != 0 ? row.since_unix_ms : at.wall.unix_ms;
        infos_[id].since = at.now;
        past_.replaced(id, std::nullopt, at.wall);
    } else if (NodeBrief before = brief_of(*known); before != brief_of(row)) {
        past_.replaced(id, std::move(before), at.wall);
    }
    ++counters_.changes;
    health_unknown_ = health_unknown_ - count_health_unknown(known) + count_health_unknown(&row);
    count_mesh(known, &row, at);
    judge(id, &row, at);
    nodes_.change(id, next()) = std::move(row);
}

void World::refuse_node(const Moment& at) {
    ++counters_.nodes_refused;
    set_alert(
        "too_many_nodes", "console", Severity::unknown,
        "the fabric has more than " + std::to_string(kNodesMax) + " nodes, which is the most that this console shows",
        at);
}

void World::drop_node(const Id& id, const Moment& at) {
    const NodeRow* row = nodes_.find(id);
    past_.replaced(id, brief_of(*row), at.wall);
    if (auto report = reports_.extract(id)) set_issues(id, {}, report.mapped().issues, at);
    count_mesh(row, nullptr, at);
    judge(id, nullptr, at);
    const std::vector<Id> said = set_said(id, {});
    nodes_.erase(id, next());
    infos_.erase(id);
    for (const Id& other : said)
        update_link(id, other, at);
    redrawn_.insert(id);
}

void World::count_mesh(const NodeRow* before, const NodeRow* after, const Moment& at) {
    for (const NodeRow* row : {before, after}) {
        if (row == nullptr || (before != nullptr && after != nullptr && before->state == after->state &&
                               before->digest.mesh == after->digest.mesh)) {
            continue;
        }
        const MeshRow* known = meshes_.find(row->digest.mesh);
        MeshRow mesh = known != nullptr ? *known : MeshRow{};
        mesh.since_unix_ms = known != nullptr ? mesh.since_unix_ms : at.wall.unix_ms;
        std::size_t& count = row->state == NodeState::suspected ? mesh.suspected : mesh.members;
        if (row->state == NodeState::member || row->state == NodeState::suspected)
            count = row == before ? count - 1 : count + 1;
        put_mesh(row->digest.mesh, mesh);
    }
}

void World::put_mesh(const std::string& mesh, const MeshRow& row) {
    const MeshRow* known = meshes_.find(mesh);
    if (known == nullptr || *known != row) meshes_.change(mesh, next()) = row;
}

// Whether each of its nodes has left, or was ended on request.
bool World::is_over(const std::string& mesh) const {
    bool any = false;
    bool all = true;
    nodes_.each([&](const Id&, const NodeRow& node) {
        if (node.digest.mesh == mesh) {
            any = true;
            all = all && (node.state == NodeState::away || node.end_was_asked);
        }
    });
    const MeshRow* row = meshes_.find(mesh);
    return any ? all : row != nullptr && row->over;  // If all node rows have expired, keep the last answer.
}

// Recomputes a mesh's row after its viewers change.
void World::refresh_mesh(const std::string& mesh, const Moment& at) {
    const MeshRow* known = meshes_.find(mesh);
    MeshRow row = known != nullptr ? *known : MeshRow{};
    row.viewers = static_cast<std::size_t>(std::count_if(views_.begin(), views_.end(), [&](const auto& entry) {
        return entry.second.known && entry.second.mesh == mesh;
    }));
    const bool over = row.viewers == 0 && is_over(mesh);
    const bool changed = known == nullptr || row.known != (row.viewers > 0) || row.over != over;
    row.known = row.viewers > 0;
    row.over = over;
    row.since_unix_ms = changed ? at.wall.unix_ms : row.since_unix_ms;
    const bool was_known = known != nullptr;
    put_mesh(mesh, row);
    if (row.over) on_source_gone("mesh " + mesh, at);
    if (!row.known && !row.over && was_known) {
        set_alert("mesh_unknown", mesh, Severity::unknown, "nothing is known of " + mesh + ": no gateway of it answers",
                  at);
    } else {
        clear_alert("mesh_unknown", mesh);
    }
}

bool World::on_alert_seen(const std::string& alert, const Moment& at) {
    const AlertRow* known = alerts_.find(alert);
    if (known != nullptr && known->seen_unix_ms == 0) {
        AlertRow row = *known;
        row.seen_unix_ms = at.wall.unix_ms;
        alerts_.change(alert, next()) = std::move(row);
    }
    return known != nullptr;
}

void World::on_note(TimelineEvent event, const Moment& at) {
    timeline_.add(std::move(event), at);
}

void World::on_message(MessageSample sample, const Moment& at) {
    ++counters_.messages;
    count_flow(sample, at);
    if (!sampling_.take(kSampleRate, at.now)) {
        ++counters_.samples_left_out;
        return;
    }
    sample.seq = ++last_sample_;
    samples_.push_back(std::move(sample));
    if (samples_.size() > kSamplesMax) samples_.pop_front();
}

std::vector<MessageSample> World::samples_after(std::uint64_t seq) const {
    const auto first =
        std::partition_point(samples_.begin(), samples_.end(), [&](const auto& sample) { return sample.seq <= seq; });
    return {first, samples_.end()};
}

std::optional<PastWorld> World::at(std::uint64_t unix_ms) const {
    if (unix_ms < past_.since_unix_ms()) return std::nullopt;
    PastWorld out;
    nodes_.each([&](const Id& id, const NodeRow& row) { out.nodes.emplace(id, brief_of(row)); });
    links_.each([&](const LinkId& id, const LinkRow& row) { out.links.emplace(id, row); });
    past_.undo(unix_ms, out);
    return out;
}

void World::tidy(const Moment& at) {
    tidied_ = at.now;
    std::vector<Id> old;
    std::vector<Id> unshown;  // Nodes known only as processes.
    for (const auto& [id, info] : infos_) {
        const NodeRow* row = nodes_.find(id);
        if (row == nullptr && !views_.contains(id) && !unseen_.contains(id)) unshown.push_back(id);
        if (row != nullptr && row->process == ProcessState::starting) judge(id, row, at);
        if (const auto exported = exports_.find(id);
            exported != exports_.end() && exported->second.came + kExportFresh <= at.now) {
            drop_export(id, at);
            refresh(id, at);
        }
        const bool missing = row != nullptr && is_down(*row) && row->supervised && !row->end_was_asked;
        if (row == nullptr || row->state == NodeState::member || row->state == NodeState::suspected || missing)
            continue;
        const base::Duration shown = row->state == NodeState::unknown ? kUnknownShown : kGoneShown;
        if (!row->here && !info.rostered && info.since + shown <= at.now) old.push_back(id);
    }
    std::set<std::string> meshes;
    for (const Id& id : old) {
        meshes.insert(nodes_.find(id)->digest.mesh);
        drop_node(id, at);
    }
    for (const std::string& mesh : meshes)
        if (const MeshRow* row = meshes_.find(mesh); row != nullptr && !row->known) refresh_mesh(mesh, at);
    if (nodes_.size() < kNodesMax) clear_alert("too_many_nodes", "console");
    for (const Id& id : unshown)
        infos_.erase(id);
    settle_links(at);
}

void World::on_deadline(const Moment& at) {
    if (!split_dirty_.empty() || !differ_since_.empty()) check_splits(at);
    if (flows_step_ && *flows_step_ + kFlowStep <= at.now) step_flows(at);
    if (!unseen_.empty()) show_unseen(at);
    if (tidied_ + kTidyEvery <= at.now) tidy(at);
}

std::optional<base::TimePoint> World::next_deadline() const {
    std::optional<base::TimePoint> next;
    if (nodes_.size() > 0) next = tidied_ + kTidyEvery;
    if (!split_dirty_.empty()) next = base::earliest(next, split_checked_ + kSplitEvery);
    for (const auto& [mesh, since] : differ_since_) {
        const MeshRow* row = meshes_.find(mesh);
        if (row == nullptr || !row->split)
            next = base::earliest(next, std::max(since + kSplitAfter, split_checked_ + kSplitEvery));
    }
    for (const auto& [id, unseen] : unseen_)
        next = base::earliest(next, unseen.first + kMeshSettled);
    if (flows_step_) next = base::earliest(next, *flows_step_ + kFlowStep);
    return next;
}

}  // namespace grapevine::console
