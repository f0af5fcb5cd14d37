#include "host/telemetry/leak_watch.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "host/control/control_server.hpp"
#include "host/relay/relay_links.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

namespace {

using telemetry::Kind;

// A node has one timer and at most eight sockets. Its exporter adds a few of each, and each control client one of each.
constexpr std::uint64_t kTimersMax = 64;
constexpr std::uint64_t kWatchesMax = 64;
constexpr std::uint64_t kSocketsMax = 64;
constexpr std::uint64_t kDescriptorsMax = 128;
constexpr std::uint64_t kExportConnectionsMax = 8;
constexpr std::uint64_t kRelayLinksMax = RelayLinks::kLinksMax;
constexpr std::uint64_t kSpansMax = 2048;  // No age limit: a span stays open while a node waits for its mesh.

const telemetry::Tally& of(const telemetry::Census& census, Kind kind) {
    return census[static_cast<std::size_t>(kind)].tally;
}

// Converts the oldest span's start from the recorder's wall clock to the loop's clock.
telemetry::Count open_spans(const telemetry::Recorder& recorder, base::TimePoint now) {
    telemetry::Count count{recorder.ledger()[Kind::span], std::nullopt};
    if (const auto born = recorder.ledger().oldest(Kind::span)) {
        const base::TimePoint wall{base::Duration(recorder.unix_ns())};
        count.oldest = now - std::max(wall - *born, base::Duration(0));
    }
    return count;
}

}  // namespace

LeakWatch::LeakWatch(io::Runtime& runtime, const telemetry::Ledger& node, telemetry::Recorder* recorder,
                     std::function<void()> wake)
    : runtime_(runtime), node_(node), recorder_(recorder), wake_(std::move(wake)) {}

telemetry::Census LeakWatch::census() const {
    telemetry::Census all = io::process_census().census;
    telemetry::add(all, node_);
    telemetry::add(all, runtime_.ledger());
    if (recorder_ != nullptr) all[static_cast<std::size_t>(Kind::span)] = open_spans(*recorder_, runtime_.now());
    return all;
}

telemetry::Allowances LeakWatch::allowances() const {
    const io::ProcessCensus process = io::process_census();
    const std::uint64_t nodes = of(process.census, Kind::node).alive();
    telemetry::Allowances out;
    out.set(Kind::span, kSpansMax);
    out.set(Kind::timer, process.connection_room + nodes * kTimersMax);
    out.set(Kind::watch, process.connection_room + nodes * kWatchesMax);
    out.set(Kind::control_client, ControlServer::kClientsMax);
    out.set(Kind::export_connection, nodes * kExportConnectionsMax);
    out.set(Kind::relay_link, nodes * kRelayLinksMax);
    out.set(Kind::data_dir, nodes);
    out.set(Kind::descriptor, process.inherited_fds + process.connection_room + nodes * kDescriptorsMax);
    out.set(Kind::socket, process.inherited_fds + process.connection_room + nodes * kSocketsMax);
    // Each node may have one thread for its loop and one for its disk.
    out.set(Kind::thread, process.inherited_threads + 2 * std::max<std::uint64_t>(nodes, 1));
    return out;
}

void LeakWatch::check() {
    if (!leak_limits_.due(runtime_.now())) return;
    std::vector<telemetry::LimitChange> changes;
    leak_limits_.check(census(), allowances(), runtime_.now(), changes);
    for (const auto& change : changes) {
        const auto* broken = std::get_if<stack::LimitExceeded>(&change);
        if (broken != nullptr && recorder_ != nullptr) telemetry::record(*recorder_, *broken);
        std::visit([this](const auto& event) { events_.emplace_back(event); }, change);
    }
    timer_.cancel();
    if (!leak_limits_.is_waiting()) return;
    timer_.at(runtime_, *leak_limits_.next_deadline(), std::chrono::seconds(1), [this] { wake_(); });
}

std::optional<stack::Event> LeakWatch::poll_event() {
    if (events_.empty()) return std::nullopt;
    stack::Event event = std::move(events_.front());
    events_.pop_front();
    return event;
}

void judge_leaks(telemetry::HealthBoard& health, const stack::Event& event, base::TimePoint now) {
    if (const auto* broken = std::get_if<stack::LimitExceeded>(&event))
        health.raise(telemetry::kInvariantBroken, telemetry::name(broken->kind),
                     "possible resource leak: " + telemetry::describe(*broken) +
                         "; if it persists, restart the process and report a bug",
                     now);
    if (const auto* kept = std::get_if<stack::LimitKept>(&event))
        health.clear(telemetry::kInvariantBroken, telemetry::name(kept->kind));
}

}  // namespace grapevine::host
