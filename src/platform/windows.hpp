#pragma once

// What all `_windows.cpp` files share.
//
// A descriptor is the value of a handle or a socket, which Windows keeps below 2^31. Handles are multiples of four, so
// 0, 1 and 2 can stand for the standard streams. Errors are errno values, as on the other systems.

#include <winsock2.h>

#include <windows.h>
#include <ws2tcpip.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "platform/files/fd.hpp"

namespace grapevine::io {

// The errno for a code of GetLastError(). A code that has none is kept, in a form that errno_text() knows.
[[nodiscard]] int errno_of(DWORD code);
[[nodiscard]] inline int last_errno() {
    return errno_of(::GetLastError());
}

[[nodiscard]] HANDLE handle_of(int fd);
// Takes the result of a call that opens a handle. If that has failed, the Fd is invalid and errno says why.
[[nodiscard]] Fd adopt_handle(HANDLE handle, std::optional<telemetry::Kind> counted_as = {});

// Owns a handle that the ledger does not count, for helper threads and short uses.
struct CloseHandleOf {
    void operator()(HANDLE handle) const { ::CloseHandle(handle); }
};
using Handle = std::unique_ptr<void, CloseHandleOf>;
[[nodiscard]] inline Handle own_handle(HANDLE handle) {
    return Handle(handle == INVALID_HANDLE_VALUE ? nullptr : handle);
}

// Between UTF-8 and UTF-16. Invalid text becomes U+FFFD.
[[nodiscard]] std::wstring to_utf16(std::string_view text);
[[nodiscard]] std::string to_utf8(std::wstring_view text);

// A function of a library that is loaded already; null if either is missing.
template <typename Function>
[[nodiscard]] Function* find_function(const wchar_t* library, const char* name) {
    const HMODULE module = ::GetModuleHandleW(library);
    return reinterpret_cast<Function*>(reinterpret_cast<void*>(module ? ::GetProcAddress(module, name) : nullptr));
}

}  // namespace grapevine::io
