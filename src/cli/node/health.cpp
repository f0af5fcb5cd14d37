// `grapevine health`: reports the health of this machine's nodes or of any others, for people and for monitoring.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/health_text.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/node_registry.hpp"
#include "host/control/supervisor_registry.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;
using Clock = std::chrono::steady_clock;

constexpr base::Duration kSupervisorAnswers = std::chrono::seconds(1);
constexpr std::string_view kAsk = R"({"op":"health"})";
constexpr std::string_view kAskSupervisor = R"({"op":"list"})";  // docs/reference/supervisor.md

// One node with its health report, or the error from querying it.
struct Patient {
    std::string name;
    std::optional<Respondent> client;
    object answer;
    std::optional<base::Error> trouble;
    std::string host{};
};

std::string state_of(const Patient& patient) {
    return patient.trouble ? "unknown" : text_in(patient.answer, "state");
}

// A crashed node cannot answer, so ask the `grapevine up` that started it.
void add_crashed(const host::SupervisorRecord& supervisor, base::Duration timeout, std::vector<Patient>& patients) {
    auto client = host::ControlClient::connect(supervisor.run_dir, timeout, io::ControlPeer::supervisor);
    const auto line =
        client ? client->ask(kAskSupervisor, timeout) : base::Result<std::string>(tl::unexpected(client.error()));
    const auto answer =
        line ? base::parse_json_object("supervisor", *line) : base::Result<object>(tl::unexpected(line.error()));
    if (!answer) {
        patients.push_back({"grapevine up in " + base::printable(supervisor.run_dir, 400), {}, {}, answer.error()});
        return;
    }
    for_each_row(*answer, "nodes", [&](const object& node) {
        const std::string how = text_in(node, "how");
        if (text_in(node, "state") == "ended" && !base::string_member(node, "asked") && !host::ended_in_order(how)) {
            const std::string text = "its process has ended: " + how;
            patients.push_back({text_in(node, "name"),
                                {},
                                {{"state", "critical"}, {"text", text}, {"issues", boost::json::array()}},
                                {}});
        }
    });
}

// Queries all selected nodes.
base::Result<std::vector<Patient>> ask_all(const cli::Parsed& parsed, base::Duration timeout) {
    std::vector<Patient> patients;
    const auto ask = [&](std::string name, base::Result<Respondent> client) {
        Patient& patient = patients.emplace_back();
        patient.name = std::move(name);
        if (!client)
            patient.trouble = client.error();
        else if (const auto sent = client->socket.send(kAsk, timeout); !sent)
            patient.trouble = sent.error();
        else
            patient.client.emplace(std::move(*client));
    };
    const auto many = many_nodes(parsed, subject_in(parsed));
    if (!many) return tl::unexpected(many.error());
    for (base::Result<Reply>& reply : ask_each(*many, std::string(kAsk), timeout)) {
        const ChosenNode& node = (*many)[patients.size()];
        Patient& patient = patients.emplace_back(Patient{node.name, {}, {}, {}, node.host});
        reply ? void(patient.answer = std::move(reply->value)) : void(patient.trouble = reply.error());
        if (!reply) patient.trouble->message.erase(0, node.label().size() + 2);
        if (node.is_away) patient.trouble->code = base::ErrorCode::failed;
    }
    if (!patients.empty()) return patients;
    if (parsed.has("--data-dir") || !subject_in(parsed).empty()) {
        auto client = connect_subject(parsed);
        if (!client) return tl::unexpected(client.error());
        ask(subject_in(parsed).empty() ? parsed.text("--data-dir") : subject_in(parsed), std::move(client));
        return patients;
    }
    const auto running = running_nodes();
    if (!running) return tl::unexpected(running.error());
    for (const host::NodeRecord& node : *running)
        ask(node.name, connect_to(node.data_dir, timeout));
    if (const auto supervisors = host::SupervisorRegistry::open())
        for (const host::SupervisorRecord& supervisor : supervisors->list())
            add_crashed(supervisor, std::min(timeout, kSupervisorAnswers), patients);
    if (patients.empty())
        return base::fail(base::ErrorCode::not_found, "health: no node of this user runs on this machine");
    return patients;
}

