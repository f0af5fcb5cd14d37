#include "platform/files/fd.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "platform/windows.hpp"

namespace grapevine::io {

namespace {

constexpr int kUnmapped = 0x10000;  // Added to a code of Windows that has no errno.

struct KnownError {
    DWORD code;
    int error;
    const char* text = nullptr;  // Where the C runtime has none.
};

constexpr auto kKnownErrors = std::to_array<KnownError>({
    {ERROR_FILE_NOT_FOUND, ENOENT},
    {ERROR_PATH_NOT_FOUND, ENOENT},
    {ERROR_INVALID_DRIVE, ENOENT},
    {ERROR_DIRECTORY, ENOTDIR},
    {ERROR_ACCESS_DENIED, EACCES},
    {WSAEACCES, EACCES},
    {ERROR_WRITE_PROTECT, EROFS},
    {ERROR_FILE_EXISTS, EEXIST},
    {ERROR_ALREADY_EXISTS, EEXIST},
    {ERROR_DISK_FULL, ENOSPC},
    {ERROR_HANDLE_DISK_FULL, ENOSPC},
    {ERROR_TOO_MANY_OPEN_FILES, EMFILE},
    {WSAEMFILE, EMFILE},
    {ERROR_NOT_ENOUGH_MEMORY, ENOMEM},
    {ERROR_INVALID_HANDLE, EBADF},
    {WSAENOTSOCK, EBADF},
    {WSAEINVAL, EINVAL},
    {ERROR_BROKEN_PIPE, EPIPE},
    {ERROR_NO_DATA, EPIPE},
    {ERROR_PIPE_NOT_CONNECTED, EPIPE},
    {WSAESHUTDOWN, EPIPE},
    {WSAEWOULDBLOCK, EAGAIN},
    {ERROR_SHARING_VIOLATION, EBUSY, "Another program has the file open"},
    {WSAEADDRINUSE, EADDRINUSE, "Address already in use"},
    {WSAEADDRNOTAVAIL, EADDRNOTAVAIL, "Cannot assign requested address"},
    {WSAEAFNOSUPPORT, EAFNOSUPPORT, "Address family not supported by protocol"},
    {WSAECONNREFUSED, ECONNREFUSED, "Connection refused"},
    {WSAECONNRESET, ECONNRESET, "Connection reset by peer"},
    {WSAECONNABORTED, ECONNRESET},
    {WSAENOTCONN, ENOTCONN, "Transport endpoint is not connected"},
    {WSAETIMEDOUT, ETIMEDOUT, "Connection timed out"},
    {WSAENETDOWN, ENETDOWN, "Network is down"},
    {WSAENETUNREACH, ENETUNREACH, "Network is unreachable"},
    {WSAEHOSTUNREACH, EHOSTUNREACH, "No route to host"},
    {WSAEMSGSIZE, EMSGSIZE, "Message too long"},
    {WSAENOBUFS, ENOBUFS, "No buffer space available"},
});

std::string message_of(DWORD code) {
    std::array<wchar_t, 512> text{};
    const DWORD length = ::FormatMessageW(FORMAT_MESSAGE_FROM_SYSTEM | FORMAT_MESSAGE_IGNORE_INSERTS, nullptr, code, 0,
                                          text.data(), text.size(), nullptr);
    std::string message = to_utf8({text.data(), length});
    message.resize(message.find_last_not_of(". \r\n") + 1);
    return (message.empty() ? "error" : message) + " (" + std::to_string(code) + ')';
}

}  // namespace

int errno_of(DWORD code) {
    const auto known = std::ranges::find(kKnownErrors, code, &KnownError::code);
    return code == 0 ? 0 : known != kKnownErrors.end() ? known->error : kUnmapped + static_cast<int>(code & 0xffffU);
}

std::string errno_text(int error) {
    if (error >= kUnmapped) return message_of(static_cast<DWORD>(error - kUnmapped));
    const auto known = std::ranges::find(kKnownErrors, error, &KnownError::error);
    return known != kKnownErrors.end() && known->text != nullptr ? known->text : std::strerror(error);
}

HANDLE handle_of(int fd) {
    constexpr std::array<DWORD, 3> kStreams{STD_INPUT_HANDLE, STD_OUTPUT_HANDLE, STD_ERROR_HANDLE};
    if (fd < 0) return nullptr;  // -1 would mean this process.
    return fd <= 2 ? ::GetStdHandle(kStreams[static_cast<std::size_t>(fd)]) : ::LongToHandle(fd);
}

Fd adopt_handle(HANDLE handle, std::optional<telemetry::Kind> counted_as) {
    if (handle == nullptr || handle == INVALID_HANDLE_VALUE) {
        errno = last_errno();
        return {};
    }
    return counted_as ? Fd(::HandleToLong(handle), *counted_as) : Fd(::HandleToLong(handle));
}

bool is_socket(int fd) {
    int type = 0, length = sizeof type;
    return fd > 2 &&
           ::getsockopt(static_cast<SOCKET>(fd), SOL_SOCKET, SO_TYPE, reinterpret_cast<char*>(&type), &length) == 0;
}

void close_descriptor(int fd) {
    if (is_socket(fd))
        ::closesocket(static_cast<SOCKET>(fd));
    else
        ::CloseHandle(handle_of(fd));
}

std::wstring to_utf16(std::string_view text) {
    std::wstring out(text.size(), L'\0');
    const int size = static_cast<int>(text.size());
    out.resize(static_cast<std::size_t>(::MultiByteToWideChar(CP_UTF8, 0, text.data(), size, out.data(), size)));
    return out;
}

std::string to_utf8(std::wstring_view text) {
    std::string out(3 * text.size(), '\0');
    const int size = static_cast<int>(text.size());
    out.resize(static_cast<std::size_t>(
        ::WideCharToMultiByte(CP_UTF8, 0, text.data(), size, out.data(), 3 * size, nullptr, nullptr)));
    return out;
}

// A process may have 2^24 handles.
base::Status ensure_descriptors() {
    return {};
}

void raise_descriptor_limit() {}

}  // namespace grapevine::io
