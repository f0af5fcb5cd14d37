#include "tools/supervisor/supervisor_request.hpp"

#include <algorithm>
#include <array>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "cli/toolkit/json.hpp"
#include "kernel/wire/digest.hpp"
#include "tools/supervisor/request_reader.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::array<std::string_view, 5> kActions{"stop", "kill", "restart", "wedge", "resume"};

std::string name_member(RequestReader& in, std::string_view member) {
    return in.take("", wire::parse_name(member, in.text(member)));
}

SupervisorRequest decode_spawn(RequestReader& in) {
    SpawnRequest out;
    out.mesh = name_member(in, "mesh");
    out.type = name_member(in, "type");
    out.count = in.number("count", {1, Supervisor::kChildrenMax}, 1);
    out.budgets.cpu_millicores = static_cast<std::uint32_t>(in.number("cpu_millicores", {0, kMillicoresMax}, 0));
    out.budgets.memory_kib = static_cast<std::uint32_t>(in.number("memory_kib", {0, UINT32_MAX}, 0));
    return out;
}

base::Result<std::vector<TypeCount>> decode_types(const object& from) {
    std::vector<TypeCount> out;
    for (const auto& member : from) {
        const auto type = wire::parse_name("type", member.key());
        if (!type) return tl::unexpected(type.error());
        const auto count = base::unsigned_member(from, *type);
        if (!count || *count == 0 || *count > Supervisor::kChildrenMax) {
            return base::invalid("request: 'per_mesh': '" + *type + "' must be a number from 1 to " +
                                 std::to_string(Supervisor::kChildrenMax));
        }
        out.push_back({*type, *count});
    }
    if (out.empty()) return base::invalid("request: 'per_mesh' must name a type");
    return out;
}

base::Result<MeshLayout> decode_layout(const boost::json::value& value) {
    if (!value.is_object()) return base::invalid("request: an item of 'meshes' must be an object");
    RequestReader in(value.get_object());
    if (in.has("op")) in.refuse("request: unknown member 'op' in 'meshes'");
    MeshLayout out;
    out.mesh = name_member(in, "mesh");
    const boost::json::value* types = in.find("per_mesh");
    if (types != nullptr && types->is_object())
        out.per_mesh = in.take("", decode_types(types->get_object()));
    else
        in.refuse("request: 'per_mesh' must be an object, as in {\"broker\":3}");
    return in.done(std::move(out));
}

// The length of a line bounds how many types there are, so that the sum cannot overflow.
base::Status check_layouts(const std::vector<MeshLayout>& meshes) {
    std::size_t nodes = 0;
    for (const MeshLayout& layout : meshes) {
        const auto same = [&](const MeshLayout& other) { return other.mesh == layout.mesh; };
        if (std::count_if(meshes.begin(), meshes.end(), same) > 1)
            return base::invalid("request: 'meshes': '" + layout.mesh + "' is given twice");
        for (const TypeCount& type : layout.per_mesh)
            nodes += type.count;
    }
    if (nodes > Supervisor::kChildrenMax) {
        return base::fail(base::ErrorCode::exhausted, "request: 'meshes': " + std::to_string(nodes) +
                                                          " nodes, at most " +
                                                          std::to_string(Supervisor::kChildrenMax));
    }
    return {};
}

base::Result<std::vector<MeshLayout>> decode_layouts(const boost::json::value* meshes) {
    if (meshes == nullptr || !meshes->is_array() || meshes->get_array().empty() ||
        meshes->get_array().size() > Supervisor::kChildrenMax) {
        return base::invalid("request: 'meshes' must be a list of 1 to " + std::to_string(Supervisor::kChildrenMax) +
                             " objects");
    }
    std::vector<MeshLayout> out;
    for (const boost::json::value& item : meshes->get_array()) {
        auto layout = decode_layout(item);
        if (!layout) return tl::unexpected(layout.error());
        out.push_back(std::move(*layout));
    }
    if (const auto checked = check_layouts(out); !checked) return tl::unexpected(checked.error());
    return out;
}

SupervisorRequest decode_logs(RequestReader& in) {
    return LogsRequest{in.text("node", kNodeNameMax), in.number("lines", {0, kLogLinesMax}, kLogLinesDefault),
                       in.flag("follow") ? Follow::yes : Follow::no};
}

