#pragma once

// The controlling terminal, for a program that draws the whole screen. One user at a time.

#include <string_view>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Opens it anew and non-blocking, and remembers its mode.
base::Result<Fd> open_terminal();
// Until leave_raw_mode(), a crash writes `on_crash`, which must live that long, and restores the mode.
void enter_raw_mode(const Fd& terminal, std::string_view on_crash);
void leave_raw_mode(const Fd& terminal);
// Adopts the user's locale for characters, and returns whether it is UTF-8.
bool use_locale();

}  // namespace grapevine::io
