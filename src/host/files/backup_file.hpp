#pragma once

// A backup of a node: the small files of its data directory, including its key, in one file. Events are not included,
// but the positions of consumer groups are: without them, a group could not tell that it has missed events.
//
// It has no tokens, because a restored issuer would have forgotten which of them were used or withdrawn since.
//
// The format is the line kBackupHeading, then in postcard the node's last addresses (bytes, as an EndpointAddr) and a
// list of (name, content), then the BLAKE3 hash of all that.

#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::host {

inline constexpr std::string_view kBackupHeading = "grapevine backup 1\n";
inline constexpr std::size_t kBackupMax = 256U << 20U;  // Bytes.

struct Backup {
    wire::EndpointAddr node;
    std::map<std::string, std::string> files;  // By name. Always has "key".
    friend bool operator==(const Backup&, const Backup&) = default;
};

std::string encode_backup(const Backup& backup);
// `subject` begins the error message.
base::Result<Backup> decode_backup(std::string_view subject, std::string_view text);

// Reads the files of a node, which may be running.
base::Result<Backup> make_backup(const std::filesystem::path& data_dir);
// Writes the files into a locked data directory that has none of them, and marks the node as restored. If that fails,
// it removes what it has written.
base::Status restore_backup(const Backup& backup, const std::filesystem::path& data_dir);

}  // namespace grapevine::host
