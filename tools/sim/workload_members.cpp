// Operations of a workload's operators: installing, inviting, changing and removing nodes, creating issuers, peering.

#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

namespace {

bool was_broadcast(const base::Status& status) {
    return status || status.error().message.starts_with("the record was broadcast");
}

}  // namespace

void Workload::install(std::size_t node) {
    const Member& own = members_[node];
    Installation& installed = world_.installed(node);
    installed.disk.emplace();
    installed.topics.retention_age = 2 * kWorkloadDaysMax;
    if (own.is_keeper) installed.topics.keep = {"test/**"};
    for (std::size_t other = 0; other < size() && own.type == node::kGatewayType; ++other)
        if (members_[other].is_fixed && other != node) installed.fabric_seeds.push_back(world_.addr(other));

    const auto give = [&](std::uint64_t serial, wire::AdmissionUse use) {
        installed.admission.tickets = {
            wire::admission_text(*wire::read_ticket(ticket_of(world_.id(node), serial, use)))};
    };
    if (own.has_token_mesh && own.is_fixed) {
        const auto authority = own.mesh == "mesh2" ? authority_ : *base::SecretKey::from_seed(base::Bytes(32, 203));
        owner_.install_first(node, authority, owner_.usual_limits(kWorkloadTicketLife, kWorkloadGrace));
    } else if (own.has_token_mesh) {
        if (own.standing == Standing::member) (void)admit(node, first_of(own.mesh));
    } else if (own.mesh == "mesh2") {
        installed.admission.authority = authority_.id().hex();
        give(own.serial, wire::AdmissionUse::member);
    } else if (node % 2 == 0) {
        give(1'000'000 + node, wire::AdmissionUse::visitor);
    }
    start(node);
}

base::Status Workload::admit(std::size_t node, std::size_t issuer) {
    const auto token = owner_.try_invite(issuer, {members_[node].type, wire::all_topics()});
    if (!token) return tl::unexpected(token.error());
    members_[node].standing = Standing::member;
    restart(node, [&] { owner_.install(node, *token); });
    return {};
}

// Gives a new token to each node whose `join` has not succeeded, or that knows only an address which its issuer has
// given up (docs/limits.md).
void Workload::finish_joins() {
    const auto has_moved = [&](const wire::EndpointAddr& seed) {
        const auto issuer = world_.find(seed.id);
        return issuer && !members_[*issuer].is_fixed && world_.addr(*issuer) != seed;
    };
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node) || !members_[node].has_token_mesh) continue;
        const Installation& installed = world_.installed(node);
        const bool is_stranded = installed.seeds.size() == 1 && has_moved(installed.seeds.front()) &&
                                 stack(node).known_peers(now()).members.empty();
        if (installed.application.empty() && !is_stranded) continue;
        if (const auto admitted = admit(node, first_of(members_[node].mesh)); !admitted)
            judge_.find("after the faults, no token can be made: " + admitted.error().message);
    }
}

base::Status Workload::decide(Decision decision) {
    const base::Status made = owner_.on(decision.issuer, decision.make);
    decision.was_saved = made.has_value();
    if (was_broadcast(made)) decisions_.push_back(std::move(decision));
    return made;
}

// An issuer that is cut off has the only copy of its decision, and the command warns of that. If its disk then loses
// the copy, nothing can bring it back, and the operator has to decide again.
void Workload::repeat_lost_decisions() {
    for (const Decision& decision : decisions_) {
        const Member& issuer = members_[decision.issuer];
        bool is_lost = !decision.was_saved || issuer.has_lost_data;
        for (std::size_t node = 0; node < size() && is_lost; ++node)
            if (is_member(node) && members_[node].mesh == issuer.mesh)
                is_lost = !decision.is_in(owner_.services(node).admission.state().gatekeeper().records());
        if (is_lost) (void)owner_.on(first_of(issuer.mesh), decision.make);
    }
}

// All full members of a mesh must know each other by the host name that is in its own ticket.
void Workload::check_names() {
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_full_member(node) || !members_[node].has_token_mesh) continue;
        const std::string own = wire::read_ticket(owner_.services(node).admission.own_ticket())->value.host();
        for (std::size_t other = 0; other < size(); ++other) {
            if (!is_full_member(other) || members_[other].mesh != members_[node].mesh) continue;
            if (const std::string known = owner_.services(other).admission.host_of(world_.id(node)); known != own)
                return judge_.find("after the faults, node " + std::to_string(other) + " calls node " +
                                   std::to_string(node) + " '" + known + "', and not '" + own + "'");
        }
    }
}

void Workload::check_removed() {
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_running(node) || members_[node].standing != Standing::removed) continue;
        if (health_of(node).empty()) judge_.find(to_text(life(node)) + " was removed, and says that it is healthy");
        const std::size_t first = first_of(members_[node].mesh);
        const std::uint64_t asked = request(node, world_.id(first).hex(), std::chrono::seconds(3));
        wait_for({{life(node), asked}}, std::chrono::seconds(3));
        if (asked != 0 && judge_.was_handled(life(node), asked))
            judge_.find(to_text(life(node)) + " is served, though it was removed");
    }
}

