#include "tools/supervisor/requests/supervisor_request.hpp"

#include <algorithm>
#include <array>

#include <boost/json/serialize.hpp>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/utf8.hpp"
#include "kernel/wire/digest.hpp"
#include "services/common/operation.hpp"
#include "tools/chaos/fault.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;
using services::Arguments;
using Decoded = base::Result<SupervisorRequest>;
using P = services::Parameter;

constexpr std::array<std::string_view, 3> kExperimentKinds{"chaos-run", "chaos-soak", "test"};
constexpr std::size_t kExperimentNamesMax = 256;      // Tests or primitives of one request.
constexpr std::int64_t kExperimentRateMax = 100'000;  // Messages a second.
constexpr std::int64_t kSoakMsMax = 24 * 3600 * 1000;

tl::unexpected<base::Error> wrong(std::string_view member, const std::string& why) {
    return base::invalid("request: '" + std::string(member) + "'" + why);
}

base::Status check_names(std::string_view member, const std::vector<std::string>& names) {
    if (names.size() > kExperimentNamesMax)
        return wrong(member, " must have at most " + std::to_string(kExperimentNamesMax) + " names");
    for (const std::string& one : names)
        if (const auto name = wire::parse_name("name", one); !name) return wrong(member, ": " + name.error().message);
    return {};
}

// Checks `given` against the parameters, and passes it to `decode`.
template <typename Decode>
auto with(const object& given, std::vector<P> parameters, Decode decode) {
    const services::Operation operation{.name = {}, .summary = {}, .parameters = std::move(parameters), .run = {}};
    const auto in = Arguments::check(operation, given);
    return in ? decode(*in) : tl::unexpected(in.error());
}

Decoded decode_spawn(const Arguments& in) {
    for (const char* member : {"mesh", "type"})
        if (const auto named = check_names(member, {in.text(member)}); !named) return tl::unexpected(named.error());
    return SpawnRequest{in.text("mesh"),
                        in.text("type"),
                        in.integer<std::size_t>("count"),
                        {in.integer<std::uint32_t>("cpu_millicores"), in.integer<std::uint32_t>("memory_kib")}};
}

base::Result<MeshLayout> decode_layout(const Arguments& in) {
    MeshLayout out{in.text("mesh"), {}};
    if (const auto named = check_names("mesh", {out.mesh}); !named) return tl::unexpected(named.error());
    const object& types = in.at("per_mesh").get_object();
    for (const auto& member : types) {
        const TypeCount& type =
            out.per_mesh.emplace_back(TypeCount{member.key(), base::number_in(types, member.key())});
        if (const auto named = check_names("per_mesh", {type.type}); !named) return tl::unexpected(named.error());
        if (type.count == 0 || type.count > kChildrenMax)
            return wrong("per_mesh",
                         ": '" + type.type + "' must be a number from 1 to " + std::to_string(kChildrenMax));
    }
    if (out.per_mesh.empty()) return wrong("per_mesh", R"( must name a type, as in {"broker":3})");
    return out;
}

Decoded decode_bootstrap(const Arguments& in) {
    BootstrapRequest out;
    std::size_t nodes = 0;
    for (const boost::json::value& item : in.at("meshes").get_array()) {
        auto layout =
            with(item.get_object(), {P::text("mesh", {}).required(), P{"per_mesh", {}, P::Type::object}.required()},
                 decode_layout);
        if (!layout) return tl::unexpected(layout.error());
        if (std::ranges::count(out.meshes, layout->mesh, &MeshLayout::mesh) > 0)
            return wrong("meshes", ": '" + layout->mesh + "' is given twice");
        for (const TypeCount& type : layout->per_mesh)
            nodes += type.count;
        if (nodes > kChildrenMax)
            return base::fail(base::ErrorCode::exhausted,
                              "request: 'meshes': more than " + std::to_string(kChildrenMax) + " nodes");
        out.meshes.push_back(std::move(*layout));
    }
    if (out.meshes.empty()) return wrong("meshes", " must not be empty");
    return out;
}

