#pragma once

// The key file of a closed mesh's authority, which signs admission tickets and revocations. It has mode 0600, and no
// node needs it.
//
// It has exactly three lines: "grapevine authority 1", "mesh NAME", and "secret " with the 32-byte seed in lower-case
// hex. The name prevents signing for the wrong mesh by mistake. Like a key file (key_file.hpp), it is read strictly. An
// error names the file and the rule, and never quotes the content.

#include <filesystem>
#include <string>
#include <string_view>

#include "base/ed25519.hpp"
#include "base/result.hpp"

namespace grapevine::host {

struct Authority {
    std::string mesh;
    base::SecretKey key;
};

inline constexpr std::string_view kAuthorityHeading = "grapevine authority 1\n";

// `subject` begins the error message.
base::Result<Authority> decode_authority(std::string_view subject, std::string_view text);

base::Result<Authority> read_authority_file(const std::filesystem::path& path);
// Never overwrites an existing file, because a mesh that loses its authority key is locked for ever. Syncs before
// returning.
base::Status create_authority_file(const std::filesystem::path& path, const Authority& authority);

}  // namespace grapevine::host
