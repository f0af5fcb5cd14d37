#pragma once

// The file `trust` of a data directory holds the trusted authorities, if they have changed while the node ran.

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace grapevine::stack {

inline constexpr std::size_t kTrustFileMax = 512;  // Bytes: a mesh and four ids.
inline constexpr std::size_t kAuthoritiesMax = 2;  // A mesh has two during a change of authority.

// The authorities whose tickets are accepted. Without a first authority the mesh is open.
struct Trust {
    std::optional<base::EndpointId> authority{};
    std::optional<base::EndpointId> second{};
    friend bool operator==(const Trust&, const Trust&) = default;
    [[nodiscard]] bool has_authorities_of(const Trust& other) const {
        return *this == other || *this == Trust{other.second, other.authority};
    }
};
// Authorities that a node learned while running. They apply only while the configuration still equals `configured`.
struct KeptTrust {
    std::string mesh;
    Trust configured;
    Trust now;
    friend bool operator==(const KeptTrust&, const KeptTrust&) = default;
};
// Encodes one line, "MESH CONFIGURED NOW". Each of the last two is "open", an id, or two ids separated by a comma.
std::string encode_trust(const KeptTrust& kept);
base::Result<KeptTrust> decode_trust(std::string_view subject, std::string_view text);

}  // namespace grapevine::stack
