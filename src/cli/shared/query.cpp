#include "cli/shared/query.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

#include <boost/json.hpp>

#include "api/cpp/node_main_settings.hpp"
#include "api/toolkit/version.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/node_choice.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/supervisor_registry.hpp"
#include "host/files/data_dir.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"
#include "platform/files/places.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/host_service.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

// When several nodes qualify, skip any that does not answer within kStandInAfter. After kStandInsMax attempts, fall
// back to the first.
constexpr base::Duration kStandInAfter = std::chrono::milliseconds(500);
constexpr std::size_t kStandInsMax = 4;

// True if the node answers and its health is not critical.
bool is_fit(host::ControlClient& client, base::Duration patience) {
    const auto line = client.ask(R"({"op":"health"})", patience);
    const auto answer = line ? base::parse_json_object("node", *line) : base::Result<boost::json::object>();
    return line && answer && text_in(*answer, "state") != "critical";
}

// Connects to the first usable node, or else to the first node, which will report its own problem.
base::Result<Respondent> connect_fit(const std::vector<host::NodeRecord>& nodes, base::Duration timeout) {
    const base::Duration patience = std::min(kStandInAfter, timeout / 8);  // At most half the timeout in total.
    for (std::size_t i = 0; i < std::min(nodes.size(), kStandInsMax) && nodes.size() > 1; ++i) {
        auto client = host::ControlClient::connect(nodes[i].data_dir, patience);
        if (client && is_fit(*client, patience)) return Respondent{std::move(*client), timeout, nodes[i].name};
    }
    auto first = connect_to(nodes.front().data_dir, timeout);
    if (first) first->name = nodes.front().name;
    return first;
}

base::Result<Respondent> connect_through_mesh(const cli::Parsed& parsed, const NodeSelector& selector,
                                              base::Duration timeout) {
    const auto nodes = find_nodes(parsed, selector.node);
    if (!nodes) return tl::unexpected(nodes.error());
    if (nodes->size() == 1) return connect_to(nodes->front(), timeout);
    return base::invalid("'" + base::printable(selector.node) + "' matches " + std::to_string(nodes->size()) +
                         " nodes, such as " + (*nodes)[0].label() + " and " + (*nodes)[1].label() + ": say which one");
}

// Keeps only the node of `init` or `join`, if it runs, unless the target is in the mesh of another local node.
void prefer_own_node(std::vector<host::NodeRecord>& running, const std::string& target) {
    for (const std::filesystem::path& data_dir : own_node_dirs()) {
        const auto own = std::ranges::find(running, data_dir.string(), &host::NodeRecord::data_dir);
        if (own == running.end()) continue;
        const std::string mesh = target.substr(0, target.find('.'));
        if (mesh == own->mesh || std::ranges::count(running, mesh, &host::NodeRecord::mesh) == 0)
            running = {host::NodeRecord(*own)};
        return;
    }
}

base::Result<Respondent> connect_chosen(const cli::Parsed& parsed, const NodeSelector& selector) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return tl::unexpected(timeout.error());
    if (parsed.has("--node") && parsed.text("--node").empty()) return base::invalid("--node: is empty");
    if (parsed.has("--data-dir"))
        return selector.node.empty() ? connect_to(parsed.text("--data-dir"), *timeout)
                                     : connect_through_mesh(parsed, selector, *timeout);
    auto running = running_nodes();
    if (running && selector.node.empty()) prefer_own_node(*running, selector.about);
    const auto chosen = running ? choose_nodes(std::move(*running), selector) : running;
    if (!chosen && chosen.error().code == base::ErrorCode::not_found && !selector.node.empty())
        return connect_through_mesh(parsed, selector, *timeout);
    if (!chosen) return tl::unexpected(chosen.error());
    return connect_fit(*chosen, *timeout);
}

constexpr const char* kSupervisorTimeout = "40s";  // Longer than the supervisor's own deadline.

bool is_up_in_process(const host::NodeRecord& node) {
    return std::ranges::any_of(io::command_line_of(node.pid),
                               [](const std::string& word) { return word.starts_with("--in-process"); });
}

}  // namespace

