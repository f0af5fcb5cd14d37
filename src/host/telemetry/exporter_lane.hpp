#pragma once

// Exports one signal: it takes a batch when that is due, sends it, and retries it. A lane holds one batch at a time;
// newer records wait at their source.
//
// States: idle -> scheduled (a timer) -> sending -> idle, or -> backing_off (a timer) -> sending.
//
// Rules
//  1. A batch is sent when its first record has waited for `delay`, or as soon as it is full.
//  2. Transport errors, 429, 502, 503 and 504 are retried (OTLP 1.x, "Failures"). The backoff doubles from kRetryFirst
//     to kRetryMax, with a jitter of a quarter, and carries over between batches. So an absent receiver costs two
//     wake-ups a minute. Retry-After is honoured up to kRetryAfterMax.
//  3. A batch older than kBatchAgeMax is dropped at its next failure. Any other error drops it at once.
//  4. Metrics are cumulative, so their lane replaces a batch that is older than one period. Only a data point is lost.
//  5. Timers may be late by an eighth, at most a second, to share wake-ups.
//  6. After flush(), batches are sent without delay until nothing waits. A transport error then ends the lane, and the
//     four status codes are retried from kFlushRetryFirst on. The owner limits the time.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/rng.hpp"
#include "host/http/http_client.hpp"
#include "host/stack/stack_types.hpp"
#include "host/telemetry/otel_environment.hpp"
#include "platform/loop/task.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::host {

struct ExportBatch {
    std::string body;       // The encoded request.
    std::size_t items = 0;  // Spans, log records, points. Zero: there was nothing.
};

struct ExportLaneCounters {
    GRAPEVINE_COUNTERS(batches_sent, bytes_sent,  // Accepted batches, and their compressed body bytes.
                       // Attempts that were answered with an error, were not answered in time, or failed otherwise.
                       failed_status, failed_timeout, failed_transport, retries);
    std::uint64_t items_sent = 0;
    // Items lost, by cause.
    std::uint64_t dropped_refused = 0;   // The receiver answered that it does not want them.
    std::uint64_t dropped_rejected = 0;  // Rejected in a partial-success response.
    std::uint64_t dropped_expired = 0;
    std::uint64_t dropped_stopping = 0;  // Could not be delivered before shutdown.
    std::uint64_t dropped_superseded = 0;
};

class ExportLane {
public:
    static constexpr base::Duration kRetryFirst = std::chrono::seconds(1);
    static constexpr base::Duration kRetryMax = std::chrono::seconds(30);
    static constexpr base::Duration kRetryAfterMax = std::chrono::seconds(120);
    static constexpr base::Duration kBatchAgeMax = std::chrono::minutes(5);
    static constexpr base::Duration kFlushRetryFirst = std::chrono::milliseconds(200);
    static constexpr std::size_t kAnswerBytesMax = 64 * 1024;

    struct Settings {
        const char* name = "";                 // "spans"
        const SignalTarget* target = nullptr;  // Outlives the lane.
        base::Duration delay{};
        std::size_t batch_max = 512;
        bool periodic = false;  // Export every `delay`, regardless of batch size.
    };
    struct Source {
        std::function<std::size_t()> waiting;
        std::function<ExportBatch()> take;
    };

    ExportLane(io::Runtime& runtime, HttpClient& client, base::Rng rng, Settings settings, Source source);
    ~ExportLane();
    ExportLane(const ExportLane&) = delete;
    ExportLane& operator=(const ExportLane&) = delete;

    void poke();
    // `done` is called once, in this turn or a later one.
    void flush(std::function<void()> done);
    // Ends a flush at once, without calling back.
    void abandon();

    [[nodiscard]] const ExportLaneCounters& counters() const { return counters_; }
    [[nodiscard]] bool holds_batch() const { return batch_.items > 0; }
    [[nodiscard]] const char* name() const { return settings_.name; }

private:
    enum class State : std::uint8_t { idle, scheduled, sending, backing_off, over };

    void schedule(base::Duration delay, State state);
    void on_timer();
    void take_batch();
    void send();
    void on_result(const HttpResult& result);
    void on_accepted(const HttpAnswer& answer);
    void on_failed(const HttpResult& result);
    void drop(std::uint64_t& counter);
    void next();
    void count_failure(const HttpResult& result);
    void back_off(base::Duration at_least);
    void end_flush();
    [[nodiscard]] bool flushing() const { return static_cast<bool>(flushed_); }
    void report_failing(const std::string& why);

    io::Runtime& runtime_;
    HttpClient& client_;
    base::Rng rng_;
    Settings settings_;
    Source source_;
    std::vector<std::pair<std::string, std::string>> headers_;
    State state_ = State::idle;
    bool hurried_ = false;  // The timer was advanced because a full batch is waiting.
    io::Task timer_;
    HttpRequestId request_;
    ExportBatch batch_;
    base::TimePoint taken_at_;
    base::Duration backoff_{};  // The next delay, before jitter.
    bool last_due_ = false;     // A flushing periodic lane has yet to send its final batch.
    bool failing_ = false;      // A failure was logged, so the recovery will be too.
    std::function<void()> flushed_;
    ExportLaneCounters counters_;
};

inline HttpServer server_of(const SignalTarget& target) {
    return {target.https,
            target.host,
            target.port,
            {target.ca_file, target.client_certificate_file, target.client_key_file}};
}

// Parses Retry-After (RFC 9110, section 10.2.3), in seconds or as a date. Returns zero if it is invalid or in the past.
base::Duration parse_retry_after(std::string_view value, base::WallTime now);

}  // namespace grapevine::host
