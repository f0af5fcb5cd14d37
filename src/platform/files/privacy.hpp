#pragma once

// Checks a file or a folder before it is trusted. A fault's message is the rule that is broken, without a subject.

#include <filesystem>
#include <optional>

#include "platform/files/files.hpp"

namespace grapevine::io {

// The rules of read_file().
std::optional<base::Error> fault_of_file(const Fd& file, Privacy privacy);
// The rules of make_private_dir().
std::optional<base::Error> fault_of_folder(const std::filesystem::path& path);

}  // namespace grapevine::io
