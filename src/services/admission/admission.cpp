#include "services/admission/admission.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/overloaded.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/store.hpp"
#include "services/admission/wire/join_token.hpp"

namespace grapevine::services {

using base::Overloaded;

namespace {

constexpr base::RateLimit kDenialsShown{1, 16};  // Keeps repeated denials from flooding the log.
constexpr std::size_t kDenialsKept = 64;
constexpr base::Duration kDenialToldAgain = std::chrono::minutes(10);

bool is_goodbye(const wire::SwarmMessage& message) {
    const auto* membership = std::get_if<wire::MembershipMessage>(&message);
    return membership != nullptr && std::holds_alternative<wire::Disconnect>(*membership);
}

bool was_restored(const node::AdmissionConfig& config) {
    const auto mark = config.kept.find(kRestoredStore);
    return config.authority && mark != config.kept.end() && base::as_text(mark->second) != kCaughtUpMark;
}

}  // namespace

Admission::Admission(const node::Context& context, node::Overlay& overlay, std::function<void(AdmissionReport)> report)
    : kernel_(context.kernel),
      work_(context.work),
      config_(context.config),
      directory_(context.directory),
      overlay_(overlay),
      report_(std::move(report)),
      state_(context.key.id(), context.config),
      is_catching_up_(was_restored(context.config.admission)),
      wanted_(context.work, [this](admission::Effects& effects) { carry_out(effects); }) {
    overlay.set_gate(*this);
}

MeshAdmission& Admission::present() {
    state_.at(kernel_.now());
    return state_;
}

MeshAdmission::Entry Admission::entry_of(const base::EndpointId& peer) const {
    return kernel_.digest_of(peer) != nullptr ? MeshAdmission::Entry::present : MeshAdmission::Entry::absent;
}

// Services validate the messages on their own swarms, such as the backbone.
bool Admission::is_closed_swarm(const base::SwarmId& swarm) const {
    if (!state_.closed() || overlay_.is_reserved(swarm)) return false;
    return swarm == overlay_.mesh_swarm() || !state_.is_open(swarm.hex());
}

std::vector<base::SwarmId> Admission::closed_swarms() const {
    std::vector<base::SwarmId> swarms = overlay_.gossip().swarms();
    std::erase_if(swarms, [&](const base::SwarmId& swarm) { return !is_closed_swarm(swarm); });
    return swarms;
}

bool Admission::may_receive(const base::EndpointId& from, const base::SwarmId& swarm,
                            const wire::SwarmMessage& message) {
    if (!is_closed_swarm(swarm)) return true;
    if (swarm == overlay_.mesh_swarm() ? state_.is_full_member(from) : state_.is_member(from)) {
        acquaint(from);  // The peer would not send gossip unless it had admitted us.
        return true;
    }
    state_.count_stranger();
    const std::string where = swarm == overlay_.mesh_swarm() ? "the mesh's swarm" : "swarm " + swarm.short_hex();
    on_denied(from, from.short_hex() + " speaks on " + where + " and is not admitted", kernel_.now());
    // A message that overtakes its sender's hello is dropped, but the sender is not disconnected.
    if (state_.is_introducing(from)) return false;
    if (!overlay_.gossip().wants(from))
        work_.tell(node::AbandonPeer{from, node::Abandonment::not_admitted});
    else if (!is_goodbye(message))  // Another swarm still needs the link. The peer must send a new hello.
        work_.tell(node::SendMessage{{from}, swarm, wire::MembershipMessage{wire::Disconnect{false, false}}});
    return false;
}

void Admission::hold_back(std::vector<base::EndpointId>& to, const base::SwarmId& swarm,
                          const wire::SwarmMessage& message) {
    if (!is_closed_swarm(swarm)) return;
    const auto strangers =
        std::stable_partition(to.begin(), to.end(), [&](const auto& peer) { return state_.is_acquainted(peer); });
    for (auto peer = strangers; peer != to.end(); ++peer)
        say_to_stranger(*peer, swarm, message);
    to.erase(strangers, to.end());
}

void Admission::say_to_stranger(const base::EndpointId& to, const base::SwarmId& swarm,
                                const wire::SwarmMessage& message) {
    // With several closed swarms, keep their held messages, and queue the goodbye behind them.
    if (is_goodbye(message) && closed_swarms().size() <= 1) return state_.give_up(to);
    if (is_goodbye(message) && !state_.is_introducing(to)) return;
    if (state_.hold(to, {swarm, message}) == MeshAdmission::Hold::begins) overlay_.introduce(to);
}

void Admission::on_link_gone(const base::EndpointId& peer) {
    if (!state_.closed()) return;
    state_.forget(peer);
    state_.release_unused(peer, entry_of(peer));
}

void Admission::on_peer_up(const node::Peer& peer, base::TimePoint, node::Work&) {
    state_.session_began(peer.id, peer.standing);
    if (peer.standing == node::PeerRole::host) ++hosts_[peer.id].sessions;
    if (!state_.closed() || peer.standing != node::PeerRole::member || peer.is_leaf) return;
    acquaint(peer.id);
}

void Admission::on_peer_down(const base::EndpointId& peer, node::PeerRole standing) {
    state_.session_ended(peer, standing);
    if (standing == node::PeerRole::host && --hosts_[peer].sessions <= 0) hosts_.erase(peer);
    if (!overlay_.gossip().wants(peer)) on_link_gone(peer);
}

void Admission::on_directory_changed(const directory::Effects& changes) {
    for (const directory::Effect& change : changes)
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change))
            state_.release_unused(removed->id, entry_of(removed->id));
}

