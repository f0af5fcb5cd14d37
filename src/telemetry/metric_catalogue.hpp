#pragma once

// All metrics that a node exports, and the mapping from its internal counters, such as "quic.dropped_bad_token", to
// their data points. docs/reference/telemetry.md describes them. Units are UCUM. Everything that was refused or lost is
// in one metric, mesh.drops, by layer and cause, so that one query shows it all.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "telemetry/metrics.hpp"

namespace grapevine::telemetry {

// A named counter of a part of the node, as the control socket shows it.
struct NamedCounter {
    std::string name;
    std::uint64_t value = 0;
};

// Metrics that are not derived from counters.
namespace metrics {

inline constexpr MetricSpec kPeerRtt{"mesh.peer.rtt_ms", "ms", "Round trips of pings to mesh services.",
                                     Instrument::histogram};
inline constexpr MetricSpec kPeerSmoothedRtt{"mesh.peer.srtt_ms", "ms",
                                             "Smoothed round trip of the link to a neighbour.", Instrument::gauge};
inline constexpr MetricSpec kPeerSilence{"mesh.peer.silence_ms", "ms", "Since a neighbour was last heard.",
                                         Instrument::gauge};
inline constexpr MetricSpec kHealthIssues{"mesh.health.issues", "{issue}",
                                          "What is wrong with the node now, by code and severity.", Instrument::gauge};
inline constexpr MetricSpec kHops{"mesh.gossip.hops", "{hop}", "Hops of deliveries on the mesh's topic.",
                                  Instrument::histogram};
inline constexpr MetricSpec kCpuUsed{"mesh.node.cpu_used_cores", "{core}", "Cores used of late.", Instrument::gauge};
inline constexpr MetricSpec kCpuBudget{"mesh.node.cpu_budget_cores", "{core}", "Cores that it may use.",
                                       Instrument::gauge};
inline constexpr MetricSpec kRamUsed{"mesh.node.ram_used_gb", "GBy", "Resident memory.", Instrument::gauge};
inline constexpr MetricSpec kRamBudget{"mesh.node.ram_budget_gb", "GBy", "Memory that it may use.", Instrument::gauge};

}  // namespace metrics

// One metric for each spec that occurs, its points in the order of the counters. A counter that the table does not know
// is not exported: see unmapped().
std::vector<Metric> metrics_of(std::span<const NamedCounter> counters);

// Adds a point to the metric of this spec, which is made if need be.
void add_point(std::vector<Metric>& metrics, const MetricSpec& spec, Point point);

}  // namespace grapevine::telemetry
