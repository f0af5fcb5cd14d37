#include "services/fabric/lookup/lookup.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/overloaded.hpp"
#include "kernel/wire/names.hpp"
#include "services/fabric/wire/resolve.hpp"

namespace grapevine::services {

using base::Overloaded;

namespace {

// How long gossip announcements are batched. Unbatched, they would be four of five packets on an idle backbone. It is
// shorter than BackboneConfig::turn.
constexpr base::Duration kBackboneDispatchMax = std::chrono::milliseconds(800);
constexpr const char* kParentSilent = "a parent of leaves has not answered";

// A gateway's summary depends on all members. Other nodes only track the gateways and their addresses.
bool changes_fabric(const directory::Effect& effect, const directory::Directory& directory) {
    const auto counts = [&](const base::EndpointId& id) {
        const directory::Entry* entry = directory.find(id);
        return directory.config().type == node::kGatewayType ||
               (entry != nullptr && entry->digest().type == node::kGatewayType);
    };
    // This node's own entry changes without an EntryUpdated effect.
    if (std::holds_alternative<directory::BroadcastSignedMessage>(effect)) return counts(directory.self());
    if (const auto* added = std::get_if<directory::EntryAdded>(&effect)) return counts(added->id);
    if (const auto* updated = std::get_if<directory::EntryUpdated>(&effect))
        return updated->change == directory::Change::changed ? counts(updated->id)
                                                             : updated->change == directory::Change::restarted;
    return std::holds_alternative<directory::EntryRemoved>(effect);
}

}  // namespace

Lookup::Lookup(const node::Context& context, node::Overlay& overlay, Credentials& credentials, Locator& locator,
               DeliverySpans& spans, std::function<void(FabricReport)> report)
    : kernel_(context.kernel),
      work_(context.work),
      config_(context.config),
      directory_(context.directory),
      overlay_(overlay),
      credentials_(credentials),
      locator_(locator),
      spans_(spans),
      report_(std::move(report)),
      fabric_(config_, directory_, context.contacts, credentials, context.key, context.rng, context.ledger),
      backbone_wants_(work_, [this](auto& effects) { carry_out(effects); }),
      resolver_wants_(work_, [this](auto& effects) { carry_out(effects); }) {
    overlay.reserve_swarm({fabric_.swarm(), "backbone", kBackboneDispatchMax}, *this);
    credentials.on_change([this] {
        if (fabric_.backbone().set_pins(credentials_.pins(), kernel_.now(), backbone_wants_))
            fabric_.resolver().forget_all();
        refresh();
    });
}

void Lookup::on_start() {
    for (const paths::KnownPeer& gateway : config_.known.gateways)
        kernel_.learn_address(gateway.addr, paths::AddressSource::remembered);
    fabric_.restore(config_.known.gateways, kernel_.now());
    fabric_.backbone().set_pins(credentials_.pins(), kernel_.now(), backbone_wants_);
    refresh();  // A gateway joins the backbone even while it is alone in its mesh.
}

void Lookup::refresh() {
    if (!kernel_.has_left()) fabric_.refresh(kernel_.now(), backbone_wants_);
}

void Lookup::on_directory_changed(const directory::Effects& changes) {
    if (std::ranges::any_of(changes, [&](const auto& change) { return changes_fabric(change, directory_); })) refresh();
}

void Lookup::on_deadline(base::Now now, node::Work&) {
    fabric_.backbone().on_deadline(now, backbone_wants_);
    fabric_.resolver().on_deadline(now, resolver_wants_);
    std::vector<paths::TryRemembered> tries;
    fabric_.try_remembered(now, tries);
    for (const auto& attempt : tries)
        overlay_.join_via(fabric_.swarm(), attempt.peer, paths::AddressSource::remembered);
}

// Fabric seeds are retried indefinitely. Other peers are tried once; gateways of other meshes are retried when no
// neighbour is left.
void Lookup::join_backbone(const std::vector<wire::EndpointAddr>& peers) {
    const base::SwarmId& swarm = fabric_.swarm();
    const bool enters = overlay_.gossip().find(swarm) == nullptr;
    if (enters) (void)overlay_.enter_swarm(swarm, config_.fabric_seeds);
    const auto& seeds = config_.fabric_seeds;
    for (const auto& peer : peers) {
        const auto same = [&](const wire::EndpointAddr& seed) { return seed.id == peer.id; };
        // A seed is passed again only if no summary lists it. Join through it even if we have other neighbours.
        if (!enters || std::none_of(seeds.begin(), seeds.end(), same))
            overlay_.join_via(swarm, peer, paths::AddressSource::ticket);
    }
}

void Lookup::carry_out(fabric::Effects& effects) {
    for (const auto& effect : effects)
        std::visit(Overloaded{
                       [&](const fabric::Broadcast& e) { overlay_.broadcast_on(fabric_.swarm(), e.envelope); },
                       [&](const fabric::Remind& e) {
                           overlay_.send_whole(e.neighbor, fabric_.swarm(), e.envelope, wire::ScopeKind::neighbors);
                       },
                       [&](const fabric::JoinBackbone& e) { join_backbone(e.peers); },
                       [&](const fabric::LeaveBackbone& e) {
                           fabric_.set_connectivity(paths::Connectivity::isolated, kernel_.now());
                           overlay_.exit_swarm(e.swarm);
                       },
                       [&](const fabric::MeshAppeared& e) {
                           fabric_.remember_gateways(e.mesh, kernel_.now());
                           report_(e);
                       },
                       [&](const fabric::MeshChanged& e) { fabric_.remember_gateways(e.mesh, kernel_.now()); },
                       [&](const fabric::MeshGone& e) { report_(e); },
                       [&](const fabric::OwnMeshElsewhere& e) {
                           for (const auto& gateway : e.gateways)
                               if (directory_.find(gateway.id) == nullptr)
                                   overlay_.join_via(overlay_.mesh_swarm(), gateway, paths::AddressSource::ticket);
                       },
                       [](const fabric::Refused&) {},  // Counted by the backbone.
                   },
                   effect);
    for (const auto& listener : listeners_)
        listener(effects);
}

directory::ValidationResult Lookup::validate_gossip(base::ByteView content) {
    using enum directory::ValidationResult;
    const fabric::Validity validity = fabric_.backbone().validate(content);
    return validity == fabric::Validity::verified ? good : validity == fabric::Validity::false_ ? junk : doubtful;
}

void Lookup::on_gossip(const broadcast::Deliver& message) {
    fabric_.backbone().on_summary(message.from, message.content, kernel_.now(), backbone_wants_);
}

void Lookup::on_swarm_neighbor(const base::EndpointId& peer, node::NeighborChange change) {
    const node::Swarm* swarm = overlay_.gossip().find(fabric_.swarm());
    const bool alone = swarm == nullptr || swarm->membership().active().empty();
    fabric_.set_connectivity(alone ? paths::Connectivity::isolated : paths::Connectivity::connected, kernel_.now());
    if (change == node::NeighborChange::up) fabric_.backbone().on_neighbor_up(peer, kernel_.now(), backbone_wants_);
}

fabric::QueryId Lookup::ask(std::string_view name, base::TimePoint deadline, base::TimePoint now, OnDone done,
                            Locator::Reuse reuse) {
    const node::Kernel::Input input(kernel_, now);
    const fabric::QueryId query = next_query();
    if (!done) done = [this, query](const fabric::Outcome& outcome) { report_(fabric::Done{query, outcome}); };
    with_leaves(
        name, reuse, deadline, [this, query, deadline, name = std::string(name), done](Locator::Completeness searched) {
            const auto conclude = [done, searched](const fabric::Outcome& outcome) {
                const bool may_exist = searched == Locator::Completeness::some_missing &&
                                       outcome.verdict == fabric::LookupStatus::no_such_node;
                may_exist ? done({fabric::LookupStatus::unreachable, {}, kParentSilent, {}, {}}) : done(outcome);
            };
            if (const auto id = base::EndpointId::parse(name)) return conclude(fabric_.find(*id, kernel_.now()));
            waiting_[query] = conclude;
            spans_.asked(query, name, kernel_.now());
            fabric_.resolver().ask(query, name, deadline, kernel_.now(), resolver_wants_);
        });
    return query;
}

void Lookup::with_leaves(std::string_view name, Locator::Reuse reuse, std::optional<base::TimePoint> deadline,
                         const Locator::OnDone& then) {
    locator_.needs_search(name, reuse) ? locator_.search(name, deadline, then)
                                       : then(Locator::Completeness::all_answered);
}

void Lookup::find(std::string_view name, Traced traced, OnDone done) {
    const fabric::QueryId query = next_query();
    waiting_[query] = std::move(done);
    if (traced == Traced::yes) spans_.asked(query, name, kernel_.now());
    fabric_.resolver().ask(query, name, kernel_.now() + kLookupMax, kernel_.now(), resolver_wants_);
}

bool Lookup::find_again(const base::EndpointId& peer, OnDone done) {
    const fabric::QueryId query = next_query();
    if (kernel_.has_left() ||
        !fabric_.resolver().ask_again(query, peer, kernel_.now() + kLookupMax, kernel_.now(), resolver_wants_))
        return false;
    waiting_[query] = std::move(done);
    return true;
}

void Lookup::carry_out(fabric::ResolverEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](fabric::SendQuery& e) { send(e); },
                       [&](const fabric::DropQuery& e) { drop(e.id); },
                       [&](fabric::Answer& e) { send(e); },
                       [&](fabric::Done& e) { on_done(e); },
                       [&](fabric::Lied& e) { report_(e); },
                   },
                   effect);
}