// A refused node may retry indefinitely, so an identical denial is reported only once per kDenialToldAgain.
void Admission::on_denied(const base::EndpointId& peer, std::string_view why, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto known = denials_.find(peer);
    if (known != denials_.end() && known->second.why == why && kernel_.now() - known->second.told < kDenialToldAgain)
        return;
    if (!denials_told_.take(kDenialsShown, kernel_.now())) return;
    if (known == denials_.end() && denials_.size() >= kDenialsKept)
        denials_.erase(std::min_element(denials_.begin(), denials_.end(),
                                        [](const auto& a, const auto& b) { return a.second.told < b.second.told; }));
    denials_[peer] = {std::string(why), kernel_.now()};
    report_(AdmissionNews{AdmissionEvent::denied, peer, std::string(why)});
}

void Admission::acquaint(const base::EndpointId& peer) {
    if (!state_.is_member(peer)) return;
    for (auto& held : state_.acquaint(peer))
        work_.tell(node::SendMessage{{peer}, held.swarm, std::move(held.message)});
}

void Admission::on_introduced(const base::EndpointId& peer, const std::string& error) {
    if (error.empty()) return acquaint(peer);
    if (!state_.is_introducing(peer)) return;
    state_.count_failed();
    state_.give_up(peer);
    overlay_.fail_joins(closed_swarms(), peer, error);
}

base::Result<bool> Admission::take_record(base::ByteView envelope, std::optional<base::WallTime> learned) {
    const base::WallTime wall = state_.wall(kernel_.now());
    admission::Effects effects;
    auto taken = state_.gatekeeper().take_record(envelope, learned.value_or(wall), wall, effects);
    if (learned && !taken) state_.gatekeeper().keep_former(envelope, *learned, wall);
    if (learned)
        std::erase_if(effects, [](const auto& one) { return std::holds_alternative<admission::RecordTaken>(one); });
    tell_revoked(effects, {envelope.begin(), envelope.end()});
    std::ranges::move(effects, std::back_inserter<admission::Effects>(wanted_));
    return taken;
}

void Admission::on_removal(RemovalListener listener) {
    on_record([this, listener = std::move(listener)](const wire::SignedRecord& record) {
        const bool by_this_mesh = record.value.mesh == config_.mesh;
        const auto* removal = std::get_if<wire::Removal>(&record.value.content);
        if (removal != nullptr && !removal->is_replacement) listener(removal->node, by_this_mesh);
        if (const auto* revoked = std::get_if<wire::IssuerRevocation>(&record.value.content))
            listener(revoked->issuer, by_this_mesh);
    });
}

void Admission::on_record_taken(base::ByteView envelope) {
    const auto record = wire::read_record(envelope);
    for (const auto& listener : record_listeners_)
        listener(*record);
    review_hosts(*record);
    if (std::holds_alternative<wire::Removal>(record->value.content)) return take_successor();
    const auto* revocation = std::get_if<wire::IssuerRevocation>(&record->value.content);
    if (revocation != nullptr && is_banned(revocation->issuer)) overlay_.drop_seed(revocation->issuer);
    for (const auto& listener : listeners_)
        listener();
}

