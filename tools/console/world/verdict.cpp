#include "tools/console/world/verdict.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace grapevine::console {
namespace {

constexpr std::size_t kNamed = 2;  // How many down nodes are listed by name.

struct Concern {
    std::string key;
    AlertRow row;
};

// Orders by severity, then newest first.
bool is_worse(const Concern& a, const Concern& b) {
    const Overall of_a = overall_of(a.row.severity);
    const Overall of_b = overall_of(b.row.severity);
    return of_a != of_b ? of_a < of_b : std::pair(b.row.since_unix_ms, a.key) < std::pair(a.row.since_unix_ms, b.key);
}

std::string name_of(const World& world, const AlertRow& alert) {
    const auto id = node_of(alert);
    const NodeRow* node = id ? world.nodes().find(*id) : nullptr;
    return node == nullptr || node->digest.name.empty() ? alert.subject.substr(0, 10) : label_of(*node);
}

std::string words_of_well(const World& world) {
    std::size_t members = 0;
    std::size_t meshes = 0;
    world.meshes().each([&](const std::string&, const MeshRow& mesh) {
        members += mesh.members;
        meshes += mesh.members > 0 ? 1U : 0U;
    });
    return "all is well: " + counted(members, "member", "members") + " in " + counted(meshes, "mesh", "meshes");
}

std::string words_of_unknown(const World& world) {
    if (world.health_unknown() == 0) return "the state is incomplete";
    std::string why;
    world.nodes().each([&](const base::EndpointId&, const NodeRow& node) {
        if (why.empty() && !node.health_known) why = node.why_silent;
    });
    return "no problem is known, but the health of " + counted(world.health_unknown(), "member", "members") +
           " is unknown" + (why.empty() ? "" : "; " + why);
}

// Dead nodes are reported together, since they often share a cause.
std::string words_of(const World& world, const std::vector<Concern>& worst) {
    const AlertRow& first = worst.front().row;
    const auto alike = static_cast<std::size_t>(std::count_if(worst.begin(), worst.end(), [&](const Concern& other) {
        return other.row.kind == first.kind && other.row.severity == first.severity;
    }));
    std::string out = first.text;
    if (first.kind == "node_dead" && alike > 1) {
        out = std::to_string(alike) + " nodes are down: ";
        std::size_t named = 0;
        for (const Concern& one : worst)
            if (one.row.kind == first.kind && one.row.severity == first.severity && named < kNamed)
                out += (named++ == 0 ? "" : ", ") + name_of(world, one.row);
        out += alike > named ? " and " + std::to_string(alike - named) + " more" : "";
    }
    const std::size_t others = worst.size() - (first.kind == "node_dead" ? alike : 1);
    return others == 0 ? out : out + " (and " + counted(others, "other alert", "other alerts") + ")";
}

}  // namespace

std::string counted(std::size_t count, const char* one, const char* many) {
    return std::to_string(count) + " " + (count == 1 ? one : many);
}

std::string_view name(Trouble trouble) {
    static constexpr std::array<std::string_view, 9> kNames{"dead",  "suspected", "wedged", "over", "unknown",
                                                            "ended", "starting",  "member", "away"};
    return kNames.at(static_cast<std::size_t>(trouble));
}

bool is_over_cpu(const Load& load) {
    return load.cpu_budget_millicores > 0 && load.cpu_millicores > load.cpu_budget_millicores;
}

bool is_over_memory(const Load& load) {
    return load.memory_budget_kib > 0 && load.memory_kib > load.memory_budget_kib;
}

Trouble trouble_of(const NodeRow& row) {
    if (is_down(row)) return row.end_was_asked ? Trouble::ended : Trouble::dead;
    if (row.state == NodeState::away ||
        (row.state == NodeState::dead && row.presence == Presence::optional && !row.here))
        return Trouble::away;
    switch (row.process) {
        case ProcessState::wedged: return Trouble::wedged;
        case ProcessState::ended: return Trouble::ended;
        case ProcessState::starting:
        case ProcessState::stopping: return Trouble::changing;
        case ProcessState::none:
        case ProcessState::ready: break;
    }
    if (row.state == NodeState::suspected || row.state == NodeState::unknown)
        return row.state == NodeState::suspected ? Trouble::suspected : Trouble::unknown;
    return is_over_cpu(row.digest.load) || is_over_memory(row.digest.load) ? Trouble::over_budget : Trouble::well;
}

Overall overall_of(Severity severity) {
    switch (severity) {
        case Severity::critical: return Overall::critical;
        case Severity::warning: return Overall::warning;
        case Severity::info: return Overall::info;
        case Severity::unknown: break;
    }
    return Overall::unknown;
}

Assessment verdict_of(const World& world) {
    Assessment out;
    std::vector<Concern> standing;
    world.alerts().each([&](const std::string& key, const AlertRow& row) {
        if (row.seen_unix_ms != 0)
            ++out.seen;
        else
            standing.push_back({key, row});
    });
    bool known = world.meshes().size() > 0 && world.health_unknown() == 0;
    bool runs = false;
    world.meshes().each([&](const std::string&, const MeshRow& mesh) {
        known = known && (mesh.known || mesh.over);
        runs = runs || !mesh.over;
    });
    if (standing.empty()) {
        const bool calm = known && runs && out.seen == 0;
        out.overall = !known ? Overall::unknown : calm ? Overall::well : Overall::info;
        out.text = !known  ? words_of_unknown(world)
                   : calm  ? words_of_well(world)
                   : !runs ? "nothing is running: all nodes have left their meshes"
                           : "no new alerts: " + counted(out.seen, "alert was", "alerts were") + " seen";
        return out;
    }
    std::sort(standing.begin(), standing.end(), is_worse);
    out.overall = std::min(overall_of(standing.front().row.severity), known ? Overall::well : Overall::unknown);
    out.text =
        (known || overall_of(standing.front().row.severity) <= Overall::unknown ? "" : "the state is incomplete; ") +
        words_of(world, standing);
    out.alert = standing.front().key;
    out.since_unix_ms = standing.front().row.since_unix_ms;
    return out;
}

}  // namespace grapevine::console