base::Result<std::string> supervisor_dir(const cli::Parsed& parsed) {
    if (parsed.has("--up")) return parsed.text("--up");
    const auto found = host::only_supervisor();
    return found ? base::Result<std::string>(found->run_dir) : tl::unexpected(found.error());
}

base::Result<host::NodeRecord> running_node(const NodeSelector& selector) {
    auto running = running_nodes();
    return running ? choose_node(std::move(*running), selector)
                   : base::Result<host::NodeRecord>(tl::unexpected(running.error()));
}

bool is_hosts_own(const host::NodeRecord& node) {
    return std::ranges::count(own_node_dirs(), std::filesystem::path(node.data_dir)) > 0;
}

host::ControlRoute within(host::ControlRoute route, base::Duration timeout) {
    route.patience = timeout * 4 / 5;
    return route;
}

base::Result<Respondent> connect_to(const host::ControlRoute& route, base::Duration timeout, io::ControlPeer peer) {
    auto client = host::ControlClient::connect_patiently(within(route, timeout), timeout, peer);
    return client ? base::Result<Respondent>(Respondent{std::move(*client), timeout}) : tl::unexpected(client.error());
}

bool is_ok(const boost::json::object& answer) {
    return flag_in(answer, "ok");
}

std::vector<cli::Flag> query_flags() {
    return {{"--data-dir", cli::Arity::one, "DIR", "ask the node that runs in this data directory, or through it"},
            {"--node", cli::Arity::one, "NAME", "ask this node, on any host: a name, an id, a type or a mesh"},
            {"--timeout", cli::Arity::one, "TIME", "give up after this long, as in 5s", "10s"}};
}

base::Result<base::Duration> query_timeout(const cli::Parsed& parsed, std::string_view fallback, base::Duration most) {
    return base::parse_duration("--timeout", parsed.text("--timeout", fallback), {std::chrono::milliseconds(1), most});
}

base::Result<Respondent> connect_node(const cli::Parsed& parsed) {
    return connect_chosen(parsed, {parsed.command, parsed.text("--node")});
}

base::Result<Respondent> connect_subject(const cli::Parsed& parsed) {
    if (parsed.positionals.empty()) return connect_node(parsed);
    if (parsed.has("--node")) return base::invalid("NODE, --node: one of them");
    return connect_named(parsed, parsed.positionals.front());
}

base::Result<Respondent> connect_named(const cli::Parsed& parsed, const std::string& selector) {
    return connect_chosen(parsed, {parsed.command, selector});
}

base::Result<Respondent> connect_any(const cli::Parsed& parsed) {
    return connect_chosen(parsed, {parsed.command, parsed.text("--node"), NodeSelector::Of::any_node});
}

base::Result<Respondent> connect_any_mesh(const cli::Parsed& parsed) {
    return connect_chosen(parsed, {parsed.command, parsed.text("--node"), NodeSelector::Of::any_node, "*"});
}

base::Result<Respondent> connect_nearest(const cli::Parsed& parsed, Target target) {
    const std::string& name = parsed.positionals.front();
    const std::string about(wire::split_service(name).node);
    if (const auto named = check_target(name, target); !named) return tl::unexpected(named.error());
    return connect_chosen(parsed, {parsed.command, parsed.text("--node"), NodeSelector::Of::any_node, about});
}

base::Status check_target(std::string_view name, Target target) {
    if (target == Target::nodes) name = wire::split_service(name).node;
    const auto parts = wire::split_name(name);
    const bool is_node = base::EndpointId::parse(name) || parts || wire::parse_name("", name);
    const bool is_word =
        !name.empty() && std::all_of(name.begin(), name.end(), [](char c) { return c > ' ' && c < '\x7f'; });
    if (is_node || (target == Target::any && is_word)) return {};
    return base::invalid("NAME: '" + base::printable(name) +
                         "' is not a name; a name looks like nas, home.db or home.db.239dc9, or is an id");
}

