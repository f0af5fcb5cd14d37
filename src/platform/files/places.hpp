#pragma once

// Where each system keeps things. A path is empty if the environment does not name it.

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace grapevine::io {

// Returns a variable's value, or null, as io::variable() does.
using Environment = std::function<const char*(const char* name)>;

// The user's state: the first directory of $STATE_DIRECTORY (systemd), or $XDG_STATE_HOME/grapevine, by default under
// ~/.local/state. On Windows %LOCALAPPDATA%\grapevine.
std::filesystem::path state_dir(const Environment& environment);
// The user's settings: $XDG_CONFIG_HOME/grapevine, by default under ~/.config. On Windows %APPDATA%\grapevine.
std::filesystem::path config_dir(const Environment& environment);
// What the user's running processes share: $XDG_RUNTIME_DIR/grapevine or /tmp/grapevine-UID. On Windows
// %LOCALAPPDATA%\grapevine\_run. Never empty.
std::filesystem::path runtime_dir();

// The data directory of the host's own node: /var/lib/grapevine/default, or %ProgramData%\grapevine\default.
std::filesystem::path host_node_dir();
// Whether the host's node is this user's default: for root, unless it has moved its state, and for an administrator.
[[nodiscard]] bool prefers_host_node(const Environment& environment);

// The absolute folders of $PATH, and the file name of a program in one.
std::vector<std::filesystem::path> program_path();
std::string program_file(std::string_view name);

// The PEM file of the system's certificate authorities: $SSL_CERT_FILE, or the first that exists of those of the common
// distributions and macOS. Empty on Windows without that variable, where GnuTLS reads the system's store.
std::filesystem::path certificate_bundle();

// A text that identifies this installation of the system, and that other hosts do not know. Empty if there is none.
std::string machine_secret();

}  // namespace grapevine::io
