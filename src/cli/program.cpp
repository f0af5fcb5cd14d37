
#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/cpp/node_main.hpp"
#include "api/toolkit/version.hpp"
#include "cli/command.hpp"
#include "cli/shared/programs.hpp"
#include "platform/files/fd.hpp"
#include "platform/log/stream_writer.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kClosing =
    "'grapevine help COMMAND' explains one command; 'grapevine help all' lists all.\n"
    "Exit codes: 0 done, 1 failed, 2 usage, 3 not ready, 4 not found, 5 denied, 124 timed out";

// Grouped by task, with everyday commands first.
std::vector<cli::HelpSection> help_sections() {
    return {
        {"Start a mesh", {"init", "invite", "join", "node", "ls", "members", "remove", "up"}},
        {"Use it", {"expose", "forward", "proxy", "services", "pub", "sub", "topics", "request"}},
        {"Find out what is wrong", {"status", "health", "why", "logs", "console"}},
        {"Groups of commands", {"mesh", "debug", "telemetry", "lab", "chaos", "test", "iroh", "key"}, true},
        {"Less often",
         {"dial", "set", "backup", "restore", "call", "config", "groups", "invites", "peer", "peers", "purge", "relay",
          "send", "serve", "sync", "top", "completion"},
         true},
    };
}

constexpr std::pair<std::string_view, std::string_view> kNouns[] = {
    {"mesh", "manage a closed mesh with its authority's key"},
    {"debug", "inspect and measure a running node"},
    {"telemetry", "collect and read traces and metrics"},
    {"lab", "control the nodes of grapevine up, or simulate a mesh"},
    {"chaos", "inject faults into a running mesh, and see whether it heals"},
    {"test", "test a running mesh"},
    {"iroh", "talk to iroh programs, without a mesh"},
    {"key", "make and show identities"},
};

cli::CommandLine line_of(const Command& command, std::string name) {
    cli::CommandLine line;
    line.name = std::move(name);
    line.arguments = command.arguments.text;
    line.arguments_min = command.arguments.min;
    line.arguments_max = command.arguments.max;
    line.summary = command.summary;
    line.details = command.details;
    line.closing = command.codes.empty() ? command.closing : "Exit codes: " + command.codes;
    line.flags = command.flags;
    return line;
}

// Finds or creates the parent command for `noun`, such as "key" in "key new".
cli::CommandLine& noun_in(cli::CommandLine& root, const std::string& noun) {
    const auto found = std::find_if(root.commands.begin(), root.commands.end(),
                                    [&](const cli::CommandLine& line) { return line.name == noun; });
    if (found != root.commands.end()) return *found;
    cli::CommandLine& line = root.commands.emplace_back();
    line.name = noun;
    line.summary = std::ranges::find(kNouns, noun, [](const auto& one) { return one.first; })->second;
    return line;
}

// `grapevine help up` is `grapevine up --help`.
std::vector<std::string> without_help_word(std::vector<std::string> words) {
    if (!words.empty() && words.front() == "help") {
        words.erase(words.begin());
        words.emplace_back("--help");
    }
    return words;
}

}  // namespace

std::vector<cli::Flag> joined_flags(std::vector<cli::Flag> own, const std::vector<cli::Flag>& shared) {
    own.insert(own.end(), shared.begin(), shared.end());
    return own;
}

namespace {

std::vector<Command> closed_mesh_commands() {
    return {init_command(),       invite_command(),        join_command(),        members_command(),
            invites_command(),    remove_command(),        set_command(),         backup_command(),
            restore_command(),    peer_command(),          peers_command(),       mesh_create_command(),
            mesh_admit_command(), mesh_delegate_command(), mesh_revoke_command(), mesh_give_command(),
            mesh_trust_command(), mesh_distrust_command(), mesh_show_command()};
}

// An entry with only a name and a summary is a command of grapevine-tools (tools/program.cpp).
std::vector<Command> other_commands() {
    return {
        {.name = "up", .summary = "run demo meshes on this machine, and show them live"},
        {.name = "lab spawn", .summary = "start more nodes under a running grapevine up"},
        {.name = "lab stop", .summary = "stop nodes of a running grapevine up gracefully"},
        {.name = "lab kill", .summary = "kill nodes of a running grapevine up, as by a crash"},
        {.name = "lab restart", .summary = "stop nodes of a running grapevine up and start them again"},
        {.name = "lab wedge", .summary = "freeze nodes of a running grapevine up (SIGSTOP)"},
        {.name = "lab resume", .summary = "resume frozen nodes"},
        {.name = "lab logs", .summary = "print the log of a node of a running grapevine up"},
        {.name = "lab events", .summary = "print what happens under a running grapevine up, as it happens"},
        node_command(),
        serve_command(),
        ls_command(),
        status_command(),
        health_command(),
        node_logs_command(),
        ping_command(),
        send_command(),
        request_command(),
        pub_command(),
        sub_command(),
        sync_command(),
        topics_command(),
        groups_command(),
        purge_command(),
        expose_command(),
        forward_command(),
        proxy_command(),
        dial_command(),
        services_command(),
        connections_command(),
        resolve_command(),
        cache_command(),
        why_command(),
        bench_command(),
        ledger_command(),
        netcheck_command(),
        log_level_command(),
        {.name = "telemetry collect",
         .summary = "receive traces, metrics and logs (OTLP/HTTP) and store them for the other telemetry commands"},
        {.name = "console", .summary = "serve the web console"},
        {.name = "top", .summary = "show all meshes in the terminal, problems first"},
        {.name = "telemetry traces", .summary = "list the traces that a collector has, the newest first"},
        {.name = "telemetry trace", .summary = "show one trace as a waterfall"},
        {.name = "telemetry boot", .summary = "show the last start of a node as a waterfall"},
        {.name = "telemetry spans", .summary = "count each kind of span, and name those that have stopped"},
        {.name = "telemetry metrics", .summary = "list the metrics that a collector has, or show the history of one"},
        gossip_command(),
        listen_command(),
        connect_command(),
        relay_command(),
        key_new_command(),
        key_show_command(),
        ticket_show_command(),
        {.name = "lab nat", .summary = "show a mesh of real nodes behind home routers"},
        {.name = "chaos ls", .summary = "list the faults, and how a mesh should react to each"},
        {.name = "chaos run", .summary = "inject one fault, and see who notices and whether the mesh heals"},
        {.name = "chaos soak", .summary = "inject random faults for a while"},
        {.name = "chaos replay", .summary = "repeat a soak from its report"},
        {.name = "test ls", .summary = "list the tests of a running mesh"},
        {.name = "test run", .summary = "test the nodes of a running grapevine up"},
        {.name = "lab sim", .summary = "run a scenario in the simulator"},
        call_command(),
        config_command(),
        completion_command(all_commands),
    };
}

}  // namespace

