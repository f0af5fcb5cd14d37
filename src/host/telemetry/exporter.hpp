#pragma once

// Exports a node's spans, logs and metrics over OTLP/HTTP with protobuf. It runs on the node's own loop.
//
// Rules
//  1. Exporting never delays the node. Records wait in the recorder, which drops the oldest when it is full. Each
//     signal has at most one batch in flight.
//  2. The batch timer runs only while records wait, so an idle node wakes only at the interval of metrics.
//  3. Transport errors, 429, 502, 503 and 504 are retried for five minutes, with jittered exponential backoff and
//     Retry-After. Any other failure drops the batch and is counted by cause (OTLP 1.x, "Failures"; exporter_lane.hpp).
//  4. stop() sends the waiting records and then the last metrics, for at most `limit`. Nothing is sent afterwards.
//  5. Signals with the same server take turns on one persistent connection.
//  6. The exporter logs only when a signal starts or stops failing, so that it does not feed itself.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/rng.hpp"
#include "base/time.hpp"
#include "host/http/http_client.hpp"
#include "host/stack/stack_types.hpp"
#include "host/telemetry/exporter_lane.hpp"
#include "host/telemetry/otel_environment.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/task.hpp"
#include "telemetry/metrics.hpp"
#include "telemetry/recorder.hpp"
#include "telemetry/resource.hpp"

namespace grapevine::host {

class Exporter {
public:
    using Collect = std::function<std::vector<telemetry::Metric>()>;

    // `runtime` and `recorder` outlive the exporter. `collect` is called once per metric interval and by stop();
    // metrics count from the construction of the exporter.
    Exporter(io::Runtime& runtime, const ExportConfig& config, telemetry::Resource resource,
             telemetry::Recorder& recorder, Collect collect);
    Exporter(const Exporter&) = delete;
    Exporter& operator=(const Exporter&) = delete;

    // Starts the batch timer if records are waiting and it is not running. Cheap; call it once per turn.
    void poke();
    // `done` is called once, in a later turn.
    void stop(base::Duration limit, std::function<void()> done);

    // For each exported signal N (spans, logs, points): "export.N_sent", "export.N_dropped_refused", "_rejected"
    // (partial success), "_expired", "_stopping", "_superseded". For all signals together: "export.batches_sent",
    // "export.batches_held" (a gauge), "export.bytes_sent", "export.failed_status", "export.failed_timeout",
    // "export.failed_transport", "export.retries", "export.connections", "export.reconnects", "export.connected" (a
    // gauge).
    [[nodiscard]] std::vector<stack::NamedCounter> named_counters() const;

private:
    using Lane = std::unique_ptr<ExportLane>;

    HttpClient& client(const SignalTarget& target);
    Lane make_lane(const ExportLane::Settings& settings, ExportLane::Source source);
    void make_spans_lane();
    void make_logs_lane();
    void make_metrics_lane();
    ExportBatch take_spans();
    ExportBatch take_logs();
    ExportBatch take_metrics();
    void on_records_flushed();
    void finish();
    void add_lane_counters(std::vector<stack::NamedCounter>& out) const;

    io::Runtime& runtime_;
    const ExportConfig config_;
    const telemetry::Resource resource_;
    telemetry::Recorder& recorder_;
    const Collect collect_;
    const std::uint64_t start_unix_ns_;
    base::Rng rng_ = io::seeded_rng();
    std::vector<std::unique_ptr<HttpClient>> clients_;  // One per server; they outlive the lanes.
    Lane spans_, logs_, metrics_;                       // Absent: not exported.
    std::vector<ExportLane*> lanes_;
    int flushing_ = 0;  // Span and log lanes that are still flushing.
    bool stopping_ = false;
    std::function<void()> done_;
    io::Task limit_;
    io::Task report_;
};

}  // namespace grapevine::host
