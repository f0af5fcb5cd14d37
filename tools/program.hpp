#pragma once

// The commands of grapevine-tools. Their summaries are in all_commands(), because the first program lists them in its
// help even where this one is not installed.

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
Command resume_command();  // These five in stop.cpp.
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
Command chaos_replay_command();  // These four in chaos/chaos.cpp.
Command test_ls_command();
Command test_run_command();  // These two in battery/test.cpp.
Command sim_command();

// all_commands(), in which those above have their options and their functions.
std::vector<Command> commands_with_tools();

}  // namespace grapevine::apps
