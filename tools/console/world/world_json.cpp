#include "tools/console/world/world_json.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>

#include "base/json.hpp"
#include "base/utf8.hpp"
#include "tools/console/world/verdict.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

std::string text(std::string_view raw) {
    return base::repaired_utf8(raw);
}

template <typename Texts>
json::array texts(const Texts& all) {
    return base::array_of(all, [&](const auto& one) { return text(one); });
}

json::array ids(const std::vector<base::EndpointId>& all) {
    return base::array_of(all, [&](const base::EndpointId& id) { return id.hex(); });
}

std::uint64_t age_ms(base::TimePoint heard, const Moment& at) {
    return at.now > heard ? static_cast<std::uint64_t>((at.now - heard) / std::chrono::milliseconds(1)) : 0;
}

json::object mesh_json(const std::string& name, const MeshRow& row) {
    return {{"name", text(name)},
            {"members", row.members},
            {"suspected", row.suspected},
            {"viewers", row.viewers},
            {"state", row.over     ? "over"
                      : !row.known ? "unknown"
                      : row.split  ? "split"
                                   : "whole"},
            {"since_unix_ms", row.since_unix_ms}};
}

json::object source_json(const std::string& source, const SourceRow& row) {
    return {{"name", text(source)},
            {"state", name(row.state)},
            {"since_unix_ms", row.since_unix_ms},
            {"text", text(row.text)}};
}

json::object alert_json(const std::string& id, const AlertRow& row) {
    json::object out;
    out["id"] = text(id);
    out["severity"] = name(row.severity);
    out["subject"] = text(row.subject);
    out["text"] = text(row.text);
    out["since_unix_ms"] = row.since_unix_ms;
    out["kind"] = row.kind;
    const auto node = node_of(row);
    out["node"] = node ? json::value(node->hex()) : json::value(nullptr);
    out["seen_unix_ms"] = row.seen_unix_ms == 0 ? json::value(nullptr) : json::value(row.seen_unix_ms);
    return out;
}

json::object verdict_json(const World& world) {
    const Assessment verdict = verdict_of(world);
    return {{"overall", name(verdict.overall)},
            {"text", text(verdict.text)},
            {"alert", verdict.alert.empty() ? json::value(nullptr) : json::value(text(verdict.alert))},
            {"since_unix_ms", verdict.since_unix_ms == 0 ? json::value(nullptr) : json::value(verdict.since_unix_ms)},
            {"seen", verdict.seen}};
}

void add_link_id(json::object& out, const LinkId& id) {
    out["a"] = id.a.hex();
    out["b"] = id.b.hex();
    out["kind"] = name(id.kind);
}

// The rows changed after `since`, as a JSON array.
template <typename Key, typename Row, typename Tell>
json::array changed(const ChangeTable<Key, Row>& table, Version since, Tell tell) {
    json::array out;
    table.changed_since(since, [&](const Key& key, const Row& row) { out.emplace_back(tell(key, row)); });
    return out;
}

template <typename Key, typename Row, typename Tell>
json::array gone(const ChangeTable<Key, Row>& table, Version since, Tell tell) {
    std::set<Key> all;
    table.gone_since(since, [&](const Key& key) { all.insert(key); });
    return base::array_of(all, tell);
}

}  // namespace

