#include "tools/console/console.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "host/http/served_certificate.hpp"
#include "platform/log/audit_log.hpp"
#include "platform/loop/task.hpp"
#include "tools/console/actions.hpp"
#include "tools/console/collector/mesh_telemetry.hpp"
#include "tools/console/collector/open_metrics.hpp"
#include "tools/console/collector/series_metrics.hpp"
#include "tools/console/console_api.hpp"
#include "tools/console/member_api.hpp"
#include "tools/console/world/feed.hpp"
#include "tools/console/world/live.hpp"
#include "tools/console/world/node_asker.hpp"
#include "tools/console/world/telemetry_facts.hpp"
#include "tools/console/world/world.hpp"
#include "tools/console/world/world_json.hpp"
#include "tools/console/world/world_metrics.hpp"

namespace grapevine::console {
namespace {

// Versions start at the wall time in ms times this, which exceeds the number of changes per millisecond.
constexpr Version kVersionsAMillisecond = 1000;

// One of the console's own counters. If it has a cause, it is one sample of a metric family.
struct NamedCounter {
    OpenMetrics::Family family;
    std::uint64_t value = 0;
    const char* cause = "";
};

NamedCounter counter(std::string_view name, std::string_view help, std::uint64_t value, const char* cause = "") {
    return {{name, OpenMetrics::Kind::counter, help}, value, cause};
}

NamedCounter gauge(std::string_view name, std::string_view help, std::uint64_t value) {
    return {{name, OpenMetrics::Kind::gauge, help}, value};
}

// Members are declared in dependency order.
class RunningConsole final : public Console {
public:
    RunningConsole(io::Runtime& runtime, ConsoleConfig config, SupervisorClient& supervisor,
                   std::unique_ptr<Collector> collector)
        : runtime_(runtime),
          supervisor_(supervisor),
          fabric_(config.fabric),
          jaeger_(config.jaeger),
          pages_(std::move(config.pages)),
          collector_(std::move(collector)),
          name_(config.hosts.empty() ? std::string() : config.hosts.front()),
          guard_(std::move(config.token), config.access,
                 config.certificate_file.empty() ? httpd::Scheme::http : httpd::Scheme::https, std::move(config.hosts)),
          audit_(config.collector.directory),
          world_(runtime.wall_now().unix_ms * kVersionsAMillisecond, moment(), config.roaming),
          live_(world_, [this] { return facts(); }),
          asker_(runtime),
          telemetry_(runtime, collector_->store(), std::move(config.forward),
                     [this](const auto& spans) { on_spans(spans); }),
          actions_(
              supervisor, world_, audit_, [this] { return moment(); }, reply()),
          api_(parts()),
          members_(parts(), audit_) {}

    ~RunningConsole() override { flush(); }

    base::Status load_certificate(const host::TlsFiles& files) {
        if (files.certificate_file.empty()) return {};
        auto loaded = host::ServedCertificate::load(runtime_, files.certificate_file, files.key_file, [this] {
            collector_->server().set_identity(certificate_->identity());
            judge_certificate();
            changed();
        });
        if (!loaded) return tl::unexpected(loaded.error());
        certificate_ = std::move(*loaded);
        judge_certificate();
        return {};
    }

    base::Status begin() {
        recall();
        CollectorGuests guests;
        guests.policy.gate = [this](const httpd::HttpRequest& request) {
            return guard_.check(request, runtime_.now());
        };
        guests.policy.headers = httpd::Guard::headers();
        guests.policy.name = name_;
        if (certificate_) guests.policy.identity = certificate_->identity();
        guests.policy.stream_ended = [this](httpd::HttpExchange exchange) { live_.on_close(exchange); };
        guests.on_spans = [this](const auto& spans) { on_spans(spans); };
        guests.on_points = [this](const auto& points) { on_points(points); };
        guests.routes = api_.routes();
        std::ranges::move(actions_.routes(), std::back_inserter(guests.routes));
        std::ranges::move(members_.routes(), std::back_inserter(guests.routes));
        guests.routes.push_back(
            {"POST", "/api/session", [this](const httpd::HttpRequest&) { return guard_.session(); }});
        for (const char* path : {"/", "/*"}) {
            guests.routes.push_back(
                {"GET", path, [this](const httpd::HttpRequest& request) { return pages_.answer(request.path); }});
        }
        if (auto listening = collector_->listen(std::move(guests)); !listening) return listening;
        guard_.listens_on(collector_->server().address());
        store_is_up();
        if (const std::string& aside = collector_->store().set_aside(); !aside.empty())
            world_.on_note({0, 0, "store", "", "", aside, {}}, moment());
        world_.on_note({0, 0, "console", "", "", "the console started", {}}, moment());
        changed();
        return {};
    }

