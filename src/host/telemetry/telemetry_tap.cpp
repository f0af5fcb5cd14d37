#include "host/telemetry/telemetry_tap.hpp"

#include <span>
#include <utility>

#include "host/telemetry/exporter_gzip.hpp"
#include "platform/files/fd.hpp"
#include "telemetry/otlp/encode.hpp"

namespace grapevine::host {

namespace {

template <typename Record>
base::Bytes packed_record(const Record& record) {
    base::Bytes bytes;
    telemetry::pack(record, bytes);
    bytes.shrink_to_fit();
    return bytes;
}

std::string traces_request(const telemetry::Resource& resource, std::span<const base::Bytes> spans) {
    telemetry::Span span;
    return otlp::encode_traces(resource, spans.size(), [&]() -> const telemetry::Span* {
        if (spans.empty()) return nullptr;
        telemetry::unpack(spans.front(), span = {});
        spans = spans.subspan(1);
        return &span;
    });
}

}  // namespace

TelemetryTap::TelemetryTap(io::Runtime& runtime)
    : runtime_(runtime), first_(1 + (io::seeded_rng().next() >> 12U)), last_(first_) {}

void TelemetryTap::begin(telemetry::Resource resource) {
    resource_ = std::move(resource);
    start_spans_ = std::exchange(spans_, {});
    wants_spans_ = false;
}

void TelemetryTap::observe(std::function<void(const TelemetryBatch&)> listener) {
    listener_ = std::move(listener);
    wants_spans_ = listener_ != nullptr;
    if (logs_unsent_ > 0) flush_soon();
}

void TelemetryTap::on_span(const telemetry::Span& span) {
    spans_.push_back(packed_record(span));
    if (listener_ && spans_.size() == kBatchSpansMax) flush_.defer(runtime_, [this] { flush(); });
    flush_soon();
}

void TelemetryTap::on_log(const telemetry::LogRecord& record) {
    log_bytes_ += logs_.emplace_back(packed_record(record)).size();
    while (log_bytes_ > kLogBytesMax) {
        log_bytes_ -= logs_.front().size();
        logs_.pop_front();
    }
    logs_unsent_ = std::min(logs_unsent_ + 1, logs_.size());
    flush_soon();
    if (log_listener_) log_listener_(record);
}

void TelemetryTap::flush_soon() {
    if (listener_ && !flush_.is_pending()) flush_.after(runtime_, kBatchAfter, kBatchAfter / 4, [this] { flush(); });
}

void TelemetryTap::flush() {
    const std::vector<base::Bytes> spans = std::exchange(spans_, {});
    for (std::size_t at = 0; at < spans.size(); at += kBatchSpansMax)
        add_batch("traces",
                  traces_request(resource_, std::span(spans).subspan(at, std::min(kBatchSpansMax, spans.size() - at))));
    const std::vector<telemetry::LogRecord> records = logs(std::exchange(logs_unsent_, 0));
    auto next = records.begin();
    if (!records.empty())
        add_batch("logs", otlp::encode_logs(resource_, records.size(),
                                            [&] { return next == records.end() ? nullptr : &*next++; }));
}

// The listener is copied, because it may end the observation.
void TelemetryTap::add_batch(std::string_view signal, const std::string& request) {
    const TelemetryBatch batch{++last_, signal, gzip(request)};
    history_bytes_ += history_.emplace_back(batch).body.size();
    while (history_bytes_ > kHistoryBytesMax) {
        history_bytes_ -= history_.front().body.size();
        history_.pop_front();
    }
    if (const auto listener = listener_) listener(batch);
}

std::vector<TelemetryBatch> TelemetryTap::batches_after(std::uint64_t after) const {
    std::vector<TelemetryBatch> batches;
    const bool is_new = after < first_ || after > last_;
    if (is_new) batches.push_back({first_, "traces", gzip(traces_request(resource_, start_spans_))});
    for (const TelemetryBatch& batch : history_)
        if (is_new || batch.sequence > after) batches.push_back(batch);
    return batches;
}

std::vector<telemetry::LogRecord> TelemetryTap::logs(std::size_t count) const {
    std::vector<telemetry::LogRecord> records;
    for (std::size_t at = logs_.size() - std::min(count, logs_.size()); at < logs_.size(); ++at)
        telemetry::unpack(logs_[at], records.emplace_back());
    return records;
}

}  // namespace grapevine::host
