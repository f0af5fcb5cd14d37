// Tests of directories, connectivity, and messages between meshes.

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/encoding.hpp"
#include "base/units.hpp"
#include "cli/shared/json_rows.hpp"
#include "services/fabric/lookup/mesh_fabric.hpp"
#include "tools/battery/battery.hpp"
#include "tools/chaos/truth.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;
using boost::json::object;

constexpr std::uint64_t kFreshMs = 30'000;  // Older entries are dropped (MESH_STALENESS_MS).
constexpr base::Duration kFormMax = 30s;    // Time allowed for a mesh to form after its nodes start.
constexpr base::Duration kRequestMax = 5s;
constexpr std::size_t kRequestBytesMax = 16U << 10U;
constexpr const char* kNowhere = "no-such-mesh.broker";

// Reports a node type that unexpectedly has no nodes left.
std::string missing_type(const Ground& ground) {
    std::set<std::pair<std::string, std::string>> there;
    for (const Place& place : ground.places())
        there.emplace(place.mesh, place.type);
    for (const Place& place : ground.all_places())
        if (!place.is_asked_to && !there.contains({place.mesh, place.type}))
            return place.mesh + " has no " + place.type + " any more";
    return "";
}

// Checks that a node's directory lists all members of its mesh, and none of another.
base::Status check_directory(const Ground& ground, const Place& observer, const object& answer) {
    std::map<std::string, const object*> rows;
    for_each_row(answer, "nodes", [&](const object& row) { rows[text_in(row, "name")] = &row; });
    for (const auto& [name, row] : rows)
        if (text_in(*row, "mesh") != observer.mesh)
            return base::invalid(observer.name + " lists " + name + ", which is of another mesh");
    for (const Place& place : ground.places()) {
        if (place.mesh != observer.mesh) continue;
        const auto row = rows.find(place.name);
        if (row == rows.end()) return base::fail(observer.name + " does not list " + place.name);
        if (!texts_in(*row->second, "suspected_by").empty()) return base::fail(place.name + " is suspected");
        if (number_in(*row->second, "age_ms") > kFreshMs)
            return base::fail(observer.name + " has no fresh digest of " + place.name);
    }
    return {};
}

base::Status check_directories(const Ground& ground) {
    for (const Place& place : ground.places()) {
        const auto answer = ground.ask(place, {{"op", "ls"}});
        if (!answer) return tl::unexpected(answer.error());
        if (const auto checked = check_directory(ground, place, *answer); !checked) return checked;
    }
    return {};
}

// Has `from` send a request and returns the outcome. A running node must always report one.
base::Result<object> request(Ground& ground, const Place& from, const std::string& to, const base::Bytes& payload) {
    auto ended = ground.ask(from,
                            {{"op", "request"},
                             {"name", to},
                             {"payload_base64", base::base64_encode(payload)},
                             {"deadline_ms", base::in_ms(kRequestMax)}},
                            kRequestMax);
    if (ended || ended.error().code != base::ErrorCode::busy) return ended;
    const std::vector<chaos::Node> nodes = ground.cluster().nodes();
    const bool runs = std::any_of(nodes.begin(), nodes.end(),
                                  [&](const chaos::Node& node) { return node.name == from.name && node.is_running; });
    return runs ? base::Result<object>(base::invalid(from.name + ": a request had no outcome")) : ended;
}

base::Status check_request(Ground& ground, const Place& from, const Place& to) {
    const base::Bytes payload = ground.random_bytes(1, kRequestBytesMax);
    const auto ended = request(ground, from, to.mesh + '.' + to.type, payload);
    if (!ended) return tl::unexpected(ended.error());
    const std::string way = from.name + " to " + to.mesh + '.' + to.type + ": ";
    const std::string ending = text_in(*ended, "ending");
    if (ground.is_closed(to.mesh) && from.type != node::kGatewayType) {
        if (ending == "acknowledged") return base::invalid(way + "a closed mesh accepted the request");
        return ending == "refused" ? base::Status{} : base::fail(way + ending);
    }
    if (ending != "acknowledged") return base::fail(way + ending);
    if (text_in(*ended, "payload_base64") != base::base64_encode(payload))
        return base::invalid(way + "the reply came back changed");
    return {};
}

base::Status check_nowhere(Ground& ground, const Place& from) {
    const auto ended = request(ground, from, kNowhere, {});
    if (!ended) return tl::unexpected(ended.error());
    const std::string ending = text_in(*ended, "ending");
    if (ending == "acknowledged")
        return base::invalid(from.name + ": a request to a nonexistent mesh was acknowledged");
    return ending == "unknown_mesh" ? base::Status{} : base::fail(from.name + " to " + kNowhere + ": " + ending);
}

}  // namespace

Finding all_types_present(Ground& ground) {
    if (const std::string missing = missing_type(ground); !missing.empty()) return failed(missing);
    std::set<std::pair<std::string, std::string>> types;
    for (const Place& place : ground.places())
        types.emplace(place.mesh, place.type);
    return finding(check_directories(ground), ground,
                   std::to_string(ground.places().size()) + " nodes of " + std::to_string(types.size()) + " types in " +
                       std::to_string(ground.meshes().size()) + " meshes");
}

Finding swarm_forms(Ground& ground) {
    const std::string wrong = chaos::wrong_after(ground.cluster(), kFormMax);
    if (!wrong.empty()) return failed(wrong);
    return passed(std::to_string(ground.meshes().size()) + " connected meshes");
}

Finding mesh_to_mesh(Ground& ground) {
    const std::vector<std::string> meshes = ground.meshes();
    if (meshes.size() < 2) return skipped("only one mesh runs");
    std::size_t requests = 0;
    const auto done = ground.at_each([&](const Place& from) {
        std::vector<const Place*> others;
        for (const Place& to : ground.places())
            if (to.mesh != from.mesh) others.push_back(&to);
        ++requests;
        return check_request(ground, from, *others[ground.rng().index(others.size())]);
    });
    if (!done) return failed(done.error().message);
    const auto nowhere = ground.at_one([&](const Place& from) { return check_nowhere(ground, from); });
    return finding(nowhere, ground,
                   std::to_string(requests) + " requests between " + std::to_string(meshes.size()) + " meshes");
}

}  // namespace grapevine::apps
