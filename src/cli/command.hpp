#pragma once

// One subcommand of grapevine: its flags, its help text and its function. program.cpp parses the command line and calls
// it. Shell completion reads the same tables.
//
// For the commands of grapevine-tools, grapevine knows only the name and the summary. It replaces itself with
// grapevine-tools (execv) before it parses anything. So the process id, the arguments, the environment, the standard
// streams and the dispositions of signals are those that the caller gave.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "api/toolkit/flags.hpp"

namespace grapevine::apps {

struct Arguments {
    std::string text;  // "NAME [TEXT]"; as shown in the usage line.
    std::size_t min = 0;
    std::size_t max = 0;
};

struct Command {
    std::string name;       // "ls", or noun and verb: "key new".
    Arguments arguments{};  // None by default.
    std::string summary{};  // One line of the list of commands.
    std::string details{};  // Extra text for the command's --help.
    std::string codes{};    // Its exit codes.
    std::string closing{};  // Final help paragraphs that describe the exit codes; replaces `codes`.
    std::vector<cli::Flag> flags{};
    std::function<int(const cli::Parsed& parsed)> run{};  // If empty, the command is run by grapevine-tools.
};

// Concatenates a command's own flags and the flags that it shares with other commands.
std::vector<cli::Flag> joined_flags(std::vector<cli::Flag> own, const std::vector<cli::Flag>& shared);
inline constexpr cli::Flag kJsonFlag{"--json", cli::Arity::none, "", "one JSON object"};

// Each command is defined in the file of the same name.
Command init_command();
Command join_command();  // In init.cpp.
Command invite_command();
Command invites_command();  // In invite.cpp.
Command members_command();
Command remove_command();
Command set_command();
Command backup_command();
Command restore_command();
Command peer_command();
Command peers_command();  // In peer.cpp.
Command node_command();
Command serve_command();
Command ls_command();
int run_ls_leaves(const cli::Parsed& parsed);
Command status_command();
Command health_command();
Command node_logs_command();  // In logs.cpp.
Command ping_command();
Command send_command();
Command request_command();  // In send.cpp.
Command pub_command();
Command sub_command();
Command sync_command();
Command topics_command();
Command groups_command();
Command purge_command();
Command expose_command();
Command forward_command();
Command proxy_command();
Command services_command();
Command connections_command();  // This and the three above are in forward.cpp.
Command dial_command();
int run_why_service(const cli::Parsed& parsed);  // In dial.cpp.
Command resolve_command();
Command cache_command();
Command why_command();
Command bench_command();
Command ledger_command();
Command netcheck_command();
Command log_level_command();
Command gossip_command();
Command listen_command();
Command connect_command();
Command relay_command();
Command key_new_command();
Command key_show_command();
Command ticket_show_command();
Command mesh_create_command();
Command mesh_admit_command();  // This and the one above are in mesh_sign.cpp.
Command mesh_delegate_command();
Command mesh_revoke_command();
Command mesh_give_command();
Command mesh_trust_command();
Command mesh_distrust_command();  // This and the two above are in mesh_give.cpp.
Command mesh_show_command();
Command call_command();
Command config_command();
Command completion_command(std::vector<Command> (*commands)());  // Completes the commands that `commands` returns.

// The commands of both programs, in the order of the help.
std::vector<Command> all_commands();

// `commands` as one command line.
cli::CommandLine program_line(const std::vector<Command>& commands);

// The main function of both programs.
int run_program(const std::vector<Command>& commands, int argc, char** argv);

// Writes to stdout. Returns 0, or 1 on failure. After a failure the program fails even if the command ignores it.
int print(std::string_view text);

}  // namespace grapevine::apps
