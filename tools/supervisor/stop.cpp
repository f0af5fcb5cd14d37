// `grapevine lab stop`, `kill`, `restart`, `wedge` and `resume`: act on nodes of a running `grapevine up`.

#include <string>

#include <boost/json.hpp>

#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "tools/program.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kNodesMax = 256;

std::string done_line(Action action, const boost::json::object& node) {
    const std::string name = text_in(node, "name");
    switch (action) {
        case Action::stop:
        case Action::kill: return name + ": ended, " + text_in(node, "how") + "\n";
        case Action::restart: return name + ": ready again, process " + std::to_string(number_in(node, "pid")) + "\n";
        case Action::wedge: return name + ": wedged\n";
        case Action::resume: return name + ": resumed\n";
    }
    return {};
}

// Acts on every node in turn. Returns the exit code of the first failure.
int run_stop(const cli::Parsed& parsed, Action action) {
    auto supervisor = connect_supervisor(parsed);
    if (!supervisor) return fail_query(explain_unsupervised(supervisor.error(), parsed.positionals[0]));
    int code = 0;
    for (const std::string& node : parsed.positionals) {
        auto reply = supervisor->ask(encode(ActionRequest{action, {node}}));
        if (!reply) reply = tl::unexpected(explain_unsupervised(reply.error(), node));
        const int done = show_reply(parsed, reply, [&](const boost::json::object& answer) {
            const boost::json::object* told = object_in(answer, "node");
            return told != nullptr ? done_line(action, *told) : std::string{};
        });
        code = code != 0 ? code : done;
    }
    return code;
}

template <Action kAction>
Command command_of(const std::string& details) {
    return {
        .name = "lab " + std::string(name(kAction)),
        .arguments = {"NAME...", 1, kNodesMax},
        .details = "NAME is a node's name or id, or MESH.TYPE if exactly one matches. " + details,
        .codes = kQueryCodes,
        .flags = joined_flags({{"--json", cli::Arity::none, "", "one JSON object a node, as the supervisor gives it"}},
                              supervisor_flags()),
        .run = [](const cli::Parsed& parsed) { return run_stop(parsed, kAction); }};
}

}  // namespace

Command stop_command() {
    return command_of<Action::stop>(
        "It finishes its current work and leaves the mesh; after 2 s it is killed. Returns when it has ended. It stays "
        "down, even with --respawn.");
}

Command kill_command() {
    return command_of<Action::kill>(
        "The node sends no goodbye, so its mesh has to detect the failure. It stays dead, also under "
        "--respawn.");
}

Command restart_command() {
    return command_of<Action::restart>(
        "The node keeps its identity, and may have ended already. Returns when it is ready.");
}

Command wedge_command() {
    return command_of<Action::wedge>(
        "Simulates a node that hangs: it keeps its sockets and answers nothing, until resume, "
        "stop, restart or kill.");
}

Command resume_command() {
    return command_of<Action::resume>("The node then refutes any suspicion against it.");
}

}  // namespace grapevine::apps