base::Result<std::vector<host::NodeRecord>> asked_nodes(const cli::Parsed& parsed) {
    if (parsed.has("--data-dir") && parsed.has("--node"))
        return base::fail(base::ErrorCode::not_found, "--node: is not a node of this machine");
    if (parsed.has("--data-dir")) {
        host::NodeRecord node;
        node.name = node.data_dir = parsed.text("--data-dir");
        if (!host::data_dir_holder(node.data_dir)) {
            return base::fail(base::ErrorCode::not_found,
                              "data directory '" + base::printable(node.data_dir) + "': no node runs there");
        }
        return std::vector{std::move(node)};
    }
    auto running = running_nodes();
    return running ? nodes_named(std::move(*running), parsed.text("--node")) : running;
}

std::vector<cli::Flag> supervisor_flags() {
    return {{"--up", cli::Arity::one, "DIR",
             "ask the `grapevine up` that has its data in this directory (default: the only one)"},
            {"--timeout", cli::Arity::one, "TIME", "give up after this long, as in 5s", kSupervisorTimeout}};
}

base::Result<Respondent> connect_supervisor(const cli::Parsed& parsed) {
    const auto timeout = query_timeout(parsed, kSupervisorTimeout);
    if (!timeout) return tl::unexpected(timeout.error());
    const auto run_dir = supervisor_dir(parsed);
    if (!run_dir) return tl::unexpected(run_dir.error());
    return connect_to(*run_dir, *timeout, io::ControlPeer::supervisor);
}

base::Error explain_unsupervised(const base::Error& error, const std::string& name) {
    const bool may_be = error.code == base::ErrorCode::not_found;
    const auto node = may_be ? running_node({{}, name}) : base::Result<host::NodeRecord>(tl::unexpected(error));
    if (name.empty() || !node) return error;
    if (is_up_in_process(*node))
        return {base::ErrorCode::not_found,
                node->name + ": is part of `grapevine up --in-process`, and has no process or log of its own"};
    if (const auto supervisors = host::SupervisorRegistry::open()) {
        for (const host::SupervisorRecord& supervisor : supervisors->list()) {
            if (!node->data_dir.starts_with((std::filesystem::path(supervisor.run_dir) / "").string())) continue;
            return {base::ErrorCode::not_found, node->name + ": runs under another `grapevine up`: ask that one, by " +
                                                    "--up " + supervisor.run_dir};
        }
    }
    return {base::ErrorCode::not_found, node->name + ": runs without a supervisor, as process " +
                                            std::to_string(node->pid) +
                                            ": its log is its stderr, and SIGTERM stops it"};
}

base::Error refused_by(const boost::json::object& status, base::Error error) {
    const std::string own = cli::version_number();
    const std::string version = text_in(status, "version");
    const auto begin = error.message.find('\'');
    const auto end = error.message.find('\'', begin + 1);
    if (version == own || end == std::string::npos) return error;
    return {base::ErrorCode::failed, base::string_member(status, "name").value_or("the node") + " runs grapevine " +
                                         version + ", which does not know " +
                                         error.message.substr(begin, end + 1 - begin) +
                                         "; this command is from grapevine " + own};
}

base::Error refused_by(host::ControlClient& client, base::Error error, base::Duration timeout) {
    if (!error.message.starts_with("request: unknown ")) return error;
    const auto line = client.ask(R"({"op":"status"})", timeout);
    const auto status = line ? base::parse_json_object("node", *line) : base::Result<boost::json::object>();
    return status && is_ok(*status) ? refused_by(*status, std::move(error)) : error;
}

base::Result<Reply> read_reply(const base::Result<std::string>& line) {
    if (!line) return tl::unexpected(line.error());
    auto value = base::parse_json_object("node", *line);
    if (!value) return tl::unexpected(value.error());
    if (is_ok(*value)) return Reply{*line, std::move(*value)};
    base::Error error = error_in(*value);
    if (error.code == base::ErrorCode::busy) error.code = base::ErrorCode::failed;  // Only silence is a timeout.
    return tl::unexpected(std::move(error));
}

base::Result<Reply> Respondent::ask(std::string_view request) {
    auto reply = read_reply(socket.ask(request, timeout));
    return reply ? std::move(reply) : tl::unexpected(refused_by(socket, reply.error(), timeout));
}

