// The holder has the file open for writing, and shares that with nobody.

#include "platform/files/lock_file.hpp"

#include <cerrno>

#include "platform/files/access_windows.hpp"

namespace grapevine::io {

namespace {

constexpr DWORD kShareNoWrites = FILE_SHARE_READ | FILE_SHARE_DELETE;

}  // namespace

// A reader that excludes writers, such as is_locked() or a virus scanner, is waited for.
Fd open_locked(const std::filesystem::path& path) {
    Fd file;
    if (!is_locked(path)) {
        file = adopt_handle(open_patiently(path, GENERIC_READ | GENERIC_WRITE, kShareNoWrites, OPEN_ALWAYS,
                                           FILE_FLAG_OPEN_REPARSE_POINT));
        if (file.valid() || errno != EBUSY) return file;
    }
    errno = EAGAIN;
    return file;
}

bool is_locked(const std::filesystem::path& path) {
    const Handle any =
        own_handle(open_patiently(path, FILE_READ_ATTRIBUTES, kShareAll, OPEN_EXISTING, FILE_FLAG_OPEN_REPARSE_POINT));
    if (!any) return false;
    const Handle alone = own_handle(::ReOpenFile(any.get(), FILE_READ_DATA, kShareNoWrites, 0));
    return !alone && ::GetLastError() == ERROR_SHARING_VIOLATION;
}

}  // namespace grapevine::io
