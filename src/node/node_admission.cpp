// The admission of a node: what the gatekeeper decides, carried out on the directory, the mesh's topic and sessions.

#include <algorithm>
#include <string>
#include <utility>

#include "admission/calendar.hpp"
#include "base/overloaded.hpp"
#include "node/node_impl.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

constexpr base::RateLimit kDenialsTold{1, 16};  // Lines of a log; whoever knocks often must not fill it.
constexpr std::size_t kDenialsKept = 64;
constexpr base::Duration kDenialToldAgain = std::chrono::minutes(10);

bool is_goodbye(const wire::TopicMessage& message) {
    const auto* membership = std::get_if<wire::MembershipMessage>(&message);
    return membership != nullptr && std::holds_alternative<wire::Disconnect>(*membership);
}

}  // namespace

// Rule 11 of mesh_admission.hpp.
bool Node::Impl::is_closed_topic(const base::TopicId& topic) const {
    if (!mesh_ || !mesh_->admission.closed() || is_backbone(topic)) return false;
    return is_mesh_topic(topic) || !mesh_->admission.is_open(topic.hex());
}

std::vector<base::TopicId> Node::Impl::closed_topics() const {
    std::vector<base::TopicId> topics = gossip_.topics();
    std::erase_if(topics, [&](const base::TopicId& topic) { return !is_closed_topic(topic); });
    return topics;
}

// Rule 3 of mesh_admission.hpp, the peer's side.
bool Node::Impl::may_speak(const base::EndpointId& from, const base::TopicId& topic,
                           const wire::TopicMessage& message) {
    if (!is_closed_topic(topic)) return true;
    if (mesh_->admission.is_member(from)) {
        for (auto& held : mesh_->admission.acquaint(from))  // Rule 4.
            work_.tell(SendMessage{{from}, held.topic, std::move(held.message)});
        return true;
    }
    mesh_->admission.count_stranger();
    const std::string where = is_mesh_topic(topic) ? "the mesh's topic" : "topic " + topic.short_hex();
    on_denied(from, from.short_hex() + " speaks on " + where + " and is not admitted");
    // What overtakes its sender's hello is lost, and no reason to cut it off.
    if (mesh_->admission.is_introducing(from)) return false;
    if (!gossip_.wants(from))
        work_.tell(AbandonPeer{from, Abandonment::not_admitted});
    else if (!is_goodbye(message))  // The link stays for another topic; it has to say hello anew.
        work_.tell(SendMessage{{from}, topic, wire::MembershipMessage{wire::Disconnect{false, false}}});
    return false;
}

// Rule 3, our side. To say goodbye nobody is greeted.
void Node::Impl::say(std::vector<base::EndpointId> to, const base::TopicId& topic, wire::TopicMessage message) {
    if (is_closed_topic(topic)) {
        const auto strangers = std::stable_partition(
            to.begin(), to.end(), [&](const auto& peer) { return mesh_->admission.is_acquainted(peer); });
        for (auto peer = strangers; peer != to.end(); ++peer)
            say_to_stranger(*peer, topic, message);
        to.erase(strangers, to.end());
    }
    if (!to.empty()) work_.tell(SendMessage{std::move(to), topic, std::move(message)});
}

void Node::Impl::say_to_stranger(const base::EndpointId& to, const base::TopicId& topic,
                                 const wire::TopicMessage& message) {
    // What other topics have to say still waits, and the goodbye must not overtake what this one has said.
    if (is_goodbye(message) && closed_topics().size() <= 1) return mesh_->admission.give_up(to);
    if (is_goodbye(message) && !mesh_->admission.is_introducing(to)) return;
    if (mesh_->admission.hold(to, {topic, message}) == MeshAdmission::Hold::begins)
        mesh_->pings.introduce(to, now_, work_);
}

