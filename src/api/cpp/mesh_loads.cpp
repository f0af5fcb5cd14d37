// Load tests requested over the control socket, and their reports (docs/reference/control-socket.md).

#include <cmath>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "api/cpp/mesh_part.hpp"
#include "host/control/control_request.hpp"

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

ProducerOptions to_options(const io::ProduceRequest& request) {
    using std::chrono::duration_cast;
    using std::chrono::milliseconds;
    ProducerOptions out;
    out.name = request.name;
    out.kind =
        request.kind == delivery::MessageKind::request ? ProducerOptions::Kind::request : ProducerOptions::Kind::send;
    out.rate = request.rate;
    out.duration = duration_cast<milliseconds>(request.duration);
    out.size = request.payload_bytes;
    out.unanswered_max = request.unanswered_max;
    out.report_every = duration_cast<milliseconds>(request.report_every);
    out.outcomes_file = request.outcomes_file;
    out.delivery = {duration_cast<milliseconds>(request.options.deadline),
                    static_cast<DeliveryOptions::Repetition>(request.options.repetition),
                    static_cast<DeliveryOptions::Ordering>(request.options.ordering)};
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

// {"ok":true,...}, or an error if it ended early.
std::string end_line(const ProducerReport& report) {
    if (!report.error.empty()) return io::encode_control_error({base::ErrorCode::failed, report.error});
    json::object out;
    out["ok"] = true;
    append(out, report, report.whole);
    out["unsubmitted"] = report.due - report.submitted;
    out["lost"] = report.unanswered;
    return json::serialize(out);
}

}  // namespace

void MeshPart::start_load(io::ClientId client, const io::ProduceRequest& request) {
    auto load = Producer::start(
        *node_, to_options(request),
        [this, client](const ProducerReport& report) { control_->say(client, progress_line(report)); },
        [this, client](const ProducerReport& report) {
            control_->answer(client, end_line(report));
            loads_.erase(client);
        });
    if (!load) {
        const auto code = static_cast<base::ErrorCode>(load.error().code);
        control_->answer(client, io::encode_control_error({code, load.error().message}));
        return;
    }
    loads_.emplace(client, std::move(*load));
}

void MeshPart::stop_load(io::ClientId client) {
    loads_.erase(client);
}

}  // namespace grapevine
