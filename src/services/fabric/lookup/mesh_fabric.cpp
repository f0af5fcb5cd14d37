#include "services/fabric/lookup/mesh_fabric.hpp"

#include <string>
#include <utility>
#include <vector>

#include "base/hashes.hpp"
#include "base/overloaded.hpp"
#include "services/fabric/core/duty.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services {

namespace {

fabric::BackboneConfig backbone_config(const node::MeshConfig& mesh, fabric::Admits& admits) {
    fabric::BackboneConfig config;
    config.fabric = mesh.fabric;
    config.mesh = mesh.mesh;
    config.started = base::WallTime{mesh.started_unix_ms};
    config.seeds = mesh.fabric_seeds;
    config.verified = mesh.verified;
    config.admits = &admits;
    if (mesh.admission.authority) config.pins.push_back({mesh.mesh, *mesh.admission.authority});
    return config;
}

fabric::ResolverConfig resolver_config(const node::MeshConfig& mesh, fabric::Admits& admits) {
    fabric::ResolverConfig config;
    config.mesh = mesh.mesh;
    config.digest_age_max = mesh.staleness;
    config.verified = mesh.verified;
    config.admits = &admits;
    return config;
}

// Gateways that know the same holders compute the same result.
wire::MeshHoldings holdings_of(const directory::Directory& directory) {
    wire::MeshHoldings holdings;
    for (const auto& [id, entry] : directory.entries()) {
        const wire::Digest& digest = entry.digest();
        if (digest.holdings.all().empty()) continue;
        holdings.tenants.add(digest.holdings.all());
        const wire::HoldersPage one{{}, {{id, digest.type, digest.started_unix_ms, digest.holdings}}};
        holdings.version += static_cast<std::uint32_t>(base::siphash({}, wire::encode(one)));
    }
    return holdings;
}

}  // namespace

MeshFabric::MeshFabric(const node::MeshConfig& config, const directory::Directory& directory,
                       const node::Contacts& contacts, Credentials& admission, const base::SecretKey& key,
                       base::Rng& rng, telemetry::Ledger& ledger)
    : directory_(directory),
      contacts_(contacts),
      admission_(admission),
      swarm_(fabric::backbone_swarm(config.fabric)),
      backbone_(backbone_config(config, admission), key, rng),
      resolver_(resolver_config(config, admission), key.id(), *this, backbone_, rng),
      remembered_(paths::RememberedConfig{}, rng, ledger) {}

void MeshFabric::refresh(base::TimePoint now, fabric::Effects& out) {
    backbone_.set_own(facts(), now, out);
}

// A node that is off duty sends no summary, so it skips counting members.
fabric::OwnFacts MeshFabric::facts() const {
    fabric::OwnFacts facts;
    bool on_duty = false;
    for (const auto& id : fabric::on_duty(backbone_.config().fabric, directory_.of_type(node::kGatewayType))) {
        const directory::Entry* entry = directory_.find(id);
        if (entry == nullptr) continue;
        on_duty = on_duty || id == directory_.self();
        facts.gateways.push_back({id, entry->digest().addrs});
    }
    if (!on_duty) return facts;
    facts.holdings = holdings_of(directory_);
    if (admission_.authority()) {
        if (!facts.holdings.tenants.empty()) facts.holdings.tenants.add("*");
        facts.authority = admission_.authority();
        facts.ticket = admission_.own_ticket();
        return facts;
    }
    std::map<std::string, std::uint32_t> counts;
    for (const auto& [id, entry] : directory_.entries())
        ++counts[entry.digest().type];
    for (auto& [type, count] : counts)
        facts.members.push_back({type, count});
    return facts;
}

void MeshFabric::remember_gateways(std::string_view mesh, base::TimePoint now) {
    for (const auto& side : backbone_.table().sides(mesh))
        for (const auto& gateway : side.gateways)
            remembered_.remember(gateway, now);
}

void MeshFabric::restore(const std::vector<paths::KnownPeer>& gateways, base::TimePoint now) {
    remembered_.restore(gateways, now);
}

