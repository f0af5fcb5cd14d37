#include "host/control/node_views.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/overloaded.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/health_view.hpp"
#include "host/control/ledger_view.hpp"
#include "host/stack/services.hpp"

namespace grapevine::host {

namespace {

constexpr std::size_t kAdmissionTextMax = 256;

namespace json = boost::json;

json::array ids_of(const std::vector<base::EndpointId>& ids) {
    return base::array_of(ids, [&](const base::EndpointId& id) { return id.hex(); });
}

json::object row_object(const stack::DirectoryRow& row) {
    return {{"name", row.name},
            {"id", row.id.hex()},
            {"mesh", row.mesh},
            {"type", row.type},
            {"addrs", base::array_of(row.addrs, wire::addr_text)},
            {"neighbors", ids_of(row.neighbors)},
            {"cpu_millicores", row.load.cpu_millicores},
            {"memory_kib", row.load.memory_kib},
            {"cpu_budget_millicores", row.load.cpu_budget_millicores},
            {"memory_budget_kib", row.load.memory_budget_kib},
            {"sequence", row.sequence},
            {"started_unix_ms", row.started_unix_ms},
            {"messages_sent", row.messages_sent},
            {"messages_received", row.messages_received},
            {"services", json::array(row.services.begin(), row.services.end())},
            {"version", row.release.text()},
            {"age_ms", base::json_ms(row.age)},
            {"known_via", row.known_via},
            {"cut_off", row.is_cut_off},
            {"suspected_by", ids_of(row.suspected_by)}};
}

json::value load_value(const std::optional<wire::Load>& load) {
    if (!load) return nullptr;
    return json::object{{"cpu_millicores", load->cpu_millicores},
                        {"memory_kib", load->memory_kib},
                        {"cpu_budget_millicores", load->cpu_budget_millicores},
                        {"memory_budget_kib", load->memory_budget_kib}};
}

json::object neighbor_object(const stack::NeighborRow& row) {
    return {{"id", row.id.hex()},
            {"name", row.name},
            {"remote", row.remote_text},
            {"rtt_us", base::json_us(row.rtt)},
            {"silence_ms", base::json_ms(row.silence)},
            {"eager", row.eager},
            {"origin", row.origin == quic::Origin::outgoing ? "outgoing" : "incoming"}};
}

// Events carry names as well as ids, because the reader may be unable to resolve the ids.
void fill(json::object& out, const stack::DirectoryChanged& event, const stack::Stack& stack) {
    out["event"] = name(event.change);
    out["id"] = event.id.hex();
    out["name"] = event.name;
    out["accusers"] = ids_of(event.accusers);
    out["accuser_names"] =
        base::array_of(event.accusers, [&](const base::EndpointId& accuser) { return stack.node().name_of(accuser); });
}

void fill(json::object& out, const stack::AdmissionNews& event, const stack::Stack&) {
    switch (event.event) {
        case stack::AdmissionEvent::denied: out["event"] = "denied"; break;
        case stack::AdmissionEvent::put_out: out["event"] = "put_out"; break;
        case stack::AdmissionEvent::refused: out["event"] = "refused"; break;
        case stack::AdmissionEvent::ticket_ends: out["event"] = "ticket_ends"; break;
        case stack::AdmissionEvent::own_expired:
        case stack::AdmissionEvent::own_revoked: out["event"] = "own_ticket"; break;
        case stack::AdmissionEvent::decided:
            out["event"] = "decided";
            out["action"] = event.action;
            break;
        default: break;
    }
    out["id"] = event.peer.hex();
    out["text"] = base::printable(event.text, kAdmissionTextMax);
}

void fill(json::object& out, const stack::SuspicionChanged& event, const stack::Stack& stack) {
    out["event"] = event.step == stack::SuspicionStep::suspected ? "suspected" : "refuted";
    out["id"] = event.accused.hex();
    out["name"] = event.name;
    out["accuser"] = event.accuser.hex();
    out["reason"] = name(event.reason);
    out["accuser_name"] = stack.node().name_of(event.accuser);
}

void fill(json::object& out, const stack::SeedRetry& event, const stack::Stack& stack) {
    out["event"] = "seed_retry";
    out["id"] = event.seed.hex();
    out["attempt"] = event.attempt;
    out["delay_ms"] = base::json_ms(event.delay);
    out["reason"] = event.reason;
    out["name"] = stack.node().name_of(event.seed);
}

void fill(json::object& out, const stack::MeshNeighborChanged& event, const stack::Stack& stack) {
    out["event"] = event.change == stack::NeighborChange::up ? "neighbor_up" : "neighbor_down";
    out["id"] = event.peer.hex();
    out["name"] = stack.node().name_of(event.peer);
}

void fill_invariant(json::object& out, telemetry::Kind kind) {
    out["kind"] = telemetry::name(kind);
    out["invariant"] = telemetry::invariant(kind);
}

void fill(json::object& out, const stack::LimitExceeded& event, const stack::Stack&) {
    out["event"] = "invariant_broken";
    fill_invariant(out, event.kind);
    out["alive"] = event.alive;
    out["limit"] = event.allowed.alive_max;
    out["oldest_ms"] = base::json_ms(event.oldest);
    if (event.allowed.age_max) out["oldest_limit_ms"] = base::json_ms(*event.allowed.age_max);
}

void fill(json::object& out, const stack::LimitKept& event, const stack::Stack&) {
    out["event"] = "invariant_kept";
    fill_invariant(out, event.kind);
    out["broken_for_ms"] = base::json_ms(event.broken_for);
}

void fill(json::object& out, const stack::Left&, const stack::Stack&) {
    out["event"] = "leaving";
}

// Returns false for replies to queries, which watchers do not see.
bool fill_fabric(json::object& out, const stack::FabricReport& report) {
    return std::visit(base::Overloaded{[](const fabric::Done&) { return false; },
                                       [&](const fabric::MeshAppeared& event) {
                                           out["event"] = "mesh_appeared";
                                           out["mesh"] = event.mesh;
                                           return true;
                                       },
                                       [&](const fabric::MeshGone& event) {
                                           out["event"] = "mesh_gone";
                                           out["mesh"] = event.mesh;
                                           out["cause"] = fabric::name(event.cause);
                                           return true;
                                       },
                                       [&](const fabric::Lied& event) {
                                           out["event"] = "gateway_lied";
                                           out["id"] = event.gateway.hex();
                                           out["lie"] = fabric::name(event.lie);
                                           return true;
                                       }},
                      report);
}

void fill(json::object& out, const stack::WatchedChanged& event) {
    out["event"] = "watched";
    out["mesh"] = event.mesh;
    out["change"] = services::name(event.change);
    out["id"] = event.id.hex();
    out["name"] = event.name;
    out["accusers"] = ids_of(event.accusers);
}

void fill(json::object& out, const stack::WatchSourceChanged& event) {
    out["event"] = "watch_source";
    out["mesh"] = event.source.mesh;
    out["state"] = services::name(event.source.state);
    out["gateway"] = event.source.gateway ? json::value(event.source.gateway->hex()) : json::value(nullptr);
    out["text"] = event.source.text;
}

void fill(json::object& out, const stack::WatchLied& event) {
    out["event"] = "watch_refused";
    out["mesh"] = event.mesh;
    out["id"] = event.gateway.hex();
    out["rule"] = event.rule;
}

}  // namespace

json::object directory_result(const Host& host) {
    const auto with_host = [&](const stack::DirectoryRow& row) {
        json::object object = row_object(row);
        object["host"] = host.stack().services()->admission.host_of(row.id);
        object["is_issuer"] = host.stack().services()->issuing.present_issuers().contains(row.id);
        return object;
    };
    return {{"name", host.stack().node().own_name()},
            {"nodes", base::array_of(host.stack().node().directory(host.now()), with_host)},
            {"health", health_object(host)}};
}

json::object watched_result(const Host& host, const services::WatchSource& source) {
    const services::Watch& watch = host.stack().services()->watch;
    const auto with_host = [&](const stack::DirectoryRow& row) {
        const auto ticket = wire::read_ticket(watch.ticket_of(source.mesh, row.id));
        json::object object = row_object(row);
        object["host"] = ticket ? ticket->value.host() : "";
        object["is_issuer"] = ticket && ticket->value.is_issuers_own();
        return object;
    };
    return {{"mesh", source.mesh},
            {"state", services::name(source.state)},
            {"gateway", source.gateway ? source.gateway->hex() : ""},
            {"text", source.text},
            {"nodes", base::array_of(watch.watched(source.mesh, host.now()), with_host)}};
}

json::object status_result(Host& host, const NodeRecord& record, const ControlServer& server,
                           const NodeFaults* faults) {
    json::object counters;
    for (const stack::NamedCounter& counter : host.named_counters())
        counters[counter.name] = counter.value;
    const std::uint64_t now_ms = host.runtime().wall_now().unix_ms;
    const std::vector<std::string>& keeps = host.stack().services()->topics.engine().config().keep;
    const stack::UdpState udp = host.stack().udp();
    return {{"name", host.stack().node().own_name()},
            {"id", record.id},
            {"mesh", record.mesh},
            {"type", host.stack().node().type()},
            {"host", host.stack().services()->admission.host_of(host.stack().id())},
            {"version", record.version},
            {"ticket", wire::ticket_text(host.stack().addr())},
            {"addrs", base::array_of(host.addrs(), &base::SocketAddr::text)},
            {"pid", record.pid},
            {"data_dir", record.data_dir},
            {"started_unix_ms", record.started_unix_ms},
            {"uptime_ms", now_ms > record.started_unix_ms ? now_ms - record.started_unix_ms : 0},
            {"directory_size", host.stack().node().directory_size()},
            {"neighbors", base::array_of(host.stack().neighbors(host.now()), neighbor_object)},
            {"udp", udp == stack::UdpState::unknown ? json::value() : json::value(udp == stack::UdpState::works)},
            {"keeps", json::array(keeps.begin(), keeps.end())},
            {"load", load_value(host.load())},
            {"health", health_object(host)},
            {"allows_faults", faults != nullptr},
            {"faults", base::array_of(faults != nullptr ? faults->active() : std::vector<ActiveFault>(),
                                      [&](const ActiveFault& fault) { return fault_object(fault, host.now()); })},
            {"counters", std::move(counters)},
            {"ledger", ledger_object(host.leak_watch().census())},
            {"control", control_object(server)}};
}

services::CallResult ping_result(const stack::PingDone& done, const std::string& name) {
    if (!done.rtt) return base::fail("ping '" + name + "': " + done.error);
    json::object answer{{"name", name}, {"id", done.peer.hex()}, {"rtt_us", base::json_us(*done.rtt)}};
    if (done.clock_ahead) answer["clock_ahead_ms"] = base::in_ms(*done.clock_ahead);
    return answer;
}

std::optional<std::string> encode_event(Host& host, const stack::Event& event) {
    json::object out;
    out["unix_ms"] = host.runtime().wall_now().unix_ms;
    const bool known = std::visit(
        base::Overloaded{
            [](const stack::PingDone&) { return false; }, [](const stack::SwarmNeighborChanged&) { return false; },
            [](const stack::SwarmReceived&) { return false; }, [](const stack::DeliveryReport&) { return false; },
            [&](const stack::FabricReport& report) { return fill_fabric(out, report); },
            [](const stack::ByteStreamEvent&) { return false; }, [](const stack::TicketReplaced&) { return false; },
            [](const stack::AuthoritiesChanged&) { return false; }, [](const stack::EventReport&) { return false; },
            [](const stack::SwarmFlow&) { return false; },
            [&](const stack::WatchReport& report) {
                std::visit([&](const auto& seen) { fill(out, seen); }, report);
                return true;
            },
            [&](const stack::AdmissionNews& news) {  // Kinds that follow `decided` in the enum become health issues.
                fill(out, news, host.stack());
                return news.event <= stack::AdmissionEvent::decided;
            },
            [](const stack::AppEvent&) { return false; },
            [&](const auto& seen) {
                fill(out, seen, host.stack());
                return true;
            }},
        event);
    return known ? std::optional<std::string>(json::serialize(out)) : std::nullopt;
}

}  // namespace grapevine::host
