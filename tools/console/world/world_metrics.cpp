#include "tools/console/world/world_metrics.hpp"

#include <string>

#include "tools/console/world/verdict.hpp"

namespace grapevine::console {
namespace {

using Family = OpenMetrics::Family;
using Labels = OpenMetrics::Labels;

constexpr Family kUp{"grapevine_node_up", OpenMetrics::Kind::gauge,
                     "1: the node is a member; 0: it died, or is away although it is expected. Otherwise absent."};
constexpr Family kAccusers{"grapevine_node_accusers", OpenMetrics::Kind::gauge, "Nodes that suspect this node."};
constexpr Family kHealthKnown{"grapevine_node_health_known", OpenMetrics::Kind::gauge,
                              "1: the console can see the node's health issues; 0: it cannot."};
constexpr Family kNeighbors{"grapevine_node_neighbors", OpenMetrics::Kind::gauge, "Its overlay neighbours."};
constexpr Family kHeard{"grapevine_node_heard_seconds", OpenMetrics::Kind::gauge, "The age of its newest digest."};
constexpr Family kStarted{"grapevine_node_start_time_seconds", OpenMetrics::Kind::gauge,
                          "When it started, by its own clock."};
constexpr Family kCpu{"grapevine_node_cpu_cores", OpenMetrics::Kind::gauge, "Cores that its process uses."};
constexpr Family kCpuBudget{"grapevine_node_cpu_budget_cores", OpenMetrics::Kind::gauge,
                            "Cores that it may use, where stated."};
constexpr Family kMemory{"grapevine_node_memory_bytes", OpenMetrics::Kind::gauge, "Memory that its process uses."};
constexpr Family kMemoryBudget{"grapevine_node_memory_budget_bytes", OpenMetrics::Kind::gauge,
                               "Memory that it may use, where stated."};
constexpr Family kSent{"grapevine_node_messages_sent", OpenMetrics::Kind::counter, "Gossip messages that it sent."};
constexpr Family kReceived{"grapevine_node_messages_received", OpenMetrics::Kind::counter,
                           "Gossip messages that it received."};
constexpr Family kMembers{"grapevine_mesh_members", OpenMetrics::Kind::gauge,
                          "Members of the mesh, where its directory is known."};
constexpr Family kSplit{"grapevine_mesh_split", OpenMetrics::Kind::gauge, "1: the mesh's directories disagree."};
constexpr Family kOverall{"grapevine_overall", OpenMetrics::Kind::gauge,
                          "1 for the overall state that the pages show."};
constexpr Family kAlert{"grapevine_alert", OpenMetrics::Kind::gauge, "1 for each active alert."};

constexpr double kMillicores = 1000;
constexpr double kKib = 1024;

Labels labels_of(const base::EndpointId& id, const Digest& digest) {
    return {{"mesh", digest.mesh}, {"type", digest.type}, {"node", digest.name}, {"id", id.hex()}};
}

void add_node(OpenMetrics& out, const base::EndpointId& id, const NodeRow& node, const Moment& at) {
    const Digest& digest = node.digest;
    const Labels labels = labels_of(id, digest);
    const bool runs = node.state == NodeState::member || node.state == NodeState::suspected;
    const bool is_missed = node.state == NodeState::away && node.presence == Presence::expected;
    if (runs || is_missed || node.state == NodeState::dead) out.add(kUp, labels, runs ? 1 : 0);
    if (!runs || digest.sequence == 0) return;  // Its metrics are stale, or there are none.
    out.add(kAccusers, labels, static_cast<double>(node.suspected_by.size()));
    out.add(kHealthKnown, labels, node.health_known ? 1 : 0);
    out.add(kNeighbors, labels, static_cast<double>(digest.neighbors.size()));
    out.add(kHeard, labels, std::chrono::duration<double>(at.now - digest.heard).count());
    out.add(kStarted, labels, static_cast<double>(digest.started_unix_ms) / 1000.0);
    out.add(kCpu, labels, digest.load.cpu_millicores / kMillicores);
    out.add(kMemory, labels, digest.load.memory_kib * kKib);
    if (digest.load.cpu_budget_millicores > 0)
        out.add(kCpuBudget, labels, digest.load.cpu_budget_millicores / kMillicores);
    if (digest.load.memory_budget_kib > 0) out.add(kMemoryBudget, labels, digest.load.memory_budget_kib * kKib);
    out.add(kSent, labels, static_cast<double>(digest.messages_sent));
    out.add(kReceived, labels, static_cast<double>(digest.messages_received));
}

}  // namespace

void add_world(OpenMetrics& out, const World& world, const Moment& at) {
    out.add(kOverall, {{"overall", std::string(name(verdict_of(world).overall))}}, 1);
    world.alerts().each([&](const std::string&, const AlertRow& alert) {
        const auto id = node_of(alert);
        const NodeRow* node = id ? world.nodes().find(*id) : nullptr;
        Labels labels = node != nullptr ? labels_of(*id, node->digest) : Labels{{"subject", alert.subject}};
        if (const std::size_t space = alert.subject.find(' '); node != nullptr && space != std::string::npos)
            labels.push_back({"subject", alert.subject.substr(space + 1)});
        labels.insert(labels.begin(), {{"kind", alert.kind}, {"severity", std::string(name(alert.severity))}});
        out.add(kAlert, labels, 1);
    });
    world.meshes().each([&](const std::string& mesh, const MeshRow& row) {
        if (row.known) {
            out.add(kMembers, {{"mesh", mesh}}, static_cast<double>(row.members));
            out.add(kSplit, {{"mesh", mesh}}, row.split ? 1 : 0);
        }
    });
    world.nodes().each([&](const base::EndpointId& id, const NodeRow& node) { add_node(out, id, node, at); });
}

}  // namespace grapevine::console
