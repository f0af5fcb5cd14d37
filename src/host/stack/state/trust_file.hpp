#pragma once

// The file `trust` of a data directory holds the trusted authorities, if they have changed while the node ran.

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace grapevine::stack {

inline constexpr std::size_t kTrustFileMax = 512;  // Bytes: a mesh and four ids.
inline constexpr std::size_t kAuthoritiesMax = 2;  // A mesh has two while it changes from one to the other.

// Whose tickets count: the first authority and the second one. Without a first one the mesh is open.
struct Trust {
    std::optional<base::EndpointId> authority{};
    std::optional<base::EndpointId> second{};
    friend bool operator==(const Trust&, const Trust&) = default;
};
// What a node was told while it ran. It counts for as long as the configuration says what it said then.
struct KeptTrust {
    std::string mesh;
    Trust configured;
    Trust now;
    friend bool operator==(const KeptTrust&, const KeptTrust&) = default;
};
// "MESH CONFIGURED NOW" in one line; a trust is "open", an id, or two with a comma.
std::string encode_trust(const KeptTrust& kept);
base::Result<KeptTrust> decode_trust(std::string_view subject, std::string_view text);

}  // namespace grapevine::stack