wire::Control Admission::control_of(const base::EndpointId& peer) const {
    const auto ticket = wire::read_ticket(state_.closed() ? ticket_of(peer) : base::ByteView());
    if (!ticket) return wire::Control::none;
    if (ticket->value.mesh == config_.mesh) return ticket->value.control;
    const wire::Peering* with = peering(ticket->value.mesh);
    return with != nullptr ? std::min(ticket->value.control, with->visitors.control) : wire::Control::none;
}

std::vector<fabric::Pin> Admission::pins() const {
    std::vector<fabric::Pin> pins;
    for (const auto& [mesh, kept] : state_.gatekeeper().records().peerings())
        if (const wire::Peering* with = peering(mesh)) pins.push_back({mesh, *with->authority, with->gateways});
    return pins;
}

void Admission::tell_revoked(const admission::Effects& effects, const base::Bytes& message) {
    for (const admission::Effect& effect : effects) {
        const auto* revoked = std::get_if<admission::Revoked>(&effect);
        if (revoked == nullptr) continue;
        for (const admission::Holder& holder : revoked->holders)
            if (std::ranges::count(kernel_.mesh_neighbors(), holder.id) > 0)
                overlay_.send_whole(holder.id, overlay_.mesh_swarm(), message, wire::ScopeKind::swarm);
    }
}

void Admission::carry_out(admission::Effects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](const admission::Revoked& e) {
                           for (const auto& holder : e.holders)
                               end_grant(holder, "its ticket is revoked");
                       },
                       [&](const admission::GrantExpired& e) { end_grant(e.holder, "its ticket has expired"); },
                       [&](const admission::RecordTaken& e) { on_record_taken(e.envelope); },
                       [&](const admission::OwnTicketRestored&) { report_(TicketReplaced{state_.own_ticket()}); },
                       [&](const admission::GrantWithdrawn& e) {
                           put_out(e.holder, "by the new policy: " + std::string(admission::name(e.cause)));
                       },
                       [&](const admission::OwnTicketEnds& e) {
                           report_(AdmissionNews{AdmissionEvent::ticket_ends, directory_.self(),
                                                 "own ticket: expires " + admission::utc_text(e.expires_unix_s)});
                       },
                       [&](const admission::OwnTicketLost& e) { on_own_ticket_lost(e.cause); },
                   },
                   effect);
}

void Admission::take_successor() {
    if (!state_.gatekeeper().is_own_void()) return;
    const auto successor = state_.gatekeeper().successor_of(directory_.self(), config_.mesh);
    const auto own = wire::read_ticket(own_ticket());
    // The own ticket may be a renewal of the successor, under another authority.
    if (successor && wire::kept_as(successor->value) != wire::kept_as(own->value))
        (void)take_ticket(*successor, kernel_.now());
}

void Admission::on_own_ticket_lost(admission::Cause cause) {
    const bool is_revoked = cause == admission::Cause::revoked;
    take_successor();
    if (!state_.gatekeeper().has_lost_own()) return;  // A new ticket has come meanwhile.
    report_(AdmissionNews{
        is_revoked ? AdmissionEvent::own_revoked : AdmissionEvent::own_expired, directory_.self(),
        "own ticket: " + std::string(admission::name(cause)) + "; others refuse this node until it has a new one"});
}

// Expels a holder whose grant the gatekeeper has already dropped.
void Admission::put_out(const admission::Holder& holder, std::string_view why) {
    state_.count_expelled();
    report_(AdmissionNews{AdmissionEvent::put_out, holder.id, std::string(why)});
    work_.tell(node::CloseSessions{holder.id});
    if (holder.use == admission::Use::member) cut_off(holder.id);
}

// Expels the holder, and seeks it like a lost member if it may have a later ticket by now. It would not come by itself
// if this node is a leaf, or was suspended.
void Admission::end_grant(const admission::Holder& holder, std::string_view why) {
    const directory::Entry* entry = holder.use == admission::Use::member ? directory_.find(holder.id) : nullptr;
    const auto ticket = wire::read_ticket(entry != nullptr ? entry->digest().ticket : base::ByteView());
    const bool may_return = entry != nullptr && ticket && ticket->value.issuance &&
                            !state_.gatekeeper().records().needs_token(ticket->authority, ticket->value);
    const wire::EndpointAddr addr{holder.id, may_return ? entry->digest().addrs : std::vector<wire::TransportAddr>()};
    put_out(holder, why);
    if (may_return) overlay_.remember(addr);
}

