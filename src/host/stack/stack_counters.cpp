// The counters of the stack's own parts and of its endpoint, with their names.

#include <algorithm>
#include <chrono>
#include <iterator>

#include "host/stack/modules.hpp"
#include "host/stack/stack_impl.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::stack {

namespace {

void add_traffic(std::vector<NamedCounter>& all, const quic::Traffic& traffic) {
    for (std::size_t i = 0; i < traffic.classes.size(); ++i) {
        const std::string purpose(quic::kTrafficClassNames[i]);
        all.push_back({"traffic.sent." + purpose, traffic.classes[i].bytes_sent});
        all.push_back({"traffic.received." + purpose, traffic.classes[i].bytes_received});
        all.push_back({"traffic.handshakes." + purpose, traffic.classes[i].handshakes});
    }
}

void add_load(std::vector<telemetry::Metric>& all, const wire::Load& load) {
    namespace metrics = telemetry::metrics;
    const auto cores = [](std::uint32_t millicores) { return static_cast<double>(millicores) / 1000; };
    const auto gigabytes = [](std::uint32_t kib) { return static_cast<double>(kib) * 1024 / 1e9; };
    telemetry::add_point(all, metrics::kCpuUsed, {{}, cores(load.cpu_millicores)});
    telemetry::add_point(all, metrics::kRamUsed, {{}, gigabytes(load.memory_kib)});
    if (load.cpu_budget_millicores > 0)
        telemetry::add_point(all, metrics::kCpuBudget, {{}, cores(load.cpu_budget_millicores)});
    if (load.memory_budget_kib > 0)
        telemetry::add_point(all, metrics::kRamBudget, {{}, gigabytes(load.memory_budget_kib)});
}

}  // namespace

// Returns the counters as metrics, plus distributions and gauges.
std::vector<telemetry::Metric> Stack::Impl::metrics(base::TimePoint now) const {
    namespace metrics = telemetry::metrics;
    const auto milliseconds = [](base::Duration d) { return std::chrono::duration<double, std::milli>(d).count(); };
    std::vector<telemetry::Metric> all = telemetry::metrics_of(named_counters(), metric_tables());
    if (config_.mesh) telemetry::add_point(all, metrics::kPeerRtt, {{}, node_.pings()->rtt_ms()});
    if (config_.mesh) telemetry::add_point(all, metrics::kHops, {{}, node_.delivery_hops()});
    if (load_) add_load(all, *load_);
    for (const NeighborRow& row : neighbors(now)) {
        const telemetry::Attributes peer{{"peer_id", row.id.hex()}, {"peer_name", row.name}};
        telemetry::add_point(all, metrics::kPeerSmoothedRtt, {peer, milliseconds(row.rtt)});
        telemetry::add_point(all, metrics::kPeerSilence, {peer, milliseconds(row.silence)});
    }
    return all;
}

quic::Traffic Stack::Impl::traffic() const {
    quic::Traffic all = endpoint_.traffic();
    all.add(quic::TrafficClass::paths, probe_usage_);
    return all;
}

std::vector<NamedCounter> Stack::Impl::named_counters() const {
    std::vector<NamedCounter> all{{"quic.handshakes_untold", connection_spans_.refused_untold()},
                                  {"paths.dropped_full", probes_dropped_},
                                  {"app.dropped_connections", app_dropped_},
                                  {"mesh.dropped_unread", dropped_unread_},
                                  {"links.queued", links_.queued()},
                                  {"history.subjects", peer_history_.size()}};
    append(all, "quic.", endpoint_.counters());
    add_traffic(all, traffic());
    append(all, "links.", links_.counters());
    append(all, "paths.", peer_paths_.counters());
    append(all, "guessing.", guessing_.counters());
    if (sessions_) append(all, "mesh.", sessions_->counters());
    append(all, "history.", peer_history_.counters());
    std::ranges::move(node_.named_counters(), std::back_inserter(all));
    return all;
}

}  // namespace grapevine::stack
