#pragma once

// node_main() split into two halves, for a program that has other commands too.

#include <grapevine/node.hpp>

#include "api/toolkit/flags.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

// Returns a node's command line, derived from the table of settings. It has no --type if the preset fixes the type.
CommandLine node_command_line(const NodePreset& preset, std::string name);

// Runs a node from start to leave; returns the exit code.
int run_node(const NodePreset& preset, const Parsed& parsed);
// Runs `grapevine join`, which needs a token, and refuses a node that has joined with a different one.
int run_join(const NodePreset& preset, const Parsed& parsed);
// Like run_node(), for an existing data directory named in `parsed`. Saves the settings there if the node starts.
int run_and_keep(const NodePreset& preset, const Parsed& parsed);

inline constexpr const char* kTokenCodes =
    "5 refused, 10 token cut short, 11 mistyped, 12 used up, 13 expired, 14 withdrawn, 124 its issuer does not answer";

// Overwrites tokens among the arguments, which every user of the machine can read. Call it after copying them.
void hide_tokens(int argc, char** argv);

}  // namespace cli
}  // namespace grapevine
