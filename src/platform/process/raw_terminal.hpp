#pragma once

// The controlling terminal, for a program that draws the whole screen. One user at a time.

#include <string_view>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Reopens the terminal in non-blocking mode, and remembers its settings.
base::Result<Fd> open_terminal();
// Until leave_raw_mode(), a crash writes `on_crash` and restores the terminal. `on_crash` must stay valid until then.
void enter_raw_mode(const Fd& terminal, std::string_view on_crash);
void leave_raw_mode(const Fd& terminal);
// Adopts the user's locale for characters, and returns whether it is UTF-8.
bool use_locale();

}  // namespace grapevine::io
