#include "platform/files/files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

namespace {

constexpr mode_t kGroupOrOther = S_IRWXG | S_IRWXO;

tl::unexpected<base::Error> refuse(const std::string& subject, std::string_view rule, base::ErrorCode code) {
    return base::fail(code, subject + ": " + std::string(rule));
}

base::Status check_file(const std::string& subject, const struct stat& info, std::size_t bytes_max, Privacy privacy) {
    if (S_ISDIR(info.st_mode))
        return refuse(subject, "is a directory, must be a regular file", base::ErrorCode::invalid);
    if (!S_ISREG(info.st_mode) && !S_ISFIFO(info.st_mode))
        return refuse(subject, "must be a regular file or a pipe", base::ErrorCode::invalid);
    // Root's files are accepted too, because root may give a service a secret through the file's group.
    const bool ours = info.st_uid == ::geteuid();
    if (privacy == Privacy::owner_only && !ours && info.st_uid != 0)
        return refuse(subject, "belongs to another user", base::ErrorCode::denied);
    if (privacy == Privacy::owner_only && (info.st_mode & (ours ? kGroupOrOther : S_IWGRP | S_IRWXO)) != 0)
        return refuse(subject, "is open to others, its mode must be 0600", base::ErrorCode::denied);
    if (info.st_size > static_cast<off_t>(bytes_max)) {
        return refuse(subject, "is too long, at most " + std::to_string(bytes_max) + " bytes",
                      base::ErrorCode::invalid);
    }
    return {};
}

// A pipe that no writer has opened yet reads as an empty file, so wait with poll(2).
bool wait_for_pipe(int fd, std::chrono::steady_clock::time_point until) {
    for (;;) {
        const auto left =
            std::chrono::duration_cast<std::chrono::milliseconds>(until - std::chrono::steady_clock::now()).count();
        pollfd asked{.fd = fd, .events = POLLIN, .revents = 0};
        const int ready = left > 0 ? ::poll(&asked, 1, static_cast<int>(left)) : 0;
        if (ready >= 0 || errno != EINTR) return ready > 0;
    }
}

// Reads one byte beyond the limit, to detect a file that has grown. The size in `info` is only a hint, because files
// that are generated as they are read have none.
base::Result<std::string> read_all(const std::string& subject, int fd, const struct stat& info, std::size_t bytes_max) {
    const auto expected = static_cast<std::size_t>(std::max<off_t>(info.st_size, 0));
    const auto until = std::chrono::steady_clock::now() + kPipePatience;
    std::string content(std::min(expected, bytes_max) + 1, '\0');
    std::size_t length = 0;
    while (length <= bytes_max) {
        if (S_ISFIFO(info.st_mode) && !wait_for_pipe(fd, until))
            return refuse(subject, "is a pipe whose writer has not closed it", base::ErrorCode::failed);
        if (length == content.size()) content.resize(std::min(2 * length, bytes_max + 1));
        const ssize_t got = ::read(fd, content.data() + length, content.size() - length);
        if (got < 0 && (errno == EINTR || errno == EAGAIN)) continue;
        if (got < 0) return tl::unexpected(system_error(subject, "cannot be read", errno));
        if (got == 0) break;
        length += static_cast<std::size_t>(got);
    }
    if (length > bytes_max) {
        return refuse(subject, "is too long, at most " + std::to_string(bytes_max) + " bytes",
                      base::ErrorCode::invalid);
    }
    content.resize(length);
    return content;
}

base::Status sync_dir(const std::string& subject, const std::filesystem::path& dir) {
    const Fd fd(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid() || ::fsync(fd.get()) != 0)
        return tl::unexpected(system_error(subject, "cannot sync its directory", errno));
    return {};
}

base::Status write_all(const std::string& subject, int fd, std::string_view content, mode_t mode,
                       Durability durability) {
    if (const int error = write_fully(fd, content); error != 0)
        return tl::unexpected(system_error(subject, "cannot be written", error));
    if (::fchmod(fd, mode) != 0 || (durability == Durability::synced && ::fsync(fd) != 0))
        return tl::unexpected(system_error(subject, "cannot be written", errno));
    return {};
}

std::filesystem::path parent_of(const std::filesystem::path& path) {
    return path.has_parent_path() ? path.parent_path() : std::filesystem::path(".");
}

}  // namespace

std::string file_subject(std::string_view what, const std::filesystem::path& path) {
    return std::string(what) + " '" + base::printable(path.native(), 256) + '\'';
}

base::Result<std::string> read_file(std::string_view what, const std::filesystem::path& path, std::size_t bytes_max,
                                    Privacy privacy, Links links) {
    const std::string subject = file_subject(what, path);
    // O_NONBLOCK keeps open() from blocking on a pipe.
    const int nofollow = links == Links::refuse ? O_NOFOLLOW : 0;
    const Fd fd(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | nofollow));
    if (!fd.valid()) {
        const int error = errno;
        struct stat link{};
        if (error == ELOOP)
            return refuse(subject, "is a symbolic link, must be a regular file", base::ErrorCode::invalid);
        if (error == ENOENT && ::lstat(path.c_str(), &link) == 0)
            return refuse(subject, "is a symbolic link to a missing file", base::ErrorCode::failed);
        return tl::unexpected(system_error(subject, "cannot be opened", error));
    }
    struct stat info{};
    if (::fstat(fd.get(), &info) != 0) return tl::unexpected(system_error(subject, "cannot be examined", errno));
    if (const auto status = check_file(subject, info, bytes_max, privacy); !status)
        return tl::unexpected(status.error());
    return read_all(subject, fd.get(), info, bytes_max);
}

