#pragma once

// The standard streams of the process, and its terminal.

#include <cstddef>
#include <optional>
#include "base/result.hpp"

namespace grapevine::io {

inline constexpr int kStdin = 0, kStdout = 1, kStderr = 2;

[[nodiscard]] bool is_terminal(int fd);
// Whether it is a terminal that understands escape sequences, and whether terminals show UTF-8.
[[nodiscard]] bool understands_escapes(int fd);
[[nodiscard]] bool terminal_shows_utf8();
// False for a service, where SIGHUP therefore does not mean that the user has left.
[[nodiscard]] bool has_controlling_terminal();

struct TerminalSize {
    std::size_t columns = 0, rows = 0;
};
[[nodiscard]] std::optional<TerminalSize> terminal_size(int fd);
// Returns the width in columns. Negative if the character is unprintable, or is not ASCII and there is no UTF-8 locale.
[[nodiscard]] int character_width(char32_t code);

// Makes standard output durable if it is a file.
base::Status sync_output();
// Closes standard output, so that its reader sees EOF. Later writes are discarded.
void close_output();

}  // namespace grapevine::io
