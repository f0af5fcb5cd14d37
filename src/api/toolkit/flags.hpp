#pragma once

// Declares command lines as tables of flags. Parsing, --help and shell completion all read the same table. CLI11 does
// the parsing, and only flags.cpp includes it.
//
// `--name value` and `--name=value` are the same. A switch takes no value, and `--` ends the flags. A flag that is
// unknown, lacks its value, or is repeated though it is no list, is an error that names it. Abbreviations are refused,
// because a later flag could make them ambiguous.

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/toolkit/text.hpp"  // IWYU pragma: export
#include "base/result.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

enum class Arity : std::uint8_t { none, one, many };

struct Flag {
    std::string_view name;  // "--mesh"
    Arity arity = Arity::one;
    std::string_view
        value;  // The value's placeholder in the help: "NAME". Lower case with bars lists the choices: "a|b".
    std::string_view help;
    std::string_view fallback = {};  // For the help: the default value.
    std::string_view variable = {};  // For the help: the equivalent environment variable.
    std::string_view letter = {};    // The short form: "-n".
    std::string_view group = {};     // Its heading in the help, if not "Options".
};

// A part of the list of commands in --help.
struct HelpSection {
    std::string title;
    std::vector<std::string> commands;  // A noun such as "key" includes all its subcommands.
    bool is_brief = false;              // --help lists only the names.
};

// A program, or one of its commands.
struct CommandLine {
    std::string name;       // "grapevine", "key", "show"
    std::string arguments;  // As the usage line shows them: "TICKET".
    std::size_t arguments_min = 0;
    std::size_t arguments_max = 0;
    std::string summary;  // One line.
    std::string details;  // Extra text for its own --help; may be empty.
    std::string closing;  // The final paragraphs of its --help, separated by newlines.
    std::string version;  // If not empty, a --version flag prints this.
    std::vector<Flag> flags;
    std::vector<CommandLine> commands;  // Subcommands. If there are any, one is required, and no arguments are taken.
    std::vector<HelpSection> sections;  // Empty: the commands are listed in their order.
};

// What the user wrote. `values` has an entry only for flags that were given; a switch's entry has no items.
struct Parsed {
    std::string command;  // The names of the commands chosen, "key show"; empty if there are none.
    std::map<std::string, std::vector<std::string>, std::less<>> values;
    std::vector<std::string> positionals;

    [[nodiscard]] bool has(std::string_view flag) const { return values.contains(flag); }
    // The value of a flag, or `fallback` if it was not given.
    [[nodiscard]] std::string text(std::string_view flag, std::string_view fallback = {}) const;
    [[nodiscard]] std::vector<std::string> list(std::string_view flag) const;
};

// The text to print for --help or --version, instead of running a command.
struct Answer {
    std::string text;
};
using Outcome = std::variant<Parsed, Answer>;

inline constexpr std::size_t kArgumentsMax = 4096;  // Words of one command line.

// Every command with its summary, by section.
std::string all_commands_text(const CommandLine& line, std::size_t columns);

// Parses `words`, which exclude the program's name. Help is wrapped at `columns`. All errors have the code `invalid`:
// too many words, an unknown flag or command, or a missing or extra value or argument.
base::Result<Outcome> parse_words(const CommandLine& line, std::span<const std::string> words, std::size_t columns);

}  // namespace cli
}  // namespace grapevine
