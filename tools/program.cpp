#include "tools/program.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::apps {

std::vector<Command> commands_with_tools() {
    std::vector<Command> tools{up_command(),         spawn_command(),
                               stop_command(),       kill_command(),
                               restart_command(),    wedge_command(),
                               resume_command(),     logs_command(),
                               events_command(),     collect_command(),
                               console_command(),    top_command(),
                               trace_ls_command(),   trace_show_command(),
                               boot_command(),       spans_command(),
                               metrics_command(),    lab_nat_command(),
                               chaos_ls_command(),   chaos_run_command(),
                               chaos_soak_command(), chaos_replay_command(),
                               test_ls_command(),    test_run_command(),
                               sim_command(),        completion_command(commands_with_tools)};
    std::vector<Command> commands = all_commands();
    for (Command& tool : tools) {
        const auto listed = std::ranges::find(commands, tool.name, &Command::name);
        GRAPEVINE_ASSERT(listed != commands.end(), "grapevine must list each command of grapevine-tools");
        tool.summary = listed->summary;
        *listed = std::move(tool);
    }
    // A command without a handler would make this program exec itself for ever.
    GRAPEVINE_ASSERT(std::ranges::all_of(commands, [](const Command& command) { return bool(command.run); }),
                     "grapevine-tools must implement each command that grapevine hands over");
    return commands;
}

}  // namespace grapevine::apps
