#pragma once

// The access list of a relay. Each line of the file is the public key of a node, or "token SECRET" for clients that
// present this token. Empty lines and comments after # are ignored.

#include <cstddef>
#include <filesystem>
#include <string_view>

#include "base/result.hpp"
#include "net/relay/relay_server.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kAccessBytesMax = 8U * 1024U * 1024U;  // About 120,000 keys.
inline constexpr std::size_t kTokenBytesMax = 256;

// Errors include the line number. A list without entries is an error, because it would admit everyone.
base::Result<relay::RelayAccess> parse_relay_access(std::string_view text);
// The file must be accessible only to its owner, because tokens are secrets.
base::Result<relay::RelayAccess> read_relay_access(const std::filesystem::path& file);

}  // namespace grapevine::apps
