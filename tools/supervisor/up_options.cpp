#include "tools/supervisor/up_options.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "api/cpp/node_main_settings.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "tools/commands/console/alert_hook.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kDefaultPerMesh = "broker=3,gateway=2,compute=2,registry=2";
constexpr base::Duration kDurationMax = std::chrono::hours(30 * 24);
constexpr std::uint64_t kRateMax = 1'000'000;
constexpr std::uint64_t kEventRateMax = 1000;

base::Result<TypeCount> parse_type_count(std::string_view item) {
    const std::size_t equals = item.find('=');
    TypeCount out{std::string(item.substr(0, equals)), 0};
    const auto count = base::parse_number("--per-mesh", equals == std::string_view::npos ? "" : item.substr(equals + 1),
                                          1, kChildrenMax);
    if (!services::is_name(out.type) || !count)
        return base::invalid("--per-mesh: '" + base::printable(item) + "' is not TYPE=COUNT with a count from 1 to " +
                             std::to_string(kChildrenMax) + ", as in broker=3");
    out.count = *count;
    return out;
}

base::Result<std::vector<TypeCount>> parse_per_mesh(std::string_view text) {
    std::vector<TypeCount> out;
    for (const std::string& text_item : split_commas(text)) {
        const auto item = parse_type_count(text_item);
        if (!item) return tl::unexpected(item.error());
        const auto same = [&](const TypeCount& other) { return other.type == item->type; };
        if (std::any_of(out.begin(), out.end(), same))
            return base::invalid("--per-mesh: '" + item->type + "' is given twice");
        out.push_back(*item);
    }
    return out.empty() ? base::Result<std::vector<TypeCount>>(base::invalid("--per-mesh: must name a type")) : out;
}

bool has_type(const ClusterSpec& cluster, std::string_view type) {
    return std::any_of(cluster.per_mesh.begin(), cluster.per_mesh.end(),
                       [&](const TypeCount& count) { return count.type == type; });
}

// Validates the alert flags and passes them on to the console.
base::Status read_alerts(const cli::Parsed& parsed, UpOptions& options) {
    if (const auto alerts = alert_options(parsed); !alerts) return tl::unexpected(alerts.error());
    for (const cli::Flag& flag : alert_flags()) {
        const std::string name(flag.name);
        if (parsed.has(name) && !options.console)
            return base::invalid(name + ": needs the console, which --no-console leaves out");
        if (parsed.has(name)) options.console_more.insert(options.console_more.end(), {name, parsed.text(name)});
    }
    return {};
}

base::Result<InProcessPlan> parse_in_process(const cli::Parsed& parsed) {
    for (const std::string flag :
         {"--demo", "--per-mesh", "--produce", "--events", "--respawn", "--closed", "--relays", "--allow-faults"})
        if (parsed.has(flag)) return base::invalid(flag + ": cannot be used with --in-process");
    const auto nodes = base::parse_number("--in-process", parsed.text("--in-process"), 1, InProcessPlan::kNodesMax);
    if (!nodes) return tl::unexpected(nodes.error());
    if (!parsed.has("--meshes")) return InProcessPlan{*nodes};
    const auto meshes = base::parse_number("--meshes", parsed.text("--meshes"), 1,
                                           std::min<std::uint64_t>(*nodes, InProcessPlan::kMeshesMax));
    if (!meshes) return tl::unexpected(meshes.error());
    return InProcessPlan{*nodes, *meshes};
}

}  // namespace

std::vector<cli::Flag> up_flags() {
    std::vector<cli::Flag> flags{
        {"--demo", cli::Arity::none, "",
         "closed meshes at work: --closed --events 10 --produce 2, and a forwarded service in use"},
        {"--meshes", cli::Arity::one, "N", "how many meshes, 1 to 16 (default 2); with --in-process up to 256"},
        {"--in-process", cli::Arity::one, "N",
         "N nodes in this process, on one loop for each core: one mesh, or meshes of 100 if N is over 1000"},
        {"--per-mesh", cli::Arity::one, "LIST",
         "nodes of each, as TYPE=COUNT,... (default broker=3,gateway=2,compute=2,registry=2); at most 256 in all"},
        {"--for", cli::Arity::one, "TIME", "end after this long: 500ms, 60s, 5m, 2h (default: until Ctrl-C)"},
        {"--json", cli::Arity::none, "", "one JSON object at the end; without --for one each time it converges anew"},
        {"--data-dir", cli::Arity::one, "DIR",
         "keep the nodes' data and identities here (default: fresh, removed at the end)"},
        {"--produce", cli::Arity::one, "RATE",
         "a gateway of mesh1 sends this many messages a second to mesh2.broker (with one mesh, to mesh1.broker)"},
        {"--events", cli::Arity::one, "RATE",
         "this many events a second flow from mesh1 to mesh2 on demo/orders; gateways keep demo/**"},
        {"--respawn", cli::Arity::none, "", "restart a node that died, with the same identity"},
        {"--closed", cli::Arity::none, "",
         "close the meshes: create an authority for each, and a ticket for each node"},
        {"--relays", cli::Arity::none, "",
         "each gateway serves a relay, and the other nodes of its mesh connect to it"},
        {"--allow-faults", cli::Arity::none, "",
         "for tests: let local programs inject faults into the nodes, as lost packets or a full disk"},
        {"--console", cli::Arity::one, "ADDR:PORT",
         "where the web console listens (default: 127.0.0.1:19090, or any port if that is taken)"},
        {"--no-console", cli::Arity::none, "", "no console, and collect no telemetry"},
        {"--no-collector", cli::Arity::none, "", "the same as --no-console"}};
    for (const cli::Flag& flag : alert_flags())
        flags.push_back(flag);
    return flags;
}

