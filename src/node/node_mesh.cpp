// The mesh's part of a node: directory, seeds, remembered peers, directory exchanges.

#include <algorithm>
#include <string>
#include <utility>

#include "base/blake3.hpp"
#include "base/overloaded.hpp"
#include "node/node_impl.hpp"
#include "wire/names.hpp"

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
    config.probe_interval = kProbesPerRandomProbe * mesh.probe_interval;
    config.verified = mesh.verified;
    config.statements = mesh.statements;
    config.contexts = contexts;
    config.admission = admission;
    config.witness = witness;
    return config;
}

// A gateway tells of all members. Other nodes only need to know the gateways, and where they are.
bool changes_fabric(const directory::Effect& effect, const directory::Directory& directory) {
    const auto counts = [&](const base::EndpointId& id) {
        const directory::Entry* entry = directory.find(id);
        return directory.config().type == kGatewayType || (entry != nullptr && entry->digest().type == kGatewayType);
    };
    if (const auto* added = std::get_if<directory::EntryAdded>(&effect)) return counts(added->id);
    if (const auto* updated = std::get_if<directory::EntryUpdated>(&effect))
        return updated->change == directory::Change::changed ? counts(updated->id)
                                                             : updated->change == directory::Change::restarted;
    return std::holds_alternative<directory::EntryRemoved>(effect);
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

base::TopicId Node::topic_of_mesh(std::string_view mesh) {
    return base::TopicId{base::blake3(base::as_bytes(mesh))};
}

Node::Impl::MeshPart::MeshPart(const MeshConfig& mesh, delivery::Incarnation incarnation, const base::SecretKey& secret,
                               base::Rng& rng, telemetry::Ledger& ledger, Impl& node)
    : config(mesh),
      key(secret),
      topic(topic_of_mesh(mesh.mesh)),
      admission(secret.id(), mesh),
      watch_server(config, directory, admission),
      directory(directory_config(mesh, node.recorder_ == nullptr ? nullptr : &node.tracer_, &admission, &watch_server),
                key, rng, ledger),
      delivery(directory, incarnation, rng),
      fabric(config, directory, admission, key, rng, ledger),
      publications(config, key, directory, admission, rng),
      watches(
          mesh.mesh, admission, [this](std::string_view name) { return authorities_of(name); }, mesh.verified, rng,
          ledger),
      seeds(secret.id(), paths::SeedConfig{}, rng),
      remembered(paths::RememberedConfig{}, rng, ledger),
      pings(secret.id(), node.recorder_, node.tracer_, rng, node.observed_),
      punching(
          secret.id(), node.observed_, [&node](const auto& peer) { return node.is_mesh_neighbor(peer); },
          node.ports_for_),
      exchanges(directory, node.tracer_, ledger, [&node](const auto& peer) { return node.is_mesh_neighbor(peer); }),
      questions(fabric, admission, node.delivery_spans_),
      lists(admission),
      services{&pings, &punching, &exchanges, &questions, &lists},
      refill(rng) {}

void Node::Impl::start() {
    if (!mesh_) return;
    {
        const Within step(*this, tracer_.subscribing(mesh_->topic, mesh_->config.mesh));
        subscribe(mesh_->topic, nullptr);
    }
    mesh_->admission.start(now_, work_.admission);
    mesh_->directory.set_ticket(mesh_->admission.own_ticket(), now_, work_.directory);
    mesh_->directory.start(now_, work_.directory);
    restore_known();
    run(Bound::none);  // What follows asks the directory.
    refresh_fabric();  // A gateway is on the backbone also while it is alone in its mesh.
    paths::SeedEffects joins;
    for (const auto& seed : mesh_->config.seeds)
        (void)mesh_->seeds.add_seed(seed, now_, joins);
    post_seeds(mesh_->topic, joins);
}

// Before the seeds are dialled: what a former life knew of a seed may be newer than its ticket.
void Node::Impl::restore_known() {
    const KnownPeers& known = mesh_->config.known;
    book_.add_former(known.machine);
    for (const auto* peers : {&known.members, &known.gateways})
        for (const paths::KnownPeer& peer : *peers)
            book_.learn(peer.addr.id, peer.addr.addrs, paths::AddressSource::remembered, now_);
    mesh_->remembered.restore(known.members, now_);
    mesh_->fabric.restore(known.gateways, now_);
}

KnownPeers Node::known_peers(base::TimePoint now) const {
    if (!impl_->mesh_) return {};
    std::vector<wire::EndpointAddr> living;
    for (const auto& [id, entry] : impl_->mesh_->directory.entries())
        if (id != impl_->self_ && !entry.digest().addrs.empty()) living.push_back({id, entry.digest().addrs});
    return {paths::choose_known(impl_->self_, std::move(living), impl_->mesh_->remembered.peers(now)),
            impl_->mesh_->fabric.known_gateways(now), impl_->book_.own().machine()};
}

Tracer::Label Node::Impl::label_of(const base::EndpointId& id) const {
    if (!mesh_) return {};
    std::string name = mesh_->directory.name_of(id);
    const auto parts = wire::split_name(name);
    std::string type = parts ? std::string(parts->type) : std::string();
    return {std::move(name), std::move(type)};
}

void Node::Impl::on_statement(const broadcast::Deliver& delivery) {
    if (!delivery.content.empty() && delivery.content.front() == wire::kRevocationListKind)
        return on_revocations(ListSource::topic, delivery.content);
    if (!delivery.content.empty() && delivery.content.front() == wire::kNoticeKind) return on_announcement(delivery);
    delivery_hops_.record(delivery.scope.round.value);
    tracer_.statement_came(delivery.from, delivery.content, delivery.scope.round.value, now_);
    directory::Effects effects;
    const std::uint64_t before = mesh_->directory.counters().accepted;
    mesh_->directory.on_statement(delivery.from, delivery.content, directory::Source::gossip, now_, effects);
    const bool accepted = mesh_->directory.counters().accepted != before;
    if (!accepted) tracer_.statement_refused();
    const auto step = accepted ? tracer_.statement_accepted(effects) : Tracer::Step();
    if (!effects.empty()) work_.post(DirectoryWork{std::move(effects), delivery.from}, tracer_.cause());
}

void Node::Impl::carry_out(DirectoryWork& work) {
    std::vector<const directory::EntryRemoved*> stale;
    for (const auto& effect : work.effects)
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&effect))
            if (entry_change(removed->cause) == EntryChange::stale) stale.push_back(removed);
    const Within step(*this, stale.empty() ? Tracer::Step() : tracer_.pruned(stale, mesh_->config.staleness));
    for (const auto& effect : work.effects)
        on_directory_effect(effect, work.told_by);
    const auto concerns_fabric = [this](const auto& effect) { return changes_fabric(effect, mesh_->directory); };
    if (std::ranges::any_of(work.effects, concerns_fabric)) refresh_fabric();
    mesh_->watch_server.pump(now_, work_.out());
}

