#include "platform/net/control_socket.hpp"

#include <cerrno>

#include <fcntl.h>
#include <unistd.h>

#include "platform/files/files.hpp"
#include "platform/net/tcp.hpp"
#include "platform/net/unix_sockets.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

// Calls `use` with an address of the file, and returns its errno. A path that is too long for an address is reached
// through a descriptor of its directory, or where there is no /proc through a link in /tmp.
template <typename Use>
int with_address(const fs::path& file, Use use) {
    if (const auto addr = unix_addr(file.native())) return use(*addr);
#if GRAPEVINE_LINUX
    const Fd dir(::open(file.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!dir.valid()) return errno;
    return use(unix_addr("/proc/self/fd/" + std::to_string(dir.get()) + '/' + file.filename().native()).value());
#else
    std::error_code ignored;
    const fs::path link = "/tmp/grapevine-link-" + std::to_string(seeded_rng().next());
    if (::symlink(fs::absolute(file, ignored).parent_path().c_str(), link.c_str()) != 0) return errno;
    const int error = use(unix_addr(link / file.filename()).value());
    remove_file(link);
    return error;
#endif
}

std::optional<uid_t> user_of_client(const Fd& socket) {
#ifdef __linux__
    ucred peer{};
    socklen_t length = sizeof peer;
    const bool is_known = ::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0;
    return is_known ? std::optional(peer.uid) : std::nullopt;
#else
    uid_t user = 0;
    gid_t group = 0;
    return ::getpeereid(socket.get(), &user, &group) == 0 ? std::optional(user) : std::nullopt;
#endif
}

class UnixListener final : public ControlListener {
public:
    UnixListener(const fs::path& file, Fd socket, FileMode mode)
        : ControlListener(file), socket_(std::move(socket)), mode_(mode) {}

    [[nodiscard]] int fd() const override { return socket_.get(); }

    base::Result<LocalClient> accept() override {
        auto client = accept_on(socket_);
        if (!client) return tl::unexpected(client.error());
        const auto user = client->socket.valid() ? user_of_client(client->socket) : std::nullopt;
        return LocalClient{std::move(client->socket), user ? std::to_string(*user) : "",
                           mode_ != 0600 || user == ::geteuid() || user == 0U};
    }

private:
    Fd socket_;
    FileMode mode_;
};

}  // namespace

base::Result<std::unique_ptr<ControlListener>> ControlListener::open(const fs::path& file, int backlog, FileMode mode) {
    remove_file(file);
    Fd socket = open_socket(AF_UNIX, SOCK_STREAM);
    int error =
        socket.valid() ? with_address(file, [&](const auto& addr) { return bind_socket(socket, addr); }) : errno;
    if (error == 0) error = set_mode(file, mode);
    if (error == 0 && ::listen(socket.get(), backlog) != 0) error = errno;
    if (error != 0)
        return tl::unexpected(system_error(file_subject("control socket", file), "cannot be opened", error));
    return std::make_unique<UnixListener>(file, std::move(socket), mode);
}

Fd connect_local(const fs::path& file) {
    Fd socket = open_socket(AF_UNIX, SOCK_STREAM);
    if (!socket.valid()) return socket;
    const int error = with_address(file, [&](const auto& addr) { return connect_socket(socket, addr); });
    if (error != 0) socket.reset();
    errno = error;
    return socket;
}

}  // namespace grapevine::io
