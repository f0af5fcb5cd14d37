#include "host/control/observers.hpp"

#include <algorithm>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "platform/log/log_line.hpp"

namespace grapevine::host {

namespace {

std::string batch_line(const TelemetryBatch& batch) {
    return boost::json::serialize(boost::json::object{{"event", "telemetry"},
                                                      {"sequence", batch.sequence},
                                                      {"signal", batch.signal},
                                                      {"body", base::base64_encode(base::as_bytes(batch.body))}});
}

}  // namespace

std::string log_text(const telemetry::LogRecord& record) {
    std::string line = io::log_line(io::LogFormat::human, record, 0);
    line.pop_back();
    return line;
}

Observers::~Observers() {
    clients_.clear();
    connect_tap();
}

void Observers::add(ClientId client, const Wants& wants, std::string_view answer, std::uint64_t after) {
    clients_[client] = wants;
    connect_tap();
    server_.start_watching(client, answer, Feed::own);
    for (const TelemetryBatch& batch : wants.telemetry ? tap_.batches_after(after) : std::vector<TelemetryBatch>())
        server_.tell(client, batch_line(batch));
}

void Observers::remove(ClientId client) {
    if (clients_.erase(client) > 0 && !any(&Wants::telemetry)) tap_.observe(nullptr);
}

void Observers::connect_tap() {
    if (clients_.empty()) {
        tap_.observe(nullptr);
        return tap_.follow_logs(nullptr);
    }
    if (any(&Wants::telemetry))
        tap_.observe([this](const TelemetryBatch& batch) { tell(&Wants::telemetry, batch_line(batch)); });
    tap_.follow_logs([this](const telemetry::LogRecord& record) {
        if (any(&Wants::logs))
            tell(&Wants::logs,
                 boost::json::serialize(boost::json::object{{"event", "log"}, {"text", log_text(record)}}));
    });
}

bool Observers::any(bool Wants::* kind) const {
    return std::ranges::any_of(clients_, [kind](const auto& client) { return client.second.*kind; });
}

bool Observers::stays(ClientId client) {
    const auto node = server_.node_of(client);
    const base::Status allowed = node ? permissions_.check(*node, wire::Control::observe) : base::Status();
    if (!allowed) server_.dismiss(client, allowed.error());
    return allowed.has_value();
}

void Observers::check_grants() {
    ClientId client;
    for (auto next = clients_.begin(); next != clients_.end(); next = clients_.upper_bound(client))
        stays(client = next->first);
}

// Telling a client may remove clients.
void Observers::tell(bool Wants::* kind, std::string_view line) {
    ClientId client;
    for (auto next = clients_.begin(); next != clients_.end(); next = clients_.upper_bound(client)) {
        client = next->first;
        if (next->second.*kind && stays(client)) server_.tell(client, line);
    }
}

}  // namespace grapevine::host
