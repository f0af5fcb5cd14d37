// The settings, metrics and health codes of delivery (services/common/module.hpp).

#include "services/common/module.hpp"
#include "services/delivery/health_codes.hpp"
#include "services/delivery/operations.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kMetrics[] = {
    {telemetry::metrics::kBytesSent,
     "op_kind",
     {{"delivery.bytes_sent", "delivery"}, {"streams.bytes_sent", "stream"}, {"payloads.bytes_sent", "payload"}}},
    {telemetry::metrics::kBytesReceived,
     "op_kind",
     {{"delivery.bytes_received", "delivery"},
      {"streams.bytes_received", "stream"},
      {"payloads.bytes_received", "payload"}}},
    {telemetry::metrics::kFramesSent, "op_kind", {{"delivery.frames_sent", "delivery"}, {"payloads.sent", "payload"}}},
    {telemetry::metrics::kFramesReceived,
     "op_kind",
     {{"delivery.frames_received", "delivery"}, {"payloads.received", "payload"}}},
    {telemetry::metrics::kQueueDepth,
     "queue",
     {{"delivery.waiting", "outbox"},
      {"delivery.open", "inbox"},
      {"streams.live", "streams"},
      {"payloads.live", "payloads"}}},
    {telemetry::metrics::kQueueSize,
     "queue",
     {{"delivery.waiting_bytes", "outbox"}, {"delivery.open_bytes", "inbox"}, {"delivery.large_bytes", "payloads"}}},
    {{"mesh.deliver.messages", "{message}", "Messages of this node that ended, by outcome."},
     "outcome",
     {{"delivery.ended.*"}}},
    {{"mesh.deliver.writes", "{message}", "Messages written, by attempt."},
     "attempt",
     {{"delivery.written", "any"}, {"delivery.written_again", "again"}}},
    {{"mesh.deliver.taken", "{message}", "Messages for this node, by step."},
     "step",
     {{"delivery.accepted"}, {"delivery.handed_over"}, {"delivery.answered"}, {"delivery.repeated"}}},
    {{"mesh.stream.steps", "{stream}", "Streams by name, by outcome."},
     "step",
     {{"streams.opened"}, {"streams.accepted"}, {"streams.finished"}, {"streams.reset"}, {"streams.lost"}}},
};

constexpr telemetry::DropRow kDrops[] = {{{"delivery.refused_full", "outbox_full"}},
                                         {{"delivery.no_handler"}},
                                         {{"delivery.late", "deadline"}},
                                         {{"delivery.busy.*"}},
                                         {{"payloads.not_wanted"}},
                                         {{"streams.busy_peer"}},
                                         {{"streams.busy_all"}}};

constexpr base::DurationRange kOutages{{}, std::chrono::hours(24)};
constexpr std::uint64_t kStreamMemoryMin = 1U << 20U, kStreamMemoryMax = std::uint64_t{1} << 42U;

std::vector<Setting> delivery_settings() {
    using enum Setting::Arity;
    return {{"stream_outage", "--stream-outage", "MESH_STREAM_OUTAGE", one, "TIME",
             "how long open streams wait for a peer that does not answer", check_time<kOutages>, "60s"},
            {"stream_memory", "--stream-memory", "MESH_STREAM_MEMORY", one, "SIZE",
             "how much all open streams may buffer", check_size<kStreamMemoryMin, kStreamMemoryMax>, "512MiB"}};
}

}  // namespace

Module delivery_module() {
    return {"Messages and streams", delivery_settings(), delivery_operations(), {kMetrics, kDrops}, {kDeliveryFailing}};
}

}  // namespace grapevine::services