base::Result<UpOptions> parse_up_options(const cli::Parsed& parsed) {
    UpOptions options;
    if (parsed.has("--in-process")) {
        const auto plan = parse_in_process(parsed);
        if (!plan) return tl::unexpected(plan.error());
        options.in_process = *plan;
    }
    const std::string meshes_text = options.in_process ? "1" : parsed.text("--meshes", "2");
    const auto meshes = base::parse_number("--meshes", meshes_text, 1, Cluster::kMeshesMax);
    const auto per_mesh = parse_per_mesh(parsed.text("--per-mesh", kDefaultPerMesh));
    if (!meshes || !per_mesh) return tl::unexpected(!meshes ? meshes.error() : per_mesh.error());
    options.cluster.meshes = *meshes;
    options.cluster.per_mesh = *per_mesh;
    const std::size_t nodes = options.cluster.meshes * options.cluster.nodes_per_mesh();
    if (nodes > kChildrenMax) {
        return base::invalid("--meshes, --per-mesh: " + std::to_string(nodes) + " nodes, at most " +
                             std::to_string(kChildrenMax));
    }
    if (parsed.has("--for")) {
        const auto duration =
            base::parse_duration("--for", parsed.text("--for"), {std::chrono::milliseconds(1), kDurationMax});
        if (!duration) return tl::unexpected(duration.error());
        options.duration = *duration;
    }
    const bool is_demo = options.has_service = parsed.has("--demo");
    for (const auto& [flag, value, most, of_demo] :
         {std::tuple("--produce", &options.produce, std::uint64_t{kRateMax}, "2"),
          std::tuple("--events", &options.events, kEventRateMax, "10")}) {
        if (!parsed.has(flag) && !is_demo) continue;
        const auto rate = base::parse_number(flag, parsed.text(flag, of_demo), 1, most);
        if (!rate) return tl::unexpected(rate.error());
        if (!has_type(options.cluster, "gateway") || !has_type(options.cluster, "broker"))
            return base::invalid(std::string(parsed.has(flag) ? flag : "--demo") +
                                 ": needs a gateway and a broker in each mesh (--per-mesh)");
        *value = *rate;
    }
    options.cluster.has_relays = parsed.has("--relays");
    if (options.cluster.has_relays) {
        if (!has_type(options.cluster, "gateway")) return base::invalid("--relays: needs a gateway (--per-mesh)");
        // Gateways start first, because the others are told their URLs.
        std::ranges::stable_partition(options.cluster.per_mesh, [](const auto& one) { return one.type == "gateway"; });
    }
    options.data_dir = parsed.text("--data-dir");
    options.cluster.on_death = parsed.has("--respawn") ? OnDeath::respawn : OnDeath::leave_dead;
    options.cluster.allow_faults = parsed.has("--allow-faults");
    if (options.events > 0) options.cluster.keep = "demo/**";
    options.cluster.admission = parsed.has("--closed") || is_demo ? Admission::closed : Admission::open;
    options.json = parsed.has("--json");
    options.console = !parsed.has("--no-console") && !parsed.has("--no-collector");
    if (parsed.has("--console")) {
        const auto listen = base::SocketAddr::parse(parsed.text("--console"));
        if (!listen) return base::invalid("--console: " + listen.error().message);
        if (!options.console) return base::invalid("--console: cannot be used with --no-console");
        if (!listen->is_loopback()) {
            return base::invalid(
                "--console: '" + listen->text() +
                "' is not loopback: run `grapevine console` separately, with --tls-cert and --tls-key");
        }
        options.console_listen = *listen;
    }
    if (const auto read = read_alerts(parsed, options); !read) return tl::unexpected(read.error());
    return options;
}

}  // namespace grapevine::apps
