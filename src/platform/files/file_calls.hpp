#pragma once

// The system calls on files, in one form for all systems. A function that returns an int gives 0 or an errno.
//
// On Windows, a virus scanner or an indexer may hold a file open for a moment. Opening, renaming and removing it are
// then tried again for kHeldFileWait, as Go's toolchain does.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>

#include "platform/files/fd.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {

inline constexpr std::chrono::seconds kHeldFileWait{2};

// The permission bits of POSIX. On Windows they become an access list (access_windows.hpp).
using FileMode = unsigned;

// Whether to follow a symbolic link. Follow it for a file that the user names: Kubernetes mounts secrets as links, and
// `<(...)` is one. Refuse it where others choose the names, as in a served folder, which a link could escape.
enum class Links { follow, refuse };

enum class FileUse : std::uint8_t {
    read,
    peek,        // Like `read`, but neither opening nor reading waits for the writer of a pipe.
    update,      // Reads and writes a file that exists.
    create,      // Like `update`, but creates a missing file.
    create_new,  // Fails if the file exists.
    append,      // Creates a missing file. Every write goes to its end.
};

// A new file has mode 0600. "/dev/null" and "/dev/stdin" work on every system. On failure errno is set, to ELOOP for a
// link that is refused.
Fd open_file(const std::filesystem::path& path, FileUse use, Links links = Links::follow);

Transfer read_at(const Fd& file, std::uint64_t offset, std::span<char> buffer);
// Writes all of `data`.
int write_at(const Fd& file, std::uint64_t offset, std::string_view data);
// Nothing unless it is a regular file.
std::optional<std::uint64_t> file_size(const Fd& file);
int truncate_file(const Fd& file, std::uint64_t size);
// Makes the content and the size survive a power cut.
int sync_file(const Fd& file);
// The same for the names in a folder.
int sync_folder(const std::filesystem::path& folder);

// Replaces `to` if it exists.
int rename_file(const std::filesystem::path& from, const std::filesystem::path& to);
int remove_file(const std::filesystem::path& path);
// The folder has mode 0700.
int make_folder(const std::filesystem::path& path);
int remove_empty_folder(const std::filesystem::path& path);
int set_mode(const std::filesystem::path& path, FileMode mode);

// Tells one file from another, also from one that has replaced it. All zero if there is no file.
struct FileId {
    std::uint64_t device = 0, number = 0;
    std::int64_t changed_ns = 0;  // When its content or its attributes changed last.
    [[nodiscard]] bool is_same_file(const FileId& other) const {
        return number != 0 && device == other.device && number == other.number;
    }
    friend bool operator==(const FileId&, const FileId&) = default;
};
FileId file_id(const std::filesystem::path& path);
FileId file_id(const Fd& file);

}  // namespace grapevine::io