void Node::Impl::on_directory_effect(const directory::Effect& effect, const std::optional<base::EndpointId>& told_by) {
    std::visit(
        Overloaded{
            [&](const directory::BroadcastStatement& e) { broadcast_statement(e); },
            [&](const directory::ProbeMember& e) { mesh_->exchanges.begin_once(e.id, work_); },
            [&](const directory::CompareWith& e) { mesh_->exchanges.begin_once(e.neighbor, work_); },
            [&](const directory::EntryAdded& e) {
                const Within step(*this, tracer_.discovered(e.id, e.source));
                on_known(e.id);
                mesh_->refill.restart(mesh_neighbors().size(), mesh_->directory.size(), now_);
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
                if (e.refusal != directory::Refusal::other_life) return;
                if (const directory::Entry* known = mesh_->directory.find(e.from))  // Rule 2.
                    say_whole(e.from, known->envelope());
            },
        },
        effect);
}

void Node::Impl::broadcast_statement(const directory::BroadcastStatement& statement) {
    // The first neighbour makes a new digest. It would fetch this one, too, and pass it on.
    if (statement.cause == directory::Cause::first && mesh_neighbors().empty())
        return tracer_.broadcast_done(statement);
    const auto receipt =
        gossip_.broadcast(mesh_->topic, statement.envelope, wire::ScopeKind::swarm, now_, work_.gossip);
    if (receipt && receipt->novelty == broadcast::Novelty::duplicate) mesh_->exchanges.spread(mesh_neighbors(), now_);
    tracer_.broadcast_done(statement);
}

// Rule 12.
void Node::Impl::carry_out(MemberFound& found) {
    if (left_ || now_ < mesh_->ask_found_at) return;
    mesh_->ask_found_at = now_ + std::chrono::seconds(1);
    if (mesh_neighbors().empty())
        (void)gossip_.subscribe(mesh_->topic, {found.id}, now_, work_.gossip);
    else
        gossip_.ask_for_room(mesh_->topic, found.id, membership::Asking::insisting, now_, work_.gossip);
}

