// `grapevine node`: runs a node of any type. Like the demo's programs (src/cli/node_types), it echoes requests and
// streams.

#include <grapevine/node.hpp>

#include "api/cpp/node_main.hpp"
#include "cli/command.hpp"
#include "cli/node_types/presets.hpp"

namespace grapevine::apps {

Command node_command() {
    const cli::CommandLine line = cli::node_command_line({}, "node");
    return {.name = line.name,
            .arguments = {line.arguments},
            .summary = line.summary,
            .details = line.details +
                       " It echoes requests and streams, as "
                       "the programs broker, gateway, compute and registry do; `grapevine serve` gives other "
                       "answers.",
            .closing = line.closing,
            .flags = line.flags,
            .run = [](const cli::Parsed& parsed) {
                NodePreset preset;
                preset.on_start = serve_echo;
                return cli::run_node(preset, parsed);
            }};
}

}  // namespace grapevine::apps
