#include "cli/shared/remote_nodes.hpp"

#include <algorithm>
#include <list>
#include <map>
#include <set>

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/node_view.hpp"
#include "host/control/control_stream.hpp"
#include "kernel/wire/names.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/common/setting.hpp"

namespace grapevine::apps {
namespace {

using Nodes = std::vector<ChosenNode>;

constexpr std::size_t kAskedAtOnce = 64;

std::string mesh_in(const std::string& name) {
    return name.substr(0, name.find('.'));
}

bool has_name(const ChosenNode& node, const std::string& selector) {
    const std::string mesh = mesh_in(node.name);
    if (!node.host.empty() && (selector == node.host || selector == mesh + '.' + node.host)) return true;
    const auto own = wire::split_name(node.name);
    for (const std::string& name : {selector, mesh + '.' + selector})
        if (const auto parts = wire::split_name(name); parts && own && !parts->digits.empty() &&
                                                       parts->mesh == own->mesh && parts->type == own->type &&
                                                       node.id.starts_with(parts->digits))
            return true;
    return selector.size() >= wire::kNameDigits && node.id.starts_with(selector);
}

bool is_in_group(const ChosenNode& node, const std::string& selector) {
    const std::string mesh = mesh_in(node.name), type = node.name.substr(0, node.name.rfind('.'));
    return selector.empty() || selector == mesh || selector == type || mesh + '.' + selector == type;
}

// "mesh.word" means a type if there is one, as everywhere else.
Nodes matching(const Nodes& all, const std::string& selector) {
    Nodes named, grouped;
    for (const ChosenNode& node : all) {
        if (has_name(node, selector)) named.push_back(node);
        if (is_in_group(node, selector)) grouped.push_back(node);
    }
    return named.empty() || (selector.find('.') != std::string::npos && !grouped.empty()) ? grouped : named;
}

// The route has the whole id, so that it cannot lead to another node with the same short name.
ChosenNode node_in(const boost::json::object& row, const std::string& seat_dir) {
    ChosenNode node{text_in(row, "name"), text_in(row, "id"), text_in(row, "host"), {}};
    node.route = {seat_dir, node.name.substr(0, node.name.rfind('.') + 1) + node.id};
    node.route.shown_as = node.label();
    return node;
}

void add_away(Respondent& knower, const std::string& mesh, Nodes& nodes, const char* kind = "full") {
    std::set<std::string> present;
    for (const ChosenNode& node : nodes)
        present.insert(node.id);
    if (const auto roster = ask_all_pages(knower, {{"op", "members"}, {"only", kind}}))
        for_each_row(roster->value, "members", [&](const auto& row) {
            ChosenNode node = node_in(row, "");
            node.is_away = true;
            const std::string state = text_in(row, "state");
            const bool is_absent = state == "away" || (state == "unknown" && flag_in(row, "is_leaf"));
            if (is_absent && mesh_in(node.name) == mesh && !present.contains(node.id)) nodes.push_back(std::move(node));
        });
}

Nodes leaves_of_mesh(Respondent& seat, const std::string& seat_dir) {
    Nodes nodes;
    if (const auto all = ask_all_pages(seat, {{"op", "leaves"}}))
        for_each_row(all->value, "leaves", [&](const auto& row) { nodes.push_back(node_in(row, seat_dir)); });
    return nodes;
}

base::Result<Nodes> members_of_other_mesh(Respondent& seat, const std::string& seat_dir, const std::string& mesh) {
    const auto watched = seat.ask(boost::json::serialize(boost::json::object{{"op", "watched"}, {"mesh", mesh}}));
    if (!watched) return tl::unexpected(watched.error());
    if (text_in(watched->value, "state") != "up")
        return base::fail(base::ErrorCode::not_found, "mesh " + mesh + ": its members cannot be listed: " +
                                                          harmless(text_in(watched->value, "text")));
    Nodes nodes;
    std::optional<host::ControlRoute> issuer;
    for_each_row(watched->value, "nodes", [&](const auto& row) {
        nodes.push_back(node_in(row, seat_dir));
        if (flag_in(row, "is_issuer")) issuer = nodes.back().route;
    });
    if (auto roster = issuer ? connect_to(*issuer, seat.timeout) : base::invalid("")) add_away(*roster, mesh, nodes);
    return nodes;
}

base::Result<Nodes> find_through(const std::string& seat_dir, const std::string& selector, base::Duration timeout) {
    auto seat = connect_to(seat_dir, timeout);
    const auto directory = seat ? seat->ask(R"({"op":"ls"})") : tl::unexpected(seat.error());
    if (!directory) return tl::unexpected(directory.error());
    const std::string own = text_in(directory->value, "name");
    Nodes nodes;
    for_each_row(directory->value, "nodes", [&](const auto& row) {
        if (nodes.emplace_back(node_in(row, seat_dir)).name == own) nodes.back().route = seat_dir;
    });
    add_away(*seat, mesh_in(own), nodes);
    nodes = matching(nodes, selector);
    if (nodes.empty()) {
        nodes = leaves_of_mesh(*seat, seat_dir);
        add_away(*seat, mesh_in(own), nodes, "leaves");
        nodes = matching(nodes, selector);
    }
    const std::string mesh = mesh_in(selector);
    if (!nodes.empty() || mesh == mesh_in(own) || !services::is_name(mesh)) return nodes;
    // A single word is more likely a mistyped host name than a mesh that nobody has heard of.
    const auto meshes = seat->ask(R"({"op":"meshes"})");
    if (mesh == selector && (!meshes || std::ranges::count(texts_in(meshes->value, "meshes"), mesh) == 0)) return nodes;
    const auto others = members_of_other_mesh(*seat, seat_dir, mesh);
    return others ? matching(*others, selector) : others;
}

// One seat for each mesh of this machine. Those of the selector's mesh come first.
std::vector<std::string> seat_dirs(const std::vector<host::NodeRecord>& running, const std::string& selector) {
    std::vector<host::NodeRecord> seats = seats_among(running);
    std::ranges::stable_partition(
        seats, [&](const auto& node) { return node.mesh == mesh_in(selector) || node.type == kObserverType; });
    std::set<std::string> meshes;
    std::vector<std::string> dirs;
    for (const host::NodeRecord& node : seats)
        if (meshes.insert(node.mesh).second) dirs.push_back(node.data_dir);
    return dirs;
}

base::Error is_away(const ChosenNode& node) {
    return {base::ErrorCode::not_found, node.label() + ": is away; 'grapevine members' says since when"};
}

int print_as_json(const Nodes& nodes, const std::vector<base::Result<Reply>>& replies) {
    boost::json::array rows;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        boost::json::object row{{"name", nodes[i].name}, {"id", nodes[i].id}, {"host", nodes[i].host}};
        replies[i] ? row["answer"] = replies[i]->value : row["error"] = cli::json_text(replies[i].error().message);
        rows.push_back(std::move(row));
    }
    return print(cli::json_line({{"nodes", std::move(rows)}}));
}

int print_as_table(const Nodes& nodes, const std::vector<base::Result<Reply>>& replies, const Summary& summary) {
    std::vector<Column> columns = summary.columns;
    columns.insert(columns.begin(), {"NODE"});
    Summary::Rows rows;
    std::string silent;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (!replies[i]) silent += "  " + harmless(replies[i].error().message) + '\n';
        for (std::vector<Cell>& row : replies[i] ? summary.rows(replies[i]->value) : Summary::Rows()) {
            row.insert(row.begin(), {nodes[i].label()});
            rows.push_back(std::move(row));
        }
    }
    return print(table_text(inspect_terminal(io::kStdout), std::move(columns), std::move(rows)) +
                 (silent.empty() ? "" : "\nno answer from:\n" + silent));
}

}  // namespace

