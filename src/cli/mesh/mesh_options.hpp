#pragma once

// The options that the `grapevine mesh` commands share: the period of validity, the node, and the current date.

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "api/toolkit/flags.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "host/files/authority_file.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::apps {

inline constexpr std::uint64_t kLifetimeDaysMax = 36'500;

// The wall clock of this machine.
base::WallTime wall_now();

// Returns the expiry in Unix seconds. Requires exactly one of --for (a minute to kLifetimeDaysMax) and --until.
base::Result<std::uint64_t> expiry_of(const cli::Parsed& parsed, base::WallTime wall);

// authority_of() loads the authority from the file named by --authority. --mesh, if given, overrides its mesh.
inline constexpr cli::Flag kAuthorityFlag{"--authority", cli::Arity::one, "FILE", "the mesh's authority; required"};
base::Result<host::Authority> authority_of(const cli::Parsed& parsed);

// Returns the topic grants given by --publish, --subscribe and --keep.
std::vector<wire::TopicGrant> topic_grants_of(const cli::Parsed& parsed);
// Adds the grants of topic_grants_of() to a JSON request.
void add_topic_grants(const cli::Parsed& parsed, boost::json::object& request);

// certificate_flags() returns --ticket-life and --grace. certificate_of() builds a certificate for all types and topics
// from those two flags and the flag named by `lasts`.
std::vector<cli::Flag> certificate_flags();
inline constexpr std::string_view kCertificateLife = "260w";  // Five years, as is common for intermediate X.509 CAs.
base::Result<wire::IssuerCertificate> certificate_of(const cli::Parsed& parsed, std::string_view lasts);

// Parses a node's id, or extracts it from an endpoint ticket.
base::Result<base::EndpointId> parse_node_id(std::string_view flag, std::string_view text);

// Parses an authority's public id, or reads it from the authority's file.
base::Result<base::EndpointId> parse_authority_id(std::string_view flag, const std::string& text);

struct Admitted {
    std::string authority;         // The public id.
    std::filesystem::path ticket;  // "admission" in the data directory for a member, "visit-MESH" for a visitor.
};
// admit_to() admits the node in `data_dir` to a closed mesh, for kClusterTicketDays. It signs with "MESH.authority" in
// `run_dir`. The authority and the node's key are created if missing.
inline constexpr std::uint64_t kClusterTicketDays = 365;
base::Result<Admitted> admit_to(const std::filesystem::path& run_dir, const std::string& mesh,
                                const std::filesystem::path& data_dir, wire::AdmissionUse use,
                                wire::Control control = wire::Control::none);

// What --observe, --manage or --no-control say; nothing if none of them is given.
std::optional<wire::Control> control_of(const cli::Parsed& parsed);

std::vector<std::string> split_commas(std::string_view text);

}  // namespace grapevine::apps