json::object node_json(const base::EndpointId& id, const NodeRow& row, const Moment& at, json::storage_ptr storage) {
    constexpr std::size_t kMembers = 31;
    const Digest& digest = row.digest;
    json::object out(kMembers, std::move(storage));
    out["id"] = id.hex();
    out["name"] = text(digest.name);
    out["mesh"] = text(digest.mesh);
    out["type"] = text(digest.type);
    out["state"] = name(row.state);
    if (row.process != ProcessState::none) out["process"] = name(row.process);
    out["addrs"] = texts(digest.addrs);
    out["age_ms"] = age_ms(digest.heard, at);
    out["known_via"] = name(digest.via);
    out["source"] = digest.source.hex();
    out["started_unix_ms"] = digest.started_unix_ms;
    out["cpu_millicores"] = digest.load.cpu_millicores;
    out["cpu_budget_millicores"] = digest.load.cpu_budget_millicores;
    out["memory_kib"] = digest.load.memory_kib;
    out["memory_budget_kib"] = digest.load.memory_budget_kib;
    out["messages_sent"] = digest.messages_sent;
    out["messages_received"] = digest.messages_received;
    out["peers"] = row.peers;
    out["suspected_by"] = ids(row.suspected_by);
    out["here"] = row.here;
    out["host"] = text(digest.host);
    out["version"] = text(digest.version);
    out["services"] = texts(digest.services);
    out["presence"] = name(row.presence);
    if (!row.why_silent.empty()) out["why_silent"] = text(row.why_silent);
    if (const auto& profile = row.profile)
        out["profile"] = {{"keeps", texts(profile->keeps)},
                          {"has_udp", profile->has_udp ? json::value(*profile->has_udp) : json::value()},
                          {"direct", profile->direct},
                          {"relayed", profile->relayed}};
    out["health_known"] = row.health_known;
    out["since_unix_ms"] = row.since_unix_ms;
    out["trouble"] = name(trouble_of(row));
    out["supervised"] = row.supervised;
    out["ended"] = row.ended.empty() ? json::value(nullptr) : json::value(text(row.ended));
    return out;
}

json::object link_json(const LinkId& id, const LinkRow& row) {
    json::object out;
    add_link_id(out, id);
    out["mesh"] = text(row.mesh);
    out["said_by"] = name(row.said_by);
    out["eager"] = name(row.eager);
    out["rate"] = row.rate;
    if (id.kind == LinkKind::delivery) {
        out["rate_from_a"] = row.rate_from_a;
        out["failed_from_a"] = row.failed_from_a;
        out["failed_from_b"] = row.failed_from_b;
    }
    if (row.path) {
        out["rtt_us"] = row.path->rtt_us;
        if (!row.path->relay.empty()) out["relay"] = text(row.path->relay);
    }
    return out;
}

json::object event_json(const TimelineEvent& event) {
    return {{"seq", event.seq},         {"unix_ms", event.unix_ms}, {"kind", event.kind},
            {"node", text(event.node)}, {"mesh", text(event.mesh)}, {"text", text(event.text)},
            {"who", texts(event.who)}};
}

json::object sample_json(const MessageSample& sample) {
    return {{"seq", sample.seq},
            {"unix_ms", sample.unix_ms},
            {"from", text(sample.from)},
            {"to", text(sample.to)},
            {"name", text(sample.name)},
            {"bytes", sample.bytes ? json::value(*sample.bytes) : json::value(nullptr)},
            {"path", sample.path.empty() ? json::value(nullptr) : json::value(text(sample.path))},
            {"latency_us", sample.latency_us},
            {"outcome", text(sample.outcome)},
            {"trace_id", text(sample.trace_id)}};
}

json::object supervisor_json(const ConsoleFacts& facts) {
    return {{"present", facts.supervisor_present},
            {"can_spawn", facts.can_spawn},
            {"why_not", facts.why_not.empty() ? json::value(nullptr) : json::value(text(facts.why_not))}};
}

json::object world_json(const World& world, const ConsoleFacts& facts, const Moment& at, Overlay overlay) {
    json::object out = delta_json(world, 0, at, overlay);
    out["overlay_left_out"] = overlay == Overlay::left_out;
    for (const char* name : {"nodes_gone", "links_gone", "meshes_gone", "alerts_gone", "sources_gone"})
        out.erase(name);
    out["now_unix_ms"] = at.wall.unix_ms;
    out["fabric"] = text(facts.fabric);
    out["self"] = facts.self.empty() ? json::value(nullptr) : json::value(facts.self);
    out["seat"] = facts.seat.empty() ? json::value(nullptr) : json::value(facts.seat);
    out["supervisor"] = supervisor_json(facts);
    out["read_only"] = facts.read_only;
    out["jaeger"] = facts.jaeger.empty() ? json::value(nullptr) : json::value(text(facts.jaeger));
    out["past_since_unix_ms"] = world.past_since_unix_ms();
    return out;
}

