// The mesh's part of a node: directory, seeds, remembered peers, directory exchanges.

#include <algorithm>
#include <string>
#include <utility>

#include "base/blake3.hpp"
#include "base/overloaded.hpp"
#include "kernel/node/node.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

directory::Config directory_config(const MeshConfig& mesh, directory::Contexts* contexts,
                                   directory::Admission* admission, directory::Witness* witness) {
    directory::Config config;
    config.mesh = mesh.mesh;
    config.type = mesh.type;
    config.started = base::WallTime{mesh.started_unix_ms};
    config.release = mesh.release;
    config.gossip_interval = mesh.gossip_interval;
    config.staleness = mesh.staleness;
    config.is_leaf = mesh.is_leaf;
    config.probe_interval = kProbesPerRandomProbe * mesh.probe_interval;
    config.verified = mesh.verified;
    config.signed_messages = mesh.signed_messages;
    config.contexts = contexts;
    config.admission = admission;
    config.witness = witness;
    return config;
}

EntryChange entry_change(directory::RemovalCause cause) {
    switch (cause) {
        case directory::RemovalCause::left: return EntryChange::left;
        case directory::RemovalCause::died: return EntryChange::died;
        case directory::RemovalCause::stale:
        case directory::RemovalCause::displaced:
        case directory::RemovalCause::unlisted: return EntryChange::stale;
        case directory::RemovalCause::expelled: return EntryChange::expelled;
    }
    return EntryChange::stale;
}

}  // namespace

base::SwarmId Node::swarm_of_mesh(std::string_view mesh) {
    return base::SwarmId{base::blake3(base::as_bytes(mesh))};
}

Node::MeshPart::MeshPart(const MeshConfig& mesh, const base::SecretKey& secret, Node& node)
    : config(mesh),
      key(secret),
      swarm(swarm_of_mesh(mesh.mesh)),
      directory(directory_config(mesh, node.recorder_ == nullptr ? nullptr : &node.tracer_, &node, &node), key,
                node.rng_, node.ledger_),
      seeds(secret.id(), paths::SeedConfig{}, node.rng_),
      remembered(paths::RememberedConfig{}, node.rng_, node.ledger_),
      pings(secret.id(), node.recorder_, node.tracer_, node.rng_, node.observed_),
      punching(
          secret.id(), node.observed_, [&node](const auto& peer) { return node.is_mesh_neighbor(peer); },
          node.ports_for_),
      exchanges(directory, node.tracer_, node.ledger_,
                [&node](const auto& peer) { return node.is_mesh_neighbor(peer); }),
      services{&pings, &punching, &exchanges},
      refill(node.rng_) {}

Context Node::context() {
    return {*this, work_, mesh_->key, mesh_->config, mesh_->directory, mesh_->contacts, rng_, ledger_};
}

void Node::start_mesh() {
    if (!is_leaf()) {
        const Within step(*this, tracer_.subscribing(mesh_->swarm, mesh_->config.mesh));
        (void)gossip_.subscribe(mesh_->swarm, {}, now_, work_.gossip);
    }
    if (gate_ != nullptr) set_ticket(gate_->own_ticket(), mesh_->config.type);
    mesh_->directory.start(now_, work_.directory);
    // Restore saved addresses before dialling the seeds, because they may be newer than those in a seed's ticket.
    const KnownPeers& known = mesh_->config.known;
    book_.add_former(known.machine);
    for (const paths::KnownPeer& peer : known.members)
        learn_address(peer.addr, paths::AddressSource::remembered);
    mesh_->remembered.restore(known.members, now_);
    run_queued();
    for (Service* service : mesh_->services)
        service->on_start();
    for (const auto& seed : mesh_->config.seeds)
        set_seed(seed, now_);
}

void Node::set_load(const wire::Load& load, base::TimePoint now) {
    if (!mesh_ || left_ || is_leaf()) return;
    const Input input(*this, now);
    mesh_->directory.set_load(load, now, work_.directory);
}

void Node::set_ticket(base::Bytes ticket, const std::string& type) {
    mesh_->directory.set_type(mesh_->config.type = type);
    mesh_->directory.set_ticket(std::move(ticket), now_, work_.directory);
}

