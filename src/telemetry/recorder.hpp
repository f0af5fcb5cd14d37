#pragma once

// Creates a node's spans and log records, and keeps them until the exporter takes them. Each node has one, on its
// loop's thread.
//
// Rules
//  1. A span that the filter refuses costs one comparison.
//  2. Sampling is decided at the root, from the trace id, and children follow their parent, even a remote one
//     (parentbased). An unsampled span keeps its context, so that the decision propagates. It is sent to peers too,
//     unless the rule for roots is `always_off`. By default all roots are sampled.
//  3. Waiting records are bounded by count and by bytes. The oldest is dropped and counted. No call blocks or fails.
//  4. A child never starts before its parent. A span with a remote parent is shifted by the clock offset that the
//     caller gives, unless that is within its error. If that is not enough, it is moved to the time at which the
//     parent's message was sent. Its children inherit the shift, and `clock.shift_ms` and `clock.error_ms` record it.
//  5. Attributes over the limits are truncated or dropped, and counted.
//  6. A span that is destroyed without end() is a bug. It is counted and not recorded.
//
// The recorder reads a clock, which is virtual in the simulator. No decision of a protocol depends on it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.hpp"
#include "base/trace_context.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/filter.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/record_ring.hpp"
#include "telemetry/span.hpp"

namespace grapevine::telemetry {

class Clock {
public:
    virtual ~Clock() = default;
    [[nodiscard]] virtual std::uint64_t unix_ns() const = 0;
};

// OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG.
struct Sampler {
    enum class Root : std::uint8_t { always_on, always_off, ratio };
    Root root = Root::always_on;
    // The share of traces to sample, 0 to 1, chosen by the trace id's last seven bytes (W3C level 2).
    double ratio = 1.0;
    bool parent_based = true;  // If false, children are sampled by the same rule as roots.
};

struct RecorderConfig {
    Filter filter{Level::info};
    Sampler sampler;
    std::size_t spans_max = 2048;  // OTEL_BSP_MAX_QUEUE_SIZE; finished spans that wait.
    std::size_t logs_max = 2048;   // OTEL_BLRP_MAX_QUEUE_SIZE
    // Limits on the packed size of the queues, which bound memory while the receiver is down. They scale with a
    // configured queue size (host/telemetry/otel_environment.cpp). The defaults hold about 850 spans and 250 log
    // records.
    std::size_t spans_bytes_max = 256 * 1024;
    std::size_t logs_bytes_max = 64 * 1024;
    std::size_t attributes_max = 64;         // OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT (default there: 128)
    std::size_t attribute_bytes_max = 1024;  // OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT (default there: none)
    std::size_t links_max = 32;              // OTEL_SPAN_LINK_COUNT_LIMIT (default there: 128)
    // False if there is no exporter. Nothing is queued then, and spans are made only while a tap wants them.
    bool keep = true;
};

struct RecorderCounters {
    GRAPEVINE_COUNTERS(spans_recorded, spans_dropped, spans_unsampled, spans_abandoned, logs_recorded, logs_dropped,
                       attributes_cut);
};

// The caller's estimate of the parent's clock minus ours.
struct ClockOffset {
    std::int64_t offset_ns = 0;
    std::uint64_t error_ns = 0;  // The true offset lies within ± this.
};

// Sees a recorder's finished records, whether or not they are queued for export.
class Tap {
public:
    virtual void on_span(const Span& span) = 0;
    virtual void on_log(const LogRecord& record) = 0;
    [[nodiscard]] bool wants_spans() const { return wants_spans_; }

protected:
    ~Tap() = default;
    bool wants_spans_ = true;
};

class Recorder;

// A span under way, owned by whoever does the work; empty when it was filtered out. Move-only.
class OpenSpan {
public:
    OpenSpan() = default;
    OpenSpan(OpenSpan&&) noexcept;
    OpenSpan& operator=(OpenSpan&&) noexcept;
    ~OpenSpan();

    // True if the span is being recorded. Otherwise set() does nothing.
    explicit operator bool() const { return span_ != nullptr; }
    OpenSpan& set(std::string_view key, std::string_view value);
    OpenSpan& set(std::string_view key, const char* value) { return set(key, std::string_view(value)); }
    OpenSpan& set(std::string_view key, std::int64_t value);
    OpenSpan& set(std::string_view key, double value);
    OpenSpan& set(std::string_view key, bool value);
    OpenSpan& link(const base::TraceContext& to);
    OpenSpan& fail(std::string_view why);  // Status error.

    // The context for child spans and outgoing frames. It is valid even if the span is not sampled, and invalid if the
    // span was filtered out. Recorder::outgoing() fills in `sent_unix_ns`.
    [[nodiscard]] const base::TraceContext& context() const { return context_; }

private:
    friend class Recorder;
    Recorder* recorder_ = nullptr;
    struct Live : Span {
        LedgerEntry ledger_entry;
    };
    std::unique_ptr<Live> span_;
    base::TraceContext context_;
    std::int64_t shift_ns_ = 0;
};

class Recorder {
public:
    // `clock` must outlive the recorder. `rng` is used only for ids, so that tracing never changes what a node does.
    Recorder(RecorderConfig config, base::Rng rng, const Clock& clock);

