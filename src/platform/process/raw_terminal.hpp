#pragma once

// The controlling terminal, for a program that draws the whole screen. One user at a time.

#include <string_view>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// The input can be watched. The output never blocks, except on Windows, and has room when the input's watch says so.
struct OpenTerminal {
    Fd input, output;
};

// Reopens the terminal, and remembers its settings.
base::Result<OpenTerminal> open_terminal();
// Until leave_raw_mode(), a crash writes `on_crash` and restores the terminal. `on_crash` must stay valid until then.
void enter_raw_mode(const OpenTerminal& terminal, std::string_view on_crash);
void leave_raw_mode(const OpenTerminal& terminal);

}  // namespace grapevine::io
