#pragma once

// The commands of grapevine-tools. Their summaries are in all_commands(), because `grapevine` lists them in its help
// even if grapevine-tools is not installed.

#include <vector>

#include "cli/command.hpp"  // IWYU pragma: export

namespace grapevine::apps {

// Each command is defined in the file of the same name.
Command up_command();
Command spawn_command();
Command stop_command();
Command kill_command();
Command restart_command();
Command wedge_command();
Command resume_command();  // This and the four above are in stop.cpp.
Command logs_command();
Command events_command();
Command collect_command();
Command console_command();
Command top_command();
Command trace_ls_command();
Command trace_show_command();
Command boot_command();  // In trace.cpp.
Command spans_command();
Command metrics_command();
Command lab_nat_command();
Command chaos_ls_command();
Command chaos_run_command();
Command chaos_soak_command();
Command chaos_replay_command();  // This and the three above are in chaos/chaos.cpp.
Command test_ls_command();
Command test_run_command();  // This and the one above are in battery/test.cpp.
Command sim_command();

// Returns all_commands(), with the options and handlers of the commands above filled in.
std::vector<Command> commands_with_tools();

}  // namespace grapevine::apps
