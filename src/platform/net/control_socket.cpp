#include "platform/net/control_socket.hpp"

#include <cerrno>
#include <cstring>
#include <string>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/assert.hpp"
#include "platform/files/files.hpp"

namespace grapevine::io {

namespace {

// A short address for the socket. It refers to the descriptor `dir`, and is valid only while that is open.
struct SocketName {
    Fd dir;
    sockaddr_un addr{};
    socklen_t length = 0;
    [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&addr); }
};

base::Result<SocketName> name_socket(const std::filesystem::path& data_dir, ControlPeer peer) {
    SocketName name;
    name.dir = Fd(::open(data_dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!name.dir.valid())
        return tl::unexpected(system_error(file_subject("data directory", data_dir), "cannot be opened", errno));
    const std::string path = "/proc/self/fd/" + std::to_string(name.dir.get()) + '/' + std::string(socket_name(peer));
    GRAPEVINE_ASSERT(path.size() < sizeof name.addr.sun_path, "the short name fits");
    name.addr.sun_family = AF_UNIX;
    std::memcpy(name.addr.sun_path, path.c_str(), path.size() + 1);
    name.length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + 1);
    return name;
}

}  // namespace

std::string_view socket_name(ControlPeer peer) {
    return peer == ControlPeer::node ? kControlSocketName : kSupervisorSocketName;
}

base::Result<Fd> listen_control_socket(const std::filesystem::path& data_dir, int backlog, ControlPeer peer) {
    const std::string subject = file_subject("control socket", data_dir / socket_name(peer));
    const auto name = name_socket(data_dir, peer);
    if (!name) return tl::unexpected(name.error());
    Fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    ::unlinkat(name->dir.get(), socket_name(peer).data(), 0);
    if (!socket.valid() || ::bind(socket.get(), name->get(), name->length) != 0 ||
        ::chmod(name->addr.sun_path, S_IRUSR | S_IWUSR) != 0 || ::listen(socket.get(), backlog) != 0) {
        return tl::unexpected(system_error(subject, "cannot be opened", errno));
    }
    return socket;
}

SocketFile socket_file(const std::filesystem::path& path) {
    struct stat info{};
    return ::lstat(path.c_str(), &info) == 0 ? SocketFile{info.st_dev, info.st_ino} : SocketFile{};
}

base::Result<Fd> connect_control_socket(const std::filesystem::path& data_dir, ControlPeer peer) {
    const auto name = name_socket(data_dir, peer);
    if (!name) return tl::unexpected(name.error());
    Fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (socket.valid() && ::connect(socket.get(), name->get(), name->length) == 0) return socket;
    const std::string subject = file_subject("data directory", data_dir);
    if (errno == ECONNREFUSED || errno == ENOENT) {
        return base::fail(
            base::ErrorCode::not_found,
            subject + (peer == ControlPeer::node ? ": no node runs there" : ": no supervisor runs there"));
    }
    if (errno == EAGAIN) {
        return base::fail(base::ErrorCode::busy,
                          subject + (peer == ControlPeer::node ? ": the node there does not answer"
                                                               : ": the supervisor there does not answer"));
    }
    return tl::unexpected(system_error(subject, "its control socket cannot be reached", errno));
}

std::optional<std::uint32_t> user_of_client(int fd) {
    ucred peer{};
    socklen_t length = sizeof peer;
    return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 ? std::optional(peer.uid) : std::nullopt;
}

bool is_own_user(int fd) {
    const auto user = user_of_client(fd);
    return user == ::geteuid() || user == 0U;
}

base::Result<std::pair<Fd, Fd>> socket_pair() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return tl::unexpected(system_error("socket pair", "cannot be made", errno));
    return std::pair(Fd(ends[0]), Fd(ends[1]));
}

}  // namespace grapevine::io
