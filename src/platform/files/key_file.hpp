#pragma once

// The identity of a node on disk: the 32-byte secret seed as exactly 64 hex characters and one newline, mode 0600.
//
// Read strictly: a regular file, ours, closed to group and others, exactly 65 bytes. Whatever is wrong is refused with
// one line that names the file and the rule; a key is never guessed, repaired or replaced.

#include <filesystem>
#include <string_view>

#include "base/ed25519.hpp"
#include "base/result.hpp"

namespace grapevine::io {

inline constexpr std::size_t kKeyFileBytes = 65;

// Parses the text of a key file. Error messages begin with `subject`, and never quote the text.
base::Result<base::SecretKey> decode_key(std::string_view subject, std::string_view text);

base::Result<base::SecretKey> read_key_file(const std::filesystem::path& path);
// Writes the key atomically, and syncs it before returning, so that an identity in use is never lost.
base::Status write_key_file(const std::filesystem::path& path, const base::SecretKey& key);
// Reads the key, or creates one if the file does not exist.
base::Result<base::SecretKey> load_or_mint_key(const std::filesystem::path& path);

}  // namespace grapevine::io
