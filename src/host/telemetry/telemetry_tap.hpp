#pragma once

// Keeps a node's recent telemetry for those who observe it through `watch` and `logs`.
//
// Rules
//  1. Unobserved, the node keeps only the spans of its start and its last kLogBytesMax of log records. It makes no
//     other spans for this, and sets no timer.
//  2. Observed, it packs spans and log records into *batches*: OTLP requests, compressed. A batch is made kBatchAfter
//     after its first record, or as soon as kBatchSpansMax spans wait.
//  3. Batches are numbered, and the last kHistoryBytesMax are kept. So an observer that reconnects misses nothing, or
//     sees the gap in the numbers. The first number is random, so that a number of an earlier run means nothing.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "platform/loop/task.hpp"
#include "telemetry/recorder.hpp"
#include "telemetry/resource.hpp"

namespace grapevine::host {

struct TelemetryBatch {
    std::uint64_t sequence = 0;
    std::string_view signal;  // "traces" or "logs".
    std::string body;         // gzip.
};

class TelemetryTap final : public telemetry::Tap {
public:
    // Our own choices. The history and the log records must fit into a watcher's backlog (control_server.hpp).
    static constexpr std::size_t kLogBytesMax = 32U << 10U;
    static constexpr std::size_t kHistoryBytesMax = 96U << 10U;
    static constexpr std::size_t kBatchSpansMax = 512;
    static constexpr base::Duration kBatchAfter = std::chrono::seconds(1);

    explicit TelemetryTap(io::Runtime& runtime);

    // Call when the node has started. The spans until then are those of its start.
    void begin(telemetry::Resource resource);
    // `listener` gets each new batch, in a turn of its own. Null means that nobody observes.
    void observe(std::function<void(const TelemetryBatch&)> listener);
    // `listener` gets each new log record, and must not log.
    void follow_logs(std::function<void(const telemetry::LogRecord&)> listener) { log_listener_ = std::move(listener); }

    // The kept batches that follow number `after`. If that is not a number of this run, they begin with its start.
    [[nodiscard]] std::vector<TelemetryBatch> batches_after(std::uint64_t after) const;
    // The last `count` log records, oldest first.
    [[nodiscard]] std::vector<telemetry::LogRecord> logs(std::size_t count) const;
    [[nodiscard]] const telemetry::Resource& resource() const { return resource_; }

private:
    void on_span(const telemetry::Span& span) override;
    void on_log(const telemetry::LogRecord& record) override;
    void flush_soon();
    void flush();
    void add_batch(std::string_view signal, const std::string& request);

    io::Runtime& runtime_;
    telemetry::Resource resource_;
    std::function<void(const TelemetryBatch&)> listener_;
    std::function<void(const telemetry::LogRecord&)> log_listener_;
    std::vector<base::Bytes> start_spans_, spans_;  // Packed, like the log records.
    std::deque<base::Bytes> logs_;
    std::size_t log_bytes_ = 0, logs_unsent_ = 0;
    std::deque<TelemetryBatch> history_;
    std::size_t history_bytes_ = 0;
    const std::uint64_t first_;  // The number of the batch with the spans of the start.
    std::uint64_t last_;
    io::Task flush_;
};

}  // namespace grapevine::host
