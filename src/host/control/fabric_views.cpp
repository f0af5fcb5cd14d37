#include "host/control/fabric_views.hpp"

#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "host/control/json.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

json::array addrs_array(const std::vector<wire::TransportAddr>& addrs) {
    return array_of(addrs, text_of);
}

std::string member_name(const std::string& mesh, const std::string& type, const base::EndpointId& id) {
    return mesh + "." + type + "." + id.short_hex(wire::kNameDigits);
}

json::object candidate_object(const Host& host, const fabric::Candidate& candidate) {
    return {{"name", member_name(candidate.digest.mesh, candidate.digest.type, candidate.id)},
            {"id", candidate.id.hex()},
            {"mesh", candidate.digest.mesh},
            {"type", candidate.digest.type},
            {"addrs", addrs_array(candidate.digest.addrs)},
            {"age_ms", base::in_ms(candidate.age)},
            {"via", candidate.via.hex()},
            {"via_name", name_anywhere(host, candidate.via)}};
}

json::object step_object(const Host& host, const fabric::Step& step) {
    json::object out;
    out["gateway"] = step.gateway.hex();
    out["gateway_name"] = name_anywhere(host, step.gateway);
    out["hops"] = step.hops;
    out["asked_us"] = base::in_us(step.asked);
    out["ended_us"] = base::in_us(step.ended);
    out["end"] = fabric::name(step.end);
    if (step.end == fabric::StepEnd::answered) out["verdict"] = fabric::name(step.verdict);
    return out;
}

json::object own_row(const stack::DirectoryRow& row) {
    return {{"name", row.name},
            {"mesh", row.mesh},
            {"type", row.type},
            {"id", row.id.hex()},
            {"addrs", addrs_array(row.addrs)},
            {"age_ms", base::in_ms(row.age)},
            {"source", row.known_via}};
}

json::object cached_row(const Host& host, const fabric::CacheRow& row) {
    json::object out;
    out["name"] = row.member;
    out["mesh"] = row.mesh;
    out["type"] = row.type;
    out["id"] = row.id->hex();
    out["addrs"] = addrs_array(row.addrs);
    out["age_ms"] = base::in_ms(row.age);
    out["source"] = "cache";
    out["asked"] = row.asked;
    out["as_of_ms"] = base::in_ms(row.as_of);
    if (row.via) out["via"] = name_anywhere(host, *row.via);
    return out;
}

json::object watched_row(const stack::DirectoryRow& row, const std::string& gateway) {
    json::object out = own_row(row);
    out["via"] = gateway;
    return out;
}

json::object source_object(const stack::WatchSource& source, base::TimePoint now) {
    return {{"mesh", source.mesh},
            {"state", services::name(source.state)},
            {"gateway", source.gateway ? json::value(source.gateway->hex()) : json::value(nullptr)},
            {"text", source.text},
            {"since_ms", base::in_ms(now - source.since)}};
}

json::object failed_row(const fabric::CacheRow& row) {
    return {{"asked", row.asked}, {"verdict", fabric::name(row.verdict)}, {"as_of_ms", base::in_ms(row.as_of)}};
}

json::object mesh_object(const fabric::MeshRow& row) {
    json::array sides;
    for (const fabric::Side& side : row.sides) {
        json::array gateways;
        for (const wire::EndpointAddr& gateway : side.gateways)
            gateways.emplace_back(json::object{{"id", gateway.id.hex()}, {"addrs", addrs_array(gateway.addrs)}});
        sides.emplace_back(std::move(gateways));
    }
    json::object members;
    for (const wire::TypeCount& type : row.members)
        members[type.type] = type.count;
    return {{"mesh", row.mesh},
            {"sides", std::move(sides)},
            {"members", std::move(members)},
            {"authority", row.authority ? json::value(row.authority->hex()) : json::value(nullptr)},
            {"age_ms", base::in_ms(row.age)}};
}

}  // namespace

std::string name_anywhere(const Host& host, const base::EndpointId& id) {
    const std::string known = host.stack().node().name_of(id);
    if (known != id.short_hex()) return known;
    for (const fabric::CacheRow& row : host.stack().services()->lookup.cache(host.now()))
        if (row.id == id) return row.member;
    for (const fabric::MeshRow& row : host.stack().services()->lookup.meshes(host.now())) {
        for (const fabric::Side& side : row.sides) {
            for (const wire::EndpointAddr& gateway : side.gateways)
                if (gateway.id == id) return member_name(row.mesh, "gateway", id);
        }
    }
    return known;
}

std::string encode_resolution(const Host& host, const fabric::Outcome& outcome, const std::string& name,
                              base::Duration elapsed) {
    return json::serialize(json::object{
        {"ok", true},
        {"name", name},
        {"verdict", fabric::name(outcome.verdict)},
        {"text", outcome.text},
        {"origin", fabric::name(outcome.origin)},
        {"as_of_ms", base::in_ms(outcome.as_of)},
        {"elapsed_us", base::in_us(elapsed)},
        {"candidates", array_of(outcome.candidates,
                                [&](const fabric::Candidate& candidate) { return candidate_object(host, candidate); })},
        {"steps", array_of(outcome.steps, [&](const fabric::Step& step) { return step_object(host, step); })}});
}

std::string encode_cache(const Host& host) {
    json::array rows;
    for (const stack::DirectoryRow& row : host.stack().node().directory(host.now()))
        rows.emplace_back(own_row(row));
    json::array failures;
    for (const fabric::CacheRow& row : host.stack().services()->lookup.cache(host.now()))
        if (row.id)
            rows.emplace_back(cached_row(host, row));
        else
            failures.emplace_back(failed_row(row));
    json::array watches;
    for (const stack::WatchSource& source : host.stack().services()->watch.sources()) {
        watches.emplace_back(source_object(source, host.now()));
        const std::string gateway = source.gateway ? name_anywhere(host, *source.gateway) : "";
        for (const stack::DirectoryRow& row : host.stack().services()->watch.watched(source.mesh, host.now()))
            rows.emplace_back(watched_row(row, gateway));
    }
    return json::serialize(
        json::object{{"ok", true},
                     {"name", host.stack().node().own_name()},
                     {"rows", std::move(rows)},
                     {"failures", std::move(failures)},
                     {"meshes", array_of(host.stack().services()->lookup.meshes(host.now()), mesh_object)},
                     {"watches", std::move(watches)}});
}

}  // namespace grapevine::io