// A member is known, or says something new of itself: its addresses are candidates, and a seed among them is live; but
// not to a node without neighbours, which shares a mesh with nobody, whatever an exchange has told it.
void Node::Impl::on_known(const base::EndpointId& id) {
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

void Node::Impl::on_removed(const directory::EntryRemoved& removed) {
    const bool left = removed.cause == directory::RemovalCause::left;
    const bool died = removed.cause == directory::RemovalCause::died;
    const Within step(*this, left   ? tracer_.left(removed.id)
                             : died ? tracer_.died(removed.id, removed.accusers)
                                    : Tracer::Step());
    mesh_->watch_server.on_removed(removed.id, removed.cause, now_);
    book_.learn(removed.id, removed.addrs, paths::AddressSource::directory, now_);
    DirectoryChanged changed;
    changed.change = entry_change(removed.cause);
    changed.id = removed.id;
    changed.name = removed.name;
    for (const auto& accuser : removed.accusers)
        changed.accusers.push_back(accuser.id);
    work_.tell(std::move(changed));
    const bool expelled = removed.cause == directory::RemovalCause::expelled;
    if (expelled)
        mesh_->remembered.forget(removed.id);
    else
        mesh_->remembered.remember({removed.id, removed.addrs}, now_,
                                   left ? paths::Parting::left : paths::Parting::lost);
    if (died) abandon(removed.id);
    mesh_->admission.release_unused(removed.id, MeshAdmission::Entry::absent);
    if (died || expelled) on_gone(removed.id);
    if (left) mesh_->delivery.on_left(removed.id, now_);
    paths::SeedEffects effects;
    mesh_->seeds.on_seed_lost(removed.id, std::string(directory::name(removed.cause)), now_, effects);
    post_seeds(mesh_->topic, effects);
}

void Node::Impl::try_found(const wire::EndpointAddr& peer) {
    subscribe(mesh_->topic, &peer, paths::AddressSource::found);
}

// The address was hearsay, and is not dialled again for any other reason.
void Node::Impl::give_up_found(const base::EndpointId& peer) {
    book_.learn(peer, {}, paths::AddressSource::found, now_);
    if (!is_neighbor_anywhere(peer)) abandon(peer);
}

void Node::Impl::set_seed(const wire::EndpointAddr& seed) {
    paths::SeedEffects joins;
    (void)mesh_->seeds.add_seed(seed, now_, joins);
    post_seeds(mesh_->topic, joins);
}

// Rule 6.
void Node::Impl::replace_neighbor(const base::EndpointId& lost) {
    auto neighbors = mesh_neighbors();
    std::erase(neighbors, lost);
    if (left_ || neighbors.size() >= kNeighborsWanted) return;
    const auto via = pick_member([&](const base::EndpointId& id, const wire::Digest&) { return id != lost; });
    if (via) subscribe(mesh_->topic, &*via, paths::AddressSource::directory);
}

// Rule 8.
void Node::Impl::refill_neighbors() {
    const auto in_vain = mesh_->refill.take_turn(now_);
    const bool knows_few = mesh_->exchanges.is_fetching() && mesh_->directory.size() <= directory::kSmallMeshMax;
    if (!in_vain || knows_few) return;
    // First among those that are short of neighbours themselves: one link then serves two. Not always, because they may
    // be out of reach.
    const std::size_t least = kNeighborsWanted - (*in_vain < 2 ? 1 : 0);
    for (std::size_t most = least; most < membership::Config{}.active_view_max; ++most) {
        const auto member = pick_member([&](const base::EndpointId& id, const wire::Digest& digest) {
            return digest.neighbors.size() <= most && !mesh_->directory.is_suspected(id);
        });
        if (!member) continue;
        book_.learn(member->id, member->addrs, paths::AddressSource::directory, now_);
        const auto asking =
            most <= kNeighborsWanted && *in_vain < 3 ? membership::Asking::polite : membership::Asking::insisting;
        return gossip_.ask_for_room(mesh_->topic, member->id, asking, now_, work_.gossip);
    }
}

std::optional<wire::EndpointAddr> Node::Impl::pick_member(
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

// With the first neighbour, the seeds in the directory are live.
void Node::Impl::note_live_seeds() {
    for (const auto& seed : mesh_->config.seeds)
        if (mesh_->directory.find(seed.id) != nullptr) mesh_->seeds.on_seed_live(seed.id);
}

// A suspected seed is dialled after the first backoff already, and not only once it is buried: a seed that restarted
// knows nobody and can only wait. A refutation that comes in time calls the dial off.
void Node::Impl::on_seed_doubted(const base::EndpointId& id) {
    paths::SeedEffects effects;
    mesh_->seeds.on_seed_lost(id, "suspected", now_, effects);
    post_seeds(mesh_->topic, effects);
}

void Node::Impl::accuse(const base::EndpointId& peer, wire::AccusationReason reason) {
    // A node that was stopped finds its connections timed out.
    if (!mesh_ || (reason == wire::AccusationReason::connection_lost && health_.overload(now_))) return;
    mesh_->directory.on_neighbor_silent(peer, reason, now_, work_.directory);
}

const std::vector<base::EndpointId>& Node::Impl::mesh_neighbors() const {
    static const std::vector<base::EndpointId> kNone;
    const Topic* topic = mesh_ ? gossip_.find(mesh_->topic) : nullptr;
    return topic == nullptr ? kNone : topic->membership().active();
}

bool Node::Impl::is_mesh_neighbor(const base::EndpointId& peer) const {
    return std::ranges::find(mesh_neighbors(), peer) != mesh_neighbors().end();
}

void Node::Impl::update_neighbors() {
    if (left_) return;
    auto neighbors = mesh_neighbors();
    mesh_->refill.restart(neighbors.size(), mesh_->directory.size(), now_);
    if (neighbors.size() > wire::kDigestNeighborsMax) neighbors.resize(wire::kDigestNeighborsMax);
    mesh_->directory.set_neighbors(std::move(neighbors), now_, work_.directory);
}

// As if the statement had just begun its way.
void Node::Impl::say_whole(const base::EndpointId& peer, const base::Bytes& envelope) {
    const wire::Scope scope{wire::ScopeKind::swarm, wire::Round{0}};
    say({peer}, mesh_->topic,
        wire::BroadcastMessage(wire::Gossip{base::MessageId{base::blake3(envelope)}, envelope, scope}));
}

// Last words go whole to every neighbour: nobody is left to answer a graft after an announcement.
void Node::Impl::say_to_lazy(const directory::Effects& effects) {
    const Topic* topic = gossip_.find(mesh_->topic);
    if (topic == nullptr) return;
    for (const auto& effect : effects) {
        const auto* statement = std::get_if<directory::BroadcastStatement>(&effect);
        if (statement == nullptr) continue;
        for (const auto& peer : topic->broadcast().peers(broadcast::LinkState::lazy))
            say_whole(peer, statement->envelope);
    }
}

void Node::Impl::mesh_deadline() {
    mesh_->exchanges.on_deadline(now_, work_);
    mesh_->admission.on_deadline(now_, work_.admission);
    mesh_->delivery.outbox().on_deadline(now_, work_.outbox);
    mesh_->delivery.inbox().on_deadline(now_, work_.inbox);
    for (const auto& peer : mesh_->delivery.take_parted(now_))
        on_gone(peer);
    for (auto& answer : mesh_->publications.expire(now_))
        work_.tell(std::move(answer));
    if (!mesh_->publications.leaving()) mesh_->publications.core().on_deadline(now_, work_.publications);
    fabric_deadline();
    mesh_->watches.on_deadline(now_, work_.watches);
    mesh_->watch_server.on_deadline(now_, work_.out());
    if (const Topic* topic = gossip_.find(mesh_->topic)) {
        const auto& quality = topic->broadcast().quality();
        mesh_->directory.set_counters(topic->broadcast().counters().payload_sent, quality.payload_received);
    }
    mesh_->directory.set_observers(mesh_->watch_server.observers(), now_);
    mesh_->directory.on_deadline(now_, work_.directory);
    paths::SeedEffects joins;
    mesh_->seeds.on_deadline(now_, joins);
    post_seeds(mesh_->topic, joins);
    std::vector<paths::TryRemembered> tries;
    mesh_->remembered.on_deadline(now_, tries);
    for (const auto& attempt : tries)
        subscribe(mesh_->topic, &attempt.peer, paths::AddressSource::remembered);
    refill_neighbors();
    resist_eclipse();
}

}  // namespace grapevine::node
