// Applies the events that nodes report to the timeline, and to the reporting node's directory.

#include <algorithm>

#include "tools/console/world/world.hpp"

namespace grapevine::console {
namespace {

using Kind = MeshEvent::Kind;

constexpr std::size_t kShortId = 10;

const char* word_of(Kind kind) {
    switch (kind) {
        case Kind::joined: return "joined";
        case Kind::left: return "left";
        case Kind::died: return "died";
        case Kind::stale: return "stale";
        case Kind::expelled: return "expelled";
        case Kind::unlisted: return "unlisted";
        case Kind::suspected: return "suspected";
        case Kind::refuted: return "refuted";
        case Kind::neighbor_up: return "link_up";
        case Kind::neighbor_down: return "link_down";
        case Kind::mesh_appeared: return "mesh_appeared";
        case Kind::mesh_gone: return "mesh_gone";
        case Kind::invariant_broken: return "invariant_broken";
        case Kind::invariant_kept: return "invariant_kept";
    }
    return "";
}

bool goes(Kind kind) {
    return kind == Kind::left || kind == Kind::died || kind == Kind::stale || kind == Kind::expelled ||
           kind == Kind::unlisted;
}

const char* end_of(Kind kind) {
    switch (kind) {
        case Kind::died: return " died";
        case Kind::left: return " left";
        case Kind::stale: return " was not heard of for too long";
        case Kind::unlisted: return " is not listed by its gateway any more";
        default: return " is not admitted any more";
    }
}

std::string shown(const std::string& name, const base::EndpointId& id) {
    return name.empty() ? id.short_hex(kShortId) : name;
}

}  // namespace

void World::on_event(base::EndpointId viewer, const MeshEvent& event, const Moment& at) {
    if (is_about_reporter(event.kind)) return on_own_event(viewer, event, at);
    const auto it = views_.find(viewer);
    if (it == views_.end()) return;
    tell(event, viewer, it->second.mesh, at);
    // Ignore a node's report that it is itself suspected, because it never reports the end of that suspicion.
    if (event.kind != Kind::suspected || event.id != viewer) apply(event, it->second, at);
    settle_links(at);
}

void World::on_own_event(const Id& node, const MeshEvent& event, const Moment& at) {
    const auto report = reports_.find(node);
    const NodeRow* row = nodes_.find(node);
    if (report == reports_.end() || row == nullptr) return;
    if (event.kind == Kind::invariant_broken || event.kind == Kind::invariant_kept)
        return tell_invariant(event, node, row->digest.mesh, at);
    tell(event, node, row->digest.mesh, at);
    if (event.kind == Kind::neighbor_down && report->second.neighbors &&
        report->second.neighbors->erase(event.id) > 0) {
        refresh(node, at);
        relink(node, at);
    }
    settle_links(at);
}

void World::apply(const MeshEvent& event, View& view, const Moment& at) {
    if (!view.known) return;
    if (goes(event.kind)) {
        if (view.members.erase(event.id) == 0) return;
        Info& info = infos_[event.id];
        info.removal = event.kind == Kind::died   ? Removal::died
                       : event.kind == Kind::left ? Removal::left
                                                  : Removal::other;
        if (event.kind == Kind::died) info.declared_dead_by = event.who;
        info.missed = at.now;
        split_dirty_.emplace(view.mesh, at.now);
    } else if (event.kind == Kind::joined) {
        if (view.members.size() >= kNodesMax || !view.members.emplace(event.id, std::vector<Id>{}).second) return;
        infos_[event.id].removal = Removal::none;
        split_dirty_.emplace(view.mesh, at.now);
    } else if (event.kind == Kind::suspected || event.kind == Kind::refuted) {
        const auto member = view.members.find(event.id);
        if (member == view.members.end()) return;
        auto& accusers = member->second;
        if (event.kind == Kind::refuted)
            accusers.clear();
        else if (!event.who.empty() && std::find(accusers.begin(), accusers.end(), event.who[0]) == accusers.end())
            accusers.push_back(event.who[0]);
    } else {
        return;
    }
    refresh(event.id, at);
}

void World::tell_arrival(const DirectoryRow& row, const Id& viewer, const Moment& at) {
    Info& info = infos_[row.id];
    const Digest& digest = row.digest;
    const bool is_new = digest.started_unix_ms > info.life;
    const bool is_back = !is_new && info.missed && digest.heard > *info.missed;
    const bool came_again = is_new && info.life != 0;
    if (!is_new && !is_back) return;
    info.life = digest.started_unix_ms;
    info.missed.reset();
    // In a newly discovered mesh, report joins only for nodes that started after this console.
    const MeshRow* mesh = meshes_.find(digest.mesh);
    const auto settled = static_cast<std::uint64_t>(kMeshSettled / std::chrono::milliseconds(1));
    const bool was_known = mesh != nullptr && mesh->known && mesh->since_unix_ms + settled < at.wall.unix_ms;
    if (is_new && !was_known && digest.started_unix_ms < began_.unix_ms) return;
    TimelineEvent out;
    out.kind = "joined";
    out.node = row.id.hex();
    out.mesh = digest.mesh;
    out.text = shown(digest.name, row.id) + (is_back      ? " is back: it was unreachable, but kept running"
                                             : came_again ? " joined again"
                                                          : " joined");
    if (viewer != row.id) out.who.push_back(viewer.hex());
    const std::string key = "joined" + out.node + std::to_string(is_back ? digest.sequence : info.life);
    const std::string contrary = "gone" + out.node;
    timeline_.add_once(key, contrary, std::move(out), at);
}

// Adds one timeline event, however many nodes report it. The key identifies the event and its subject; the contrary key
// identifies the event that it undoes.
void World::tell(const MeshEvent& event, const Id& viewer, const std::string& mesh, const Moment& at) {
    const std::string word = word_of(event.kind);
    const std::string hex = event.id.hex();
    TimelineEvent out;
    out.kind = word;
    out.mesh = mesh;
    for (const Id& id : event.who)
        out.who.push_back(id.hex());
    const auto label = [&](const Id& id) {
        const NodeRow* row = nodes_.find(id);
        return shown(row != nullptr ? row->digest.name : std::string{}, id);
    };
    const std::string subject = event.name.empty() ? label(event.id) : event.name;
    std::string key = word + hex;
    std::string contrary;
    switch (event.kind) {
        case Kind::joined: timeline_.forget("gone" + hex); return;
        case Kind::left:
        case Kind::died:
        case Kind::stale:
        case Kind::expelled:
        case Kind::unlisted:
            key = "gone" + hex;
            out.node = hex;
            out.text = subject + end_of(event.kind);
            for (std::size_t i = 0; i < event.who.size(); ++i)
                out.text += (i == 0 ? ", accused by " : ", ") + label(event.who[i]);
            break;
        case Kind::suspected:
            key += event.who.empty() ? "" : event.who[0].hex();
            contrary = "refuted" + hex;
            out.node = hex;
            out.text = (event.who.empty() ? std::string("somebody") : label(event.who[0])) + " suspects " + subject +
                       ": " + event.detail;
            break;
        case Kind::refuted:
            out.node = hex;
            out.text = subject + " refuted";
            for (const Id& id : event.who)
                timeline_.forget("suspected" + hex + id.hex());
            break;
        case Kind::neighbor_up:
        case Kind::neighbor_down: {
            const std::string pair = std::min(hex, viewer.hex()) + std::max(hex, viewer.hex());
            key = word + pair;
            contrary = (event.kind == Kind::neighbor_up ? "link_down" : "link_up") + pair;
            out.node = viewer.hex();
            out.who = {hex};
            out.text = label(viewer) + (event.kind == Kind::neighbor_up ? " linked with " : " lost its link with ") +
                       label(event.id);
            break;
        }
        default:
            key = word + event.detail + mesh;
            contrary = (event.kind == Kind::mesh_appeared ? "mesh_gone" : "mesh_appeared") + event.detail + mesh;
            out.node = viewer.hex();
            out.text = label(viewer) + (event.kind == Kind::mesh_appeared ? " hears of " : " no longer hears of ") +
                       event.detail;
            break;
    }
    timeline_.add_once(key, contrary, std::move(out), at);
}

// Its alert comes with the node's health issues.
void World::tell_invariant(const MeshEvent& event, const Id& viewer, const std::string& mesh, const Moment& at) {
    const NodeRow* row = nodes_.find(viewer);
    const std::string label = shown(row != nullptr ? row->digest.name : std::string{}, viewer);
    timeline_.add({0, 0, word_of(event.kind), viewer.hex(), mesh, label + ": " + event.detail, {}}, at);
}

}  // namespace grapevine::console