    void start_feed(Feed::Seats seats) override {
        const auto take = [this](const base::EndpointId& node, std::string_view signal, std::string_view body) {
            const NodeRow* row = world_.nodes().find(node);
            return telemetry_.take({node, row != nullptr ? row->digest.mesh : ""}, signal, body);
        };
        feed_ = std::make_unique<Feed>(runtime_, world_, std::move(seats), [this] { changed(); }, take);
    }

    void set_own(const base::EndpointId& self) override { self_ = self; }

    void attend() {
        if (feed_) feed_->attend();
    }

    void on_alert(std::function<void(const AlertNotice&)> tell) override {
        on_alert_ = std::move(tell);
        for (const AlertNotice& notice : alerts_.standing())
            on_alert_(notice);
        tell_alerts();
    }

    void changed() override {
        tell_alerts();
        live_.on_change(moment());
        if (!flush_.is_pending() && world_.timeline().last_seq() != flushed_) flush_later(kFlushAfter);
        arm();
    }

    [[nodiscard]] Moment moment() const override { return {runtime_.now(), runtime_.wall_now()}; }
    [[nodiscard]] WorldInput& input() override { return world_; }
    [[nodiscard]] const CollectorRecord& record() const override { return collector_->record(); }

private:
    void judge_certificate() {
        const Severity severity = certificate_->is_invalid() ? Severity::critical : Severity::warning;
        world_.on_own_certificate(severity, certificate_->problem(), moment());
    }

    Reply reply() {
        return [this](httpd::HttpExchange exchange, httpd::HttpResponse response) {
            collector_->server().reply(exchange, std::move(response));
            changed();
        };
    }

    ConsoleApi::Parts parts() {
        return {world_,
                collector_->store(),
                asker_,
                supervisor_,
                [this] { return moment(); },
                [this] { return facts(); },
                [this](const base::EndpointId& id) { return feed_ ? feed_->route_to(id) : std::nullopt; },
                [this] { return feed_ ? feed_->seat() : std::nullopt; },
                [this] { attend(); },
                [this] { flush(); },
                [this](httpd::HttpExchange exchange, std::optional<Version> after, Overlay overlay) {
                    open_live(exchange, after, overlay);
                },
                [this] { return metrics(); },
                [this] { return why_not_ready(); },
                reply()};
    }

    [[nodiscard]] ConsoleFacts facts() const {
        const std::string why = supervisor_.why_not();
        const bool read_only = guard_.access() == httpd::Access::read_only;
        return {fabric_,
                self_ == base::EndpointId{} ? std::string{} : self_.hex(),
                supervisor_.present(),
                supervisor_.present() && why.empty() && !read_only,
                read_only ? "this console is read-only" : why,
                read_only,
                jaeger_,
                feed_ && feed_->seat() ? feed_->seat()->hex() : std::string()};
    }

    // Restores the timeline that an earlier run stored.
    void recall() {
        constexpr auto kAgeMs = static_cast<std::uint64_t>(Timeline::kAge / std::chrono::milliseconds(1));
        const std::uint64_t now = runtime_.wall_now().unix_ms;
        auto events = collector_->store().timeline_since(now - std::min(now, kAgeMs), Timeline::kEventsMax);
        const auto newest = collector_->store().timeline_since(0, 1);
        const std::uint64_t last = newest && !newest->empty() ? newest->back().seq : 0;
        if (events) world_.timeline().adopt(std::move(*events), last);
        flushed_ = world_.timeline().last_seq();
    }

    void store_is_up() {
        const std::string& aside = collector_->store().set_aside();
        world_.on_source("store", SourceState::up,
                         "spans, metrics, logs and the timeline" + (aside.empty() ? "" : ". " + aside), moment());
    }

    void flush_later(base::Duration delay) {
        flush_.after(runtime_, delay, delay / 4, [this] { flush(); });
    }

    void flush() {
        const std::vector<TimelineEvent> events = world_.timeline().after(flushed_);
        if (events.empty()) return;
        const auto stored = collector_->store().add_timeline(events, runtime_.wall_now());
        if (stored) {
            flushed_ = events.back().seq;
            store_is_up();
            return;
        }
        world_.on_source("store", SourceState::down, stored.error().message, moment());
        if (!flush_.is_pending()) flush_later(kFlushAgain);
    }

    void open_live(httpd::HttpExchange exchange, std::optional<Version> after, Overlay overlay) {
        Live::Effects effects;
        live_.on_open(exchange, after, overlay, moment(), effects);
        push(effects);
        arm();
    }

