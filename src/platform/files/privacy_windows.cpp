#include "platform/files/privacy.hpp"

#include "platform/files/access_windows.hpp"

namespace grapevine::io {

namespace {

using base::ErrorCode;

constexpr const char* kHowToClose = "; to close it: icacls PATH /inheritance:r /grant:r \"%USERNAME%:F\"";

// MinGW's std::filesystem knows only plain paths of up to 260 characters. The rest is for the names inside the folder.
constexpr DWORD kFolderPathMax = 180;

bool is_folder(HANDLE file) {
    FILE_STANDARD_INFO info{};
    return ::GetFileInformationByHandleEx(file, FileStandardInfo, &info, sizeof info) && info.Directory;
}

Handle open_folder(const std::filesystem::path& path, DWORD flags) {
    return own_handle(open_patiently(path, READ_CONTROL | FILE_READ_ATTRIBUTES, kShareAll, OPEN_EXISTING,
                                     FILE_FLAG_BACKUP_SEMANTICS | flags));
}

}  // namespace

std::optional<base::Error> fault_of_file(const Fd& file, Privacy privacy) {
    const HANDLE handle = handle_of(file.get());
    const DWORD type = ::GetFileType(handle);
    if (type == FILE_TYPE_PIPE) return std::nullopt;
    if (type != FILE_TYPE_DISK) return base::Error{ErrorCode::invalid, "must be a regular file or a pipe"};
    if (is_folder(handle)) return base::Error{ErrorCode::invalid, "is a directory, must be a regular file"};
    if (privacy == Privacy::anyone) return std::nullopt;
    const Access access = access_to(handle);
    if (!access.has_trusted_owner) return base::Error{ErrorCode::denied, "belongs to another user"};
    if (access.others_read || access.others_write)
        return base::Error{ErrorCode::denied, std::string("is open to others") + kHowToClose};
    return std::nullopt;
}

// Anybody can plant a junction in %ProgramData%, so the owner of the name itself counts too.
std::optional<base::Error> fault_of_folder(const std::filesystem::path& path) {
    if (path.native().starts_with(L"\\\\?\\") ||
        ::GetFullPathNameW(path.c_str(), 0, nullptr, nullptr) > kFolderPathMax + 1)
        return base::Error{ErrorCode::invalid, "its whole path must have at most " + std::to_string(kFolderPathMax) +
                                                   " characters, and must not begin with \\\\?\\"};
    const Handle name = open_folder(path, FILE_FLAG_OPEN_REPARSE_POINT);
    const Handle folder = name ? open_folder(path, 0) : nullptr;
    if (!folder) return base::Error{ErrorCode::denied, "cannot be examined: " + errno_text(last_errno())};
    if (!is_folder(folder.get())) return base::Error{ErrorCode::invalid, "is not a directory"};
    const Access access = access_to(folder.get());
    if (!access.has_trusted_owner || !access_to(name.get()).has_trusted_owner)
        return base::Error{ErrorCode::denied, "belongs to another user"};
    if (access.others_write)
        return base::Error{ErrorCode::denied, std::string("can be written by others") + kHowToClose};
    return std::nullopt;
}

}  // namespace grapevine::io