std::vector<std::string> decode_nodes(RequestReader& in) {
    const boost::json::value* list = in.find("nodes");
    std::vector<std::string> out;
    if (list != nullptr && list->is_array())
        for (const boost::json::value& item : list->get_array())
            out.emplace_back(item.is_string() ? std::string(item.get_string()) : std::string());
    const auto is_bad = [](const std::string& node) { return node.empty() || node.size() > kNodeNameMax; };
    if (out.empty() || out.size() > Supervisor::kChildrenMax || std::any_of(out.begin(), out.end(), is_bad)) {
        in.refuse("request: 'nodes' must be a list of 1 to " + std::to_string(Supervisor::kChildrenMax) +
                  " strings of 1 to " + std::to_string(kNodeNameMax) + " bytes");
    }
    return out;
}

SupervisorRequest decode_action(RequestReader& in, Action action) {
    ActionRequest out{action, {}, in.has("nodes"), Lasts::until_undone};
    if (out.is_list)
        out.nodes = decode_nodes(in);
    else
        out.nodes = {in.text("node", kNodeNameMax)};
    if (out.is_list && in.has("node")) in.refuse("request: 'node' and 'nodes' exclude each other");
    if (action != Action::kill && action != Action::wedge) return out;
    if (in.flag("while_connected")) out.lasts = Lasts::while_connected;
    return out;
}

object request_of(std::string_view op) {
    object out;
    out["op"] = boost::json::string_view(op.data(), op.size());
    return out;
}

}  // namespace

std::string_view name(Action action) {
    return kActions[static_cast<std::size_t>(action)];
}

base::Result<SupervisorRequest> decode_supervisor_request(std::string_view line) {
    const auto from = base::parse_json_object("request", line);
    if (!from) return tl::unexpected(from.error());
    const auto op = base::string_member(*from, "op");
    if (!op) return base::invalid("request: 'op' must be a string");
    RequestReader in(*from);
    if (*op == ListRequest::kOp) return in.done<SupervisorRequest>(ListRequest{});
    if (*op == EventsRequest::kOp) return in.done<SupervisorRequest>(EventsRequest{});
    if (*op == ReleaseRequest::kOp) return in.done<SupervisorRequest>(ReleaseRequest{});
    if (*op == SpawnRequest::kOp) return in.done(decode_spawn(in));
    if (*op == BootstrapRequest::kOp)
        return in.done<SupervisorRequest>(BootstrapRequest{in.take("", decode_layouts(in.find("meshes")))});
    if (*op == LogsRequest::kOp) return in.done(decode_logs(in));
    if (*op == ExperimentRequest::kOp) return in.done<SupervisorRequest>(decode_experiment(in));
    if (*op == ExperimentEventRequest::kOp) return in.done<SupervisorRequest>(decode_reported_event(in));
    if (*op == StopExperimentRequest::kOp) return in.done<SupervisorRequest>(StopExperimentRequest{});
    if (*op == ExperimentsRequest::kOp) return in.done<SupervisorRequest>(ExperimentsRequest{});
    const auto action = std::find(kActions.begin(), kActions.end(), std::string_view(*op));
    if (action != kActions.end()) return in.done(decode_action(in, static_cast<Action>(action - kActions.begin())));
    return base::invalid(
        "request: unknown op '" + base::printable(*op) +
        "'; list, spawn, stop, kill, restart, wedge, resume, release, bootstrap, logs, watch, experiment, "
        "experiment-event, experiment-stop and experiments exist");
}

std::string encode(const ListRequest&) {
    return boost::json::serialize(request_of(ListRequest::kOp));
}

std::string encode(const EventsRequest&) {
    return boost::json::serialize(request_of(EventsRequest::kOp));
}

std::string encode(const SpawnRequest& request) {
    object out = request_of(SpawnRequest::kOp);
    out["mesh"] = request.mesh;
    out["type"] = request.type;
    out["count"] = request.count;
    out["cpu_millicores"] = request.budgets.cpu_millicores;
    out["memory_kib"] = request.budgets.memory_kib;
    return boost::json::serialize(out);
}

std::string encode(const ReleaseRequest&) {
    return boost::json::serialize(request_of(ReleaseRequest::kOp));
}

std::string encode(const ActionRequest& request) {
    object out = request_of(name(request.action));
    if (request.is_list)
        out["nodes"] = base::array_of(request.nodes, [](const std::string& node) { return cli::json_text(node); });
    else
        out["node"] = cli::json_text(request.nodes.front());
    if (request.lasts == Lasts::while_connected) out["while_connected"] = true;
    return boost::json::serialize(out);
}

std::string encode(const LogsRequest& request) {
    object out = request_of(LogsRequest::kOp);
    out["node"] = cli::json_text(request.node);
    out["lines"] = request.lines;
    out["follow"] = request.follow == Follow::yes;
    return boost::json::serialize(out);
}

}  // namespace grapevine::apps