Decoded decode_action(Action action, const object& given) {
    const bool may_lease = action == Action::kill || action == Action::wedge;
    std::vector<P> parameters{P::text("node", {}, kNodeNameMax), P::texts("nodes", {})};
    if (may_lease) parameters.push_back(P::flag("while_connected", {}));
    return with(given, std::move(parameters), [&](const Arguments& in) -> Decoded {
        if (in.has("node") == in.has("nodes")) return wrong("node", " and 'nodes': give one of them");
        const std::vector<std::string> nodes = in.has("node") ? std::vector{in.text("node")} : in.texts("nodes");
        const auto is_bad = [](const std::string& node) { return node.empty() || node.size() > kNodeNameMax; };
        if (nodes.empty() || nodes.size() > kChildrenMax || std::ranges::any_of(nodes, is_bad))
            return wrong("nodes", " must be a list of 1 to " + std::to_string(kChildrenMax) + " strings of 1 to " +
                                      std::to_string(kNodeNameMax) + " bytes");
        const bool leases = may_lease && in.flag("while_connected");
        return ActionRequest{action, nodes, in.has("nodes"), leases ? Lasts::while_connected : Lasts::until_undone};
    });
}

Decoded decode_logs(const Arguments& in) {
    return LogsRequest{in.text("node"), in.integer<std::size_t>("lines"), in.flag("follow") ? Follow::yes : Follow::no};
}

ExperimentKind kind_of(const Arguments& in) {
    return static_cast<ExperimentKind>(std::ranges::find(kExperimentKinds, in.text("kind")) - kExperimentKinds.begin());
}

Decoded experiment(const Arguments& in, std::vector<std::string> words) {
    words.insert(words.end(), {"--seed", std::to_string(in.integer("seed"))});
    return ExperimentRequest{kind_of(in), std::move(words), kind_of(in) != ExperimentKind::test || in.flag("faults")};
}

Decoded decode_fault(const Arguments& in) {
    const auto fault = in.parsed("fault", chaos::parse_fault);
    if (!fault) return tl::unexpected(fault.error());
    const auto is_plain = [](char c) { return c > ' ' && c < 0x7F; };
    for (const std::string& target : fault->targets)
        if (target.starts_with('-') || !std::ranges::all_of(target, is_plain))
            return wrong("fault", ": '" + base::printable(target) + "' is not a node");
    std::vector<std::string> words{"chaos", "run", ""};
    for (const char c : chaos::to_text(*fault))
        c == ' ' ? words.push_back({}) : words.back().push_back(c);
    if (in.flag("control")) words.emplace_back("--control");
    return experiment(in, std::move(words));
}

Decoded decode_soak(const Arguments& in) {
    std::vector<std::string> words{"chaos", "soak", "--for", base::written(in.milliseconds("for_ms"))};
    const std::vector<std::string> primitives = in.texts("primitives");
    if (const auto named = check_names("primitives", primitives); !named) return tl::unexpected(named.error());
    for (const std::string& primitive : primitives)
        if (const auto known = chaos::parse_primitive(primitive); !known)
            return wrong("primitives", ": " + known.error().message);
    if (!primitives.empty()) words.insert(words.end(), {"--primitives", base::joined(primitives, ",")});
    if (const std::int64_t rate = in.integer("messages_per_s"); rate > 0)
        words.insert(words.end(), {"--while", "delivery=" + std::to_string(rate) + "/s"});
    return experiment(in, std::move(words));
}

Decoded decode_tests(const Arguments& in) {
    std::vector<std::string> words = in.texts("tests");
    if (const auto named = check_names("tests", words); !named) return tl::unexpected(named.error());
    if (words.empty()) words.emplace_back("--all");
    words.insert(words.begin(), {"test", "run"});
    if (in.flag("faults")) words.emplace_back("--with-faults");
    return experiment(in, std::move(words));
}

P kind_parameter() {
    return P::choice("kind", {}, {kExperimentKinds.begin(), kExperimentKinds.end()}).required();
}