// The link to the peer is gone, or about to be.
void Node::Impl::let_go(const base::EndpointId& peer) {
    if (!mesh_ || !mesh_->admission.closed()) return;
    mesh_->admission.forget(peer);
    const bool known = mesh_->directory.find(peer) != nullptr;
    mesh_->admission.release_unused(peer, known ? MeshAdmission::Entry::present : MeshAdmission::Entry::absent);
}

void Node::Impl::on_session_began(const Peer& peer) {
    mesh_->admission.session_began(peer.id, peer.standing);
    if (mesh_->admission.closed() && peer.standing == Standing::member) on_introduced(peer.id);
    for (Service* service : mesh_->services)
        service->on_peer_up(peer, now_, work_);
}

void Node::Impl::on_session_ended(const base::EndpointId& peer, Standing standing) {
    mesh_->admission.session_ended(peer, standing);
    if (!gossip_.wants(peer)) let_go(peer);
}

// A node that is refused may try for ever: the same is told again rarely.
void Node::Impl::on_denied(const base::EndpointId& peer, std::string_view why) {
    auto& denials = mesh_->denials;
    const auto known = denials.find(peer);
    if (known != denials.end() && known->second.why == why && now_ - known->second.told < kDenialToldAgain) return;
    if (!mesh_->denials_told.take(kDenialsTold, now_)) return;
    if (known == denials.end() && denials.size() >= kDenialsKept)
        denials.erase(std::min_element(denials.begin(), denials.end(),
                                       [](const auto& a, const auto& b) { return a.second.told < b.second.told; }));
    denials[peer] = {std::string(why), now_};
    work_.tell(AdmissionNews{AdmissionEvent::denied, peer, std::string(why)});
}

void Node::Impl::carry_out(Introduced& introduced) {
    if (introduced.error.empty())
        on_introduced(introduced.peer);
    else
        on_introduction_failed(introduced.peer, introduced.error);
}

void Node::Impl::on_introduced(const base::EndpointId& peer) {
    if (!mesh_->admission.is_member(peer)) return;
    for (auto& held : mesh_->admission.acquaint(peer))
        work_.tell(SendMessage{{peer}, held.topic, std::move(held.message)});
}

void Node::Impl::on_introduction_failed(const base::EndpointId& peer, const std::string& reason) {
    if (!mesh_->admission.is_introducing(peer)) return;
    mesh_->admission.count_failed();
    mesh_->admission.give_up(peer);
    for (const base::TopicId& topic : closed_topics())
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);
    work_.post(tracer_.cause());
    paths::SeedEffects retries;
    for (auto& [topic, seeds] : topic_seeds_) {
        if (is_closed_topic(topic)) seeds.on_attempt_failed(peer, reason, now_, retries);
        post_seeds(topic, retries);
    }
    mesh_->seeds.on_attempt_failed(peer, reason, now_, retries);
    post_seeds(mesh_->topic, retries);
}

void Node::Impl::carry_out(ListCame& list) {
    const bool newcomer = mesh_->directory.sync_source(list.peer) == directory::Source::bootstrap;
    on_revocations(newcomer ? ListSource::newcomers_session : ListSource::session, list.envelope);
}

// A list that is new here is new to this part of the mesh, too, and said to it; unless it came from the topic, where it
// is on its way, or to a newcomer, whom the mesh tells what it knows.
void Node::Impl::on_revocations(ListSource source, base::ByteView envelope) {
    admission::Effects effects;
    mesh_->admission.on_revocations(envelope, effects);
    const bool changed = std::any_of(effects.begin(), effects.end(), [](const admission::Effect& effect) {
        return std::holds_alternative<admission::RevocationsChanged>(effect);
    });
    if (changed && (source == ListSource::session || source == ListSource::here)) {
        (void)gossip_.broadcast(mesh_->topic, base::Bytes(envelope.begin(), envelope.end()), wire::ScopeKind::swarm,
                                now_, work_.gossip);
    }
    // A revoked neighbour gets the list whole: it would have no time to ask for it.
    for (const admission::Effect& effect : effects) {
        const auto* revoked = std::get_if<admission::Revoked>(&effect);
        if (revoked == nullptr) continue;
        for (const admission::Holder& holder : revoked->holders)
            if (is_mesh_neighbor(holder.id)) say_whole(holder.id, base::Bytes(envelope.begin(), envelope.end()));
    }
    work_.post(tracer_.cause());
    if (!effects.empty()) work_.post(std::move(effects), tracer_.cause());
}