void Lookup::send(fabric::Answer& answer) {
    const node::ExchangeId exchange{answer.ref.value};
    const auto asker = theirs_.extract(exchange);
    if (!asker.empty() && asker.mapped() == Locator::Completeness::some_missing &&
        answer.resolved.code == wire::ResolveCode::no_such_node)
        answer.resolved = {wire::ResolveCode::unreachable, {}, kParentSilent};
    spans_.query_answered(answer.ref, answer.resolved);
    work_.tell(node::SendFrame{exchange, wire::frame_of(answer.resolved)});
}

// The query is resent if its session is lost, since that session may have been with a previous incarnation.
void Lookup::send(fabric::SendQuery& query) {
    kernel_.learn_address(query.to, paths::AddressSource::directory);
    const auto name = wire::split_name(query.name);
    if (name && directory_.find(query.to.id) == nullptr)  // Not a gateway of our own mesh.
        credentials_.learn_mesh(query.to.id, name->mesh);
    const node::ExchangeId exchange = work_.next_exchange();
    ours_[exchange] = query.id;
    by_try_[query.id] = exchange;
    const wire::Resolve resolve{query.name, query.hops, spans_.asking(query.name)};
    work_.tell(node::BeginExchange{exchange, query.to.id, wire::frame_of(resolve), node::Last::yes,
                                   node::SessionChoice::dial_again});
}

