// The kernel's part in leaves: the contacts of any node, and a leaf's parent and directory.

#include <algorithm>

#include "kernel/node/node.hpp"
#include "kernel/wire/peek.hpp"

namespace grapevine::node {

const wire::Digest* Node::digest_of(const base::EndpointId& id) const {
    if (const directory::Entry* entry = mesh_ ? mesh_->directory.find(id) : nullptr) return &entry->digest();
    const Contact* known = contact(id);
    return known != nullptr ? &known->digest : nullptr;
}

base::Result<base::EndpointId> Node::add_contact(const base::EndpointId& from, base::ByteView envelope,
                                                 ContactSource source) {
    auto message = wire::open_signed_message(envelope, mesh_->config.verified);
    if (!message) return base::invalid(message.error().message);
    const base::EndpointId id = message->signer;
    const auto* digest = std::get_if<wire::Digest>(&message->claim);
    if (digest == nullptr || digest->mesh != mesh_->config.mesh || digest->presence != wire::Presence::present)
        return base::invalid("digest: must be of a present node of mesh " + mesh_->config.mesh);
    const bool is_attached = source == ContactSource::attached;
    const bool names_parent = digest->is_leaf && digest->neighbors == std::vector{is_attached ? self_ : from};
    if (is_attached ? id != from || !names_parent : !names_parent && !is_leaf())
        return base::invalid("digest: must be a leaf's own, and name its parent");
    if (id == self_ || (!is_attached && is_member(id))) return id;
    if (!admits(id, *digest, now_)) return base::fail(base::ErrorCode::denied, std::string(wire::kDenialText));

    if (is_attached) {
        mesh_->remembered.forget(id);
        wire::TenantSet types = mesh_->leaf_types;
        types.add(digest->type);
        if (std::exchange(mesh_->leaf_types, types) != types)
            mesh_->directory.set_leaf_types(types, now_, work_.directory);
    }
    if (const auto dropped = mesh_->contacts.put(std::move(*message), source, now_))
        work_.post(ContactChanged{*dropped, ContactSource::found}, tracer_.cause());
    if (book_.knows(id)) book_.learn(id, contact(id)->digest.addrs, paths::AddressSource::directory, now_);
    work_.post(ContactChanged{id, contact(id)->source}, tracer_.cause());
    return id;
}

void Node::remove_contact(const base::EndpointId& id, ContactSource source) {
    const Contact* known = contact(id);
    if (known == nullptr || known->source != source) return;
    mesh_->contacts.erase(id);
    work_.post(ContactChanged{id, source}, tracer_.cause());
}

void Node::carry_out(ContactChanged& change) {
    for (Service* service : mesh_->services)
        service->on_contact_changed(change);
}

void Node::carry_out(JoinWanted& wanted) {
    for (Service* service : mesh_->services)
        service->on_join_wanted(wanted.id);
}

// All seeds count as live, because a leaf with a parent has no use for them.
void Node::on_attached(const base::EndpointId& parent) {
    mesh_->parent = {parent};
    for (const paths::SeedProgress& seed : mesh_->seeds.standings()) {
        mesh_->seeds.on_seed_live(seed.addr.id);
        tracer_.seed_live(seed.addr.id);
    }
    set_connectivity(mesh_->swarm, paths::Connectivity::connected);
    work_.tell(MeshNeighborChanged{NeighborChange::up, parent});
}

// The members are removed, because nobody would report their changes. That makes them remembered peers, which are tried
// as parents.
void Node::on_detached(const base::EndpointId& peer, const std::string& reason) {
    if (!is_mesh_neighbor(peer)) return retry_seed(mesh_->swarm, peer, reason);
    mesh_->parent.clear();
    work_.tell(MeshNeighborChanged{NeighborChange::down, peer});
    std::vector<base::EndpointId> members;
    for (const auto& [id, entry] : mesh_->directory.entries())
        members.push_back(id);
    for (const base::EndpointId& id : members)
        unlist(id);
    paths::SeedEffects effects;
    for (const paths::SeedProgress& seed : mesh_->seeds.standings())
        mesh_->seeds.on_seed_lost(seed.addr.id, reason, now_, effects);
    post_seeds(mesh_->swarm, effects);
    set_connectivity(mesh_->swarm, paths::Connectivity::isolated);
}

void Node::take_from_parent(const base::EndpointId& parent, base::ByteView message) {
    if (Service* service = service_for(message)) {
        broadcast::Deliver delivery;
        delivery.from = parent;
        delivery.content.assign(message.begin(), message.end());
        return service->on_gossip(delivery);
    }
    const auto header = wire::peek_header(message);
    if (!header || header->accused || header->signer == self_) return;
    // A member that has restarted with a slow clock has a lower sequence number. The parent has settled that already.
    const directory::Entry* known = mesh_->directory.find(header->signer);
    if (known != nullptr && header->sequence < known->digest().sequence) unlist(header->signer);
    mesh_->directory.on_signed_message(parent, message, directory::Source::bootstrap, now_, work_.directory);
}

}  // namespace grapevine::node