void Node::Impl::carry_out(admission::Effects& effects) {
    for (auto& effect : effects)
        std::visit(
            Overloaded{
                [&](admission::RevocationsChanged& e) { work_.tell(RevocationsLearned{std::move(e.envelope)}); },
                [&](const admission::RevocationsRefused& e) {
                    on_denied(self_, "list of revocations: " + std::string(admission::name(e.refusal)));
                },
                [&](const admission::Revoked& e) {
                    for (const auto& holder : e.holders)
                        put_out(holder, "its ticket is revoked");
                },
                [&](const admission::GrantExpired& e) { put_out(e.holder, "its ticket has expired"); },
                [&](const admission::GrantWithdrawn& e) {
                    put_out(e.holder, "by the new policy: " + std::string(admission::name(e.cause)));
                },
                [&](const admission::OwnTicketEnds& e) {
                    work_.tell(AdmissionNews{AdmissionEvent::ticket_ends, self_,
                                             "own ticket: expires " + admission::utc_text(e.expires_unix_s)});
                },
                [&](const admission::OwnTicketLost& e) {
                    const bool revoked = e.cause == admission::Cause::revoked;
                    work_.tell(AdmissionNews{revoked ? AdmissionEvent::own_revoked : AdmissionEvent::own_expired, self_,
                                             "own ticket: " + std::string(admission::name(e.cause)) +
                                                 "; others refuse this node until it has a new one"});
                },
            },
            effect);
}

// The gatekeeper has forgotten the holder already.
void Node::Impl::put_out(const admission::Holder& holder, std::string_view why) {
    mesh_->admission.count_put_out();
    work_.tell(AdmissionNews{AdmissionEvent::put_out, holder.id, std::string(why)});
    work_.tell(CloseSessions{holder.id});
    if (holder.use == admission::Use::member) cut_off(holder.id);
}

// No entry, no place in any closed topic, no link.
void Node::Impl::cut_off(const base::EndpointId& peer) {
    mesh_->directory.expel(peer, now_, work_.directory);
    mesh_->admission.give_up(peer);
    for (const base::TopicId& topic : closed_topics()) {
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);
        gossip_.on_peer_lost(topic, peer, now_, work_.gossip);  // From the passive view, too.
    }
    let_go(peer);
    mesh_->remembered.forget(peer);
    if (!gossip_.wants(peer)) return work_.tell(AbandonPeer{peer, Abandonment::not_admitted});
    // The link stays for another topic; that this one is over, the peer would not notice.
    work_.tell(SendMessage{{peer}, mesh_->topic, wire::MembershipMessage{wire::Disconnect{false, false}}});
    work_.tell(FinishTopic{peer, mesh_->topic});
}

// Of the mesh that this node is in.
base::Status Node::Impl::set_policy(admission::Policy policy) {
    const admission::Policy before = mesh_->admission.gatekeeper().policy();
    const bool was_closed = mesh_->admission.closed();
    if (auto set = mesh_->admission.set_policy(std::move(policy), now_, work_.admission); !set) return set;
    const admission::Policy& after = mesh_->admission.gatekeeper().policy();
    if (after.authority != before.authority || after.second_authority != before.second_authority)
        work_.tell(AuthoritiesChanged{after.authority, after.second_authority});
    if (after.own_ticket != before.own_ticket) work_.tell(TicketReplaced{after.own_ticket});
    mesh_->directory.set_ticket(mesh_->admission.own_ticket(), now_, work_.directory);
    if (!was_closed && mesh_->admission.closed()) put_out_unadmitted();
    run(Bound::none);  // What follows asks the directory.
    refresh_fabric();
    return {};
}

