#pragma once

// An exclusive lock on a file, which ends with its descriptor. The file contains the id of its holder's process.

#include <filesystem>
#include <optional>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Locks the file, creating it if needed. Errors begin with `subject`; `busy` means that someone else holds the lock.
base::Result<Fd> take_lock(std::string_view subject, const std::filesystem::path& path,
                           std::optional<telemetry::Kind> counted_as = {});
// Returns the holder's pid, 0 if it could not write its pid, or nullopt if the lock is free.
std::optional<std::int64_t> lock_holder(const std::filesystem::path& path);
// False if the file was removed or replaced after it was opened.
[[nodiscard]] bool is_still_at(const Fd& file, const std::filesystem::path& path);

// The part that each system has in its own way. On failure errno is set, to EAGAIN if someone else holds the lock.
Fd open_locked(const std::filesystem::path& path);
[[nodiscard]] bool is_locked(const std::filesystem::path& path);

}  // namespace grapevine::io
