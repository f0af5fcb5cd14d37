#pragma once

// How the two programs, grapevine and grapevine-tools, find each other.

#include <filesystem>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::apps {

// Each is the name of a program, and of its Debian package.
inline constexpr std::string_view kCommandProgram = "grapevine";
inline constexpr std::string_view kToolsProgram = "grapevine-tools";

// The directory of this process's program, after symbolic links.
base::Result<std::filesystem::path> program_dir();

// The path of one of the two programs: beside this process's program, else the first in $PATH. Relative entries of
// $PATH are skipped, so the working directory never decides what runs. Errors: not_found, which names the package.
base::Result<std::filesystem::path> find_program(std::string_view name);

}  // namespace grapevine::apps