base::Status Node::Impl::take_ticket(const wire::SignedTicket& ticket) {
    admission::Policy policy = mesh_->admission.gatekeeper().policy();
    if (ticket.value.mesh != policy.mesh) {
        if (auto taken = mesh_->admission.set_visit(ticket, now_); !taken) return taken;
        work_.tell(TicketReplaced{ticket.envelope});
        return {};
    }
    if (!policy.authority)
        return base::invalid("ticket: this node's mesh is open; name the authority that is to close it");
    if (ticket.authority == policy.second_authority) std::swap(policy.authority, policy.second_authority);
    policy.own_ticket = ticket.envelope;
    return set_policy(std::move(policy));
}

// Rule 10 of mesh_admission.hpp.
base::Status Node::Impl::trust(const base::EndpointId& authority) {
    admission::Policy policy = mesh_->admission.gatekeeper().policy();
    if (!policy.authority) return base::invalid("authority: this node's mesh is open");
    if (mesh_->admission.gatekeeper().trusts(authority)) return {};
    if (policy.second_authority)
        return base::fail(base::ErrorCode::exhausted, "authority: this node trusts " + policy.authority->short_hex() +
                                                          " and " + policy.second_authority->short_hex() +
                                                          " already; let it distrust one of them first");
    policy.second_authority = authority;
    return set_policy(std::move(policy));
}

base::Status Node::Impl::distrust(const base::EndpointId& authority) {
    admission::Policy policy = mesh_->admission.gatekeeper().policy();
    if (!policy.authority) return base::invalid("authority: this node's mesh is open");
    if (!mesh_->admission.gatekeeper().trusts(authority)) return {};
    if (authority == policy.authority)
        return base::invalid("authority: " + authority.short_hex() +
                             " signed this node's own ticket; give it one of the other authority first");
    policy.second_authority.reset();
    return set_policy(std::move(policy));
}

// A refusal in another mesh is the outcome of a lookup. Only one in the own mesh is news of this node's admission.
void Node::Impl::on_refused(const base::EndpointId& peer, std::string_view text) {
    if (mesh_->directory.find(peer) == nullptr) mesh_->fabric.resolver().on_refused(peer);
    const auto& seeds = mesh_->config.seeds;
    const bool of_mesh = mesh_->admission.is_introducing(peer) || mesh_->directory.find(peer) != nullptr ||
                         std::any_of(seeds.begin(), seeds.end(), [&](const auto& seed) { return seed.id == peer; });
    if (of_mesh && mesh_->refusals_told.take(kDenialsTold, now_))
        work_.tell(AdmissionNews{AdmissionEvent::refused, peer, std::string(text)});
}

// Where an open mesh becomes a closed one: nobody was asked so far.
void Node::Impl::put_out_unadmitted() {
    std::vector<base::EndpointId> denied;
    for (const auto& [id, entry] : mesh_->directory.entries())
        if (id != self_ && !mesh_->admission.admits(id, entry.digest(), now_)) denied.push_back(id);
    for (const base::TopicId& topic : closed_topics())
        for (const auto& peer : gossip_.find(topic)->membership().active())
            if (mesh_->admission.is_member(peer))
                (void)mesh_->admission.acquaint(peer);
            else if (std::find(denied.begin(), denied.end(), peer) == denied.end())
                denied.push_back(peer);
    work_.tell(CloseSessions{});
    for (const auto& peer : denied) {
        mesh_->admission.count_put_out();
        cut_off(peer);
    }
}

