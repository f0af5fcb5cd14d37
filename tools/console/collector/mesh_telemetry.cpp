#include "tools/console/collector/mesh_telemetry.hpp"

#include <algorithm>
#include <utility>

#include "kernel/wire/names.hpp"
#include "platform/files/fd.hpp"
#include "tools/console/http/gunzip.hpp"

namespace grapevine::console {
namespace {

// A key may be repeated, and receivers differ in which value they take. So every value is checked.
bool is_resource_of(const MeshTelemetry::Sender& sender, const otlp::ResourceRow& resource) {
    const auto is_true = [&](const otlp::RowAttribute& attribute) {
        if (attribute.key == "service.instance.id") return attribute.value == sender.id.hex();
        if (attribute.key == "mesh.id") return attribute.value == sender.mesh;
        if (attribute.key != "mesh.node.name") return true;
        const auto name = wire::split_name(attribute.value);
        return name && name->mesh == sender.mesh && !name->digits.empty() && wire::begins_with(sender.id, name->digits);
    };
    return !resource.find("service.instance.id").empty() &&
           resource.attributes.size() < otlp::DecodeLimits().attributes_max &&
           std::ranges::all_of(resource.attributes, is_true);
}

}  // namespace

MeshTelemetry::MeshTelemetry(io::Runtime& runtime, Store& store, host::ExportConfig forward, OnSpans on_spans)
    : runtime_(runtime), store_(store), forward_(std::move(forward)), on_spans_(std::move(on_spans)) {
    open(traces_, "spans", forward_.traces);
    open(logs_, "logs", forward_.logs);
    open(metrics_, "points", forward_.metrics);
}

host::ExportBatch MeshTelemetry::Outlet::pop() {
    host::ExportBatch oldest = std::move(waiting.front());
    waiting.pop_front();
    bytes -= oldest.body.size();
    items -= oldest.items;
    return oldest;
}

// Protobuf messages that are written one after the other are one message, with the repeated fields of all.
void MeshTelemetry::open(Outlet& outlet, const char* name, const host::SignalTarget& target) {
    if (!target.enabled) return;
    const auto join_waiting = [&outlet] {
        host::ExportBatch joined;
        while (!outlet.waiting.empty() && joined.body.size() + outlet.waiting.front().body.size() <= kRequestBytesMax) {
            const host::ExportBatch next = outlet.pop();
            joined.body += next.body;
            joined.items += next.items;
        }
        return joined;
    };
    outlet.client = std::make_unique<host::HttpClient>(runtime_, host::server_of(target));
    outlet.lane = std::make_unique<host::ExportLane>(
        runtime_, *outlet.client, io::seeded_rng(), host::ExportLane::Settings{name, &target, forward_.log_delay},
        host::ExportLane::Source{[&outlet] { return outlet.items; }, join_waiting});
}

template <typename Row>
base::Status MeshTelemetry::keep(const Sender& sender, const base::Result<otlp::Decoded<Row>>& decoded, Outlet& outlet,
                                 std::string request) {
    if (!decoded) return tl::unexpected(decoded.error());
    if (decoded->refused > 0) return base::invalid(decoded->reason);
    if (!std::ranges::all_of(decoded->resources, [&](const auto& one) { return is_resource_of(sender, one); }))
        return base::invalid("it is given as another node's");
    if (outlet.lane && !decoded->rows.empty()) {
        outlet.bytes += request.size();
        outlet.items += decoded->rows.size();
        outlet.waiting.push_back({std::move(request), decoded->rows.size()});
        while (outlet.bytes > kWaitingBytesMax)
            outlet.dropped += outlet.pop().items;
        outlet.lane->poke();
    }
    const auto added = store_.add(*decoded, runtime_.wall_now());
    return added ? base::Status() : tl::unexpected(added.error());
}

base::Status MeshTelemetry::take(const Sender& sender, std::string_view signal, std::string_view packed) {
    const auto request = httpd::gunzip(packed, kRequestBytesMax);
    if (!request) return tl::unexpected(request.error());
    if (signal == "logs") return keep(sender, otlp::decode_logs(*request), logs_, *request);
    if (signal == "metrics") return keep(sender, otlp::decode_metrics(*request), metrics_, *request);
    const auto spans = otlp::decode_traces(*request);
    const base::Status kept = keep(sender, spans, traces_, *request);
    if (kept) on_spans_(*spans);
    return kept;
}

std::uint64_t MeshTelemetry::forwarded() const {
    std::uint64_t items = 0;
    for (const Outlet* outlet : {&traces_, &logs_, &metrics_})
        items += outlet->lane ? outlet->lane->counters().items_sent : 0;
    return items;
}

std::uint64_t MeshTelemetry::not_forwarded() const {
    std::uint64_t items = 0;
    for (const Outlet* outlet : {&traces_, &logs_, &metrics_}) {
        const host::ExportLaneCounters lane = outlet->lane ? outlet->lane->counters() : host::ExportLaneCounters{};
        items += outlet->dropped + lane.dropped_refused + lane.dropped_rejected + lane.dropped_expired;
    }
    return items;
}

}  // namespace grapevine::console
