#include "host/telemetry/node_telemetry.hpp"

#include <algorithm>
#include <utility>

#include "platform/files/fd.hpp"
#include "telemetry/otlp/encode.hpp"

namespace grapevine::host {

namespace {

telemetry::RecorderConfig recorder_config(const ExportConfig& config) {
    telemetry::RecorderConfig recorder = config.recorder;
    recorder.keep = config.any();
    return recorder;
}

void set(telemetry::Resource& resource, const std::string& key, const std::string& value) {
    const auto it = std::find_if(resource.attributes.begin(), resource.attributes.end(),
                                 [&](const auto& attribute) { return attribute.first == key; });
    if (it == resource.attributes.end())
        resource.attributes.emplace_back(key, value);
    else
        it->second = value;
}

}  // namespace

NodeTelemetry::NodeTelemetry(io::Runtime& runtime, const OtelEnvironment& environment, base::Duration clock_offset)
    : runtime_(runtime),
      config_(environment.config),
      clock_(clock_offset),
      tap_(runtime),
      recorder_(recorder_config(config_), io::seeded_rng(), clock_) {
    recorder_.set_tap(&tap_);
    runtime_.log().set_recorder(recorder_);
    for (const std::string& warning : environment.warnings)
        runtime_.log().write(io::LogLevel::warn, "telemetry", "%s", warning.c_str());
}

NodeTelemetry::~NodeTelemetry() {
    runtime_.log().drop_recorder(recorder_);
}

void NodeTelemetry::start_export(telemetry::Resource resource, Exporter::Collect collect) {
    for (const auto& [key, value] : config_.resource)
        set(resource, key, value);
    if (!config_.service_name.empty()) set(resource, "service.name", config_.service_name);
    tap_.begin(resource);
    collect_ = collect;
    started_unix_ns_ = recorder_.unix_ns();
    if (config_.any())
        exporter_ = std::make_unique<Exporter>(runtime_, config_, std::move(resource), recorder_, std::move(collect));
}

std::string NodeTelemetry::metrics_request() const {
    return otlp::encode_metrics(tap_.resource(), collect_(), started_unix_ns_, recorder_.unix_ns());
}

// Realigns with the system clock here rather than on export, which may be late or disabled.
void NodeTelemetry::poke() {
    if (exporter_ || tap_.wants_spans()) clock_.realign(runtime_.wall_skew());
    if (exporter_) exporter_->poke();
}

void NodeTelemetry::stop(base::Duration limit, std::function<void()> done) {
    if (exporter_)
        exporter_->stop(limit, std::move(done));
    else
        runtime_.defer(std::move(done));
}

std::vector<stack::NamedCounter> NodeTelemetry::named_counters() const {
    std::vector<stack::NamedCounter> all{
        {"telemetry.spans_waiting", recorder_.spans_waiting()},
        {"telemetry.logs_waiting", recorder_.logs_waiting()},
        {"telemetry.bytes_waiting", recorder_.bytes_waiting()},
    };
    append(all, "telemetry.", recorder_.counters());
    if (exporter_)
        for (auto& counter : exporter_->named_counters())
            all.push_back(std::move(counter));
    return all;
}

}  // namespace grapevine::host