json::object delta_json(const World& world, Version since, const Moment& at, Overlay overlay) {
    const auto named = [](const std::string& key) { return text(key); };
    // Use an arena: ten thousand rows make a quarter of a million values, all freed together.
    json::object out(json::make_shared_resource<json::monotonic_resource>());
    out["version"] = world.version();
    json::array& nodes = out["nodes"].emplace_array();
    world.nodes().changed_since(since, [&](const base::EndpointId& id, const NodeRow& row) {
        nodes.emplace_back(node_json(id, row, at, nodes.storage()));
    });
    out["nodes_gone"] = gone(world.nodes(), since, [](const auto& id) { return id.hex(); });
    const auto is_told = [&](const LinkId& id) { return overlay == Overlay::told || id.kind != LinkKind::overlay; };
    json::array& links = out["links"].emplace_array();
    world.links().changed_since(since, [&](const LinkId& id, const LinkRow& row) {
        if (is_told(id)) links.emplace_back(link_json(id, row));
    });
    std::set<LinkId> links_gone;
    world.links().gone_since(since, [&](const LinkId& id) {
        if (is_told(id)) links_gone.insert(id);
    });
    out["links_gone"] = base::array_of(links_gone, [](const LinkId& id) {
        json::object link;
        add_link_id(link, id);
        return link;
    });
    out["meshes"] = changed(world.meshes(), since, mesh_json);
    out["meshes_gone"] = gone(world.meshes(), since, named);
    out["alerts"] = changed(world.alerts(), since, alert_json);
    out["alerts_gone"] = gone(world.alerts(), since, named);
    out["sources"] = changed(world.sources(), since, source_json);
    out["sources_gone"] = gone(world.sources(), since, named);
    out["verdict"] = verdict_json(world);
    return out;
}

json::object past_json(const PastWorld& past, std::uint64_t unix_ms) {
    json::array nodes;
    for (const auto& [id, brief] : past.nodes) {
        json::object out;
        out["id"] = id.hex();
        out["name"] = text(brief.name);
        out["mesh"] = text(brief.mesh);
        out["type"] = text(brief.type);
        out["state"] = name(brief.state);
        if (brief.process != ProcessState::none) out["process"] = name(brief.process);
        out["here"] = brief.here;
        nodes.emplace_back(std::move(out));
    }
    json::array links;
    for (const auto& [id, row] : past.links) {
        json::object link = link_json(id, row);
        link.erase("rtt_us");  // The history does not keep round-trip times.
        links.emplace_back(std::move(link));
    }
    return {{"unix_ms", unix_ms}, {"nodes", std::move(nodes)}, {"links", std::move(links)}};
}

json::object history_json(const World& world) {
    const std::size_t each =
        std::min(World::kLoadsMax, kHistoryPointsMax / std::max<std::size_t>(world.nodes().size(), 1));
    json::array nodes;
    world.each_history([&](const base::EndpointId& id, const std::deque<LoadPoint>& loads) {
        json::array points;
        for (std::size_t i = loads.size() - std::min(loads.size(), each); i < loads.size(); ++i) {
            const LoadPoint& load = loads[i];
            points.emplace_back(
                json::array{load.unix_ms, load.cpu_millicores, load.memory_kib, load.messages, load.sent});
        }
        nodes.emplace_back(json::object{{"id", id.hex()}, {"points", std::move(points)}});
    });
    return {{"nodes", std::move(nodes)}};
}

json::object timeline_json(const std::vector<TimelineEvent>& events) {
    return {{"events", base::array_of(events, event_json)}};
}

json::object experiment_news_json(const std::vector<std::string>& news) {
    return {{"experiments", base::array_of(news, [](const std::string& one) { return json::parse(one); })}};
}

json::object messages_json(const World& world, std::size_t limit) {
    std::vector<MessageSample> samples = world.samples_after(0);
    std::reverse(samples.begin(), samples.end());
    samples.resize(std::min(samples.size(), limit));
    return {{"messages", base::array_of(samples, sample_json)}};
}

}  // namespace grapevine::console