    [[nodiscard]] bool wants(const SpanSpec& spec) const {
        return spec.level <= limits().limit(spec.target) && (config_.keep || (tap_ != nullptr && tap_->wants_spans()));
    }
    [[nodiscard]] bool wants(Target target, Level level) const { return limits().wants(target, level); }

    // Begins a root span.
    [[nodiscard]] OpenSpan begin(const SpanSpec& spec) { return wants(spec) ? make_root(spec, 0) : OpenSpan(); }
    // Begins a root span in the past, for work that started before the recorder existed.
    [[nodiscard]] OpenSpan begin_at(const SpanSpec& spec, std::uint64_t start_unix_ns) {
        return wants(spec) ? make_root(spec, start_unix_ns) : OpenSpan();
    }
    // Begins a child of a local span, or a root if `parent` was filtered out. A `start_unix_ns` of 0 means now.
    [[nodiscard]] OpenSpan begin(const SpanSpec& spec, const OpenSpan& parent, std::uint64_t start_unix_ns = 0) {
        return wants(spec) ? make_child(spec, parent, start_unix_ns) : OpenSpan();
    }
    // Begins a child of a peer's span, or a root if `parent` is invalid. `start_unix_ns` is on our clock; 0 means now.
    [[nodiscard]] OpenSpan begin_remote(const SpanSpec& spec, const base::TraceContext& parent,
                                        std::optional<ClockOffset> offset, std::uint64_t start_unix_ns = 0) {
        return wants(spec) ? make_remote(spec, parent, offset, start_unix_ns) : OpenSpan();
    }
    // Drops a span that turned out not to be needed. It is not counted as lost.
    void discard(OpenSpan span) { span.span_.reset(); }
    // Ends the span and queues it for export. It may be empty.
    void end(OpenSpan span) {
        if (span) finish(std::move(span), 0);
    }
    void end_at(OpenSpan span, std::uint64_t end_unix_ns) {
        if (span) finish(std::move(span), end_unix_ns);
    }
    // The context to attach to an outgoing message, with the send time on the trace's clock. Invalid if the context is
    // not propagated.
    [[nodiscard]] base::TraceContext outgoing(const OpenSpan& span) const {
        return leaving(span.context(), span.shift_ns_);
    }
    // This overload is for a finished span that used this node's clock.
    [[nodiscard]] base::TraceContext outgoing(const base::TraceContext& context) const { return leaving(context, 0); }

    // Queues the record for export if wanted. Printing is done by platform/log/log.hpp.
    void log(LogRecord record);

    [[nodiscard]] std::uint64_t unix_ns() const { return clock_.unix_ns(); }
    void set_tap(Tap* tap) { tap_ = tap; }  // Null for none.
    void set_filter(const Filter& filter) { config_.filter = filter; }
    [[nodiscard]] const Filter& filter() const { return config_.filter; }

    // Oldest first, at most `count`.
    [[nodiscard]] std::vector<Span> take_spans(std::size_t count) { return spans_.take(count); }
    [[nodiscard]] std::vector<LogRecord> take_logs(std::size_t count) { return logs_.take(count); }
    [[nodiscard]] std::size_t spans_waiting() const { return spans_.size(); }
    [[nodiscard]] std::size_t logs_waiting() const { return logs_.size(); }
    // Spans and log records together.
    [[nodiscard]] std::size_t bytes_waiting() const { return spans_.bytes() + logs_.bytes(); }
    [[nodiscard]] const RecorderCounters& counters() const { return counters_; }
    // Counts the open spans, using unix_ns() as its clock.
    [[nodiscard]] const Ledger& ledger() const { return ledger_; }
    [[nodiscard]] const RecorderConfig& config() const { return config_; }

private:
    friend class OpenSpan;
    [[nodiscard]] const Filter& limits() const { return config_.filter; }
    OpenSpan make_root(const SpanSpec& spec, std::uint64_t start_unix_ns);
    OpenSpan make_child(const SpanSpec& spec, const OpenSpan& parent, std::uint64_t start_unix_ns);
    OpenSpan make_remote(const SpanSpec& spec, const base::TraceContext& parent, std::optional<ClockOffset> offset,
                         std::uint64_t start_unix_ns);
    OpenSpan make(const SpanSpec& spec, const base::TraceId& trace, const base::SpanId& parent, bool sampled,
                  std::uint64_t start_unix_ns);
    void finish(OpenSpan span, std::uint64_t end_unix_ns);
    [[nodiscard]] bool sample_root(const base::TraceId& trace) const;
    [[nodiscard]] base::TraceContext leaving(base::TraceContext context, std::int64_t shift_ns) const;
    void cut(Value& value);
    void cut(std::string& text);

    RecorderConfig config_;
    base::Rng rng_;
    const Clock& clock_;
    Tap* tap_ = nullptr;
    Ledger ledger_;
    RecordRing<Span> spans_;
    RecordRing<LogRecord> logs_;
    RecorderCounters counters_;
};

}  // namespace grapevine::telemetry