std::vector<Command> all_commands() {
    std::vector<Command> commands = closed_mesh_commands();
    std::ranges::move(other_commands(), std::back_inserter(commands));
    return commands;
}

cli::CommandLine program_line(const std::vector<Command>& commands) {
    cli::CommandLine root;
    root.name = "grapevine";
    root.summary = "a self-organizing peer-to-peer mesh, compatible with iroh";
    root.closing = kClosing;
    root.sections = help_sections();
    root.version = cli::version_text();
    for (const Command& command : commands) {
        const std::size_t space = command.name.find(' ');
        if (space == std::string::npos) {
            root.commands.push_back(line_of(command, command.name));
        } else {
            cli::CommandLine& noun = noun_in(root, command.name.substr(0, space));
            noun.commands.push_back(line_of(command, command.name.substr(space + 1)));
        }
    }
    return root;
}

int print(std::string_view text) {
    return cli::write_all(io::kStdout, text) ? 0 : cli::exit_code(cli::Exit::failed);
}

namespace {

// The first word that is no option: "up", or the noun of "chaos run".
std::string first_word(const std::vector<std::string>& words) {
    const auto found = std::ranges::find_if(words, [](const std::string& word) { return !word.starts_with('-'); });
    return found == words.end() ? std::string{} : *found;
}

// Completion needs the options of all commands, which only grapevine-tools has. Without that program, the scripts
// offer only the names of its commands.
bool is_for_tools(const std::vector<Command>& commands, const std::string& word) {
    return std::ranges::any_of(commands, [&](const Command& command) {
        if (command.run) return false;
        if (word == "completion") return find_program(kToolsProgram).has_value();
        return word == command.name.substr(0, command.name.find(' '));
    });
}

// Replaces this process with program `name`; returns only on failure. Keeps argv[0], so `ps` shows what the user typed.
int hand_over(const std::string& name, char** argv) {
    const auto tools = find_program(kToolsProgram);
    if (!tools) return cli::fail_with({tools.error().code, name + ": " + tools.error().message});
    if (std::error_code ignored; std::filesystem::equivalent(*tools, io::own_program().value_or(""), ignored))
        return cli::fail_with({base::ErrorCode::not_found, name + ": " + tools->string() + " is grapevine itself"});
    return cli::fail_with(io::replace_process(*tools, argv));
}

int run_words(const std::vector<Command>& commands, std::span<const std::string> words, char** argv) {
    if (std::ranges::equal(words, std::array{"all", "--help"}))
        return print(cli::all_commands_text(program_line(commands), cli::help_columns()));
    const auto outcome = cli::parse_words(program_line(commands), words, cli::help_columns());
    if (!outcome) return cli::fail_with(outcome.error());
    if (const auto* answer = std::get_if<cli::Answer>(&*outcome)) return print(answer->text);
    const auto& parsed = std::get<cli::Parsed>(*outcome);
    const auto chosen = std::ranges::find(commands, parsed.command, &Command::name);
    return chosen->run ? chosen->run(parsed) : hand_over(chosen->name, argv);
}

}  // namespace

int run_program(const std::vector<Command>& commands, int argc, char** argv) {
    const std::vector<std::string> words = without_help_word({argv + std::min(argc, 1), argv + argc});
    if (const std::string word = first_word(words); is_for_tools(commands, word)) return hand_over(word, argv);
    cli::hide_tokens(argc, argv);
    io::occupy_standard_streams();
    if (const auto enough = io::ensure_descriptors(); !enough) return cli::fail_with(enough.error());
    io::ignore_write_signals();
    return cli::closing_code(run_words(commands, words, argv));
}

}  // namespace grapevine::apps