bool Node::admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) {
    return gate_ == nullptr || gate_->admits(author, digest, now);
}

void Node::accepted(const base::EndpointId& about, base::ByteView envelope, base::TimePoint) {
    for (Service* service : mesh_->services)
        service->on_signed(about, envelope);
}

Service* Node::service_for(base::ByteView content) const {
    for (Service* service : mesh_->services)
        if (!content.empty() && service->takes_gossip(content.front())) return service;
    return nullptr;
}

KnownPeers Node::known_peers(base::TimePoint now) const {
    if (!mesh_) return {};
    std::vector<wire::EndpointAddr> living;
    for (const auto& [id, entry] : mesh_->directory.entries())
        if (id != self_ && !entry.digest().addrs.empty()) living.push_back({id, entry.digest().addrs});
    auto known = paths::choose_known(self_, std::move(living), mesh_->remembered.peers(now));
    // A leaf tries the first one first.
    if (is_leaf())
        std::ranges::stable_partition(known, [this](const auto& one) { return is_mesh_neighbor(one.addr.id); });
    return {std::move(known), {}, book_.own().machine()};
}

Tracer::Label Node::label_of(const base::EndpointId& id) const {
    if (!mesh_) return {};
    std::string name = contact(id) != nullptr ? name_of(id) : mesh_->directory.name_of(id);
    const auto parts = wire::split_name(name);
    std::string type = parts ? std::string(parts->type) : std::string();
    return {std::move(name), std::move(type)};
}

void Node::on_signed_message(const broadcast::Deliver& delivery) {
    if (Service* service = service_for(delivery.content)) return service->on_gossip(delivery);
    delivery_hops_.record(delivery.scope.round.value);
    tracer_.signed_message_came(delivery.from, delivery.content, delivery.scope.round.value, now_);
    directory::Effects effects;
    const std::uint64_t before = mesh_->directory.counters().accepted;
    mesh_->directory.on_signed_message(delivery.from, delivery.content, directory::Source::gossip, now_, effects);
    const bool accepted = mesh_->directory.counters().accepted != before;
    if (!accepted) tracer_.signed_message_refused();
    const auto step = accepted ? tracer_.signed_message_accepted(effects) : Tracer::Step();
    if (!effects.empty()) work_.post(DirectoryWork{std::move(effects), delivery.from}, tracer_.cause());
}

void Node::carry_out(DirectoryWork& work) {
    std::vector<const directory::EntryRemoved*> stale;
    for (const auto& effect : work.effects)
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&effect))
            if (entry_change(removed->cause) == EntryChange::stale) stale.push_back(removed);
    const Within step(*this, stale.empty() ? Tracer::Step() : tracer_.pruned(stale, mesh_->config.staleness));
    for (const auto& effect : work.effects)
        on_directory_effect(effect, work.told_by);
    for (Service* service : mesh_->services)
        service->on_directory_changed(work.effects);
}