base::Result<Reply> ask(base::Result<Respondent> respondent, std::string_view request) {
    return respondent ? respondent->ask(request) : tl::unexpected(respondent.error());
}

base::Result<Reply> ask_all_pages(Respondent& node, boost::json::object request) {
    const std::string list = text_in(request, "op");
    auto all = node.ask(boost::json::serialize(request));
    for (std::string next = all ? text_in(all->value, "next") : ""; next > text_in(request, "after");) {
        request["after"] = next;
        const auto page = node.ask(boost::json::serialize(request));
        if (!page) return page;
        boost::json::array* rows = all->value[list].if_array();
        for (const boost::json::object* row : objects_in(page->value, list))
            if (rows != nullptr) rows->push_back(*row);
        if (page->value.contains("is_complete") && !flag_in(page->value, "is_complete"))
            all->value["is_complete"] = false;
        next = text_in(page->value, "next");
    }
    if (all) all->value.erase("next");
    return all;
}

int show_reply(const cli::Parsed& parsed, const base::Result<Reply>& reply,
               const std::function<std::string(const boost::json::object&)>& text) {
    if (!reply) return fail_query(reply.error());
    return print(parsed.has("--json") ? reply->line + "\n" : text(reply->value));
}

int show_replies(const cli::Parsed& parsed, base::Duration every, const std::function<base::Result<Reply>()>& ask,
                 const std::function<std::vector<std::string>(const boost::json::object&)>& lines) {
    const bool watch = parsed.has("--watch");
    const bool drawn = watch && !parsed.has("--json") && inspect_terminal(io::kStdout).live;
    Screen screen(io::kStdout);
    do {
        const auto reply = ask();
        if (!reply) return fail_query(reply.error());
        if (watch) io::defer_interrupts();  // The cursor must be restored even if we are interrupted.
        if (drawn)
            screen.draw(lines(reply->value));
        else if (const int shown =
                     show_reply(parsed, reply, [&](const auto& value) { return lines_text(lines(value)); });
                 shown != 0)
            return shown;
    } while (watch && !io::await_interrupt(every));
    return 0;
}

base::Result<std::string> read_stdin(std::size_t bytes_max) {
    std::string text;
    std::string chunk(65536, '\0');
    while (text.size() <= bytes_max) {
        const io::Transfer got = io::read_some(io::kStdin, chunk);
        if (got.error != 0) return base::fail("stdin: cannot be read");
        if (got.is_end()) return text;
        if (got.would_block) io::wait_for({io::kStdin});
        text.append(chunk.data(), got.bytes);
    }
    return text;
}

base::Result<std::string> payload_at(const cli::Parsed& parsed, std::size_t position, std::string_view what) {
    const std::string given = parsed.positionals.size() > position ? parsed.positionals[position] : std::string("-");
    auto text = given == "-" ? read_stdin(kPayloadMax) : base::Result<std::string>(given);
    if (text && text->size() > kPayloadMax) {
        return base::invalid(std::string(what) + ": more than the " + std::to_string(kPayloadMax) +
                             " bytes that a request on the control socket holds");
    }
    return text;
}

int complain_of_ending(std::span<const Ending> table, const std::string& ending, const std::string& more,
                       const std::string& about, const std::string& asked) {
    const auto known = std::find_if(table.begin(), table.end(), [&](const Ending& one) { return one.name == ending; });
    const std::string words =
        known != table.end() ? std::string(known->words) : "ended with '" + base::printable(ending) + "'";
    const bool is_unknown = known != table.end() && known->exit == cli::Exit::not_found && !asked.empty();
    cli::complain("'" + base::printable(about) + "': " + words + more + (is_unknown ? ", says " + asked : ""));
    return cli::exit_code(known != table.end() ? known->exit : cli::Exit::failed);
}

int fail_query(const base::Error& error) {
    const int code = cli::fail_with(error);
    return error.code == base::ErrorCode::busy ? cli::exit_code(cli::Exit::timed_out) : code;
}

}  // namespace grapevine::apps
