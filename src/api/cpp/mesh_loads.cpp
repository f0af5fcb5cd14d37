// Load tests requested over the control socket, and their reports (docs/reference/control-socket.md).

#include <cmath>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "api/cpp/mesh_part.hpp"
#include "services/common/operation.hpp"
#include "services/delivery/operations.hpp"

namespace grapevine {
namespace {

namespace json = boost::json;

// Rounds to one decimal place; the histogram is no more precise.
double rounded(double value) {
    return std::round(value * 10.0) / 10.0;
}

double microseconds(std::chrono::nanoseconds time) {
    return rounded(std::chrono::duration<double, std::micro>(time).count());
}

json::object latency_object(const LatencySummary& latency) {
    json::object out;
    out["count"] = latency.count;
    out["p50"] = microseconds(latency.p50);
    out["p90"] = microseconds(latency.p90);
    out["p99"] = microseconds(latency.p99);
    out["p999"] = microseconds(latency.p999);
    out["max"] = microseconds(latency.max);
    return out;
}

json::object ended_object(const ProducerReport& report) {
    json::object out;
    for (std::size_t i = 0; i < ProducerReport::kEndings; ++i) {
        const std::string_view name = to_text(static_cast<Delivery::Ending>(i));
        out[json::string_view(name.data(), name.size())] = report.ended[i];
    }
    return out;
}

void append(json::object& out, const ProducerReport& report, const LatencySummary& latency) {
    out["elapsed_ms"] = std::chrono::duration_cast<std::chrono::milliseconds>(report.elapsed).count();
    out["due"] = report.due;
    out["submitted"] = report.submitted;
    out["unanswered"] = report.unanswered;
    out["ended"] = ended_object(report);
    out["acknowledged_per_s"] = rounded(report.acknowledged_per_s);
    out["latency_us"] = latency_object(latency);
}

ProducerOptions to_options(const services::Arguments& in) {
    ProducerOptions out;
    out.name = in.text("name");
    out.kind = in.text("kind") == "request" ? ProducerOptions::Kind::request : ProducerOptions::Kind::send;
    out.rate = in.integer<std::uint32_t>("rate");
    out.duration = in.milliseconds("duration_ms");
    out.size = in.integer<std::size_t>("payload_bytes");
    out.unanswered_max = in.integer<std::uint32_t>("unanswered_max");
    out.report_every = in.milliseconds("report_ms");
    out.outcomes_file = in.text("outcomes_file");
    const delivery::Options options = services::delivery_options(in);
    out.delivery = {in.milliseconds("deadline_ms"), static_cast<DeliveryOptions::Repetition>(options.repetition),
                    static_cast<DeliveryOptions::Ordering>(options.ordering)};
    return out;
}

// {"event":"progress",...}
std::string progress_line(const ProducerReport& report) {
    json::object out;
    out["event"] = "progress";
    append(out, report, report.interval);
    out["whole_latency_us"] = latency_object(report.whole);
    return json::serialize(out);
}

services::CallResult load_result(const ProducerReport& report) {
    if (!report.error.empty()) return base::fail(report.error);
    json::object out;
    append(out, report, report.whole);
    out["unsubmitted"] = report.due - report.submitted;
    out["lost"] = report.unanswered;
    return out;
}

}  // namespace

void MeshPart::start_load(const services::Call& call, const services::Reply& reply) {
    const host::ClientId client{call.client()};
    if (loads_.contains(client)) return reply(base::fail(base::ErrorCode::busy, "this caller runs a load already"));
    auto load = Producer::start(
        *node_, to_options(call),
        [this, client](const ProducerReport& report) { control_->say(client, progress_line(report)); },
        [this, client, reply](const ProducerReport& report) {
            reply(load_result(report));
            loads_.erase(client);
        });
    if (!load) return reply(tl::unexpected(load.error()));
    loads_.emplace(client, std::move(*load));
}

void MeshPart::stop_load(host::ClientId client) {
    loads_.erase(client);
}

}  // namespace grapevine
