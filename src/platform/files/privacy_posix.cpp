#include "platform/files/privacy.hpp"

#include <cerrno>

#include <sys/stat.h>
#include <unistd.h>

namespace grapevine::io {

namespace {

using base::ErrorCode;

base::Error failure_to(std::string_view action, int error) {
    return {system_error("", "", error).code, std::string(action) + ": " + errno_text(error)};
}

}  // namespace

std::optional<base::Error> fault_of_file(const Fd& file, Privacy privacy) {
    struct stat info{};
    if (::fstat(file.get(), &info) != 0) return failure_to("cannot be examined", errno);
    if (S_ISDIR(info.st_mode)) return base::Error{ErrorCode::invalid, "is a directory, must be a regular file"};
    if (!S_ISREG(info.st_mode) && !S_ISFIFO(info.st_mode))
        return base::Error{ErrorCode::invalid, "must be a regular file or a pipe"};
    if (privacy == Privacy::anyone) return std::nullopt;
    // Root's files are accepted too, because root may give a service a secret through the file's group.
    const bool ours = info.st_uid == ::geteuid();
    if (!ours && info.st_uid != 0) return base::Error{ErrorCode::denied, "belongs to another user"};
    if ((info.st_mode & (ours ? S_IRWXG | S_IRWXO : S_IWGRP | S_IRWXO)) != 0)
        return base::Error{ErrorCode::denied, "is open to others, its mode must be 0600"};
    return std::nullopt;
}

std::optional<base::Error> fault_of_folder(const std::filesystem::path& path) {
    struct stat name{}, info{};
    if (::lstat(path.c_str(), &name) != 0 || ::stat(path.c_str(), &info) != 0)
        return failure_to("cannot be examined", errno);
    if (!S_ISDIR(info.st_mode)) return base::Error{ErrorCode::invalid, "is not a directory"};
    // In /tmp anybody can plant a link to our directory. Links owned by root are followed, because systemd creates
    // them.
    const bool is_planted = name.st_uid != ::geteuid() && name.st_uid != 0;
    if (is_planted || info.st_uid != ::geteuid()) return base::Error{ErrorCode::denied, "belongs to another user"};
    if ((info.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return base::Error{ErrorCode::denied, "can be written by others, its mode must be 0700"};
    if (::access(path.c_str(), W_OK | X_OK) != 0) return failure_to("cannot be written", errno);
    return std::nullopt;
}

}  // namespace grapevine::io