namespace operation {

namespace {

// Picks a running issuer in the mesh of `node`.
std::optional<std::size_t> issuer_for(Workload& w, std::size_t node, base::Rng& rng) {
    std::vector<std::size_t> issuers;
    for (std::size_t other = 0; other < w.size(); ++other)
        if (w.is_active(other) && w.member(other).mesh == w.member(node).mesh &&
            w.owner().services(other).issuing.certificate() != nullptr)
            issuers.push_back(other);
    return issuers.empty() ? std::nullopt : std::optional(issuers[rng.index(issuers.size())]);
}

std::string outcome_of(const base::Status& status, const std::string& what) {
    return status ? what : what + " is refused: " + status.error().message;
}

}  // namespace

// Invites a node that has not joined yet. If there is none, creates a token and withdraws it.
std::string invite(Workload& w, std::size_t node, base::Rng& rng) {
    const auto issuer = issuer_for(w, node, rng);
    if (!issuer) return "";
    for (std::size_t other = 0; other < w.size(); ++other)
        if (w.member(other).mesh == w.member(node).mesh && w.member(other).standing == Standing::uninvited)
            return outcome_of(w.admit(other, *issuer), "node " + std::to_string(other));
    const auto token = w.owner().try_invite(*issuer, {"broker"});
    if (!token) return "";
    return outcome_of(
        w.owner().on(*issuer,
                     [&](auto& all, auto now) { return all.issuing.withdraw(token->invitation.value.key, now); }),
        "nobody");
}

std::string remove(Workload& w, std::size_t node, base::Rng& rng) {
    const auto issuer = issuer_for(w, node, rng);
    if (!issuer || w.member(node).is_issuer || !w.is_member(node)) return "";
    const base::EndpointId id = w.world().id(node);
    const auto removed = w.decide({.issuer = *issuer,
                                   .is_in =
                                       [id](const auto& records) {
                                           return !std::ranges::all_of(records.removals_of(id), [](const auto* kept) {
                                               return wire::is_replacement(kept->record);
                                           });
                                       },
                                   .make = [id](auto& all, auto now) { return all.issuing.remove(id, now); }});
    if (was_broadcast(removed)) w.member(node).standing = Standing::removed;
    return outcome_of(removed, "by node " + std::to_string(*issuer));
}

// Renames a member. Half of the time it also gives it only the topics that it needs, or all again.
std::string amend(Workload& w, std::size_t node, base::Rng& rng) {
    const auto issuer = issuer_for(w, node, rng);
    if (!issuer || !w.is_member(node)) return "";
    admission::Amendment amendment{"host-" + std::to_string(w.new_content())};
    using enum wire::TopicRight;
    const std::vector<wire::TopicGrant> needed{{publish, "test/**"}, {subscribe, "test/**"}, {keep, "test/**"}};
    if (rng.index(2) == 0) amendment.topics = rng.index(2) == 0 ? needed : wire::all_topics();
    return outcome_of(
        w.owner().on(*issuer,
                     [&](auto& all, auto now) { return all.issuing.amend(w.world().id(node), amendment, now); }),
        "by node " + std::to_string(*issuer) + (amendment.topics == needed ? ", with fewer topics" : ""));
}

std::string delegate(Workload& w, std::size_t node, base::Rng&) {
    if (!w.member(node).has_token_mesh || !w.is_full_member(node) || w.owner().saved_ticket(node).empty()) return "";
    w.member(node).is_issuer = true;
    const auto refused_before = w.owner().disk(node).writes_refused;
    const base::Status done = w.owner().try_delegate(node, w.owner().usual_limits(kWorkloadTicketLife, kWorkloadGrace));
    if (!done) w.owner().disk(node).writes_refused = refused_before;  // The command has said so, and changed nothing.
    return outcome_of(done, "as an issuer");
}

std::string peer(Workload& w, std::size_t node, base::Rng& rng) {
    const auto issuer = issuer_for(w, node, rng);
    const std::string mesh = w.member(node).mesh == "mesh2" ? "mesh3" : "mesh2";
    const std::size_t gateway = w.first_of(mesh);
    if (!issuer || gateway == w.size()) return "";
    const wire::Peering peering{
        mesh, 0, w.owner().authority_of(gateway).id(), {{}, wire::all_topics()}, {w.world().addr(gateway)}};
    const auto peered = w.decide({.issuer = *issuer,
                                  .is_in = [mesh](const auto& records) { return records.peering(mesh) != nullptr; },
                                  .make = [peering](auto& all, auto now) { return all.issuing.peer(peering, now); }});
    if (peered) w.on_peered(w.member(node).mesh);
    return outcome_of(peered, "with " + mesh);
}

}  // namespace operation

}  // namespace grapevine::sim
