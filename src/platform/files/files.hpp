#pragma once

// Small files, read with a limit and written so that a crash leaves either the old content or the new.

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "platform/files/file_calls.hpp"

namespace grapevine::io {

// Returns the prefix for error messages about a file: the "key file '/a/b'" in "key file '/a/b': is a directory".
std::string file_subject(std::string_view what, const std::filesystem::path& path);

// Who may have access to a file that we are about to trust.
enum class Privacy { anyone, owner_only };

// read_file() reads a file of at most `bytes_max`, or a pipe that reaches its end within kPipePatience. With
// owner_only, the file must either be ours and inaccessible to group and others, or root's and inaccessible to others.
// A dangling link gives a different error than a missing file.
inline constexpr std::chrono::seconds kPipePatience{10};
base::Result<std::string> read_file(std::string_view what, const std::filesystem::path& path, std::size_t bytes_max,
                                    Privacy privacy, Links links = Links::follow);

// Whether the content must survive a power cut (file and directory are synced, milliseconds on a disk), or only a crash
// of the process.
enum class Durability { synced, process };

// Writes a temporary file beside `path` and renames it over `path`.
base::Status write_file_atomically(std::string_view what, const std::filesystem::path& path, std::string_view content,
                                   FileMode mode, Durability durability);

// Creates `path` with mode 0700, and its parents with the default mode. If it exists, it must be a directory that we
// own and that nobody else can write.
base::Status make_private_dir(std::string_view what, const std::filesystem::path& path);

// Creates the parent of a user-named `file` with make_private_dir() if it is missing. An existing folder is not
// checked.
base::Status make_folder_of(std::string_view what, const std::filesystem::path& file);

// Windows takes names such as "con" and "aux.txt" for devices. portable_name() puts "_" before these, on every system,
// so that a data directory can move. original_name() undoes that.
std::string portable_name(std::string_view name);
std::string original_name(std::string_view name);

// A new file has mode 0600. append_whole() writes all of `record` or nothing. Errors begin with `subject`.
base::Result<Fd> open_for_appending(std::string_view subject, const std::filesystem::path& path);
base::Status append_whole(const std::string& subject, const Fd& file, std::string_view record);

// Creates the file if it is missing, and closes it to other users. Refuses a symbolic link.
base::Status make_private_file(std::string_view what, const std::filesystem::path& path);

struct FileEnd {
    std::string text;
    bool whole = true;  // `text` starts at the beginning of the file.
};
// Reads the last `bytes_max` bytes of a file. The result is empty unless `path` is a regular file.
FileEnd read_end(const std::filesystem::path& path, std::size_t bytes_max);

}  // namespace grapevine::io
