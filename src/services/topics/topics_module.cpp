// The settings, metrics and health codes of topics (services/common/module.hpp).

#include "base/encoding.hpp"
#include "kernel/wire/topic_names.hpp"
#include "services/common/module.hpp"
#include "services/topics/health_codes.hpp"
#include "services/topics/operations.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kMetrics[] = {
    {telemetry::metrics::kQueueDepth, "queue", {{"events.links", "event_links"}}},
    {telemetry::metrics::kQueueSize,
     "queue",
     {{"events.stored_bytes", "event_logs"}, {"events.unwritten_bytes", "event_writes"}}},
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
      {"events.duplicates", "duplicate"},
      {"events.stalls", "stall"},
      {"events.wakes", "wake"},
      {"events.syncs", "sync"},
      {"events.disk_errors", "disk_error"},
      {"events.segments_expired", "segment_expired"}}},
    {{"mesh.events.at_risk", "{event}",
      "Events that this keeper lacks, that have fewer copies than this publisher wants, and that have none.",
      telemetry::Instrument::gauge},
     "state",
     {{"events.missing"}, {"events.under_copied"}, {"events.uncopied"}}},
    {{"mesh.groups.count", "{event}", "Events of the consumer groups that this keeper serves, by outcome."},
     "outcome",
     {{"events.group_acknowledged", "acknowledged"},
      {"events.group_failed", "failed"},
      {"events.group_dead_letters", "dead_letter"}}},
    {{"mesh.groups.lag", "{event}", "Events that a consumer group has still to settle, as far as this keeper knows.",
      telemetry::Instrument::gauge},
     "group",
     {{"events.group_lag.*"}}},
    {{"mesh.events.uncopied_age", "s", "The age of this publisher's oldest event that no keeper has.",
      telemetry::Instrument::gauge},
     {},
     {{"events.uncopied_age_s"}}},
};

constexpr telemetry::DropRow kDrops[] = {{{"events.refused"}},
                                         {{"events.readers_refused"}},
                                         {{"events.forged"}},
                                         {{"events.damaged"}},
                                         {{"events.dropped_uncopied"}}};

constexpr base::DurationRange kRetentions{std::chrono::seconds(1), std::chrono::weeks(5200)};
constexpr std::uint64_t kLogSizeMin = 64U << 10U;

base::Status check_quota(const Setting& setting, const std::string& text) {
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos || !is_name(text.substr(0, equals)))
        return base::invalid(std::string(setting.flag) + ": '" + base::printable(text) + "' is not TENANT=SIZE");
    return check_size<kLogSizeMin>(setting, text.substr(equals + 1));
}

std::vector<Setting> topics_settings() {
    using enum Setting::Arity;
    return {{"keep", "--keep", "MESH_KEEP", many, "PATTERN",
             "copy the events of other nodes that match, and serve them: 'acme/**'", check_by<wire::check_pattern>},
            {"keep_last", "--keep-last", "MESH_KEEP_LAST", many, "PATTERN",
             "retain the last event of each matching topic after it has expired", check_by<wire::check_pattern>},
            {"retention_size", "--retention-size", "MESH_RETENTION_SIZE", one, "SIZE",
             "how much this node stores for each tenant; the oldest events expire", check_size<kLogSizeMin>, "1GiB"},
            {"retention_age", "--retention-age", "MESH_RETENTION_AGE", one, "TIME",
             "events expire after this much of the node's running time", check_time<kRetentions>, "7d"},
            {"quota", "--quota", "MESH_QUOTA", many, "TENANT=SIZE",
             "refuse a tenant's new events beyond this size, in place of --retention-size", check_quota}};
}

}  // namespace

Module topics_module() {
    return {
        "Events", topics_settings(), topics_operations(), {kMetrics, kDrops}, {kEventLog, kEventsAtRisk, kGroupWaits}};
}

}  // namespace grapevine::services
