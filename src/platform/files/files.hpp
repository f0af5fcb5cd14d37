#pragma once

// Small files, read with a limit and written so that a crash leaves either the old content or the new.

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "base/result.hpp"

namespace grapevine::io {

// Error messages begin with `what` and the path: "key file '/a/b': is a directory".
std::string file_subject(std::string_view what, const std::filesystem::path& path);

// Who may have touched a file that we are about to trust.
enum class Privacy { anyone, owner_only };

// Whether a symbolic link stands for the file that it leads to. A user who names a file means what `cat` would show:
// Kubernetes mounts secrets as links, and `<(...)` is one. Where others choose the names, as in a served folder, a link
// could lead out of it.
enum class Links { follow, refuse };

// A file, or a pipe that is written to its end within kPipePatience, of at most `bytes_max`. With owner_only it must be
// ours and closed to group and others, or root's and closed to others. A link that leads nowhere is an error of its
// own, not an absent file.
inline constexpr std::chrono::seconds kPipePatience{10};
base::Result<std::string> read_file(std::string_view what, const std::filesystem::path& path, std::size_t bytes_max,
                                    Privacy privacy, Links links = Links::follow);

// Whether the content must survive a power cut (file and directory are synced, milliseconds on a disk), or only a crash
// of the process.
enum class Durability { synced, process };

// Writes a temporary file beside `path` and renames it over `path`.
base::Status write_file_atomically(std::string_view what, const std::filesystem::path& path, std::string_view content,
                                   mode_t mode, Durability durability);

// Makes `path` with mode 0700 if it is absent, and what leads to it with the usual mode. An existing one must be a
// directory that is ours and that nobody else can write.
base::Status make_private_dir(std::string_view what, const std::filesystem::path& path);

// Makes the folder of `file` as above if it is absent, for a file that a user names and that is about to be written.
// An existing folder is the user's business.
base::Status make_folder_of(std::string_view what, const std::filesystem::path& file);

}  // namespace grapevine::io
