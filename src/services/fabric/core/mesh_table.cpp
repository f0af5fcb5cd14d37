#include "services/fabric/core/mesh_table.hpp"

#include <algorithm>

#include "base/assert.hpp"

namespace grapevine::fabric {

namespace {

bool differs(const wire::Summary& a, const wire::Summary& b) {
    return a.gateways != b.gateways || a.members != b.members || a.authority != b.authority || a.holdings != b.holdings;
}

}  // namespace

bool names(const wire::Summary& summary, const base::EndpointId& gateway) {
    return std::any_of(summary.gateways.begin(), summary.gateways.end(),
                       [&](const auto& named) { return named.id == gateway; });
}

base::Duration MeshTable::staleness() const {
    const double window = static_cast<double>(config_.refresh.count()) * config_.refreshes;
    return base::Duration(static_cast<base::Duration::rep>(window));
}

std::optional<Refusal> MeshTable::screen(const base::EndpointId& signer, std::string_view mesh, wire::Sequence sequence,
                                         base::TimePoint now) const {
    const Originator* known = find(signer);
    if (known != nullptr) {
        if (sequence == known->summary.sequence) return Refusal::duplicate;
        if (sequence < known->summary.sequence) return Refusal::not_newer;
        if (known->bucket.empty(config_.summaries_per_signer, now)) return Refusal::rate_limited;
    } else if (const auto tombstone = tombstones_.find(signer);
               tombstone != tombstones_.end() && tombstone->second.until > now) {
        if (sequence <= tombstone->second.sequence) return Refusal::after_removal;
        if (tombstone->second.bucket.empty(config_.summaries_per_signer, now)) return Refusal::rate_limited;
    }
    const auto found = meshes_.find(mesh);
    if (found == meshes_.end()) {
        if (known == nullptr && new_originators_.empty(config_.new_originators, now)) return Refusal::rate_limited;
        if (meshes_.size() >= config_.meshes_max && !displaceable(mesh, now)) return Refusal::table_full;
        return std::nullopt;
    }
    if (found->second.originators.contains(signer)) return std::nullopt;
    if (new_originators_.empty(config_.new_originators, now)) return Refusal::rate_limited;
    if (found->second.originators.size() >= config_.originators_max && !displaceable_originator(found->second, signer))
        return Refusal::originators_full;
    return std::nullopt;
}

Authorities MeshTable::authorities_of(std::string_view mesh) const {
    Authorities named;
    const auto found = meshes_.find(mesh);
    if (found == meshes_.end()) return named;
    for (const auto& [id, originator] : found->second.originators) {
        const auto& authority = originator.summary.authority;
        if (authority && std::find(named.begin(), named.end(), *authority) == named.end()) named.push_back(*authority);
    }
    return named;
}

bool MeshTable::is_vouched(const base::EndpointId& signer, std::string_view mesh) const {
    const auto found = meshes_.find(mesh);
    if (found == meshes_.end()) return false;
    return std::any_of(found->second.originators.begin(), found->second.originators.end(), [&](const auto& originator) {
        return originator.second.vouched &&
               (originator.first == signer || fabric::names(originator.second.summary, signer));
    });
}

base::ByteView MeshTable::take_reminder(const base::EndpointId& signer, base::TimePoint now) {
    const auto take = [&](auto& known) {
        return known.bucket.take(config_.summaries_per_signer, now) ? base::ByteView(known.envelope) : base::ByteView{};
    };
    if (const auto mesh = mesh_of_.find(signer); mesh != mesh_of_.end())
        return take(meshes_.at(mesh->second).originators.at(signer));
    const auto tombstone = tombstones_.find(signer);
    return tombstone == tombstones_.end() ? base::ByteView{} : take(tombstone->second);
}

Placed MeshTable::put(const wire::SignedSummary& heard, base::TimePoint now) {
    const base::EndpointId& signer = heard.signer;
    const wire::Summary& summary = heard.summary;
    Placed placed;
    make_room(signer, summary.mesh, now, placed);
    const auto [at, fresh] = meshes_.try_emplace(summary.mesh);
    Mesh& mesh = at->second;
    if (fresh) {
        mesh.appeared = now;
        by_age_.emplace(now, summary.mesh);
        placed.kind = Placed::Kind::appeared;
    }
    placed.has_newcomer = std::any_of(summary.gateways.begin(), summary.gateways.end(), [&](const auto& gateway) {
        return std::none_of(mesh.originators.begin(), mesh.originators.end(),
                            [&](const auto& other) { return fabric::names(other.second.summary, gateway.id); });
    });
    mesh.authority = summary.authority;
    const auto known = mesh.originators.find(signer);
    // Sequences start at the wall time in milliseconds and grow far more slowly, so a large gap means a restart.
    placed.has_newcomer |= known != mesh.originators.end() &&
                           summary.sequence.value > known->second.summary.sequence.value + kSummariesMissedMax;
    const bool changed = known == mesh.originators.end() || differs(known->second.summary, summary);
    if (!fresh && changed) placed.kind = Placed::Kind::changed;
    originator(mesh, signer, summary, now).envelope = heard.envelope;
    vouch(mesh);
    supersede(mesh, signer, now);
    return placed;
}

// Evicts a mesh or an originator if needed, and removes any entry of the signer under another mesh.
void MeshTable::make_room(const base::EndpointId& signer, const std::string& mesh, base::TimePoint now,
                          Placed& placed) {
    if (const auto former = mesh_of_.find(signer); former != mesh_of_.end() && former->second != mesh) {
        const std::string moved_from = former->second;
        if (remove_originator(signer, now)) placed.gone.emplace_back(moved_from, GoneCause::moved);
    }
    const auto found = meshes_.find(mesh);
    if (found == meshes_.end()) {
        if (meshes_.size() < config_.meshes_max) return;
        const auto victim = displaceable(mesh, now);
        GRAPEVINE_ASSERT(victim, "a summary is screened before it is put");
        remove_mesh(*victim, now);
        placed.gone.emplace_back(*victim, GoneCause::displaced);
        return;
    }
    if (found->second.originators.contains(signer) || found->second.originators.size() < config_.originators_max)
        return;
    const auto victim = displaceable_originator(found->second, signer);
    GRAPEVINE_ASSERT(victim, "a summary is screened before it is put");
    ++counters_.originators_displaced;
    remove_originator(*victim, now);
}

Originator& MeshTable::originator(Mesh& mesh, const base::EndpointId& signer, const wire::Summary& summary,
                                  base::TimePoint now) {
    const auto [at, fresh] = mesh.originators.try_emplace(signer);
    Originator& originator = at->second;
    if (fresh) {
        originator.first_heard = now;
        mesh_of_.emplace(signer, summary.mesh);
        new_originators_.take(config_.new_originators, now);
        if (const auto tombstone = tombstones_.find(signer); tombstone != tombstones_.end()) {
            originator.bucket = tombstone->second.bucket;
            tombstone_ends_.erase({tombstone->second.until, signer});
            tombstones_.erase(tombstone);
        }
    } else {
        stale_.erase({originator.heard_at + staleness(), signer});
    }
    originator.summary = summary;
    originator.heard_at = now;
    originator.bucket.take(config_.summaries_per_signer, now);
    stale_.emplace(now + staleness(), signer);
    return originator;
}

// Vouched status is never withdrawn. If no vouched originator remains, the oldest one becomes vouched.
void MeshTable::vouch(Mesh& mesh) {
    const auto is_vouched = [](const auto& entry) { return entry.second.vouched; };
    if (std::none_of(mesh.originators.begin(), mesh.originators.end(), is_vouched)) {
        const auto first =
            std::min_element(mesh.originators.begin(), mesh.originators.end(),
                             [](const auto& a, const auto& b) { return a.second.first_heard < b.second.first_heard; });
        first->second.vouched = true;
    }
    const auto is_named = [&](const base::EndpointId& id) {
        return std::any_of(mesh.originators.begin(), mesh.originators.end(), [&](const auto& other) {
            return other.second.vouched && fabric::names(other.second.summary, id);
        });
    };
    for (bool more = true; more;) {
        more = false;
        for (auto& [id, originator] : mesh.originators) {
            if (originator.vouched || !is_named(id)) continue;
            originator.vouched = true;
            more = true;
        }
    }
}

void MeshTable::supersede(Mesh& mesh, const base::EndpointId& signer, base::TimePoint now) {
    const wire::Summary& summary = mesh.originators.at(signer).summary;
    std::vector<base::EndpointId> superseded;
    for (const auto& [id, other] : mesh.originators)
        if (id != signer && fabric::names(other.summary, signer) && !fabric::names(summary, id))
            superseded.push_back(id);
    for (const auto& id : superseded) {
        ++counters_.originators_superseded;
        remove_originator(id, now);
    }
}

bool MeshTable::remove_contradicting(const Pin& pin, base::TimePoint now) {
    const auto mesh = meshes_.find(pin.mesh);
    if (mesh == meshes_.end()) return false;
    mesh->second.authority = pin.authority;
    std::vector<base::EndpointId> signers;
    for (const auto& [id, originator] : mesh->second.originators)
        if (originator.summary.authority != pin.authority) signers.push_back(id);
    for (const auto& id : signers)
        remove_originator(id, now);
    return !signers.empty();
}

Expired MeshTable::expire(base::TimePoint now) {
    Expired expired;
    while (!stale_.empty() && stale_.begin()->first <= now) {
        const base::EndpointId signer = stale_.begin()->second;
        std::string mesh = mesh_of_.at(signer);
        (remove_originator(signer, now) ? expired.gone : expired.changed).push_back(std::move(mesh));
    }
    while (!tombstone_ends_.empty() && tombstone_ends_.begin()->first <= now) {
        tombstones_.erase(tombstone_ends_.begin()->second);
        tombstone_ends_.erase(tombstone_ends_.begin());
    }
    return expired;
}

std::optional<base::TimePoint> MeshTable::next_deadline() const {
    const auto first = [](const auto& times) {
        return times.empty() ? std::nullopt : std::optional(times.begin()->first);
    };
    return base::earliest(first(stale_), first(tombstone_ends_));
}

void MeshTable::note_used(std::string_view mesh, base::TimePoint now) {
    if (const auto found = meshes_.find(mesh); found != meshes_.end()) found->second.used = now;
}

bool MeshTable::names(const base::EndpointId& gateway) const {
    return std::any_of(meshes_.begin(), meshes_.end(), [&](const auto& mesh) {
        return std::any_of(mesh.second.originators.begin(), mesh.second.originators.end(),
                           [&](const auto& originator) { return fabric::names(originator.second.summary, gateway); });
    });
}

bool MeshTable::is_protected(std::string_view mesh) const {
    return mesh == config_.mesh ||
           std::any_of(config_.pins.begin(), config_.pins.end(), [&](const Pin& pin) { return pin.mesh == mesh; });
}

bool MeshTable::is_in_use(const Mesh& mesh, base::TimePoint now) const {
    return mesh.used && now - *mesh.used < config_.used_for;
}

std::optional<std::string> MeshTable::displaceable(std::string_view newcomer, base::TimePoint now) const {
    const bool any_age = is_protected(newcomer);
    for (auto at = by_age_.rbegin(); at != by_age_.rend(); ++at) {
        if (!any_age && now - at->first >= config_.probation) break;
        if (!is_protected(at->second) && !is_in_use(meshes_.at(at->second), now)) return at->second;
    }
    return std::nullopt;
}

std::optional<base::EndpointId> MeshTable::displaceable_originator(const Mesh& mesh,
                                                                   const base::EndpointId& newcomer) const {
    const bool vouched = std::any_of(mesh.originators.begin(), mesh.originators.end(), [&](const auto& originator) {
        return originator.second.vouched && fabric::names(originator.second.summary, newcomer);
    });
    if (!vouched) return std::nullopt;
    std::optional<base::EndpointId> victim;
    for (const auto& [id, originator] : mesh.originators) {
        if (originator.vouched) continue;
        if (!victim || originator.first_heard > mesh.originators.at(*victim).first_heard) victim = id;
    }
    return victim;
}

const Originator* MeshTable::find(const base::EndpointId& signer) const {
    const auto mesh = mesh_of_.find(signer);
    return mesh == mesh_of_.end() ? nullptr : &meshes_.at(mesh->second).originators.at(signer);
}

void MeshTable::remove_mesh(const std::string& mesh, base::TimePoint now) {
    std::vector<base::EndpointId> signers;
    for (const auto& [id, originator] : meshes_.at(mesh).originators)
        signers.push_back(id);
    for (const auto& id : signers)
        remove_originator(id, now);
}

bool MeshTable::remove_originator(const base::EndpointId& signer, base::TimePoint now) {
    const auto of = mesh_of_.find(signer);
    const auto mesh = meshes_.find(of->second);
    const auto originator = mesh->second.originators.find(signer);
    add_tombstone(signer, originator->second, now);
    stale_.erase({originator->second.heard_at + staleness(), signer});
    mesh->second.originators.erase(originator);
    mesh_of_.erase(of);
    if (!mesh->second.originators.empty()) return false;
    by_age_.erase({mesh->second.appeared, mesh->first});
    meshes_.erase(mesh);
    return true;
}

void MeshTable::add_tombstone(const base::EndpointId& signer, const Originator& originator, base::TimePoint now) {
    if (config_.tombstones_max == 0) return;
    if (tombstones_.size() >= config_.tombstones_max) {
        ++counters_.tombstones_displaced;
        tombstones_.erase(tombstone_ends_.begin()->second);
        tombstone_ends_.erase(tombstone_ends_.begin());
    }
    tombstones_.insert_or_assign(signer, Tombstone{originator.summary.sequence, now + config_.tombstone_life,
                                                   originator.bucket, originator.envelope});
    tombstone_ends_.emplace(now + config_.tombstone_life, signer);
}

namespace {

struct Group {
    std::vector<const Originator*> originators;
    [[nodiscard]] bool meets(const Originator& originator) const {
        const auto shared = [&](const auto& gateway) {
            return std::any_of(originators.begin(), originators.end(),
                               [&](const Originator* other) { return fabric::names(other->summary, gateway.id); });
        };
        return std::any_of(originator.summary.gateways.begin(), originator.summary.gateways.end(), shared);
    }
};

// Orders vouched originators first, then the most recently heard.
bool comes_before(const Originator* a, const Originator* b) {
    if (a->vouched != b->vouched) return a->vouched;
    return a->heard_at > b->heard_at;
}

Side side_of(Group group) {
    std::stable_sort(group.originators.begin(), group.originators.end(), comes_before);
    Side side;
    for (const Originator* originator : group.originators) {
        for (const auto& gateway : originator->summary.gateways) {
            const auto same = [&](const auto& other) { return other.id == gateway.id; };
            if (std::none_of(side.gateways.begin(), side.gateways.end(), same)) side.gateways.push_back(gateway);
        }
    }
    return side;
}

}  // namespace

std::vector<Side> MeshTable::sides(std::string_view mesh) const {
    const auto found = meshes_.find(mesh);
    if (found == meshes_.end()) return {};
    std::vector<const Originator*> originators;
    for (const auto& [id, originator] : found->second.originators)
        originators.push_back(&originator);
    std::stable_sort(originators.begin(), originators.end(), comes_before);
    std::vector<Group> groups;
    for (const Originator* originator : originators) {
        Group joined{{originator}};
        // Merge all groups that share a gateway with this originator, at the position of the first such group.
        const auto first =
            std::find_if(groups.begin(), groups.end(), [&](const auto& g) { return g.meets(*originator); });
        const auto place = first - groups.begin();
        std::erase_if(groups, [&](const Group& group) {
            if (!group.meets(*originator)) return false;
            joined.originators.insert(joined.originators.end(), group.originators.begin(), group.originators.end());
            return true;
        });
        groups.insert(groups.begin() + place, std::move(joined));
    }
    std::vector<Side> sides;
    sides.reserve(groups.size());
    for (auto& group : groups)
        sides.push_back(side_of(std::move(group)));
    return sides;
}

}  // namespace grapevine::fabric
