#include "host/telemetry/exporter.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.hpp"
#include "platform/files/fd.hpp"
#include "telemetry/otlp/encode.hpp"

namespace grapevine::host {

namespace {

std::size_t count_points(const std::vector<telemetry::Metric>& metrics) {
    std::size_t points = 0;
    for (const telemetry::Metric& metric : metrics)
        points += metric.points.size();
    return points;
}

// Reads a batch a few records at a time, so that the records and their encoding are never both fully in memory. The
// allocator would retain that peak.
template <typename Record>
class BatchReader {
public:
    using Take = std::vector<Record> (telemetry::Recorder::*)(std::size_t);

    BatchReader(telemetry::Recorder& recorder, Take take, std::size_t batch_max)
        : recorder_(recorder), take_(take), left_(batch_max) {}

    const Record* next() {
        if (at_ == slice_.size()) {
            slice_ = (recorder_.*take_)(std::min(left_, kSliceRecords));
            left_ -= slice_.size();
            at_ = 0;
        }
        if (slice_.empty()) return nullptr;
        ++taken_;
        return &slice_[at_++];
    }
    [[nodiscard]] std::size_t taken() const { return taken_; }

private:
    static constexpr std::size_t kSliceRecords = 16;
    telemetry::Recorder& recorder_;
    Take take_;
    std::size_t left_;
    std::vector<Record> slice_;
    std::size_t at_ = 0, taken_ = 0;
};

}  // namespace

Exporter::Exporter(io::Runtime& runtime, const ExportConfig& config, telemetry::Resource resource,
                   telemetry::Recorder& recorder, Collect collect)
    : runtime_(runtime),
      config_(config),
      resource_(std::move(resource)),
      recorder_(recorder),
      collect_(std::move(collect)),
      start_unix_ns_(recorder.unix_ns()) {
    if (config_.traces.enabled) make_spans_lane();
    if (config_.logs.enabled) make_logs_lane();
    if (config_.metrics.enabled && collect_) make_metrics_lane();
    for (const Lane* lane : {&spans_, &logs_, &metrics_})
        if (*lane) lanes_.push_back(lane->get());
    poke();
}

HttpClient& Exporter::client(const SignalTarget& target) {
    const HttpServer server = server_of(target);
    for (const auto& one : clients_)
        if (one->server() == server) return *one;
    return *clients_.emplace_back(std::make_unique<HttpClient>(runtime_, server));
}

Exporter::Lane Exporter::make_lane(const ExportLane::Settings& settings, ExportLane::Source source) {
    return std::make_unique<ExportLane>(runtime_, client(*settings.target), rng_.fork(), settings, std::move(source));
}

void Exporter::make_spans_lane() {
    spans_ = make_lane({"spans", &config_.traces, config_.span_delay, config_.span_batch_max, false},
                       {[this] { return recorder_.spans_waiting(); }, [this] { return take_spans(); }});
}

void Exporter::make_logs_lane() {
    logs_ = make_lane({"logs", &config_.logs, config_.log_delay, config_.log_batch_max, false},
                      {[this] { return recorder_.logs_waiting(); }, [this] { return take_logs(); }});
}

ExportBatch Exporter::take_spans() {
    const std::size_t expected = std::min(config_.span_batch_max, recorder_.spans_waiting());
    BatchReader<telemetry::Span> reader(recorder_, &telemetry::Recorder::take_spans, config_.span_batch_max);
    std::string body = otlp::encode_traces(resource_, expected, [&reader] { return reader.next(); });
    return {std::move(body), reader.taken()};
}

ExportBatch Exporter::take_logs() {
    const std::size_t expected = std::min(config_.log_batch_max, recorder_.logs_waiting());
    BatchReader<telemetry::LogRecord> reader(recorder_, &telemetry::Recorder::take_logs, config_.log_batch_max);
    std::string body = otlp::encode_logs(resource_, expected, [&reader] { return reader.next(); });
    return {std::move(body), reader.taken()};
}

void Exporter::make_metrics_lane() {
    metrics_ = make_lane({"points", &config_.metrics, config_.metric_interval, 0, true},
                         {[] { return std::size_t{0}; }, [this] { return take_metrics(); }});
}

ExportBatch Exporter::take_metrics() {
    const std::vector<telemetry::Metric> metrics = collect_();
    const std::size_t points = count_points(metrics);
    if (points == 0) return {};
    return {otlp::encode_metrics(resource_, metrics, start_unix_ns_, recorder_.unix_ns()), points};
}

void Exporter::poke() {
    if (stopping_) return;
    if (spans_) spans_->poke();
    if (logs_) logs_->poke();
}

void Exporter::stop(base::Duration limit, std::function<void()> done) {
    GRAPEVINE_ASSERT(!stopping_, "an exporter stops once");
    stopping_ = true;
    done_ = std::move(done);
    limit_.after(runtime_, limit, {}, [this] { finish(); });
    flushing_ = 1;  // An extra count, so that a lane that finishes immediately cannot end the flush early.
    for (const Lane* lane : {&spans_, &logs_}) {
        if (!*lane) continue;
        ++flushing_;
        (*lane)->flush([this] { on_records_flushed(); });
    }
    on_records_flushed();
}

void Exporter::on_records_flushed() {
    if (--flushing_ > 0) return;
    if (!metrics_) return finish();
    metrics_->flush([this] { finish(); });
}

void Exporter::finish() {
    limit_.cancel();
    for (ExportLane* lane : lanes_)
        lane->abandon();
    report_.at(runtime_, runtime_.now(), {}, [this] {
        const auto done = std::exchange(done_, nullptr);
        if (done) done();
    });
}

void Exporter::add_lane_counters(std::vector<stack::NamedCounter>& out) const {
    for (const ExportLane* lane : lanes_) {
        const ExportLaneCounters& counters = lane->counters();
        const std::string prefix = std::string("export.") + lane->name();
        out.push_back({prefix + "_sent", counters.items_sent});
        out.push_back({prefix + "_dropped_refused", counters.dropped_refused});
        out.push_back({prefix + "_dropped_rejected", counters.dropped_rejected});
        out.push_back({prefix + "_dropped_expired", counters.dropped_expired});
        out.push_back({prefix + "_dropped_stopping", counters.dropped_stopping});
        out.push_back({prefix + "_dropped_superseded", counters.dropped_superseded});
    }
}

std::vector<stack::NamedCounter> Exporter::named_counters() const {
    std::vector<stack::NamedCounter> out;
    add_lane_counters(out);
    ExportLaneCounters sum;
    std::uint64_t held = 0;
    for (const ExportLane* lane : lanes_) {
        const ExportLaneCounters& counters = lane->counters();
        sum.add(counters);
        held += lane->holds_batch() ? 1 : 0;
    }
    std::uint64_t connections = 0, reconnects = 0, connected = 0;
    for (const auto& client : clients_) {
        connections += client->counters().connections;
        reconnects += client->counters().reconnects;
        connected += client->connected() ? 1 : 0;
    }
    append(out, "export.", sum);
    out.insert(out.end(), {{"export.batches_held", held},
                           {"export.connections", connections},
                           {"export.reconnects", reconnects},
                           {"export.connected", connected}});
    return out;
}

}  // namespace grapevine::host
