#include "platform/files/lock_file.hpp"

#include <cerrno>

#include <fcntl.h>
#include <unistd.h>

#include "platform/files/file_calls.hpp"

namespace grapevine::io {

namespace {

struct flock whole_file(short type) {
    struct flock lock{};
    lock.l_type = type;
    lock.l_whence = SEEK_SET;
    return lock;
}

}  // namespace

// The lock belongs to the open file (POSIX.1-2024), so that nodes of one process exclude each other too.
Fd open_locked(const std::filesystem::path& path) {
    Fd file = open_file(path, FileUse::create, Links::refuse);
    struct flock lock = whole_file(F_WRLCK);
    if (!file.valid() || ::fcntl(file.get(), F_OFD_SETLK, &lock) == 0) return file;
    const int error = errno == EACCES ? EAGAIN : errno;
    file.reset();
    errno = error;
    return file;
}

bool is_locked(const std::filesystem::path& path) {
    const Fd file = open_file(path, FileUse::read, Links::refuse);
    struct flock lock = whole_file(F_RDLCK);
    return file.valid() && ::fcntl(file.get(), F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

}  // namespace grapevine::io