Decoded decode_experiment(const object& given) {
    const P kind = kind_parameter(), seed = P::integer("seed", {}, {0, services::kExactInJsonMax}, 1);
    const std::string name = base::text_in(given, "kind");
    if (name == "chaos-run")
        return with(given, {kind, seed, P::text("fault", {}, chaos::kFaultBytesMax).required(), P::flag("control", {})},
                    decode_fault);
    if (name == "chaos-soak")
        return with(given,
                    {kind, seed, P::integer("for_ms", {}, {1000, kSoakMsMax}, 60'000), P::texts("primitives", {}),
                     P::integer("messages_per_s", {}, {0, kExperimentRateMax})},
                    decode_soak);
    if (name == "test") return with(given, {kind, seed, P::texts("tests", {}), P::flag("faults", {})}, decode_tests);
    return wrong("kind", " must be " + kind.rule());
}

Decoded decode_reported_event(const Arguments& in) {
    return ExperimentEventRequest{kind_of(in), in.text("command"), boost::json::serialize(in.at("event"))};
}

template <typename Request>
Decoded without_members(const object& given) {
    return with(given, {}, [](const Arguments&) { return Decoded(Request{}); });
}

}  // namespace

std::string_view name(Action action) {
    return kActions.at(static_cast<std::size_t>(action));
}

std::string_view name(ExperimentKind kind) {
    return kExperimentKinds.at(static_cast<std::size_t>(kind));
}

Decoded decode_supervisor_request(std::string_view line) {
    auto parsed = base::parse_json_object("request", line);
    if (!parsed) return tl::unexpected(parsed.error());
    object& given = *parsed;
    const std::string op = base::text_in(given, "op");
    given.erase("op");
    if (op == "list") return without_members<ListRequest>(given);
    if (op == "watch") return without_members<EventsRequest>(given);
    if (op == "release") return without_members<ReleaseRequest>(given);
    if (op == "experiment-stop") return without_members<StopExperimentRequest>(given);
    if (op == "experiments") return without_members<ExperimentsRequest>(given);
    if (op == "experiment") return decode_experiment(given);
    if (op == "bootstrap") return with(given, {P{"meshes", {}, P::Type::objects}.required()}, decode_bootstrap);
    if (op == "spawn")
        return with(
            given,
            {P::text("mesh", {}).required(), P::text("type", {}).required(),
             P::integer("count", {}, {1, kChildrenMax}, 1), P::integer("cpu_millicores", {}, {0, kMillicoresMax}),
             P::integer("memory_kib", {}, {0, UINT32_MAX})},
            decode_spawn);
    if (op == "logs")
        return with(given,
                    {P::text("node", {}, kNodeNameMax).required(),
                     P::integer("lines", {}, {0, kLogLinesMax}, kLogLinesDefault), P::flag("follow", {})},
                    decode_logs);
    if (op == "experiment-event")
        return with(given,
                    {kind_parameter(), P::text("command", {}, kExperimentCommandMax).required(),
                     P{"event", {}, P::Type::object}.required()},
                    decode_reported_event);
    if (const auto action = std::ranges::find(kActions, op); action != kActions.end())
        return decode_action(static_cast<Action>(action - kActions.begin()), given);
    return wrong("op", ": '" + base::printable(op) +
                           "' is none of list, spawn, stop, kill, restart, wedge, resume, release, bootstrap, logs, "
                           "watch, experiment, experiment-event, experiment-stop and experiments");
}

std::string encode(const SpawnRequest& request) {
    return boost::json::serialize(object{{"op", "spawn"},
                                         {"mesh", request.mesh},
                                         {"type", request.type},
                                         {"count", request.count},
                                         {"cpu_millicores", request.budgets.cpu_millicores},
                                         {"memory_kib", request.budgets.memory_kib}});
}

std::string encode(const ActionRequest& request) {
    object out{{"op", name(request.action)}};
    const boost::json::array nodes = base::array_of(request.nodes, base::repaired_utf8);
    out[request.is_list ? "nodes" : "node"] = request.is_list ? nodes : nodes.front();
    if (request.lasts == Lasts::while_connected) out["while_connected"] = true;
    return boost::json::serialize(out);
}

std::string encode(const LogsRequest& request) {
    return boost::json::serialize(object{{"op", "logs"},
                                         {"node", base::repaired_utf8(request.node)},
                                         {"lines", request.lines},
                                         {"follow", request.follow == Follow::yes}});
}

}  // namespace grapevine::apps
