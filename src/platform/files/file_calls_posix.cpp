#include "platform/files/file_calls.hpp"

#include <array>
#include <cerrno>
#include <cstdio>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "platform/files/list_folder.hpp"

namespace grapevine::io {

namespace {

int errno_if(int result) {
    return result == 0 ? 0 : errno;
}

FileId id_of(const struct stat& info) {
#ifdef __APPLE__
    const timespec changed = info.st_ctimespec;
#else
    const timespec changed = info.st_ctim;
#endif
    return {static_cast<std::uint64_t>(info.st_dev), info.st_ino, changed.tv_sec * 1'000'000'000LL + changed.tv_nsec};
}

}  // namespace

Fd open_file(const std::filesystem::path& path, FileUse use, Links links) {
    constexpr std::array kFlags{O_RDONLY,         O_RDONLY | O_NONBLOCK,     O_RDWR,
                                O_RDWR | O_CREAT, O_RDWR | O_CREAT | O_EXCL, O_WRONLY | O_CREAT | O_APPEND};
    const int nofollow = links == Links::refuse ? O_NOFOLLOW : 0;
    return Fd(::open(path.c_str(), kFlags.at(static_cast<std::size_t>(use)) | O_CLOEXEC | nofollow, 0600));
}

Transfer read_at(const Fd& file, std::uint64_t offset, std::span<char> buffer) {
    const ssize_t got = ::pread(file.get(), buffer.data(), buffer.size(), static_cast<off_t>(offset));
    return got < 0 ? Transfer{.error = errno} : Transfer{static_cast<std::size_t>(got)};
}

int write_at(const Fd& file, std::uint64_t offset, std::string_view data) {
    for (std::size_t done = 0; done < data.size();) {
        const ssize_t put =
            ::pwrite(file.get(), data.data() + done, data.size() - done, static_cast<off_t>(offset + done));
        if (put < 0 && errno != EINTR) return errno;
        if (put > 0) done += static_cast<std::size_t>(put);
    }
    return 0;
}

std::optional<std::uint64_t> file_size(const Fd& file) {
    struct stat info{};
    if (::fstat(file.get(), &info) != 0 || !S_ISREG(info.st_mode)) return std::nullopt;
    return static_cast<std::uint64_t>(info.st_size);
}

int truncate_file(const Fd& file, std::uint64_t size) {
    return errno_if(::ftruncate(file.get(), static_cast<off_t>(size)));
}

// On macOS fsync() leaves the data in the drive's cache. Network file systems have nothing better.
int sync_file(const Fd& file) {
#ifdef F_FULLFSYNC
    if (::fcntl(file.get(), F_FULLFSYNC) == 0) return 0;
    return errno == ENOTSUP || errno == EINVAL ? errno_if(::fsync(file.get())) : errno;
#else
    return errno_if(::fdatasync(file.get()));
#endif
}

int sync_folder(const std::filesystem::path& folder) {
    const Fd opened(::open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!opened.valid()) return errno;
#ifdef F_FULLFSYNC
    return sync_file(opened);
#else
    return errno_if(::fsync(opened.get()));
#endif
}

int rename_file(const std::filesystem::path& from, const std::filesystem::path& to) {
    return errno_if(::rename(from.c_str(), to.c_str()));
}

int remove_file(const std::filesystem::path& path) {
    return errno_if(::unlink(path.c_str()));
}

int make_folder(const std::filesystem::path& path) {
    return errno_if(::mkdir(path.c_str(), S_IRWXU));
}

int list_folder(const std::filesystem::path& folder, std::vector<FolderEntry>& entries) {
    std::error_code error, ignored;
    for (std::filesystem::directory_iterator it(folder, error), end; !error && it != end; it.increment(error))
        if (it->is_regular_file(ignored))
            entries.push_back({it->path().filename().string(), false, it->file_size(ignored)});
        else if (it->is_directory(ignored))
            entries.push_back({it->path().filename().string(), true});
    return error.value();
}

int remove_empty_folder(const std::filesystem::path& path) {
    return errno_if(::rmdir(path.c_str()));
}

int set_mode(const std::filesystem::path& path, FileMode mode) {
    return errno_if(::chmod(path.c_str(), static_cast<mode_t>(mode)));
}

FileId file_id(const std::filesystem::path& path) {
    struct stat info{};
    return ::stat(path.c_str(), &info) == 0 ? id_of(info) : FileId{};
}

FileId file_id(const Fd& file) {
    struct stat info{};
    return ::fstat(file.get(), &info) == 0 ? id_of(info) : FileId{};
}

}  // namespace grapevine::io