void Lookup::drop(fabric::TryId query) {
    const auto asked = by_try_.extract(query);
    if (asked.empty()) return;
    ours_.erase(asked.mapped());
    work_.tell(node::EndExchange{asked.mapped(), node::EndCause::given_up});
}

std::optional<node::Terms> Lookup::terms(const wire::MeshFrame& frame) const {
    if (wire::service_frame(frame, wire::kResolveKind) != nullptr) return node::Terms{node::FrameClass::lookup};
    return wire::service_frame(frame, wire::kResolvedKind) != nullptr ? std::optional(node::Terms{}) : std::nullopt;
}

void Lookup::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                      node::Work& work) {
    const auto violate = [&](std::string rule) {
        work.tell(node::EndExchange{exchange, node::EndCause::violated, std::move(rule)});
    };
    const auto& own = std::get<wire::ServiceFrame>(frame);
    if (own.kind == wire::kResolveKind) {
        const auto query = wire::decode_resolve(own);
        if (!query) return violate(query.error().message);
        if (!theirs_.emplace(exchange, Locator::Completeness::all_answered).second)
            return violate("a query on a stream that is in use");
        ++served_;
        const fabric::AskRef ref{exchange.value};
        spans_.query_came(from.id, ref, *query, now);
        const auto serve = [this, peer = from.id, ref, query = *query](Locator::Completeness searched) {
            const auto asker = theirs_.find(node::ExchangeId{ref.value});
            if (asker == theirs_.end()) return;
            asker->second = searched;
            fabric_.resolver().on_query(peer, ref, query.name, query.hops, kernel_.now(), resolver_wants_);
        };
        return with_leaves(query->name, Locator::Reuse::briefly, {}, serve);
    }
    const auto answer = wire::decode_resolved(own);
    if (!answer) return violate(answer.error().message);
    const auto asked = ours_.extract(exchange);
    if (asked.empty()) return violate("an unsolicited answer");
    by_try_.erase(asked.mapped());
    fabric_.resolver().on_answer(asked.mapped(), *answer, now, resolver_wants_);
}