void hear(Patient& patient, base::Duration left) {
    if (!patient.client) return;
    auto reply = read_reply(patient.client->socket.next_line(std::max(left, base::Duration(0))));
    if (!reply) {
        patient.trouble = refused_by(patient.client->socket, reply.error(), left);
        return;
    }
    patient.answer = std::move(reply->value);
    patient.name = text_in(patient.answer, "name");
}

std::string lines_of(const Terminal& terminal, const Patient& patient) {
    const object said =
        patient.trouble ? object{{"state", "unknown"}, {"text", patient.trouble->message}} : patient.answer;
    return (patient.host.empty() ? patient.name : patient.host + " (" + patient.name + ")") + ": " +
           health_text(terminal, said) + "\n" + issue_lines(terminal, said);
}

object object_of(const Patient& patient) {
    object out = patient.answer;
    out.erase("ok");
    out["name"] = cli::json_text(patient.name);
    if (!patient.host.empty()) out["host"] = patient.host;
    out["state"] = state_of(patient);
    if (patient.trouble) out["text"] = cli::json_text(patient.trouble->message);
    return out;
}

std::size_t count_of(const std::vector<Patient>& patients, std::string_view state) {
    return static_cast<std::size_t>(std::count_if(patients.begin(), patients.end(),
                                                  [&](const Patient& patient) { return state_of(patient) == state; }));
}

cli::Exit exit_of(const base::Error& trouble) {
    switch (trouble.code) {
        case base::ErrorCode::busy: return cli::Exit::timed_out;
        case base::ErrorCode::denied: return cli::Exit::denied;
        case base::ErrorCode::not_found: return cli::Exit::not_found;  // It has ended since it was listed.
        default: return cli::Exit::failed;
    }
}

// An unhealthy node takes precedence over one that did not answer.
cli::Exit exit_of(const std::vector<Patient>& patients, bool strict) {
    if (count_of(patients, "critical") > 0 || (strict && count_of(patients, "warning") > 0)) return cli::Exit::failed;
    const auto silent = std::find_if(patients.begin(), patients.end(),
                                     [](const Patient& patient) { return patient.trouble.has_value(); });
    if (silent != patients.end()) return exit_of(*silent->trouble);
    return count_of(patients, "joining") > 0 ? cli::Exit::not_ready : cli::Exit::done;
}

int show(const cli::Parsed& parsed, const std::vector<Patient>& patients) {
    if (parsed.has("--json")) return print(cli::json_line(object{{"nodes", base::array_of(patients, object_of)}}));
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::string out;
    for (const Patient& patient : patients)
        out += lines_of(terminal, patient);
    if (patients.size() > 1) {
        out += std::to_string(count_of(patients, "healthy")) + " of " + std::to_string(patients.size()) +
               " nodes are healthy\n";
    }
    return print(out);
}

int run_health(const cli::Parsed& parsed) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return fail_query(timeout.error());
    const Clock::time_point until = Clock::now() + *timeout;
    auto patients = ask_all(parsed, *timeout);
    if (!patients) return fail_query(patients.error());
    for (Patient& patient : *patients)
        hear(patient, until - Clock::now());
    const int printed = show(parsed, *patients);
    return printed != 0 ? printed : cli::exit_code(exit_of(*patients, parsed.has("--strict")));
}

}  // namespace

Command health_command() {
    return {.name = "health",
            .arguments = {"[NODE]", 0, 1},
            .summary = "say what is wrong with this node, or with all",
            .details =
                "Asks all running nodes of this user on this machine; or on any host NODE, a type, a mesh or --all. "
                "Nodes of `grapevine up` that have crashed are reported, too. docs/reference/health.md has each issue, "
                "what it means and what to do.",
            .codes =
                "0 no node has a critical issue, 1 one has, 2 usage, 3 one still looks "
                "for its mesh, 4 no such node runs, 5 denied, 124 a node does not answer",
            .flags = joined_flags({{"--strict", cli::Arity::none, "", "also exit with 1 on a warning"},
                                   {"--json", cli::Arity::none, "", "one JSON object: {\"nodes\": [...]}"},
                                   kAllFlag},
                                  query_flags()),
            .run = run_health};
}

}  // namespace grapevine::apps
