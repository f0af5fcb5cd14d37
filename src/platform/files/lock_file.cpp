#include "platform/files/lock_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <array>
#include <cerrno>
#include <charconv>

namespace grapevine::io {

namespace {

struct flock whole_file(short type) {
    struct flock lock{};
    lock.l_type = type;
    lock.l_whence = SEEK_SET;
    return lock;
}

std::int64_t read_pid(int fd) {
    std::array<char, 24> text{};
    const ssize_t got = ::pread(fd, text.data(), text.size(), 0);
    std::int64_t pid = 0;
    if (got > 0) std::from_chars(text.data(), text.data() + got, pid);
    return pid;
}

// The text has a fixed length, so it can overwrite the previous pid even on a full disk, where a new file stays empty.
void write_pid(int fd) {
    constexpr std::size_t kLength = 20;
    std::string text = std::to_string(::getpid());
    text.resize(kLength - 1, ' ');
    text += '\n';
    if (::pwrite(fd, text.data(), text.size(), 0) != static_cast<ssize_t>(text.size()) || ::ftruncate(fd, kLength) != 0)
        static_cast<void>(::ftruncate(fd, 0) == 0);
}

}  // namespace

base::Result<Fd> take_lock(std::string_view subject, const std::filesystem::path& path,
                           std::optional<telemetry::Kind> counted_as) {
    const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return tl::unexpected(system_error(subject, "its lock cannot be opened", errno));
    Fd file = counted_as ? Fd(fd, *counted_as) : Fd(fd);
    struct flock lock = whole_file(F_WRLCK);
    if (::fcntl(fd, F_OFD_SETLK, &lock) != 0) {
        if (errno != EAGAIN && errno != EACCES) return tl::unexpected(system_error(subject, "cannot be locked", errno));
        return base::fail(base::ErrorCode::busy, std::string(subject) + ": in use");
    }
    write_pid(fd);
    return file;
}

std::optional<std::int64_t> lock_holder(const std::filesystem::path& path) {
    const Fd fd(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (!fd.valid()) return std::nullopt;
    struct flock lock = whole_file(F_RDLCK);
    if (::fcntl(fd.get(), F_OFD_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return std::nullopt;
    return read_pid(fd.get());
}

bool is_still_at(const Fd& file, const std::filesystem::path& path) {
    struct stat held{};
    struct stat there{};
    return ::fstat(file.get(), &held) == 0 && ::stat(path.c_str(), &there) == 0 && held.st_dev == there.st_dev &&
           held.st_ino == there.st_ino;
}

}  // namespace grapevine::io