Judgement Node::greet(const base::EndpointId& peer, const wire::Hello& hello, Caller caller, base::TimePoint now) {
    if (!impl_->mesh_) return {};
    if (impl_->limits_.take(peer, admission::FrameClass::hello, now) == base::Admitted::no) {
        ++impl_->service_counters_.refused_rate;
        return {Standing::outsider, {}, {}, true};
    }
    Judgement judgement = impl_->mesh_->admission.greet(peer, hello, caller, now);
    if (judgement.standing != Standing::outsider) impl_->mesh_->admission.learn_mesh(peer, hello.mesh);
    return judgement;
}

bool Node::admits_to_protocol(const base::EndpointId& peer, std::string_view alpn) const {
    return !impl_->mesh_ || impl_->mesh_->admission.is_open(alpn) || impl_->mesh_->admission.is_guest(peer);
}

base::Status Node::admits_to_relay(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                   base::TimePoint now) const {
    return impl_->mesh_ ? impl_->mesh_->admission.examine_guest(peer, tickets, now) : base::Status{};
}

base::Bytes Node::ticket_for(const base::EndpointId& peer) const {
    if (!impl_->mesh_) return {};
    const bool known = impl_->mesh_->directory.find(peer) != nullptr;
    return impl_->mesh_->admission.ticket_for(peer,
                                              known ? MeshAdmission::Entry::present : MeshAdmission::Entry::absent);
}

void Node::on_session_began(const Peer& peer, base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->on_session_began(peer); });
}

void Node::on_session_ended(const base::EndpointId& peer, Standing standing) {
    if (impl_->mesh_) impl_->on_session_ended(peer, standing);
}

void Node::on_denied(const base::EndpointId& peer, std::string_view why, base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->on_denied(peer, why); });
}

void Node::take_revocations(base::ByteView envelope, base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->on_revocations(Impl::ListSource::here, envelope); });
}

std::optional<base::EndpointId> Node::authority() const {
    return impl_->mesh_ ? impl_->mesh_->admission.gatekeeper().policy().authority : std::nullopt;
}

std::uint64_t Node::revocations_version() const {
    const auto* list = impl_->mesh_ ? impl_->mesh_->admission.revocations() : nullptr;
    return list == nullptr ? 0 : list->value.list_version;
}

AdmissionView Node::admission() const {
    return impl_->mesh_ ? impl_->mesh_->admission.view() : AdmissionView{};
}

namespace {
base::Status no_mesh() {
    return base::invalid("admission: this endpoint has no mesh");
}
}  // namespace

base::Status Node::set_admission(const std::optional<base::EndpointId>& authority, base::Bytes ticket,
                                 base::TimePoint now, Effects& out) {
    if (!impl_->mesh_) return no_mesh();
    return impl_->handle(
        now, out, [&] { return impl_->set_policy(impl_->mesh_->admission.policy(authority, std::move(ticket))); });
}

base::Status Node::take_ticket(const wire::SignedTicket& ticket, base::TimePoint now, Effects& out) {
    return impl_->mesh_ ? impl_->handle(now, out, [&] { return impl_->take_ticket(ticket); }) : no_mesh();
}

base::Status Node::trust(const base::EndpointId& authority, base::TimePoint now, Effects& out) {
    return impl_->mesh_ ? impl_->handle(now, out, [&] { return impl_->trust(authority); }) : no_mesh();
}

base::Status Node::distrust(const base::EndpointId& authority, base::TimePoint now, Effects& out) {
    return impl_->mesh_ ? impl_->handle(now, out, [&] { return impl_->distrust(authority); }) : no_mesh();
}

std::vector<base::EndpointId> Node::members_by(const base::EndpointId& authority) const {
    std::vector<base::EndpointId> members;
    if (!impl_->mesh_) return members;
    for (const auto& holder : impl_->mesh_->admission.gatekeeper().admitted_by(authority))
        if (holder.use == admission::Use::member) members.push_back(holder.id);
    return members;
}

void Node::on_refused(const base::EndpointId& peer, std::string_view text, base::TimePoint now, Effects& out) {
    if (impl_->mesh_) impl_->handle(now, out, [&] { impl_->on_refused(peer, text); });
}

}  // namespace grapevine::node
