#pragma once

// Standard output and standard error on Windows. Bytes go unchanged to a file or a pipe, and as UTF-16 to a console.

#include <filesystem>
#include <string_view>

#include "platform/windows.hpp"

namespace grapevine::io {

// Blocks until all of `data` is written. Returns 0 or an errno.
int write_handle(HANDLE handle, std::string_view data);
// The same for kStdout or kStderr, after what a StreamWriter has queued.
int write_standard_stream(int fd, std::string_view data);

// From now on standard error goes to this file, which becomes FILE.1 when it has kServiceLogBytesMax.
inline constexpr std::uint64_t kServiceLogBytesMax = 8U << 20U;
void send_errors_to(const std::filesystem::path& file);

}  // namespace grapevine::io