std::vector<paths::KnownPeer> MeshFabric::known_gateways(base::TimePoint now) const {
    std::map<base::EndpointId, wire::EndpointAddr> alive;
    for (const auto& [name, mesh] : backbone_.table().meshes())
        for (const auto& side : backbone_.table().sides(name))
            for (const auto& gateway : side.gateways)
                alive.emplace(gateway.id, gateway);
    std::vector<paths::KnownPeer> past = remembered_.peers(now);
    std::erase_if(past, [&](const paths::KnownPeer& peer) { return alive.contains(peer.addr.id); });
    std::vector<wire::EndpointAddr> living;
    for (auto& [id, addr] : alive)
        living.push_back(std::move(addr));
    return paths::choose_known(directory_.self(), std::move(living), past);
}

void MeshFabric::set_connectivity(paths::Connectivity connectivity, base::TimePoint now) {
    connectivity_ = connectivity;
    remembered_.set_connectivity(connectivity, now);
}

void MeshFabric::try_remembered(base::TimePoint now, std::vector<paths::TryRemembered>& out) {
    if (backbone_.on_duty() && connectivity_ == paths::Connectivity::isolated) remembered_.on_deadline(now, out);
}

std::optional<base::TimePoint> MeshFabric::next_deadline() const {
    const auto deadline = base::earliest(backbone_.next_deadline(), resolver_.next_deadline());
    const bool seeking = backbone_.on_duty() && connectivity_ == paths::Connectivity::isolated;
    return seeking ? base::earliest(deadline, remembered_.next_deadline()) : deadline;
}

fabric::Candidate MeshFabric::candidate(const base::EndpointId& id, base::TimePoint now) const {
    if (const node::Contact* contact = directory_.find(id) == nullptr ? contacts_.find(id) : nullptr)
        return {id, contact->digest, contact->envelope, {}, directory_.self()};
    const directory::Entry& entry = *directory_.find(id);
    return {id, entry.digest(), entry.envelope(), directory_.unheard_for(entry, now), directory_.self()};
}

fabric::Outcome MeshFabric::find(const base::EndpointId& id, base::TimePoint now) const {
    if (directory_.find(id) == nullptr && contacts_.find(id) == nullptr)
        return {fabric::LookupStatus::no_such_node, {}, "an id can be looked up only in this node's mesh", {}, {}};
    return {fabric::LookupStatus::found, {candidate(id, now)}, {}, fabric::Origin::own_mesh, {}};
}

fabric::Lookup MeshFabric::lookup(const wire::NameParts& name, base::TimePoint now) {
    std::vector<base::EndpointId> ids;
    fabric::Lookup lookup;
    if (name.digits.empty()) {
        ids = directory_.of_type(name.type);
    } else {
        const std::string whole =
            std::string(name.mesh) + "." + std::string(name.type) + "." + std::string(name.digits);
        std::visit(base::Overloaded{[](const directory::NoSuchName&) {},
                                    [&](const base::EndpointId& id) { ids.push_back(id); },
                                    [&](const directory::AmbiguousName& e) {
                                        ids = e.fits;
                                        lookup.verdict = fabric::LookupStatus::ambiguous;
                                    }},
                   directory_.resolve(whole));
    }
    for (const auto& id : ids)
        if (directory_.find(id) != nullptr) lookup.candidates.push_back(candidate(id, now));
    if (name.digits.empty() || ids.empty()) {
        contacts_.each_named(name.type, name.digits, [&](const base::EndpointId& id, const node::Contact&) {
            if (directory_.find(id) == nullptr) lookup.candidates.push_back(candidate(id, now));
            return lookup.candidates.size() < wire::kResolvedDigestsMax;
        });
        if (!name.digits.empty() && lookup.candidates.size() > 1) lookup.verdict = fabric::LookupStatus::ambiguous;
    }
    if (!lookup.candidates.empty() && lookup.verdict != fabric::LookupStatus::ambiguous)
        lookup.verdict = fabric::LookupStatus::found;
    return lookup;
}

}  // namespace grapevine::services