void Lookup::on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view,
                              base::TimePoint now, node::Work&) {
    if (theirs_.erase(exchange) > 0) {
        const fabric::AskRef ref{exchange.value};
        spans_.asker_gone(ref);
        return fabric_.resolver().on_asker_gone(peer, ref, now, resolver_wants_);
    }
    const auto asked = ours_.extract(exchange);
    if (asked.empty()) return;
    by_try_.erase(asked.mapped());
    fabric_.resolver().on_failed(asked.mapped(), now, resolver_wants_);
}

void Lookup::on_refused(const base::EndpointId& peer, const wire::Refused&) {
    if (directory_.find(peer) == nullptr) fabric_.resolver().on_refused(peer);
}

void Lookup::on_done(fabric::Done& done) {
    spans_.done(done);
    for (const auto& found : done.outcome.candidates) {
        if (found.id == directory_.self()) continue;
        kernel_.learn_address({found.id, found.digest.addrs}, paths::AddressSource::directory);
        credentials_.learn_mesh(found.id, found.digest.mesh);
    }
    const auto waiting = waiting_.extract(done.query);
    waiting.empty() ? report_(std::move(done)) : waiting.mapped()(done.outcome);
}

std::vector<node::KnownRelay> Lookup::relays_of_others() const {
    if (config_.type != node::kGatewayType) return {};
    node::RelayCensus census;
    std::set<base::EndpointId> barred;
    for (const auto& [name, mesh] : fabric_.backbone().table().meshes()) {
        if (name == config_.mesh) continue;
        const bool is_barred =
            mesh.authority && !credentials_.authority_of_visit(name) && credentials_.peering(name) == nullptr;
        for (const auto& [id, originator] : mesh.originators)
            for (const wire::EndpointAddr& gateway : originator.summary.gateways) {
                census.add(gateway.id, gateway.addrs, node::RelayCensus::Role::gateway);
                if (is_barred) barred.insert(gateway.id);
            }
    }
    std::vector<node::KnownRelay> relays = census.relays();
    std::erase_if(relays,
                  [&](const node::KnownRelay& relay) { return relay.server && barred.contains(*relay.server); });
    return relays;
}

std::vector<paths::SeedProgress> Lookup::missed_seeds() const {
    const auto is_member = [&](const base::EndpointId& id) { return directory_.find(id) != nullptr; };
    const node::Swarm* swarm = overlay_.gossip().find(fabric_.swarm());
    if (swarm == nullptr || !std::ranges::all_of(swarm->membership().active(), is_member)) return {};
    std::vector<paths::SeedProgress> missed = overlay_.seeds_of(fabric_.swarm());
    std::erase_if(missed, [&](const auto& seed) { return !seed.missed_since || is_member(seed.addr.id); });
    return missed;
}

// Omits the per-cause counters that are zero, because there are many causes.
void Lookup::add_counters(std::vector<node::NamedCounter>& counters) const {
    counters.push_back({"mesh.queries_served", served_});
    const auto& backbone = fabric_.backbone().counters();
    const auto resolver = fabric_.resolver().counters();
    const auto unless_zero = [&](std::string name, std::uint64_t value) {
        if (value > 0) counters.push_back({std::move(name), value});
    };
    for (std::size_t i = 0; i < resolver.outcomes.size(); ++i)
        unless_zero("fabric.ended." + std::string(fabric::name(static_cast<fabric::LookupStatus>(i))),
                    resolver.outcomes[i]);
    for (std::size_t i = 0; i < fabric::kRefusals; ++i)
        unless_zero("fabric.refused." + std::string(fabric::name(static_cast<fabric::Refusal>(i))),
                    backbone.refused[i]);
    for (std::size_t i = 0; i < fabric::kLies; ++i)
        unless_zero("fabric.refused.lie_" + std::string(fabric::name(static_cast<fabric::Lie>(i))), resolver.lies[i]);
    node::append(counters, "fabric.",
                 {{"meshes", fabric_.backbone().table().meshes().size()},
                  {"said", std::accumulate(backbone.said.begin(), backbone.said.end(), std::uint64_t{0})},
                  {"accepted", backbone.accepted},
                  {"sent", resolver.sent},
                  {"cache_hits", resolver.cache_hits},
                  {"stale_answers", resolver.stale},
                  {"served", resolver.served},
                  {"in_flight", fabric_.resolver().in_flight()},
                  {"busy", resolver.busy_rate + resolver.busy_flights + resolver.busy_waiters},
                  {"unanswered", resolver.failed + resolver.overdue}});
}

}  // namespace grapevine::services
