// The settings, metrics and health codes of the fabric (services/common/module.hpp).

#include "net/wire/peer_text.hpp"
#include "services/common/module.hpp"
#include "services/fabric/health_codes.hpp"
#include "services/fabric/operations.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kMetrics[] = {
    {telemetry::metrics::kBytesSent, "op_kind", {{"watchers.bytes", "watch"}}},
    {telemetry::metrics::kBytesReceived, "op_kind", {{"watch.bytes", "watch"}}},
    {telemetry::metrics::kFramesSent, "op_kind", {{"watchers.signed_messages", "watch"}}},
    {telemetry::metrics::kFramesReceived, "op_kind", {{"watch.frames", "watch"}}},
    {telemetry::metrics::kQueueDepth,
     "queue",
     {{"fabric.in_flight", "queries"},
      {"watchers.live", "watchers"},
      {"watch.live", "watches"},
      {"watch.entries", "watched_members"}}},
    {telemetry::metrics::kQueueSize, "queue", {{"watchers.waiting_bytes", "watchers"}}},
    {{"mesh.watch.steps", "{stream}", "Watches of directories, here and by others, by outcome."},
     "step",
     {{"watchers.taken"}, {"watchers.replaced"}, {"watch.opened"}, {"watch.ended"}}},
    {{"mesh.fabric.meshes", "{mesh}", "Other meshes that gateways have announced.", telemetry::Instrument::gauge},
     {},
     {{"fabric.meshes"}}},
    {{"mesh.fabric.summaries", "{summary}", "Summaries of meshes, by step: said or accepted."},
     "step",
     {{"fabric.said"}, {"fabric.accepted"}}},
    {{"mesh.fabric.lookups", "{lookup}", "This node's lookups in other meshes, by outcome."},
     "outcome",
     {{"fabric.ended.*"}}},
    {{"mesh.fabric.asked", "{query}", "Lookups by step: sent to gateways, answered from the cache, or of peers."},
     "step",
     {{"fabric.sent"}, {"fabric.cache_hits", "cache"}, {"fabric.stale_answers", "stale"}, {"fabric.served"}}},
};

constexpr telemetry::DropRow kDrops[] = {
    {{"fabric.busy"}},      {{"fabric.unanswered"}},          {{"watchers.slow"}},
    {{"watchers.rubbish"}}, {{"watch.refused_full", "full"}}, {{"watch.not_opened"}},
    {{"watch.silent"}},     {{"watch.liars", "liar"}},        {{"watch.rounds_failed", "round"}}};

std::vector<Setting> fabric_settings() {
    using enum Setting::Arity;
    return {{"fabric", "--fabric", "MESH_FABRIC", one, "NAME", "the group of meshes that this one belongs to",
             check_name, "default"},
            {"fabric_seeds", "--fabric-seed", "MESH_FABRIC_SEEDS", many, "TICKET",
             "a gateway of another mesh in the fabric, in the format of --seed", check_by<wire::parse_peer>}};
}

}  // namespace

Module fabric_module() {
    return {"Other meshes", fabric_settings(), fabric_operations(), {kMetrics, kDrops}, {kFabricCutOff}};
}

}  // namespace grapevine::services
