#pragma once

// Reads and writes admission tickets and revocation lists as files. Each is one line of text (wire/admission.hpp), and
// is not secret. Errors begin with the file's name. A truncated or altered file is invalid.
//
// A running node keeps two more files: the newest list of each trusted authority, one per line, and the trusted
// authorities if they changed while it ran.

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "wire/admission.hpp"

namespace grapevine::io {

inline constexpr std::size_t kAdmissionFileMax = 8192;  // Bytes: the longest list as text, and white space.

base::Result<wire::SignedTicket> read_ticket_file(const std::filesystem::path& path);
base::Result<wire::SignedRevocations> read_revocations_file(const std::filesystem::path& path);

// The text and a newline, atomically; what was there is replaced.
base::Status write_ticket_file(const std::filesystem::path& path, const wire::SignedTicket& ticket);
base::Status write_revocations_file(const std::filesystem::path& path, const wire::SignedRevocations& list);

inline constexpr std::size_t kAuthoritiesMax = 2;  // A mesh has one, and two while it changes from one to the other.

// One list an authority. Writing puts `list` in the place of its authority's, and drops what is more than
// kAuthoritiesMax.
base::Result<std::vector<wire::SignedRevocations>> read_kept_lists(const std::filesystem::path& path);
base::Status write_kept_list(const std::filesystem::path& path, const wire::SignedRevocations& list);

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
base::Result<KeptTrust> read_trust_file(const std::filesystem::path& path);
base::Status write_trust_file(const std::filesystem::path& path, const KeptTrust& kept);

}  // namespace grapevine::io