std::vector<host::NodeRecord> seats_among(std::vector<host::NodeRecord> running) {
    std::ranges::sort(running, {}, [](const host::NodeRecord& node) {
        return std::tuple(!is_hosts_own(node), node.type != kObserverType, node.mesh, node.started_unix_ms);
    });
    return running;
}

base::Result<Nodes> find_nodes(const cli::Parsed& parsed, const std::string& selector) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return tl::unexpected(timeout.error());
    const bool has_seat = parsed.has("--data-dir");
    const auto running = has_seat ? std::vector<host::NodeRecord>() : running_nodes();
    if (!running) return tl::unexpected(running.error());
    if (running->empty() && !has_seat) return tl::unexpected(nodes_named({}, selector).error());
    base::Error error{
        base::ErrorCode::not_found,
        "'" + base::printable(selector) + "': no known node has this name or type; 'grapevine ls' lists them"};
    for (const std::string& seat : has_seat ? std::vector{parsed.text("--data-dir")} : seat_dirs(*running, selector)) {
        auto nodes = find_through(seat, selector, *timeout);
        if (!nodes) error = nodes.error();
        if (!nodes || nodes->empty()) continue;
        for (ChosenNode& node : *nodes)
            if (const auto local = std::ranges::find(*running, node.id, &host::NodeRecord::id); local != running->end())
                node = {node.name, node.id, node.host, local->data_dir};
        std::ranges::sort(*nodes, {}, &ChosenNode::name);
        return nodes;
    }
    return tl::unexpected(std::move(error));
}

