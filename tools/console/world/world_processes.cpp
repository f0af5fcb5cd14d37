// Applies the supervisor's reports about its processes.

#include <algorithm>

#include "tools/console/world/world.hpp"

namespace grapevine::console {

void World::set_process(const Id& id, ProcessState state, const Moment& at) {
    Info& info = infos_[id];
    const NodeRow* row = nodes_.find(id);
    if (state == ProcessState::ended && row != nullptr) info.ended_with = row->digest.sequence;
    info.process_since = info.process == state ? info.process_since : at.now;
    info.process = state;
}

void World::on_process(const ProcessFact& process, const Moment& at) {
    if (!process.event.empty()) {
        const std::string& about = process.id.empty() ? process.name : process.id;
        timeline_.add({0,
                       0,
                       process.event,
                       about,
                       process.mesh,
                       process.name + ": " + (process.text.empty() ? process.event : process.text),
                       {}},
                      at);
    }
    const auto id = Id::parse(process.id);
    if (!id) return;
    const bool is_ending = process.state == ProcessState::stopping || process.state == ProcessState::ended;
    Info& info = infos_[*id];
    info.supervised = true;
    info.ended = process.state == ProcessState::ended ? process.text : std::string();
    info.end_was_asked = is_ending && process.asked;
    if (process.state == ProcessState::starting && info.removal == Removal::left)
        info.removal = Removal::none;  // Forget that it left, because this start may fail.
    set_process(*id, process.state, at);
    show_unheard(*id, process, at);
    unseen_.erase(*id);
    if (process.state == ProcessState::ready && nodes_.find(*id) == nullptr && unseen_.size() < kNodesMax)
        unseen_.emplace(*id, std::pair(at.now, process));
    if (nodes_.find(*id) != nullptr) {
        refresh(*id, at);
        relink(*id, at);
        settle_links(at);
        refresh_unknown_mesh(*id, at);
    } else if (infos_.size() > kNodesMax) {
        infos_.erase(*id);
    }
}

// Adds a row for a node that only the supervisor knows, because it died or froze before any viewer reported it.
void World::show_unheard(const Id& id, const ProcessFact& process, const Moment& at) {
    NodeRow row;
    row.process = process.state;
    row.ended = process.text;
    row.end_was_asked = process.asked;
    const base::Duration ago = std::chrono::milliseconds(process.ended_ago_ms);
    if (nodes_.find(id) != nullptr || nodes_.size() >= kNodesMax ||
        (process.state != ProcessState::wedged && !is_down(row)) || (process.asked && ago >= kGoneShown)) {
        return;
    }
    row.digest.name = process.name;
    row.digest.mesh = process.mesh;
    row.digest.type = process.type;
    row.digest.heard = at.now - ago;
    row.since_unix_ms = at.wall.unix_ms - std::min(process.ended_ago_ms, at.wall.unix_ms);
    put(id, std::move(row), at);
}

// Adds rows for running nodes that no directory has shown in time, as in a mesh without a gateway.
void World::show_unseen(const Moment& at) {
    std::erase_if(unseen_, [&](const auto& one) {
        const auto& [since, process] = one.second;
        if (at.now < since + kMeshSettled) return false;
        if (nodes_.find(one.first) != nullptr || nodes_.size() >= kNodesMax) return true;
        NodeRow row;
        std::tie(row.digest.name, row.digest.mesh, row.digest.type) =
            std::tie(process.name, process.mesh, process.type);
        row.digest.heard = since;
        put(one.first, std::move(row), at);
        refresh(one.first, at);
        refresh_mesh(process.mesh, at);
        return true;
    });
}

void World::refresh_unknown_mesh(const Id& of, const Moment& at) {
    const NodeRow* row = nodes_.find(of);
    const std::string mesh = row != nullptr ? row->digest.mesh : std::string();
    if (const MeshRow* known = meshes_.find(mesh); known != nullptr && !known->known) refresh_mesh(mesh, at);
}

}  // namespace grapevine::console
