#include "tools/console/world/world_types.hpp"

#include "host/control/supervisor_registry.hpp"

namespace grapevine::console {

std::string_view name(ProcessState state) {
    switch (state) {
        case ProcessState::none: break;
        case ProcessState::starting: return "starting";
        case ProcessState::ready: return "ready";
        case ProcessState::stopping: return "stopping";
        case ProcessState::wedged: return "wedged";
        case ProcessState::ended: return "ended";
    }
    return "";
}

std::string_view name(SourceState state) {
    return state == SourceState::up ? "up" : "down";
}

std::string_view name(LinkKind kind) {
    return kind == LinkKind::overlay ? "overlay" : "delivery";
}

std::string label_of(const NodeRow& node) {
    return node.digest.host.empty() ? node.digest.name : node.digest.host + " (" + node.digest.name + ")";
}

bool is_down(const NodeRow& node) {
    if (node.presence == Presence::optional && !node.supervised) return false;
    if (node.presence == Presence::expected && node.state == NodeState::away) return true;
    if (node.process == ProcessState::wedged || node.process == ProcessState::starting)
        return false;  // Reported as wedged or starting instead.
    const bool killed = node.process == ProcessState::ended && !node.ended.empty() && !host::ended_in_order(node.ended);
    // A requested kill counts as down only once the mesh has detected it, or if only the supervisor knows the node.
    const bool told = node.state != NodeState::away && (!node.end_was_asked || node.state == NodeState::unknown);
    return node.state == NodeState::dead || (killed && told);
}

std::optional<base::EndpointId> node_of(const AlertRow& alert) {
    const auto id = base::EndpointId::parse(std::string_view(alert.subject).substr(0, alert.subject.find(' ')));
    return id ? std::optional(*id) : std::nullopt;
}

}  // namespace grapevine::console
