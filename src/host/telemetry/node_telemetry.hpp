#pragma once

// A node's clock, recorder, tap and exporter. It is created before the rest of the node, so that the first span can
// begin. The exporter starts once the node's identity is known.

#include <functional>
#include <memory>
#include <vector>

#include "host/stack/stack_types.hpp"
#include "host/telemetry/exporter.hpp"
#include "host/telemetry/otel_environment.hpp"
#include "host/telemetry/telemetry_tap.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/loop/wall_clock.hpp"
#include "telemetry/recorder.hpp"
#include "telemetry/resource.hpp"

namespace grapevine::host {

class NodeTelemetry {
public:
    // Logs the environment's warnings. Without an endpoint nothing is exported.
    NodeTelemetry(io::Runtime& runtime, const OtelEnvironment& environment, base::Duration clock_offset);
    ~NodeTelemetry();
    NodeTelemetry(const NodeTelemetry&) = delete;
    NodeTelemetry& operator=(const NodeTelemetry&) = delete;

    [[nodiscard]] telemetry::Recorder& recorder() { return recorder_; }
    [[nodiscard]] TelemetryTap& tap() { return tap_; }
    [[nodiscard]] const io::WallClock& clock() const { return clock_; }

    // `collect` is called in later turns, until stop() is done.
    // OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override `resource`.
    void start_export(telemetry::Resource resource, Exporter::Collect collect);
    // The present values of all metrics as an OTLP request. Call after start_export().
    [[nodiscard]] std::string metrics_request() const;
    // Call at the end of each turn of the node.
    void poke();
    // Flushes the remaining data. `done` is called once, in a later turn, within `limit`.
    void stop(base::Duration limit, std::function<void()> done);

    // "telemetry.spans_recorded" and so on, and the exporter's.
    [[nodiscard]] std::vector<stack::NamedCounter> named_counters() const;

private:
    io::Runtime& runtime_;
    ExportConfig config_;
    io::WallClock clock_;
    TelemetryTap tap_;
    telemetry::Recorder recorder_;
    Exporter::Collect collect_;
    std::uint64_t started_unix_ns_ = 0;
    std::unique_ptr<Exporter> exporter_;
};

}  // namespace grapevine::host
