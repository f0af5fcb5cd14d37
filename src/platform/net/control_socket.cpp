#include "platform/net/control_socket.hpp"

#include <cerrno>

#include "platform/files/files.hpp"

namespace grapevine::io {

base::Result<Fd> connect_control_socket(const std::filesystem::path& data_dir, ControlPeer peer) {
    Fd socket = connect_local(data_dir / socket_name(peer));
    if (socket.valid()) return socket;
    const int error = errno;
    const std::string subject = file_subject("data directory", data_dir);
    const std::string who = peer == ControlPeer::node ? "node" : "supervisor";
    if (std::error_code missing; !std::filesystem::is_directory(data_dir, missing))
        return tl::unexpected(system_error(subject, "cannot be opened", error));
    if (error == ECONNREFUSED || error == ENOENT)
        return base::fail(base::ErrorCode::not_found, subject + ": no " + who + " runs there");
    if (error == EAGAIN) return base::fail(base::ErrorCode::busy, subject + ": the " + who + " there does not answer");
    return tl::unexpected(system_error(subject, "its control socket cannot be reached", error));
}

}  // namespace grapevine::io
