#include "platform/net/unix_sockets.hpp"

#include <cerrno>
#include <cstddef>
#include <cstring>

#ifndef _WIN32
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#endif

#include "base/encoding.hpp"
#include "platform/files/files.hpp"
#include "platform/files/lock_file.hpp"
#include "platform/files/places.hpp"

namespace grapevine::io {

#ifdef _WIN32

base::Result<NativeAddr> unix_addr(const std::string&) {
    return base::invalid("Unix sockets cannot be forwarded on Windows");
}

int bind_privately(const Fd&, const NativeAddr&) {
    return EAFNOSUPPORT;
}

void remove_if_stale(const std::string&) {}

#else

base::Result<NativeAddr> unix_addr(const std::string& path) {
    sockaddr_un addr{};
    if (path.size() >= sizeof addr.sun_path) return base::invalid("the path is too long for a Unix socket");
    addr.sun_family = AF_UNIX;
    NativeAddr out;
    out.length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.copy(addr.sun_path, path.size()));
    std::memcpy(&out.storage, &addr, sizeof addr);
    return out;
}

// Linux gives the file the socket's mode. Elsewhere nobody can connect before listen(), so there is time for chmod().
int bind_privately(const Fd& socket, const NativeAddr& addr) {
    ::fchmod(socket.get(), S_IRUSR | S_IWUSR);
    const int error = bind_socket(socket, addr);
    return error != 0 ? error : set_mode(reinterpret_cast<const sockaddr_un*>(&addr.storage)->sun_path, 0600);
}

void remove_if_stale(const std::string& path) {
    struct stat file{};
    const auto addr = unix_addr(path);
    if (!addr || ::lstat(path.c_str(), &file) != 0 || !S_ISSOCK(file.st_mode)) return;
    // The type is wrong on purpose, so that no listener notices.
    if (connect_socket(open_socket(AF_UNIX, SOCK_DGRAM), *addr) == ECONNREFUSED) ::unlink(path.c_str());
}

#endif

#if GRAPEVINE_LINUX

namespace {

NativeAddr mark_of(const std::string& name) {
    return unix_addr(std::string(1, '\0') + "grapevine-forward " + name).value();
}

}  // namespace

base::Result<Fd> hold_mark(const std::string& name) {
    Fd mark = open_socket(AF_UNIX, SOCK_DGRAM);
    const int error = mark.valid() ? bind_socket(mark, mark_of(name)) : errno;
    if (error != 0 && error != EADDRINUSE) return base::fail(errno_text(error));
    return error == 0 ? std::move(mark) : Fd();
}

bool is_marked(const std::string& name) {
    return connect_socket(open_socket(AF_UNIX, SOCK_DGRAM), mark_of(name)) == 0;
}

#else

namespace {

std::filesystem::path mark_of(const std::string& name) {
    return runtime_dir() / ("forward-" + base::hex_encode(base::as_bytes(name)));
}

}  // namespace

base::Result<Fd> hold_mark(const std::string& name) {
    if (const auto made = make_private_dir("registry directory", runtime_dir()); !made)
        return tl::unexpected(made.error());
    auto mark = take_lock("its mark", mark_of(name));
    return !mark && mark.error().code == base::ErrorCode::busy ? Fd() : std::move(mark);
}

bool is_marked(const std::string& name) {
    return is_locked(mark_of(name));
}

#endif

}  // namespace grapevine::io
