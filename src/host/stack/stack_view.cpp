#include "host/stack/stack_view.hpp"

#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"
#include "services/admission/health_codes.hpp"

namespace grapevine::stack {

services::Caller caller_of(const Stack& stack, const base::EndpointId& peer) {
    const bool is_closed = stack.services()->admission.authority().has_value();
    if (peer == stack.id()) {
        const std::string name = stack.node().own_name();
        const wire::NameParts own = wire::split_name(name).value_or(wire::NameParts{});
        return {peer, std::string(own.mesh), std::string(own.type), is_closed, is_closed};
    }
    const transport::Sender* sender = stack.services()->streams.sender(peer);
    const services::Admission& admission = stack.services()->admission;
    services::Caller caller{peer, {}, {}, false, is_closed};
    if (auto principal = admission.principal_of(peer)) caller.principal = {principal->id, std::move(principal->type)};
    if (sender == nullptr) return caller;
    const auto* visitor = admission.state().gatekeeper().holders().find({peer, admission::Use::visitor});
    const bool is_of_peered_mesh = visitor != nullptr && visitor->mesh == sender->mesh &&
                                   visitor->type == sender->type && admission.peering(visitor->mesh) != nullptr;
    caller.mesh = sender->mesh;
    caller.type = sender->type;
    caller.is_vouched = is_closed && (sender->standing == node::PeerRole::member || is_of_peered_mesh);
    return caller;
}

std::string StackView::name_of(const base::EndpointId& id) const {
    std::string known = stack_.node().name_of(id);
    if (known != id.short_hex()) return known;
    for (const fabric::CacheRow& row : stack_.services()->lookup.cache(now()))
        if (row.id == id) return row.member;
    for (const fabric::MeshRow& row : stack_.services()->lookup.meshes(now())) {
        for (const fabric::Side& side : row.sides) {
            for (const wire::EndpointAddr& gateway : side.gateways)
                if (gateway.id == id) return row.mesh + ".gateway." + id.short_hex(wire::kNameDigits);
        }
    }
    return known;
}

std::string StackView::why_shut_out() const {
    if (has_neighbor()) return {};
    for (const auto code : {services::kExpelled, services::kTicketExpired, services::kNotAdmitted})
        if (const auto* issue = health_.find(code)) return issue->text;
    return {};
}

std::string StackView::why_isolated() const {
    if (has_neighbor() || mesh_health_.join_state(stack_) == JoinState::first) return {};
    for (const telemetry::HealthIssue& issue : health_.issues())
        if (issue.code.severity == telemetry::Severity::critical) return issue.text;
    const std::string& refusal = stack_.services()->uplink.refusal();
    return "this node has no neighbour" + (refusal.empty() ? "" : ": " + refusal);
}

std::string StackView::suggestion_for(const std::string& name) const {
    const services::HostNames& names = stack_.services()->admission.names();
    return names.meaning_of(name, services::Credentials::Hosts::any_dotted) ? std::string()
                                                                            : names.suggestion_for(name);
}

bool StackView::is_keeper(const base::EndpointId& id) const {
    return stack_.services()->topics.engine().state().keepers().contains(id);
}

bool StackView::was_member(std::string_view name) const {
    return stack_.why(name, now()).acquaintance == Acquaintance::gone;
}

std::string StackView::path_to(const base::EndpointId& peer) const {
    for (const Why known = stack_.why(peer.hex(), now()); const WhyPath& path : known.paths)
        if (path.row.is_active) return path.remote_text + (path.row.is_doubted ? " (silent)" : "");
    return {};
}

std::string lasted_text(base::Duration duration) {
    const std::int64_t seconds = base::json_ms(duration) / 1000;
    if (seconds < 120) return std::to_string(seconds) + " s";
    return seconds < 7200 ? std::to_string(seconds / 60) + " min" : std::to_string(seconds / 3600) + " h";
}

}  // namespace grapevine::stack