base::Status write_file_atomically(std::string_view what, const std::filesystem::path& path, std::string_view content,
                                   mode_t mode, Durability durability) {
    const std::string subject = file_subject(what, path);
    std::error_code ignored;
    if (std::filesystem::is_other(path, ignored))  // Otherwise root could replace /dev/null.
        return refuse(subject, "is a device, a pipe or a socket, and is not replaced", base::ErrorCode::invalid);
    std::string temporary = path.native() + ".XXXXXX";
    const Fd fd(::mkostemp(temporary.data(), O_CLOEXEC));
    if (!fd.valid()) return tl::unexpected(system_error(subject, "cannot be created", errno));
    if (auto status = write_all(subject, fd.get(), content, mode, durability); !status) {
        ::unlink(temporary.c_str());
        return status;
    }
    if (::rename(temporary.c_str(), path.c_str()) != 0) {
        const int error = errno;
        ::unlink(temporary.c_str());
        return tl::unexpected(system_error(subject, "cannot be replaced", error));
    }
    return durability == Durability::synced ? sync_dir(subject, parent_of(path)) : base::Status{};
}

base::Status make_private_dir(std::string_view what, const std::filesystem::path& path) {
    const std::string subject = file_subject(what, path);
    std::error_code error;
    if (path.has_parent_path()) {
        std::filesystem::create_directories(path.parent_path(), error);
        if (error) return tl::unexpected(system_error(subject, "cannot create its parent directories", error.value()));
    }
    if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST)
        return tl::unexpected(system_error(subject, "cannot be created", errno));
    struct stat name{}, info{};
    if (::lstat(path.c_str(), &name) != 0 || ::stat(path.c_str(), &info) != 0)
        return tl::unexpected(system_error(subject, "cannot be examined", errno));
    if (!S_ISDIR(info.st_mode)) return refuse(subject, "is not a directory", base::ErrorCode::invalid);
    // In /tmp anybody can plant a link to our directory. Links owned by root are followed, because systemd creates
    // them.
    const bool is_planted = name.st_uid != ::geteuid() && name.st_uid != 0;
    if (is_planted || info.st_uid != ::geteuid())
        return refuse(subject, "belongs to another user", base::ErrorCode::denied);
    if ((info.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return refuse(subject, "can be written by others, its mode must be 0700", base::ErrorCode::denied);
    if (::access(path.c_str(), W_OK | X_OK) != 0)
        return tl::unexpected(system_error(subject, "cannot be written", errno));
    return {};
}

base::Status make_folder_of(std::string_view what, const std::filesystem::path& file) {
    const std::filesystem::path folder = file.parent_path();
    std::error_code error;
    if (folder.empty() || std::filesystem::exists(folder, error)) return {};
    return make_private_dir("folder of " + std::string(what), folder);
}

void set_mode(const std::filesystem::path& path, mode_t mode) {
    ::chmod(path.c_str(), mode);
}

void remove_file(const std::filesystem::path& path) {
    ::unlink(path.c_str());
}

FileStamp file_stamp(const std::filesystem::path& path) {
    struct stat file{};
    ::stat(path.c_str(), &file);
    return {static_cast<std::int64_t>(file.st_ino), file.st_ctim.tv_sec, file.st_ctim.tv_nsec};
}

base::Result<Fd> open_for_appending(std::string_view subject, const std::filesystem::path& path) {
    Fd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
    if (!file.valid()) return tl::unexpected(system_error(subject, "cannot be opened", errno));
    return file;
}

base::Status append_whole(const std::string& subject, const Fd& file, std::string_view record) {
    ssize_t put = -1;
    do {
        put = ::write(file.get(), record.data(), record.size());
    } while (put < 0 && errno == EINTR);
    if (put == static_cast<ssize_t>(record.size())) return {};
    if (put < 0) return tl::unexpected(system_error(subject, "cannot be written", errno));
    struct stat info{};
    const bool undone = ::fstat(file.get(), &info) == 0 && ::ftruncate(file.get(), info.st_size - put) == 0;
    return base::fail(base::ErrorCode::exhausted,
                      subject + ": no room for a record" + (undone ? "" : ", and a part of it remains"));
}

base::Status make_private_file(std::string_view what, const std::filesystem::path& path) {
    const Fd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file.valid()) return tl::unexpected(system_error(file_subject(what, path), "open", errno));
    ::fchmod(file.get(), 0600);
    return {};
}

FileEnd read_end(const std::filesystem::path& path, std::size_t bytes_max) {
    FileEnd out;
    const Fd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK));
    struct stat status{};
    if (!file.valid() || ::fstat(file.get(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_size <= 0)
        return out;
    const auto size = static_cast<std::uint64_t>(status.st_size);
    const std::uint64_t from = size > bytes_max ? size - bytes_max : 0;
    out.whole = from == 0;
    out.text.resize(static_cast<std::size_t>(size - from));
    const ssize_t got = ::pread(file.get(), out.text.data(), out.text.size(), static_cast<off_t>(from));
    out.text.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    return out;
}

}  // namespace grapevine::io