    void push(const Live::Effects& effects) {
        for (const Live::Push& effect : effects)
            if (!collector_->server().push(effect.to, effect.text)) live_.on_close(effect.to);
    }

    void on_spans(const otlp::Decoded<otlp::SpanRow>& spans) {
        for (MessageSample& message : messages_in(spans))
            world_.on_message(std::move(message), moment());
        changed();
    }

    void on_points(const otlp::Decoded<otlp::PointRow>& points) {
        for (const auto& [node, issues] : issues_in(points))
            world_.on_exported_issues(node, issues, moment());
        changed();
    }

    // Sets a single timer for the earliest deadline.
    void arm() {
        auto due = base::earliest(world_.next_deadline(), live_.next_deadline());
        due = base::earliest(due, alerts_.next_deadline());
        if (due == armed_) return;
        pulse_.cancel();
        armed_ = due;
        if (due) {
            pulse_.at(runtime_, *due, std::chrono::milliseconds(5), [this] {
                armed_.reset();
                pulse();
            });
        }
    }

    void pulse() {
        const Moment at = moment();
        world_.on_deadline(at);
        changed();
        Live::Effects effects;
        live_.on_deadline(at, effects);
        push(effects);
        if (live_.browsers() > 0) attend();
        arm();
    }

    [[nodiscard]] std::string why_not_ready() const {
        const SourceRow* store = world_.sources().find("store");
        if (store == nullptr || store->state == SourceState::down)
            return "the store cannot be written: " + (store != nullptr ? store->text : "not open");
        return feed_ ? std::string{} : "does not follow the nodes yet";
    }

    [[nodiscard]] std::vector<NamedCounter> named_counters() const {
        const auto& world = world_.counters();
        const auto& guard = guard_.counters();
        const auto& http = collector_->server().counters();
        const auto& store = collector_->store().counters();
        const auto& otlp = collector_->received();
        const auto reports = feed_ ? feed_->reports().counters() : NodeReports::Counters{};
        return {
            gauge("grapevine_console_nodes", "Rows of nodes.", world_.nodes().size()),
            gauge("grapevine_console_links", "Rows of links.", world_.links().size()),
            gauge("grapevine_console_alerts", "Alerts that stand.", world_.alerts().size()),
            gauge("grapevine_console_followed", "Nodes that are asked about themselves.",
                  feed_ ? feed_->reports().followed() : 0),
            gauge("grapevine_console_browsers", "Streams of changes that are open.", live_.browsers()),
            gauge("grapevine_console_connections", "Connections that are open.", collector_->server().connections()),
            gauge("grapevine_console_store_bytes", "Bytes of the store's file.", collector_->store().bytes_of_file()),
            counter("grapevine_console_changes", "Changes of rows.", world.changes),
            counter("grapevine_console_events", "Events of the timeline.", world_.timeline().counters().added),
            counter("grapevine_console_messages", "Messages that were seen.", world.messages),
            counter("grapevine_console_deltas", "Deltas told.", live_.counters().deltas),
            counter("grapevine_console_resets", "Times a browser had to reload the whole state.",
                    live_.counters().resets),
            counter("grapevine_console_requests", "Requests answered.", http.requests),
            counter("grapevine_console_streams", "Streams opened.", http.streams),
            counter("grapevine_console_refused", "Requests refused, by cause.", guard.host, "host"),
            counter("grapevine_console_refused", "", guard.origin, "origin"),
            counter("grapevine_console_refused", "", guard.token, "token"),
            counter("grapevine_console_refused", "", guard.read_only, "read_only"),
            counter("grapevine_console_refused", "", guard.type, "content_type"),
            counter("grapevine_console_refused", "", guard.rate, "rate"),
            counter("grapevine_console_refused", "", guard.method, "method"),
            counter("grapevine_console_refused", "", http.too_large, "too_large"),
            counter("grapevine_console_refused", "", http.streams_refused, "streams"),
            counter("grapevine_console_handshakes", "Completed TLS handshakes.", http.handshakes),
            counter("grapevine_console_refused", "", http.handshakes_failed, "handshake"),
            counter("grapevine_console_dropped", "Dropped items, by cause.", http.streams_dropped, "browser_behind"),
            counter("grapevine_console_dropped", "", http.handshakes_timed_out, "handshake_slow"),
            counter("grapevine_console_dropped", "", http.handshakes_evicted, "handshake_no_room"),
            counter("grapevine_console_dropped", "", http.connections_evicted, "connection_idle"),
            counter("grapevine_console_dropped", "", http.connections_refused, "connection_no_room"),
            counter("grapevine_console_dropped", "", world.nodes_refused, "node"),
            counter("grapevine_console_dropped", "", world.samples_left_out, "sample"),
            counter("grapevine_console_dropped", "", world_.timeline().counters().dropped, "event"),
            counter("grapevine_console_dropped", "", audit_.lost(), "audit_line"),
            counter("grapevine_console_dropped", "", reports.batches_missed, "telemetry_missed"),
            counter("grapevine_console_dropped", "", reports.batches_refused, "telemetry_refused"),
            counter("grapevine_console_dropped", "", reports.nodes_cut_off, "node_flooding"),
            counter("grapevine_console_dropped", "", telemetry_.not_forwarded(), "not_forwarded"),
            counter("grapevine_console_forwarded", "Items of telemetry passed on.", telemetry_.forwarded()),
            counter("grapevine_console_otlp_items", "Items of telemetry received.", otlp.items),
            counter("grapevine_console_otlp_refused", "Items of telemetry refused.", otlp.refused),
            counter("grapevine_console_evicted_traces", "Traces evicted from the store.",
                    store.traces_evicted_size + store.traces_evicted_age)};
    }

