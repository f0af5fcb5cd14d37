#include "services/fabric/operations.hpp"

#include "kernel/wire/names.hpp"
#include "services/common/node_view.hpp"
#include "services/fabric/lookup/lookup.hpp"
#include "services/fabric/watch/watch.hpp"

namespace grapevine::services {

namespace {

namespace json = boost::json;

json::array addrs_array(const std::vector<wire::TransportAddr>& addrs) {
    return base::array_of(addrs, wire::addr_text);
}

std::string member_name(const wire::Digest& digest, const base::EndpointId& id) {
    return digest.mesh + "." + digest.type + "." +
           id.short_hex(digest.is_leaf ? wire::kLeafNameDigits : wire::kNameDigits);
}

json::object candidate_object(const NodeView& view, const fabric::Candidate& candidate) {
    return {{"name", member_name(candidate.digest, candidate.id)},
            {"id", candidate.id.hex()},
            {"mesh", candidate.digest.mesh},
            {"type", candidate.digest.type},
            {"addrs", addrs_array(candidate.digest.addrs)},
            {"services", json::array(candidate.digest.services.begin(), candidate.digest.services.end())},
            {"version", candidate.digest.release.text()},
            {"age_ms", base::in_ms(candidate.age)},
            {"via", candidate.via.hex()},
            {"via_name", view.name_of(candidate.via)}};
}

json::object step_object(const NodeView& view, const fabric::Step& step) {
    json::object out;
    out["gateway"] = step.gateway.hex();
    out["gateway_name"] = view.name_of(step.gateway);
    out["hops"] = step.hops;
    out["asked_us"] = base::in_us(step.asked);
    out["ended_us"] = base::in_us(step.ended);
    out["end"] = fabric::name(step.end);
    if (step.end == fabric::StepEnd::answered) out["verdict"] = fabric::name(step.verdict);
    return out;
}

json::object own_row(const node::DirectoryRow& row) {
    return {{"name", row.name},
            {"mesh", row.mesh},
            {"type", row.type},
            {"id", row.id.hex()},
            {"addrs", addrs_array(row.addrs)},
            {"age_ms", base::in_ms(row.age)},
            {"source", row.known_via}};
}

json::object cached_row(const NodeView& view, const fabric::CacheRow& row) {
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
    if (row.via) out["via"] = view.name_of(*row.via);
    return out;
}

json::object watched_row(const node::DirectoryRow& row, const std::string& gateway) {
    json::object out = own_row(row);
    out["via"] = gateway;
    return out;
}

json::object source_object(const WatchSource& source, base::TimePoint now) {
    return {{"mesh", source.mesh},
            {"state", name(source.state)},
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

json::object resolution_object(const NodeView& view, const fabric::Outcome& outcome, const std::string& name,
                               base::Duration elapsed) {
    return json::object{
        {"name", name},
        {"verdict", fabric::name(outcome.verdict)},
        {"text", outcome.text},
        {"origin", fabric::name(outcome.origin)},
        {"as_of_ms", base::in_ms(outcome.as_of)},
        {"elapsed_us", base::in_us(elapsed)},
        {"candidates",
         base::array_of(outcome.candidates,
                        [&](const fabric::Candidate& candidate) { return candidate_object(view, candidate); })},
        {"steps", base::array_of(outcome.steps, [&](const fabric::Step& step) { return step_object(view, step); })}};
}

CallResult show_cache(const Call& call) {
    const NodeView& view = call.use<NodeView>();
    const Lookup& lookup = call.use<Lookup>();
    const Watch& watch = call.use<Watch>();
    json::array rows;
    for (const node::DirectoryRow& row : view.node().directory(view.now()))
        rows.emplace_back(own_row(row));
    json::array failures;
    for (const fabric::CacheRow& row : lookup.cache(view.now()))
        if (row.id)
            rows.emplace_back(cached_row(view, row));
        else
            failures.emplace_back(failed_row(row));
    json::array watches;
    for (const WatchSource& source : watch.sources()) {
        watches.emplace_back(source_object(source, view.now()));
        const std::string gateway = source.gateway ? view.name_of(*source.gateway) : "";
        for (const node::DirectoryRow& row : watch.watched(source.mesh, view.now()))
            rows.emplace_back(watched_row(row, gateway));
    }
    return json::object{{"name", view.node().own_name()},
                        {"rows", std::move(rows)},
                        {"failures", std::move(failures)},
                        {"meshes", base::array_of(lookup.meshes(view.now()), mesh_object)},
                        {"watches", std::move(watches)}};
}

void resolve_name(const Call& call, const Reply& reply) {
    const std::string name = call.text("name");
    const auto done = [&view = call.use<NodeView>(), name, began = call.now(), reply](const fabric::Outcome& outcome) {
        reply(resolution_object(view, outcome, name, view.now() - began));
    };
    const auto full = call.use<NodeView>().node().full_name(wire::split_service(name).node);
    if (!full) return reply(tl::unexpected(full.error()));
    call.use<Lookup>().ask(*full + name.substr(wire::split_service(name).node.size()),
                           call.now() + call.milliseconds("deadline_ms"), call.now(), done, Locator::Reuse::briefly);
}

}  // namespace

std::vector<Operation> fabric_operations() {
    using enum Operation::Access;
    using P = Parameter;
    return {
        {"resolve",
         "look up the nodes that match a name, in any mesh",
         reads,
         {P::text("name", "a node, a type, or an id of this mesh", kNameArgumentMax).required(),
          P::integer("deadline_ms", "how long the lookup may take", {1, 60'000}, base::in_ms(kLookupMax))},
         "name, verdict, text, origin, as_of_ms, elapsed_us, candidates[], steps[]",
         resolve_name},
        {"cache",
         "list all known nodes, of this mesh and of others",
         reads,
         {},
         "name, rows[], failures[], meshes[], watches[]",
         show_cache},
    };
}

}  // namespace grapevine::services
