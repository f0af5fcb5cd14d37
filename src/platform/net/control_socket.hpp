#pragma once

// Binds and connects the Unix socket in a data directory. A path longer than sun_path is reached through a descriptor
// of its directory.

#include <filesystem>
#include <optional>
#include <utility>

#include "base/result.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

inline constexpr std::string_view kControlSocketName = "control.sock";

inline constexpr std::string_view kSupervisorSocketName = "supervisor.sock";

// The kind of process that serves the socket. Both behave the same (control_server.hpp).
enum class ControlPeer : std::uint8_t { node, supervisor };

// The file's name in the directory.
std::string_view socket_name(ControlPeer peer);

// Listens on <data_dir>/<socket_name>, mode 0600. The caller must hold the directory's lock. Any existing socket then
// belongs to a dead process, and is replaced.
base::Result<Fd> listen_control_socket(const std::filesystem::path& data_dir, int backlog,
                                       ControlPeer peer = ControlPeer::node);

// Identifies a socket file, to detect its replacement. All zero if there is no file.
struct SocketFile {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    friend bool operator==(const SocketFile&, const SocketFile&) = default;
};
SocketFile socket_file(const std::filesystem::path& path);

// Does not wait for the server: the kernel queues or refuses the connection. The socket is non-blocking.
base::Result<Fd> connect_control_socket(const std::filesystem::path& data_dir, ControlPeer peer = ControlPeer::node);

// Whether the client runs as this process's user, or as root.
[[nodiscard]] bool is_own_user(int fd);
// The client's numeric user id, or nothing if the system does not tell it.
[[nodiscard]] std::optional<std::uint32_t> user_of_client(int fd);

// Two non-blocking sockets that are connected to each other.
base::Result<std::pair<Fd, Fd>> socket_pair();

}  // namespace grapevine::io
