#pragma once

// All metrics that a node exports, and the mapping from its internal counters, such as "quic.dropped_bad_token", to
// their data points. docs/reference/telemetry.md describes them. Units are UCUM. Everything that was refused or lost is
// in one metric, mesh.drops, by layer and cause, so that one query shows it all.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "telemetry/counters.hpp"
#include "telemetry/metrics.hpp"

namespace grapevine::telemetry {

// Selects the counters that become a metric's points. "quic.handshakes_*" matches by prefix, and "*.timeouts" matches
// in every component. The label's value is the one given, else the text matched by the trailing '*', else everything
// after the counter's first word.
struct MetricSource {
    std::string_view counter;
    std::string_view value = {};
};

// A metric, and the counters that are its points.
struct MetricRow {
    MetricSpec spec;
    std::string_view label;   // The label that distinguishes the points; empty if none.
    MetricSource sources[8];  // An empty entry ends the list.
    double unit = 0;          // The factor that scales the counters; 0: they are exported as integers.
};

// Counters that are points of the metric mesh.drops.
struct DropRow {
    MetricSource source;           // `source.value` is the cause of the drop.
    std::string_view layer = {};   // Defaults to the counter's first word.
    std::string_view signal = {};  // For the exporter's drops: the OTLP signal.
};

struct MetricTable {
    std::span<const MetricRow> rows{};
    std::span<const DropRow> drops{};
};

namespace metrics {

// Metrics to which several services contribute.
inline constexpr MetricSpec kBytesSent{"mesh.bytes_sent", "By", "Bytes of frames sent, by kind of operation."};
inline constexpr MetricSpec kBytesReceived{"mesh.bytes_received", "By", "Bytes of frames received."};
inline constexpr MetricSpec kFramesSent{"mesh.frames_sent", "{frame}", "Frames sent, by kind of operation."};
inline constexpr MetricSpec kFramesReceived{"mesh.frames_received", "{frame}", "Frames received."};
inline constexpr MetricSpec kQueueDepth{"mesh.queue.depth", "{item}", "Items in a queue.", Instrument::gauge};
inline constexpr MetricSpec kQueueSize{"mesh.queue.size", "By", "Memory used by a queue.", Instrument::gauge};
inline constexpr MetricSpec kAdmissions{"mesh.admissions", "{event}", "Admission events, by kind."};

// Metrics that are not derived from counters.
inline constexpr MetricSpec kPeerRtt{"mesh.peer.rtt_ms", "ms", "Round trips of pings to mesh services.",
                                     Instrument::histogram};
inline constexpr MetricSpec kPeerSmoothedRtt{"mesh.peer.srtt_ms", "ms",
                                             "Smoothed round trip of the link to a neighbour.", Instrument::gauge};
inline constexpr MetricSpec kPeerSilence{"mesh.peer.silence_ms", "ms", "Time since a neighbour was last heard.",
                                         Instrument::gauge};
inline constexpr MetricSpec kHealthIssues{"mesh.health.issues", "{issue}",
                                          "Current health issues, by code and severity.", Instrument::gauge};
inline constexpr MetricSpec kHops{"mesh.gossip.hops", "{hop}", "Hops of deliveries on the mesh's swarm.",
                                  Instrument::histogram};
inline constexpr MetricSpec kCpuUsed{"mesh.node.cpu_used_cores", "{core}", "Recent CPU use.", Instrument::gauge};
inline constexpr MetricSpec kCpuBudget{"mesh.node.cpu_budget_cores", "{core}", "The node's CPU budget.",
                                       Instrument::gauge};
inline constexpr MetricSpec kRamUsed{"mesh.node.ram_used_gb", "GBy", "Resident memory.", Instrument::gauge};
inline constexpr MetricSpec kRamBudget{"mesh.node.ram_budget_gb", "GBy", "The node's memory budget.",
                                       Instrument::gauge};

}  // namespace metrics

// Groups the counters into metrics, with points in the order of the counters. A counter that no table knows is not
// exported: see unmapped(). The tables in `services` take precedence over the built-in one, and must outlive the
// result.
std::vector<Metric> metrics_of(std::span<const NamedCounter> counters,
                               std::span<const MetricTable* const> services = {});

// Adds a point to the metric with this spec, creating the metric if needed.
void add_point(std::vector<Metric>& metrics, const MetricSpec& spec, Point point);

}  // namespace grapevine::telemetry
