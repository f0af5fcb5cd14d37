#include "telemetry/metric_catalogue.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace grapevine::telemetry {

namespace {

// A counter of which a metric has a point. "quic.handshakes_*" stands for all that begin so, "*.timeouts" for those of
// every part. The value of the metric's label is the one given, else what the last '*' stands for, else all behind the
// counter's first word.
struct Source {
    std::string_view counter;
    std::string_view value = {};
};

struct Row {
    MetricSpec spec;
    std::string_view label;  // The key of the label in which the points differ. Empty: none.
    Source sources[15];      // An empty one: no more.
    double unit = 0;         // Of the counters; 0: integers, exported as they are.
};

struct Drop {
    Source source;                 // The value is its cause.
    std::string_view layer = {};   // Without it, the counter's first word.
    std::string_view signal = {};  // Of what the exporter dropped.
};

constexpr auto kGauge = Instrument::gauge;
constexpr MetricSpec kStalls{"mesh.loop.stalls", "{event}", "Moments in which this node itself was late."};

constexpr MetricSpec kDrops{"mesh.drops", "{item}", "What was refused or lost, by layer and cause."};
constexpr Drop kDropped[] = {
    {{"gossip.spoofed"}},
    {{"gossip.lazy_queue_dropped", "lazy_queue_full"}},
    {{"gossip.announcements_refused", "announcements_full"}},
    {{"gossip.unknown_topic"}},
    {{"gossip.refused_*"}, "membership"},
    {{"udp.dropped_queue", "queue_full"}},
    {{"loop.exceptions", "exception"}},
    {{"log.lines_suppressed", "rate_limited"}},
    {{"log.lines_lost", "no_room"}},
    {{"quic.handshakes_untold", "failed_handshakes"}, "telemetry"},
    {{"quic.wrong_peer"}},
    {{"quic.tickets_dropped", "ticket"}},
    {{"links.bad_headers", "bad_header"}},
    {{"mesh.refused_by_peer"}},
    {{"mesh.refused_*"}},
    {{"mesh.stream_timeouts", "stream_timeout"}},
    {{"mesh.requests_dropped", "requests_full"}},
    {{"mesh.connections_refused", "connections_full"}},
    {{"mesh.silent"}},
    {{"rates.displaced"}},
    {{"admission.denied.*"}},
    {{"admission.foreign_denied.*"}, "admission.foreign"},
    {{"admission.list_refused.*"}, "revocations"},
    {{"admission.introductions_failed", "introduction_failed"}},
    {{"admission.held_dropped", "held_full"}},
    {{"fabric.busy"}},
    {{"fabric.unanswered"}},
    {{"delivery.refused_full", "outbox_full"}},
    {{"delivery.no_handler"}},
    {{"delivery.late", "deadline"}},
    {{"delivery.busy.*"}},
    {{"payloads.not_wanted"}},
    {{"streams.busy_peer"}},
    {{"streams.busy_all"}},
    {{"history.events_forgotten", "old_event"}},
    {{"history.subjects_forgotten", "old_subject"}},
    {{"history.dials_unwatched", "dial"}},
    {{"events.refused"}},
    {{"events.readers_refused"}},
    {{"events.forged"}},
    {{"events.damaged"}},
    {{"watchers.slow"}},
    {{"watchers.rubbish"}},
    {{"watch.refused_full", "full"}},
    {{"watch.not_opened"}},
    {{"watch.silent"}},
    {{"watch.liars", "liar"}},
    {{"watch.rounds_failed", "round"}},
    {{"paths.endpoints_displaced", "address_book_full"}},
    {{"paths.addresses_displaced", "address_list_full"}},
    {{"paths.addresses_left_out", "dial_full"}},
    {{"paths.clock_claims_refused", "clock_claim"}, "telemetry"},
    {{"paths.refused_full", "paths_full"}},
    {{"paths.refused_unverified", "unverified"}},
    {{"guessing.refused_full", "guessing_full"}},
    {{"guessing.refused_disputed", "witnesses_disagree"}},
    {{"sync.refused", "syncs_full"}},
    {{"telemetry.spans_dropped", "spans_full"}},
    {{"telemetry.logs_dropped", "logs_full"}},
    {{"telemetry.spans_abandoned", "span_abandoned"}},
    {{"telemetry.attributes_cut", "attribute_cut"}},
    {{"export.spans_dropped_*"}, {}, "spans"},
    {{"export.logs_dropped_*"}, {}, "logs"},
    {{"export.points_dropped_*"}, {}, "points"},
    {{"*.dropped_*"}},
    {{"*.refused.*"}},
    {{"*.bad_frames", "bad_frame"}},
    {{"*.no_credit"}},
    {{"*.strangers", "stranger"}},
    {{"*.timeouts", "timeout"}},
    {{"*.unknown_frames", "unknown_frame"}},
    {{"*.violations", "violation"}},
};

constexpr Row kRows[] = {
    // Traffic of the mesh.
    {{"mesh.bytes_sent", "By", "Bytes of frames sent, by kind of operation."},
     "op_kind",
     {{"links.bytes_sent", "gossip"},
      {"mesh.bytes_sent", "mesh"},
      {"delivery.bytes_sent", "delivery"},
      {"streams.bytes_sent", "stream"},
      {"payloads.bytes_sent", "payload"},
      {"watchers.bytes", "watch"}}},
    {{"mesh.bytes_received", "By", "Bytes of frames received."},
     "op_kind",
     {{"links.bytes_received", "gossip"},
      {"mesh.bytes_received", "mesh"},
      {"delivery.bytes_received", "delivery"},
      {"streams.bytes_received", "stream"},
      {"payloads.bytes_received", "payload"},
      {"watch.bytes", "watch"}}},
    {{"mesh.frames_sent", "{frame}", "Frames sent, by kind of operation."},
     "op_kind",
     {{"links.messages_sent", "gossip"},
      {"mesh.frames_sent", "mesh"},
      {"delivery.frames_sent", "delivery"},
      {"payloads.sent", "payload"},
      {"watchers.signed_messages", "watch"}}},
    {{"mesh.frames_received", "{frame}", "Frames received."},
     "op_kind",
     {{"links.messages_received", "gossip"},
      {"mesh.frames_received", "mesh"},
      {"delivery.frames_received", "delivery"},
      {"payloads.received", "payload"},
      {"watch.frames", "watch"}}},
    {{"mesh.queue.depth", "{item}", "What waits in a queue now.", kGauge},
     "queue",
     {{"links.queued", "links"},
      {"fabric.in_flight", "queries"},
      {"delivery.waiting", "outbox"},
      {"delivery.open", "inbox"},
      {"streams.live", "streams"},
      {"forward.live", "forwarded_connections"},
      {"payloads.live", "payloads"},
      {"history.subjects", "stories"},
      {"events.links", "event_links"},
      {"watchers.live", "watchers"},
      {"watch.live", "watches"},
      {"watch.entries", "watched_members"},
      {"telemetry.spans_waiting", "spans"},
      {"telemetry.logs_waiting", "logs"},
      {"export.batches_held", "export"}}},
    {{"mesh.queue.size", "By", "What a queue occupies now.", kGauge},
     "queue",
     {{"delivery.waiting_bytes", "outbox"},
      {"delivery.open_bytes", "inbox"},
      {"quic.stream_memory_bytes", "streams"},
      {"delivery.large_bytes", "payloads"},
      {"events.stored_bytes", "event_logs"},
      {"events.unwritten_bytes", "event_writes"},
      {"watchers.waiting_bytes", "watchers"},
      {"telemetry.bytes_waiting", "telemetry"}}},

    // Peers.
    {{"mesh.peers", "{peer}", "Peers in a topic's views.", kGauge},
     "view",
     {{"gossip.active_view", "active"}, {"gossip.passive_view", "passive"}}},
    {{"mesh.dials", "{dial}", "Connections dialled, by protocol."},
     "op_kind",
     {{"links.dials", "gossip"}, {"mesh.dials", "mesh"}}},
    {{"mesh.dial_failures", "{dial}", "Dials that came to nothing."}, "op_kind", {{"links.dial_failures", "gossip"}}},
    {{"mesh.handshakes", "{handshake}", "QUIC handshakes, by what became of them."},
     "result",
     {{"quic.handshakes_*"}, {"quic.dials_retried", "retried"}}},
    {{"mesh.links.superseded", "{connection}", "Links replaced by a newer one."}, {}, {{"links.superseded"}}},
    {{"mesh.seed.attempts", "{attempt}", "Attempts to join through a seed, by result."},
     "result",
     {{"paths.seed_attempts", "tried"}, {"paths.seed_failures", "failed"}}},
    {{"mesh.remembered.peers", "{peer}", "Lost members that are tried again.", kGauge}, {}, {{"paths.remembered"}}},
    {{"mesh.remembered.attempts", "{attempt}", "Tries of lost members."}, {}, {{"paths.remembered_tried"}}},
    {{"mesh.probes", "{probe}", "Probes sent to silent neighbours."}, {}, {{"paths.probes"}}},
    {{"mesh.silences", "{event}", "Neighbours called silent, and heard again."},
     "kind",
     {{"paths.silent"}, {"paths.recovered"}}},
    {{"mesh.unreachable_hints", "{hint}", "Hints of the kernel that nobody listens."},
     "seen_by",
     {{"udp.unreachable_hints", "socket"}, {"paths.unreachable_hints", "detector"}}},
    {{"mesh.path.probes", "{probe}", "Probes of the paths to connected peers."},
     "kind",
     {{"paths.challenges_sent"}, {"paths.challenges_received"}, {"paths.answers_received"}}},
    {{"mesh.path.changes", "{event}",
      "Peers that are reached by another path than before; of these, the old one was lost."},
     "kind",
     {{"paths.moved"}, {"paths.lost"}}},
    {{"mesh.traffic.sent", "By", "Bytes sent, by purpose."}, "purpose", {{"traffic.sent.*"}}},
    {{"mesh.traffic.received", "By", "Bytes received, by purpose."}, "purpose", {{"traffic.received.*"}}},
    {{"mesh.traffic.handshakes", "{handshake}", "Handshakes, by purpose."}, "purpose", {{"traffic.handshakes.*"}}},
    {{"mesh.hole_punching", "{event}", "Hole punches that were asked for, answered and arranged for others."},
     "kind",
     {{"punching.*"}}},
    {{"mesh.birthday_traversal", "{event}",
      "Attempts to find the path through a router that draws random ports, and their end."},
     "kind",
     {{"guessing.begun"}, {"guessing.hit"}, {"guessing.missed"}}},
    {{"mesh.birthday_traversal.datagrams", "{datagram}", "Probes of birthday-paradox traversal."},
     {},
     {{"guessing.challenges"}}},
    {{"mesh.side_ports", "{port}", "UDP ports wanted beside the node's own, to guess or lent to peers, and refused."},
     "kind",
     {{"guessing.ports_opened", "guessing"}, {"guessing.ports_lent", "lent"}, {"udp.side_sockets_refused", "refused"}}},
    {{"mesh.endpoints", "{endpoint}", "Endpoints with a known address.", kGauge}, {}, {{"paths.endpoints_known"}}},
    {{"mesh.hellos", "{hello}", "Hellos accepted."},
     "standing",
     {{"mesh.members_greeted", "member"}, {"mesh.visitors_greeted", "visitor"}}},
    {{"mesh.admissions", "{event}", "What the gatekeeper of a mesh did."},
     "result",
     {{"mesh.revocations_received", "list_received"},
      {"mesh.closed_by_admission", "session_closed"},
      {"admission.granted"},
      {"admission.lists_accepted", "list_accepted"},
      {"admission.revoked"},
      {"admission.expired"},
      {"admission.withdrawn"},
      {"admission.put_out"},
      {"admission.redeemed"},
      {"admission.renewed"},
      {"admission.introductions", "introduced"}}},
    {{"mesh.grants", "{grant}", "Peers that are admitted to a closed mesh.", kGauge},
     "use",
     {{"admission.members", "member"}, {"admission.visitors", "visitor"}}},
    {{"mesh.records", "{record}", "Removals and peerings that are kept.", kGauge}, {}, {{"admission.records"}}},
    {{"mesh.requests_served", "{request}", "Requests of peers answered, by kind."},
     "kind",
     {{"mesh.pings_answered", "ping"},
      {"mesh.echoes_answered", "echo"},
      {"mesh.syncs_served", "sync"},
      {"mesh.queries_served", "query"}}},
    {{"mesh.ledger.invariants_broken", "{invariant}", "Invariants of the ledger broken now.", kGauge},
     {},
     {{"ledger.invariants_broken"}}},
    {{"mesh.ledger.breaches", "{event}", "Times that an invariant was broken."},
     {},
     {{"ledger.invariants_broken_ever"}}},

    // Gossip.
    {{"mesh.gossip.sent", "{message}", "Payload messages sent."}, {}, {{"gossip.payload_sent"}}},
    {{"mesh.gossip.received", "{message}", "Payload messages received."}, {}, {{"gossip.payload_received"}}},
    {{"mesh.gossip.duplicates", "{message}", "Payload received again."}, {}, {{"gossip.duplicates"}}},
    {{"mesh.gossip.deliveries", "{message}", "Messages delivered, once each."}, {}, {{"gossip.deliveries"}}},
    {{"mesh.gossip.rmr", "1", "Relative message redundancy: duplicates per delivery.", kGauge},
     {},
     {{"gossip.rmr_ppm"}},
     1e-6},
    {{"mesh.gossip.ldh", "{hop}", "Last delivery hop: the most hops of a delivery here.", kGauge},
     {},
     {{"gossip.ldh_max"}}},
    {{"mesh.gossip.hop_last", "{hop}", "Hops of the latest delivery.", kGauge}, {}, {{"gossip.ldh_last"}}},
    {{"mesh.gossip.control", "{message}", "Control messages of Plumtree, by direction."},
     "direction",
     {{"gossip.control_*"}}},
    {{"mesh.gossip.tree_changes", "{event}", "Changes of the broadcast tree, by kind."},
     "kind",
     {{"gossip.grafts_sent", "graft"}, {"gossip.prunes_sent", "prune"}, {"gossip.optimizations", "optimization"}}},
    {{"mesh.membership.events", "{event}", "What HyParView did, by kind."},
     "kind",
     {{"gossip.evictions", "eviction"},
      {"gossip.isolations", "isolation"},
      {"gossip.request_timeouts", "request_timeout"}}},

    // Deliveries, streams and events.
    {{"mesh.deliver.messages", "{message}", "Messages of this node that ended, by outcome."},
     "outcome",
     {{"delivery.ended.*"}}},
    {{"mesh.deliver.writes", "{message}", "Messages written, by attempt."},
     "attempt",
     {{"delivery.written", "any"}, {"delivery.written_again", "again"}}},
    {{"mesh.deliver.taken", "{message}", "Messages for this node, by step."},
     "step",
     {{"delivery.accepted"}, {"delivery.handed_over"}, {"delivery.answered"}, {"delivery.repeated"}}},
    {{"mesh.stream.steps", "{stream}", "Streams by name, by what became of them."},
     "step",
     {{"streams.opened"}, {"streams.accepted"}, {"streams.finished"}, {"streams.reset"}, {"streams.lost"}}},
    {{"mesh.forward.connections", "{connection}", "Forwarded connections, by how they ended."},
     "outcome",
     {{"forward.ended.*"}}},
    {{"mesh.events.count", "{event}",
      "Events, by step: published here, taken by subscribers here, copied by the keeper."},
     "step",
     {{"events.published"}, {"events.received"}, {"events.kept"}}},
    {{"mesh.events.io", "By", "Batches of events exchanged with other nodes, by direction."},
     "direction",
     {{"events.bytes_sent", "transmit"}, {"events.bytes_received", "receive"}}},
    {{"mesh.events.steps", "{step}", "What has happened to event logs and their readers, by step."},
     "step",
     {{"events.gaps", "gap"},
      {"events.stalls", "stall"},
      {"events.wakes", "wake"},
      {"events.syncs", "sync"},
      {"events.disk_errors", "disk_error"},
      {"events.segments_expired", "segment_expired"}}},

    // Other meshes.
    {{"mesh.watch.steps", "{stream}", "Watches of directories, here and by others, by what became of them."},
     "step",
     {{"watchers.taken"}, {"watchers.replaced"}, {"watch.opened"}, {"watch.ended"}}},
    {{"mesh.fabric.meshes", "{mesh}", "Other meshes that gateways told of.", kGauge}, {}, {{"fabric.meshes"}}},
    {{"mesh.fabric.summaries", "{summary}", "Summaries of meshes, by step: said or accepted."},
     "step",
     {{"fabric.said"}, {"fabric.accepted"}}},
    {{"mesh.fabric.lookups", "{lookup}", "Names of other meshes looked for by this node, by outcome."},
     "outcome",
     {{"fabric.ended.*"}}},
    {{"mesh.fabric.asked", "{query}", "Lookups by step: sent to gateways, answered from the cache, or of peers."},
     "step",
     {{"fabric.sent"}, {"fabric.cache_hits", "cache"}, {"fabric.stale_answers", "stale"}, {"fabric.served"}}},

    // The directory.
    {{"mesh.directory.size", "{node}", "Members known, this node included.", kGauge}, {}, {{"directory.size"}}},
    {{"mesh.directory.suspicions", "{node}", "Members under suspicion.", kGauge}, {}, {{"directory.suspicions"}}},
    {{"mesh.directory.cut_off", "{node}", "Members to which no chain of neighbours leads.", kGauge},
     {},
     {{"directory.cut_off"}}},
    {{"mesh.directory.probes", "{exchange}", "Probes of members that are no neighbours."}, {}, {{"directory.probes"}}},
    {{"mesh.directory.comparisons", "{exchange}", "Exchanges that were begun because something seemed to be missing."},
     {},
     {{"directory.comparisons"}}},
    {{"mesh.directory.signed_messages", "{signed_message}", "Signed messages accepted, forwarded and said, by kind."},
     "kind",
     {{"directory.accepted"},
      {"directory.forwarded"},
      {"directory.emitted_*"},
      {"directory.refutations", "refutation"},
      {"directory.accusations_made", "accusation"},
      {"directory.confirmations_made", "confirmation"}}},
    {{"mesh.directory.members", "{event}", "Members removed and returned, by cause."},
     "cause",
     {{"directory.died"},
      {"directory.left"},
      {"directory.stale"},
      {"directory.displaced"},
      {"directory.expelled"},
      {"directory.returned"}}},
    {{"mesh.directory.syncs", "{exchange}", "Directory exchanges, by what became of them."},
     "result",
     {{"sync.opened"}, {"sync.failed"}}},
    {{"mesh.directory.syncs_open", "{exchange}", "Directory exchanges under way.", kGauge}, {}, {{"sync.open"}}},

    // The transport and the sockets.
    {{"mesh.quic.datagrams", "{datagram}", "UDP payloads of QUIC, by direction."}, "direction", {{"quic.datagrams_*"}}},
    {{"mesh.quic.bytes", "By", "Bytes of UDP payloads of QUIC, by direction."}, "direction", {{"quic.bytes_*"}}},
    {{"mesh.quic.answers", "{packet}", "Stateless packets, by kind."},
     "kind",
     {{"quic.retries_sent", "retry"},
      {"quic.version_negotiations_sent", "version_negotiation"},
      {"quic.stateless_resets_sent", "stateless_reset"},
      {"quic.resets_received", "stateless_reset_received"}}},
    {{"mesh.quic.path_changes", "{event}", "Peers whose address moved."}, {}, {{"quic.path_changes"}}},
    {{"mesh.quic.early_data", "{connection}", "Connections with early data, by result."},
     "result",
     {{"quic.early_data_*"}}},
    {{"mesh.quic.tickets", "{ticket}", "Session tickets kept."}, {}, {{"quic.tickets_received"}}},
    {{"mesh.udp.gso_batches", "{batch}", "Trains of datagrams (GSO, GRO), by direction."},
     "direction",
     {{"udp.gso_batches_sent", "sent"}, {"udp.gso_batches_received", "received"}}},
    {{"mesh.udp.datagrams", "{datagram}", "Datagrams, by direction."}, "direction", {{"udp.datagrams_*"}}},
    {{"mesh.udp.bytes", "By", "Bytes of datagrams, by direction."}, "direction", {{"udp.bytes_*"}}},
    {{"mesh.relay.datagrams", "{datagram}", "Datagrams through relays, by direction."},
     "direction",
     {{"relay.datagrams_*"}}},
    {{"mesh.relay.bytes", "By", "Bytes of datagrams through relays, by direction."}, "direction", {{"relay.bytes_*"}}},
    {{"mesh.relay.connections", "{connection}", "Connections with the relay that the node serves.", kGauge},
     {},
     {{"served_relay.connections"}}},
    {{"mesh.relay.forwarded", "By", "Bytes that the served relay passed on."}, {}, {{"served_relay.bytes_forwarded"}}},
    {{"mesh.udp.calls", "{call}", "System calls for datagrams, by direction."},
     "direction",
     {{"udp.read_calls", "received"}, {"udp.send_calls", "sent"}}},
    {{"mesh.udp.deferred", "{batch}", "Trains that had to wait for the socket."}, {}, {{"udp.gso_batches_deferred"}}},
    {{"mesh.udp.sockets", "{socket}", "UDP sockets, and how many have a feature.", kGauge},
     "feature",
     {{"udp.sockets", "any"}, {"udp.sockets_with_*"}, {"udp.side_sockets", "side_port"}}},

    {{"mesh.faults.delayed", "{datagram}", "Datagrams that an injected fault has delayed."}, {}, {{"faults.delayed"}}},

    // The process.
    {kStalls, "cause", {{"loop.slow_turns", "slow_turn"}, {"loop.pauses", "pause"}}},
    {{"mesh.loop.late_timers", "{event}", "Timers of the node that ran 200 ms late or more."},
     {},
     {{"node.late_timers"}}},
    {{"mesh.loop.stall_longest", "s", "The longest time that the event loop stood still.", kGauge},
     "cause",
     {{"loop.longest_turn_us", "slow_turn"}, {"loop.longest_pause_us", "pause"}},
     1e-6},
    {{"mesh.loop.wakeups", "{turn}", "Turns of the event loop."}, {}, {{"loop.turns"}}},
    {{"mesh.node.turns", "{turn}", "Turns in which this node did something."}, {}, {{"host.turns"}}},

    // Telemetry of telemetry.
    {{"mesh.telemetry.records", "{record}", "Spans and log records kept, by signal."},
     "signal",
     {{"telemetry.spans_recorded", "spans"}, {"telemetry.logs_recorded", "logs"}}},
    {{"mesh.telemetry.spans_unsampled", "{span}", "Spans that sampling left out."},
     {},
     {{"telemetry.spans_unsampled"}}},
    {{"mesh.export.items", "{item}", "Items that a receiver took, by signal."},
     "signal",
     {{"export.spans_sent", "spans"}, {"export.logs_sent", "logs"}, {"export.points_sent", "points"}}},
    {{"mesh.export.batches", "{batch}", "Batches exported, by result."},
     "result",
     {{"export.batches_sent", "sent"}, {"export.failed_*"}, {"export.retries", "retried"}}},
    {{"mesh.export.bytes", "By", "Bytes of requests to the receiver."}, {}, {{"export.bytes_sent"}}},
    {{"mesh.export.connections", "{connection}", "Connections made, by kind."},
     "kind",
     {{"export.connections", "made"}, {"export.reconnects", "again"}}},
    {{"mesh.export.connected", "{connection}", "Connections to receivers now.", kGauge}, {}, {{"export.connected"}}},
};

struct Place {  // Where a counter belongs.
    const MetricSpec* spec = nullptr;
    Attributes attributes;
    double unit = 0;
};

// What the source says of the counter; nothing if it is of others.
std::optional<std::string> value_of(const Source& source, std::string_view counter) {
    std::string_view prefix = source.counter;
    if (prefix.starts_with('*')) {
        prefix.remove_prefix(1);
        counter.remove_prefix(std::min(counter.find('.'), counter.size()));
    }
    const bool is_family = prefix.ends_with('*');
    if (is_family) prefix.remove_suffix(1);
    if (is_family ? !counter.starts_with(prefix) || counter == prefix : counter != prefix) return std::nullopt;
    if (!source.value.empty()) return std::string(source.value);
    return std::string(counter.substr(is_family ? prefix.size() : counter.find('.') + 1));
}

// The first source that fits counts, and drops come first.
std::optional<Place> find_place(std::string_view counter) {
    for (const Drop& drop : kDropped) {
        auto cause = value_of(drop.source, counter);
        if (!cause) continue;
        const std::string_view layer = drop.layer.empty() ? counter.substr(0, counter.find('.')) : drop.layer;
        Place place{&kDrops, {{"layer", std::string(layer)}, {"cause", std::move(*cause)}}};
        if (!drop.signal.empty()) place.attributes.push_back({"signal", std::string(drop.signal)});
        return place;
    }
    for (const Row& row : kRows) {
        for (const Source& source : row.sources) {
            if (source.counter.empty()) break;
            auto value = value_of(source, counter);
            if (!value) continue;
            Place place{&row.spec, {}, row.unit};
            if (!row.label.empty()) place.attributes.push_back({row.label, std::move(*value)});
            return place;
        }
    }
    return std::nullopt;
}

// What gossip counts has its topic as a label besides: "gossip.x" is of the mesh's, "topic.<hex>.x" of another one.
std::optional<Place> place_of(std::string counter) {
    constexpr std::string_view kOther = "topic.";
    std::string topic = counter.starts_with("gossip.") ? "mesh" : "";
    if (const std::size_t end = counter.find('.', kOther.size());
        counter.starts_with(kOther) && end != std::string::npos) {
        topic = counter.substr(kOther.size(), end - kOther.size());
        counter.replace(0, end, "gossip");
    }
    auto place = find_place(counter);
    if (place && !topic.empty()) place->attributes.push_back({"topic", std::move(topic)});
    return place;
}

}  // namespace

void add_point(std::vector<Metric>& metrics, const MetricSpec& spec, Point point) {
    auto it = std::find_if(metrics.begin(), metrics.end(),
                           [&](const Metric& metric) { return metric.spec->name == spec.name; });
    if (it == metrics.end()) it = metrics.insert(it, Metric{&spec, {}});
    it->points.push_back(std::move(point));
}

std::vector<Metric> metrics_of(std::span<const NamedCounter> counters) {
    std::vector<Metric> metrics;
    for (const NamedCounter& counter : counters) {
        auto place = place_of(counter.name);
        if (!place) continue;
        Point point{std::move(place->attributes), counter.value};
        if (place->unit != 0) point.value = static_cast<double>(counter.value) * place->unit;
        add_point(metrics, *place->spec, std::move(point));
    }
    return metrics;
}

}  // namespace grapevine::telemetry
