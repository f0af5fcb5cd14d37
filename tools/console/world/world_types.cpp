#include "tools/console/world/world_types.hpp"

#include "host/control/supervisor_registry.hpp"

namespace grapevine::console {

std::string_view name(NodeState state) {
    switch (state) {
        case NodeState::member: return "member";
        case NodeState::suspected: return "suspected";
        case NodeState::dead: return "dead";
        case NodeState::left: return "left";
        case NodeState::unknown: break;
    }
    return "unknown";
}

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

std::string_view name(KnownVia via) {
    switch (via) {
        case KnownVia::self: return "self";
        case KnownVia::gossip: return "gossip";
        case KnownVia::sync: return "sync";
        case KnownVia::watch: break;
    }
    return "watch";
}

std::string_view name(SourceState state) {
    return state == SourceState::up ? "up" : "down";
}

std::string_view name(Severity severity) {
    switch (severity) {
        case Severity::info: return "info";
        case Severity::warning: return "warning";
        case Severity::critical: return "critical";
        case Severity::unknown: break;
    }
    return "unknown";
}

std::string_view name(LinkKind kind) {
    return kind == LinkKind::overlay ? "overlay" : "delivery";
}

std::string_view name(Ends ends) {
    switch (ends) {
        case Ends::both: return "both";
        case Ends::a: return "a";
        case Ends::b: return "b";
        case Ends::none: break;
    }
    return "none";
}

std::string_view name(Eager eager) {
    switch (eager) {
        case Eager::both: return "both";
        case Eager::a: return "a";
        case Eager::b: return "b";
        case Eager::neither: return "neither";
        case Eager::unknown: break;
    }
    return "unknown";
}

bool is_down(const NodeRow& node) {
    if (node.process == ProcessState::wedged || node.process == ProcessState::starting)
        return false;  // Reported as wedged or starting instead.
    const bool killed = node.process == ProcessState::ended && !node.ended.empty() && !io::ended_in_order(node.ended);
    // A requested kill counts as down only once the mesh has detected it, or if only the supervisor knows the node.
    const bool told = node.state != NodeState::left && (!node.end_was_asked || node.state == NodeState::unknown);
    return node.state == NodeState::dead || (killed && told);
}

std::optional<base::EndpointId> node_of(const AlertRow& alert) {
    const auto id = base::EndpointId::parse(std::string_view(alert.subject).substr(0, alert.subject.find(' ')));
    return id ? std::optional(*id) : std::nullopt;
}

}  // namespace grapevine::console