// Removes the peer from the directory and all closed swarms, and drops its link unless another swarm needs it.
void Admission::cut_off(const base::EndpointId& peer) {
    state_.give_up(peer);
    overlay_.expel(closed_swarms(), peer);
    on_link_gone(peer);
    if (!overlay_.gossip().wants(peer)) return work_.tell(node::AbandonPeer{peer, node::Abandonment::not_admitted});
    // The link stays open for another swarm, so tell the peer explicitly that this swarm has ended.
    work_.tell(
        node::SendMessage{{peer}, overlay_.mesh_swarm(), wire::MembershipMessage{wire::Disconnect{false, false}}});
    work_.tell(node::FinishSwarm{peer, overlay_.mesh_swarm()});
}

void Admission::set_catching_up(bool is_catching_up) {
    is_catching_up_ = is_catching_up;
    for (const auto& listener : listeners_)
        listener();
}

// Replaces the policy of this node's mesh.
base::Status Admission::set_policy(admission::Policy policy) {
    const admission::Policy before = state_.gatekeeper().policy();
    const bool was_closed = state_.closed();
    if (auto set = state_.set_policy(std::move(policy), kernel_.now(), wanted_); !set) return set;
    const admission::Policy& after = state_.gatekeeper().policy();
    if (after.authority != before.authority || after.second_authority != before.second_authority)
        report_(AuthoritiesChanged{after.authority, after.second_authority});
    if (after.own_ticket != before.own_ticket) report_(TicketReplaced{after.own_ticket});
    overlay_.set_ticket(state_.own_ticket(), after.type);
    if (after.type != before.type) work_.tell(node::CloseSessions{});  // Their hellos named the former type.
    if (!was_closed && state_.closed()) expel_unadmitted();
    kernel_.run_queued();  // Listeners may query the directory, so bring it up to date.
    for (const auto& listener : listeners_)
        listener();
    return {};
}

base::Status Admission::take_ticket(const wire::SignedTicket& ticket, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    admission::Policy policy = state_.gatekeeper().policy();
    if (ticket.value.mesh != policy.mesh) {
        if (auto taken = state_.set_visit(ticket, kernel_.now()); !taken) return taken;
        report_(TicketReplaced{ticket.envelope});
        return {};
    }
    if (!policy.authority) return base::invalid("ticket: this node's mesh is open; give an authority to close it");
    if (ticket.authority == policy.second_authority) std::swap(policy.authority, policy.second_authority);
    policy.own_ticket = ticket.envelope;
    if (ticket.value.issuance && ticket.value.types.size() == 1) policy.type = ticket.value.types.front();
    return set_policy(std::move(policy));
}

base::Status Admission::trust(const base::EndpointId& authority, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    admission::Policy policy = state_.gatekeeper().policy();
    if (!policy.authority) return base::invalid("authority: this node's mesh is open");
    if (state_.gatekeeper().trusts(authority)) return {};
    if (policy.second_authority)
        return base::fail(base::ErrorCode::exhausted, "authority: this node trusts " + policy.authority->short_hex() +
                                                          " and " + policy.second_authority->short_hex() +
                                                          " already; let it distrust one of them first");
    policy.second_authority = authority;
    return set_policy(std::move(policy));
}

base::Status Admission::distrust(const base::EndpointId& authority, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    admission::Policy policy = state_.gatekeeper().policy();
    if (!policy.authority) return base::invalid("authority: this node's mesh is open");
    if (!state_.gatekeeper().trusts(authority)) return {};
    if (authority == policy.authority)
        return base::invalid("authority: " + authority.short_hex() +
                             " signed this node's own ticket; first give the node a ticket from the other authority");
    policy.second_authority.reset();
    return set_policy(std::move(policy));
}

// Reports only refusals from our own mesh. A refusal from another mesh is reported as the outcome of a lookup.
void Admission::on_refused(const base::EndpointId& peer, const wire::Refused& refusal) {
    const auto detail = wire::decode_admission_message(refusal.detail);
    const auto* answer = detail ? std::get_if<wire::TicketAnswer>(&*detail) : nullptr;
    if (answer != nullptr && answer->verdict == wire::Verdict::granted) return;
    const auto& seeds = config_.seeds;
    const bool of_mesh = state_.holds_for(peer, overlay_.mesh_swarm()) || directory_.find(peer) != nullptr ||
                         std::any_of(seeds.begin(), seeds.end(), [&](const auto& seed) { return seed.id == peer; });
    if (of_mesh && refusals_told_.take(kDenialsShown, kernel_.now()))
        report_(AdmissionNews{
            AdmissionEvent::refused, peer,
            answer != nullptr && !answer->text.empty() ? refusal.text + "; " + answer->text : refusal.text});
}