base::Result<Respondent> connect_to(const ChosenNode& node, base::Duration timeout) {
    if (node.is_away) return tl::unexpected(is_away(node));
    auto respondent = connect_to(node.route, timeout);
    if (respondent) respondent->name = node.name;
    return respondent;
}

std::string subject_in(const cli::Parsed& parsed) {
    return parsed.positionals.empty() ? parsed.text("--node") : parsed.positionals.front();
}

base::Result<Nodes> many_nodes(const cli::Parsed& parsed, const std::string& selector) {
    if (parsed.has("--all")) return find_nodes(parsed, selector);
    const auto parts = wire::split_name(selector);
    if (selector.empty() || (parts ? !parts->digits.empty() : !services::is_name(selector))) return Nodes();
    auto nodes = find_nodes(parsed, selector);
    return nodes && nodes->size() > 1 ? nodes : Nodes();
}

std::vector<base::Result<Reply>> ask_each(const Nodes& nodes, const std::string& request, base::Duration timeout) {
    std::vector<base::Result<Reply>> replies(nodes.size());
    io::Runtime runtime;
    std::list<host::ControlStream> streams;
    std::size_t next = 0, open = 0;
    const std::function<void()> ask_more = [&] {
        for (; next < nodes.size() && open < kAskedAtOnce; ++next) {
            const ChosenNode& node = nodes[next];
            replies[next] = tl::unexpected(is_away(node));
            if (node.is_away) continue;
            ++open;
            streams.emplace_back(runtime).ask(within(node.route, timeout), request, timeout,
                                              [&, at = next](const auto& line) {
                                                  base::Result<Reply>& reply = replies[at] = read_reply(line);
                                                  if (const std::string label = nodes[at].label();
                                                      !reply && !reply.error().message.starts_with(label))
                                                      reply.error().message.insert(0, label + ": ");
                                                  --open;
                                                  ask_more();
                                              });
        }
        if (open == 0) runtime.stop();
    };
    ask_more();
    if (open > 0) runtime.run();
    return replies;
}

std::optional<int> show_many(const cli::Parsed& parsed, const std::string& selector, const Summary& summary) {
    const auto nodes = many_nodes(parsed, selector);
    if (!nodes) return fail_query(nodes.error());
    if (nodes->empty()) return std::nullopt;
    if (parsed.has("--watch"))
        return cli::fail_usage("--watch: is for one node, and " + std::to_string(nodes->size()) + " match");
    const auto replies = ask_each(*nodes, summary.request, *query_timeout(parsed));
    const int printed = parsed.has("--json") || !summary.rows ? print_as_json(*nodes, replies)
                                                              : print_as_table(*nodes, replies, summary);
    const bool have_all_answered = std::ranges::all_of(replies, [](const auto& reply) { return reply.has_value(); });
    return printed == 0 && !have_all_answered ? cli::exit_code(cli::Exit::failed) : printed;
}

}  // namespace grapevine::apps