    // Exports the console's own counters, its view of the nodes, and the metrics that they sent recently.
    std::string metrics() {
        OpenMetrics out;
        for (const NamedCounter& counter : named_counters())
            out.add(counter.family, {{"cause", counter.cause}}, static_cast<double>(counter.value));
        add_world(out, world_, moment());
        const OpenMetrics::Family readable{"grapevine_console_series_readable", OpenMetrics::Kind::gauge,
                                           "0: the store could not be queried."};
        const OpenMetrics::Family left_out{"grapevine_console_samples_left_out", OpenMetrics::Kind::gauge,
                                           "Samples left out because of the limit or a duplicate name."};
        out.claim(readable);
        out.claim(left_out);
        out.speak_for(OpenMetrics::Author::others);
        const bool read = add_series(out, collector_->store(), moment().wall).has_value();
        out.speak_for(OpenMetrics::Author::us);
        out.add(readable, {}, read ? 1 : 0);
        out.add(left_out, {}, static_cast<double>(out.left_out()));
        return out.text();
    }

    void tell_alerts() {
        for (const AlertNotice& notice : alerts_.look(world_, moment())) {
            remember(notice);
            if (on_alert_) on_alert_(notice);
        }
    }

    // Records the end of an alert, with its duration, in the timeline.
    void remember(const AlertNotice& notice) {
        if (notice.event == AlertNotice::Event::ends) {
            const std::uint64_t since = notice.alert.since_unix_ms;
            const auto node = node_of(notice.alert);
            world_.on_note({0,
                            0,
                            "alert_over",
                            node ? node->hex() : "",
                            notice.mesh,
                            notice.alert.text + "; alert cleared after " +
                                std::to_string((notice.unix_ms - std::min(since, notice.unix_ms)) / 1000) + " s",
                            {}},
                           moment());
        }
    }

    io::Runtime& runtime_;
    SupervisorClient& supervisor_;
    std::string fabric_;
    std::string jaeger_;
    httpd::StaticFiles pages_;
    std::unique_ptr<Collector> collector_;
    std::string name_;
    std::unique_ptr<host::ServedCertificate> certificate_;  // Null without TLS.
    httpd::Guard guard_;
    io::AuditLog audit_;
    World world_;
    Live live_;
    NodeAsker asker_;
    MeshTelemetry telemetry_;
    base::EndpointId self_{};
    std::unique_ptr<Feed> feed_;
    Actions actions_;
    ConsoleApi api_;
    MemberApi members_;
    AlertNotices alerts_;
    std::function<void(const AlertNotice&)> on_alert_;
    std::uint64_t flushed_ = 0;
    io::Task flush_;
    io::Task pulse_;
    std::optional<base::TimePoint> armed_;
};

}  // namespace

base::Result<std::unique_ptr<Console>> Console::start(io::Runtime& runtime, ConsoleConfig config,
                                                      SupervisorClient& supervisor) {
    if (!config.collector.listen.is_loopback() && (config.certificate_file.empty() || config.token.empty())) {
        return base::invalid("console: on " + config.collector.listen.text() +
                             ", which is not loopback, it needs TLS and a token");
    }
    auto collector = Collector::open(runtime, config.collector);
    if (!collector) return tl::unexpected(collector.error());
    const host::TlsFiles files{{}, config.certificate_file, config.key_file};
    auto console = std::make_unique<RunningConsole>(runtime, std::move(config), supervisor, std::move(*collector));
    if (const auto loaded = console->load_certificate(files); !loaded) return tl::unexpected(loaded.error());
    if (const auto begun = console->begin(); !begun) return tl::unexpected(begun.error());
    return console;
}

}  // namespace grapevine::console
