#pragma once

// The files of event logs. Every function blocks. `name` is relative to `home`, a folder that exists.

#include <filesystem>
#include "base/bytes.hpp"
#include "platform/files/files.hpp"

namespace grapevine::io {

base::Status log_file_error(const std::filesystem::path& path, std::string_view action, int error);

// Reads `size` bytes at offset `at`, or fewer at the end of the file.
base::Status read_log_file(const std::filesystem::path& path, std::uint64_t at, std::size_t size, base::Bytes& data);
// Writing at offset 0 recreates the file and its folders. Otherwise, not_found if it is missing or shorter than `at`.
base::Status write_log_file(const std::filesystem::path& home, const std::filesystem::path& name, std::uint64_t at,
                            base::ByteView data, Durability durability);
base::Status rename_log_file(const std::filesystem::path& home, const std::filesystem::path& name,
                             const std::filesystem::path& to);
// Also removes the two folders above it, if they are empty then.
base::Status remove_log_file(const std::filesystem::path& path);

}  // namespace grapevine::io
