#pragma once

// Text for the command line: error messages, exit codes, line wrapping, and parsing of numbers.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

// Exit codes, the same for every program of this project.
enum class Exit : int { done = 0, failed = 1, usage = 2, not_ready = 3, not_found = 4, denied = 5, timed_out = 124 };
int exit_code(Exit code);

// "grapevine: <message>" on stderr, control bytes escaped, always one line.
void complain(std::string_view message);

// Complains and returns the exit code that fits the error: invalid 2, not_found 4, denied 5, others 1.
int fail_with(const base::Error& error);
int fail_usage(std::string_view message);

// Text wrapped at `columns`, each line after the first indented.
std::string wrapped(std::string_view text, std::size_t columns, std::size_t indent);

// Columns to print help in: the terminal's, else $COLUMNS, else 80; never outside 40 to 100.
std::size_t help_columns();

// Writes everything to a descriptor, waiting where it must. False when that failed.
bool write_all(int fd, std::string_view text);

// Records a failed write to standard output, which makes the program fail. write_all() calls this; other writers must
// call it themselves. The first error is reported on stderr, except for a broken pipe (`grapevine ls | head -1`).
void note_output_error(int fd, int error);
// Returns the program's final exit code: `code`, or 1 instead of 0 if output was lost.
int closing_code(int code);

}  // namespace cli
}  // namespace grapevine
