#pragma once

// The local socket in a data directory, by which commands reach the process that runs there.
//
// It is a Unix socket. On Windows it is a named pipe with a random name, which the file in the data directory contains,
// and both sides use it through a socket (bridge_windows.hpp).

#include <filesystem>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "platform/files/file_calls.hpp"

namespace grapevine::io {

inline constexpr std::string_view kControlSocketName = "control.sock";

inline constexpr std::string_view kSupervisorSocketName = "supervisor.sock";

// The kind of process that serves the socket. Both behave the same (control_server.hpp).
enum class ControlPeer : std::uint8_t { node, supervisor };

// The file's name in the directory.
inline std::string_view socket_name(ControlPeer peer) {
    return peer == ControlPeer::node ? kControlSocketName : kSupervisorSocketName;
}

struct LocalClient {
    Fd socket;                // Invalid if no client is waiting.
    std::string user{};       // A user id, or on Windows a SID. Empty if the system does not tell it.
    bool is_allowed = false;  // The mode lets it in. That is checked again, in case the file's mode was changed.
};

class ControlListener {
public:
    // `mode` is 0600 or 0660. The caller must hold the directory's lock. Any existing socket then belongs to a dead
    // process, and is replaced.
    static base::Result<std::unique_ptr<ControlListener>> open(const std::filesystem::path& file, int backlog,
                                                               FileMode mode);
    // Removes the file, unless it was replaced, and so belongs to the directory's new owner.
    virtual ~ControlListener() {
        if (is_reachable()) remove_file(file_);
    }
    ControlListener(const ControlListener&) = delete;
    ControlListener& operator=(const ControlListener&) = delete;

    // Readable while a client is waiting.
    [[nodiscard]] virtual int fd() const = 0;
    // Fails if descriptors or memory are exhausted. Pause before the next call then.
    virtual base::Result<LocalClient> accept() = 0;
    // False once the file has been removed or replaced.
    [[nodiscard]] bool is_reachable() const { return id_.is_same_file(file_id(file_)); }

protected:
    explicit ControlListener(const std::filesystem::path& file) : file_(file), id_(file_id(file)) {}

private:
    std::filesystem::path file_;
    FileId id_;
};

// Does not wait for the server: the kernel queues or refuses the connection. The socket is non-blocking. Errors:
// not_found if nobody listens, busy if the queue is full.
base::Result<Fd> connect_control_socket(const std::filesystem::path& data_dir, ControlPeer peer = ControlPeer::node);

// The part of connect_control_socket() that each system has in its own way. On failure errno is set.
Fd connect_local(const std::filesystem::path& file);

}  // namespace grapevine::io
