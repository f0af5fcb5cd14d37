// The counters of the stack's own parts and of its endpoint, with their names.

#include <algorithm>
#include <chrono>
#include <iterator>

#include "host/stack/modules.hpp"
#include "host/stack/stack_impl.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::stack {

namespace {

std::vector<NamedCounter> counters_of(const quic::Counters& c) {
    return {
        {"quic.datagrams_received", c.datagrams_received},
        {"quic.datagrams_sent", c.datagrams_sent},
        {"quic.bytes_received", c.bytes_received},
        {"quic.bytes_sent", c.bytes_sent},
        {"quic.handshakes_started", c.handshakes_started},
        {"quic.handshakes_completed", c.handshakes_completed},
        {"quic.handshakes_failed", c.handshakes_failed},
        {"quic.retries_sent", c.retries_sent},
        {"quic.version_negotiations_sent", c.version_negotiations_sent},
        {"quic.stateless_resets_sent", c.stateless_resets_sent},
        {"quic.resets_received", c.resets_received},
        {"quic.dropped_malformed", c.dropped_malformed},
        {"quic.dropped_unknown_connection", c.dropped_unknown_connection},
        {"quic.dropped_bad_token", c.dropped_bad_token},
        {"quic.dropped_connection_limit", c.dropped_connection_limit},
        {"quic.dropped_handshake_limit", c.dropped_handshake_limit},
        {"quic.dropped_peer_limit", c.dropped_peer_limit},
        {"quic.dropped_datagram_queue", c.dropped_datagram_queue},
        {"quic.wrong_peer", c.wrong_peer},
        {"quic.path_changes", c.path_changes},
        {"quic.dropped_event_queue", c.dropped_event_queue},
        {"quic.dropped_wrong_path", c.dropped_wrong_path},
        {"quic.dropped_rate_limit", c.dropped_rate_limit},
        {"quic.dropped_shutdown", c.dropped_shutdown},
        {"quic.dropped_peer_addresses", c.dropped_peer_addresses},
        {"quic.dropped_source_limit", c.dropped_source_limit},
        {"quic.dropped_unproven", c.dropped_unproven},
        {"quic.dropped_amplification", c.dropped_amplification},
        {"quic.dropped_gaps", c.dropped_gaps},
        {"quic.dials_retried", c.dials_retried},
        {"quic.stream_memory_bytes", c.stream_memory_bytes},
        {"quic.tickets_received", c.tickets_received},
        {"quic.tickets_dropped", c.tickets_dropped},
        {"quic.early_data_accepted", c.early_data_accepted},
        {"quic.early_data_rejected", c.early_data_rejected},
    };
}

std::vector<NamedCounter> counters_of(const transport::LinkCounters& c) {
    return {
        {"links.messages_sent", c.messages_sent},
        {"links.messages_received", c.messages_received},
        {"links.bytes_sent", c.bytes_sent},
        {"links.bytes_received", c.bytes_received},
        {"links.dials", c.dials},
        {"links.dial_failures", c.dial_failures},
        {"links.superseded", c.superseded},
        {"links.dropped_queue_full", c.dropped_queue_full},
        {"links.dropped_pending_full", c.dropped_pending_full},
        {"links.dropped_no_address", c.dropped_no_address},
        {"links.dropped_peer_limit", c.dropped_peer_limit},
        {"links.dropped_oversize", c.dropped_oversize},
        {"links.bad_frames", c.bad_frames},
        {"links.bad_headers", c.bad_headers},
    };
}

std::vector<NamedCounter> counters_of(const transport::SessionCounters& c) {
    return {
        {"mesh.dials", c.dials},
        {"mesh.members_greeted", c.members_greeted},
        {"mesh.visitors_greeted", c.visitors_greeted},
        {"mesh.refused_version", c.refused_version},
        {"mesh.refused_by_peer", c.refused_by_peer},
        {"mesh.refused_outsider", c.refused_outsider},
        {"mesh.closed_by_admission", c.closed_by_admission},
        {"mesh.bad_frames", c.bad_frames},
        {"mesh.unknown_frames", c.unknown_frames},
        {"mesh.stream_timeouts", c.stream_timeouts},
        {"mesh.requests_dropped", c.requests_dropped},
        {"mesh.connections_refused", c.connections_refused},
        {"mesh.dropped_for_room", c.dropped_for_room},
        {"mesh.silent", c.silent},
        {"mesh.frames_sent", c.frames_sent},
        {"mesh.frames_received", c.frames_received},
        {"mesh.bytes_sent", c.bytes_sent},
        {"mesh.bytes_received", c.bytes_received},
    };
}

std::vector<NamedCounter> counters_of(const paths::PeerPathsCounters& c) {
    return {
        {"paths.challenges_sent", c.challenges_sent},
        {"paths.challenges_received", c.challenges_received},
        {"paths.answers_received", c.answers_received},
        {"paths.moved", c.moved},
        {"paths.lost", c.lost},
        {"paths.refused_full", c.refused_full},
        {"paths.refused_unverified", c.refused_unverified},
        {"paths.dropped_stranger", c.dropped_stranger},
        {"paths.dropped_forged", c.dropped_forged},
        {"paths.dropped_late", c.dropped_late},
    };
}

std::vector<NamedCounter> counters_of(const paths::BirthdayTraversalCounters& c) {
    return {
        {"guessing.begun", c.begun},
        {"guessing.hit", c.hit},
        {"guessing.missed", c.missed},
        {"guessing.challenges", c.challenges},
        {"guessing.ports_opened", c.ports_opened},
        {"guessing.ports_lent", c.ports_lent},
        {"guessing.refused_full", c.refused_full},
        {"guessing.refused_disputed", c.refused_disputed},
    };
}

std::vector<NamedCounter> counters_of(const quic::Traffic& traffic) {
    std::vector<NamedCounter> all;
    for (std::size_t i = 0; i < traffic.classes.size(); ++i) {
        const std::string purpose(quic::kTrafficClassNames[i]);
        all.push_back({"traffic.sent." + purpose, traffic.classes[i].bytes_sent});
        all.push_back({"traffic.received." + purpose, traffic.classes[i].bytes_received});
        all.push_back({"traffic.handshakes." + purpose, traffic.classes[i].handshakes});
    }
    return all;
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
    std::vector<NamedCounter> counters;
    const auto add = [&](std::vector<NamedCounter> more) {
        std::move(more.begin(), more.end(), std::back_inserter(counters));
    };
    add(counters_of(endpoint_.counters()));
    add({{"quic.handshakes_untold", connection_spans_.refused_untold()}});
    add(counters_of(traffic()));
    add(counters_of(links_.counters()));
    add(counters_of(peer_paths_.counters()));
    add({{"paths.dropped_full", probes_dropped_}, {"app.dropped_connections", app_dropped_}});
    add({{"mesh.dropped_unread", dropped_unread_}});
    add(counters_of(guessing_.counters()));
    add({{"links.queued", links_.queued()}});
    if (sessions_) add(counters_of(sessions_->counters()));
    const PeerHistoryCounters& history = peer_history_.counters();
    add({{"history.subjects", peer_history_.size()},
         {"history.events_forgotten", history.events_forgotten},
         {"history.subjects_forgotten", history.subjects_forgotten},
         {"history.dials_unwatched", history.dials_unwatched}});
    add(node_.named_counters());
    return counters;
}

}  // namespace grapevine::stack