// Checks all existing peers when an open mesh becomes closed.
void Admission::expel_unadmitted() {
    std::vector<base::EndpointId> denied;
    for (const auto& [id, entry] : directory_.entries())
        if (id != directory_.self() && !state_.admits(id, entry.digest(), kernel_.now())) denied.push_back(id);
    for (const base::SwarmId& swarm : closed_swarms())
        for (const auto& peer : overlay_.gossip().find(swarm)->membership().active())
            if (state_.is_member(peer))
                (void)state_.acquaint(peer);
            else if (std::find(denied.begin(), denied.end(), peer) == denied.end())
                denied.push_back(peer);
    work_.tell(node::CloseSessions{});
    for (const auto& peer : denied) {
        state_.count_expelled();
        cut_off(peer);
    }
}

node::Judgement Admission::greet(const base::EndpointId& peer, const wire::Hello& hello, node::Caller caller) {
    const bool may_ask =
        caller == node::Caller::them && hello.mesh == config_.mesh && state_.closed() && second_chance_;
    const bool applies = may_ask && !hello.ticket.empty() && hello.ticket.front() == wire::kApplicationKind;
    const bool is_narrowed = narrows(peer, hello.ticket);
    node::Judgement judgement =
        applies ? node::Judgement{node::PeerRole::outsider, peer.short_hex() + " shows an invalid token",
                                  std::string(admission::kDenialText)}
                : state_.greet(peer, hello, caller, kernel_.now());
    if (judgement.standing == node::PeerRole::host && !take_host(peer, hello))
        return {node::PeerRole::outsider, peer.short_hex() + " was removed from its mesh",
                std::string(admission::kDenialText)};
    judgement.is_narrowed = is_narrowed && holds(peer, hello.ticket);
    if (judgement.standing != node::PeerRole::outsider) {
        state_.learn_mesh(peer, hello.mesh);
    } else if (const auto answer = may_ask ? second_chance_(peer, hello.ticket) : std::nullopt) {
        judgement.detail = wire::encode_admission_message(*answer);
        judgement.got_ticket = answer->verdict == wire::Verdict::granted;
        if (judgement.got_ticket) judgement.why.clear();
    }
    return judgement;
}

base::Status Admission::set_admission(const std::optional<base::EndpointId>& authority, base::Bytes ticket,
                                      base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    return set_policy(state_.policy(authority, std::move(ticket)));
}

std::vector<base::EndpointId> Admission::members_by(const base::EndpointId& authority) const {
    std::vector<base::EndpointId> members;
    for (const auto& holder : state_.gatekeeper().admitted_by(authority))
        if (holder.use == admission::Use::member) members.push_back(holder.id);
    return members;
}

void Admission::add_counters(std::vector<node::NamedCounter>& counters) const {
    const auto& keeper = state_.gatekeeper().counters();
    append(counters, "admission.", keeper);
    for (std::size_t i = 0; i < admission::kCauses; ++i) {
        const auto cause = static_cast<admission::Cause>(i);
        counters.push_back({"admission.denied." + std::string(admission::name(cause)), keeper.denied[i]});
    }
    const auto& own = state_.counters();
    append(counters, "admission.", own);
    for (std::size_t i = 0; i < admission::kCauses; ++i) {
        const auto cause = static_cast<admission::Cause>(i);
        counters.push_back({"admission.foreign_denied." + std::string(admission::name(cause)), own.foreign_denied[i]});
    }
    node::append(counters, "admission.",
                 {{"members", state_.gatekeeper().holders().size(admission::Use::member)},
                  {"visitors", state_.gatekeeper().holders().size(admission::Use::visitor)},
                  {"records", state_.gatekeeper().records().size()}});
}

base::Status Admission::admits_to_relay(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                        base::TimePoint now) {
    base::Status admitted = state_.examine_guest(peer, tickets, now);
    if (const admission::RosterEntry* known = admitted ? nullptr : roster_.find(peer))
        if (state_.examine_guest(peer, {known->ticket}, now)) return {};  // It has missed this later ticket.
    if (!admitted) on_denied(peer, peer.short_hex() + " connects to the relay: " + admitted.error().message, now);
    return admitted;
}

}  // namespace grapevine::services
