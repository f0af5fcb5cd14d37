#pragma once

// node_main() split into two halves, for a program that has other commands too.

#include <grapevine/node.hpp>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

// Returns a node's command line, derived from the table of settings. It has no --type if the preset fixes the type.
CommandLine node_command_line(const NodePreset& preset, std::string name);

// Runs a node from start to leave; returns the exit code.
int run_node(const NodePreset& preset, const Parsed& parsed);

// Runs the node in another process, such as a service of the system.
class Launcher {
public:
    // Called before the data directory is changed.
    virtual base::Status stop() = 0;
    // Returns the exit code of the command.
    virtual int start() = 0;

protected:
    ~Launcher() = default;
};
// Runs `grapevine join`, which needs a token. Without a launcher, the node runs in this process.
int run_join(const NodePreset& preset, const Parsed& parsed, Launcher* launcher);
// Like run_node(), for an existing data directory named in `parsed`. Saves the settings there if the node starts.
int run_and_keep(const NodePreset& preset, const Parsed& parsed, Launcher* launcher);
// If root uses the host's own data directory, which belongs to the service's user, continues as that user.
void act_as_service_user(const std::filesystem::path& data_dir);

inline constexpr const char* kTokenCodes =
    "5 refused, 10 token cut short, 11 mistyped, 12 used up, 13 expired, 14 withdrawn, 124 its issuer does not answer";

// Overwrites tokens among the arguments, which every user of the machine can read. Call it after copying them.
void hide_tokens(int argc, char** argv);

}  // namespace cli
}  // namespace grapevine