void Node::on_directory_effect(const directory::Effect& effect, const std::optional<base::EndpointId>& told_by) {
    std::visit(
        Overloaded{
            [&](const directory::BroadcastSignedMessage& e) { broadcast_signed_message(e); },
            [&](const directory::ProbeMember& e) { mesh_->exchanges.begin_once(e.id, work_); },
            [&](const directory::CompareWith& e) { mesh_->exchanges.begin_once(e.neighbor, work_); },
            [&](const directory::EntryAdded& e) {
                const Within step(*this, tracer_.discovered(e.id, e.source));
                on_known(e.id);
                if (!is_leaf()) mesh_->refill.restart(mesh_neighbors().size(), mesh_->directory.size(), now_);
                DirectoryChanged joined;
                joined.id = e.id;
                joined.name = mesh_->directory.name_of(e.id);
                joined.known_via = text_of(e.source);
                if (e.source != directory::Source::self) joined.told_by = told_by;
                work_.tell(std::move(joined));
            },
            [&](const directory::EntryUpdated& e) {
                if (e.change == directory::Change::refreshed) return;
                if (e.change == directory::Change::restarted) work_.tell(ProbeSession{e.id, true});
                on_known(e.id);
                work_.tell(DirectoryChanged{EntryChange::updated, e.id, mesh_->directory.name_of(e.id), {}, {}, {}});
            },
            [&](const directory::EntryRemoved& e) { on_removed(e); },
            [&](const directory::Suspected& e) {
                const Within step(*this, tracer_.suspected(e.accused, e.accuser));
                on_seed_doubted(e.accused);
                work_.tell(SuspicionChanged{SuspicionStep::suspected, e.accused, mesh_->directory.name_of(e.accused),
                                            e.accuser.id, e.accuser.reason});
            },
            [&](const directory::Refuted& e) {
                const Within step(*this, tracer_.refuted(e.accused, e.by));
                on_known(e.accused);
                work_.tell(SuspicionChanged{
                    SuspicionStep::refuted, e.accused, mesh_->directory.name_of(e.accused), e.accused, {}});
            },
            [&](const directory::SelfAccused& e) {
                const Within step(*this, tracer_.suspected(self_, e.accuser));
                work_.tell(SuspicionChanged{SuspicionStep::suspected, self_, mesh_->directory.name_of(self_),
                                            e.accuser.id, e.accuser.reason});
            },
            [&](const directory::Refused& e) {
                // The peer restarted with a slow clock. Sending it its old digest makes it raise its sequence number.
                if (e.refusal == directory::Refusal::other_incarnation) echo_digest(e.from);
            },
        },
        effect);
}

void Node::echo_digest(const base::EndpointId& member) {
    if (const directory::Entry* known = mesh_->directory.find(member))
        send_whole(member, mesh_->swarm, known->envelope(), wire::ScopeKind::swarm);
}

void Node::broadcast_signed_message(const directory::BroadcastSignedMessage& signed_message) {
    // Do not broadcast our digest while we have no neighbour. Gaining one triggers a new digest anyway, and the
    // neighbour would otherwise fetch and forward this outdated one as well.
    const bool is_digest =
        signed_message.cause >= directory::Cause::first && signed_message.cause <= directory::Cause::urgent;
    if (is_leaf() || (is_digest && mesh_neighbors().empty())) return tracer_.broadcast_done(signed_message);
    const auto receipt =
        gossip_.broadcast(mesh_->swarm, signed_message.envelope, wire::ScopeKind::swarm, now_, work_.gossip);
    if (receipt && receipt->novelty == broadcast::Novelty::duplicate) mesh_->exchanges.spread(mesh_neighbors(), now_);
    tracer_.broadcast_done(signed_message);
}

void Node::carry_out(MemberFound& found) {
    if (left_ || now_ < mesh_->ask_found_at) return;
    mesh_->ask_found_at = now_ + std::chrono::seconds(1);
    if (mesh_neighbors().empty())
        (void)gossip_.subscribe(mesh_->swarm, {found.id}, now_, work_.gossip);
    else
        gossip_.ask_for_room(mesh_->swarm, found.id, membership::Asking::insisting, now_, work_.gossip);
}

// Handles a new or updated member: refreshes its addresses, and marks it live if it is a seed. A node without
// neighbours marks no seed live, because it still has to join, whatever it learned by sync.
void Node::on_known(const base::EndpointId& id) {
    const directory::Entry* entry = mesh_->directory.find(id);
    if (entry == nullptr || id == self_) return;
    const auto is_relay = [](const wire::TransportAddr& addr) { return std::holds_alternative<wire::RelayUrl>(addr); };
    if (!known_relays_version_ && std::ranges::any_of(entry->digest().addrs, is_relay)) known_relays_version_ = 0;
    if (book_.knows(id)) book_.learn(id, entry->digest().addrs, paths::AddressSource::directory, now_);
    if (!mesh_neighbors().empty()) {
        mesh_->seeds.on_seed_live(id);
        tracer_.seed_live(id);
    }
    mesh_->remembered.forget(id);
}

void Node::on_removed(const directory::EntryRemoved& removed) {
    const bool left = removed.cause == directory::RemovalCause::left;
    const bool died = removed.cause == directory::RemovalCause::died;
    const Within step(*this, left   ? tracer_.left(removed.id)
                             : died ? tracer_.died(removed.id, removed.accusers)
                                    : Tracer::Step());
    book_.learn(removed.id, removed.addrs, paths::AddressSource::directory, now_);
    DirectoryChanged changed;
    changed.change = entry_change(removed.cause);
    changed.id = removed.id;
    changed.name = removed.name;
    for (const auto& accuser : removed.accusers)
        changed.accusers.push_back(accuser.id);
    work_.tell(std::move(changed));
    const Contact* leaf = contact(removed.id);
    if (removed.cause != directory::RemovalCause::expelled && (leaf == nullptr || !leaf->is_attached()))
        mesh_->remembered.remember({removed.id, removed.addrs}, now_,
                                   left ? paths::Parting::left : paths::Parting::lost);
    if (died) abandon(removed.id);
    if (is_leaf()) return;
    paths::SeedEffects effects;
    mesh_->seeds.on_seed_lost(removed.id, std::string(directory::name(removed.cause)), now_, effects);
    post_seeds(mesh_->swarm, effects);
}

void Node::try_found(const wire::EndpointAddr& peer, base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    join_via(mesh_->swarm, peer, paths::AddressSource::found);
}

// Forgets the peer's unverified address, so that nothing dials it again.
void Node::give_up_found(const base::EndpointId& peer, base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    book_.learn(peer, {}, paths::AddressSource::found, now_);
    if (!is_neighbor(peer)) abandon(peer);
}

void Node::set_seed(const wire::EndpointAddr& seed, base::TimePoint now) {
    if (!mesh_ || left_ || (gate_ != nullptr && gate_->is_banned(seed.id))) return;
    const Input input(*this, now);
    paths::SeedEffects joins;
    (void)mesh_->seeds.add_seed(seed, now_, joins);
    post_seeds(mesh_->swarm, joins);
}

void Node::replace_neighbor(const base::EndpointId& lost) {
    auto neighbors = mesh_neighbors();
    std::erase(neighbors, lost);
    if (left_ || neighbors.size() >= kNeighborsWanted) return;
    const auto via = pick_member([&](const base::EndpointId& id, const wire::Digest&) { return id != lost; });
    if (via) join_via(mesh_->swarm, *via, paths::AddressSource::directory);
}

void Node::refill_neighbors() {
    const auto failed_attempts = mesh_->refill.take_turn(now_);
    const bool knows_few = mesh_->exchanges.is_fetching() && mesh_->directory.size() <= directory::kSmallMeshMax;
    if (!failed_attempts || knows_few) return;
    // Prefer members that also lack neighbours, so that one link helps both. After two failures, widen the choice,
    // since those members may be unreachable.
    const std::size_t least = kNeighborsWanted - (*failed_attempts < 2 ? 1 : 0);
    for (std::size_t most = least; most < membership::Config{}.active_view_max; ++most) {
        const auto member = pick_member([&](const base::EndpointId& id, const wire::Digest& digest) {
            return digest.neighbors.size() <= most && !mesh_->directory.is_suspected(id);
        });
        if (!member) continue;
        book_.learn(member->id, member->addrs, paths::AddressSource::directory, now_);
        const auto asking = most <= kNeighborsWanted && *failed_attempts < 3 ? membership::Asking::polite
                                                                             : membership::Asking::insisting;
        return gossip_.ask_for_room(mesh_->swarm, member->id, asking, now_, work_.gossip);
    }
}

std::optional<wire::EndpointAddr> Node::pick_member(
    const std::function<bool(const base::EndpointId&, const wire::Digest&)>& fits) {
    const auto neighbors = mesh_neighbors();
    std::vector<base::EndpointId> ids;
    for (const auto& [id, entry] : mesh_->directory.entries()) {
        const bool taken = id == self_ || std::find(neighbors.begin(), neighbors.end(), id) != neighbors.end();
        if (!taken && !entry.digest().addrs.empty() && fits(id, entry.digest())) ids.push_back(id);
    }
    if (ids.empty()) return std::nullopt;
    const base::EndpointId& chosen = ids[rng_.index(ids.size())];
    return wire::EndpointAddr{chosen, mesh_->directory.find(chosen)->digest().addrs};
}

// Marks the seeds in the directory as live, once this node has its first neighbour.
void Node::note_live_seeds() {
    for (const auto& seed : mesh_->config.seeds)
        if (mesh_->directory.find(seed.id) != nullptr) mesh_->seeds.on_seed_live(seed.id);
}

// Schedules a redial as soon as a seed is suspected, because a restarted seed knows no peers and must wait to be
// dialled. A timely refutation cancels the dial.
void Node::on_seed_doubted(const base::EndpointId& id) {
    paths::SeedEffects effects;
    mesh_->seeds.on_seed_lost(id, "suspected", now_, effects);
    post_seeds(mesh_->swarm, effects);
}

void Node::accuse(const base::EndpointId& peer, wire::AccusationReason reason) {
    // After this node was stalled, lost connections are probably its own fault.
    if (!mesh_ || (reason == wire::AccusationReason::connection_lost && health_.overload(now_))) return;
    mesh_->directory.on_neighbor_silent(peer, reason, now_, work_.directory);
}

const std::vector<base::EndpointId>& Node::mesh_neighbors() const {
    static const std::vector<base::EndpointId> kNone;
    if (is_leaf()) return mesh_->parent;
    const Swarm* swarm = mesh_ ? gossip_.find(mesh_->swarm) : nullptr;
    return swarm == nullptr ? kNone : swarm->membership().active();
}

bool Node::is_joining() const {
    if (is_leaf()) return mesh_->parent.empty();
    if (!mesh_) return false;
    if (mesh_->exchanges.has_exchanged()) return mesh_->seeds.size() > 0 && mesh_neighbors().empty();
    const auto is_other = [this](const wire::EndpointAddr& seed) { return seed.id != self_; };
    return !mesh_->config.known.members.empty() || std::ranges::any_of(mesh_->config.seeds, is_other);
}

bool Node::is_mesh_neighbor(const base::EndpointId& peer) const {
    return std::ranges::find(mesh_neighbors(), peer) != mesh_neighbors().end();
}

void Node::update_neighbors() {
    if (left_) return;
    auto neighbors = mesh_neighbors();
    mesh_->refill.restart(neighbors.size(), mesh_->directory.size(), now_);
    if (neighbors.size() > wire::kDigestNeighborsMax) neighbors.resize(wire::kDigestNeighborsMax);
    mesh_->directory.set_neighbors(std::move(neighbors), now_, work_.directory);
}

// The goodbye is pushed to every neighbour, because this node will not be there to answer a graft.
void Node::say_to_lazy(const directory::Effects& effects) {
    const Swarm* swarm = gossip_.find(mesh_->swarm);
    if (swarm == nullptr) return;
    for (const auto& effect : effects) {
        const auto* signed_message = std::get_if<directory::BroadcastSignedMessage>(&effect);
        if (signed_message == nullptr) continue;
        for (const auto& peer : swarm->broadcast().peers(broadcast::LinkState::lazy))
            send_whole(peer, mesh_->swarm, signed_message->envelope, wire::ScopeKind::swarm);
    }
}

void Node::mesh_deadline() {
    for (Service* service : mesh_->services)
        service->on_deadline(now_, work_);
    if (const Swarm* swarm = gossip_.find(mesh_->swarm)) {
        const auto& quality = swarm->broadcast().quality();
        mesh_->directory.set_counters(swarm->broadcast().counters().payload_sent, quality.payload_received);
    }
    const bool is_observed = !is_leaf() && std::ranges::any_of(mesh_->services, &Service::observes_mesh);
    mesh_->directory.set_observers(is_observed ? directory::Observers::some : directory::Observers::none, now_);
    mesh_->directory.on_deadline(now_, work_.directory);
    paths::SeedEffects joins;
    mesh_->seeds.on_deadline(now_, joins);
    post_seeds(mesh_->swarm, joins);
    std::vector<paths::TryRemembered> tries;
    mesh_->remembered.set_members(mesh_->directory.size());
    if (mesh_->parent.empty()) mesh_->remembered.on_deadline(now_, tries);
    for (const auto& attempt : tries)
        join_via(mesh_->swarm, attempt.peer, paths::AddressSource::remembered);
    if (is_leaf()) return;
    refill_neighbors();
    resist_eclipse();
}

}  // namespace grapevine::node
