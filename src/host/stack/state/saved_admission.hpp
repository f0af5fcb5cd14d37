#pragma once

// Loads the admission settings of a node in a closed mesh, and saves later changes in its data directory.
//
// Rules
//  1. What the node receives while it runs is saved: its own admission ticket (`ticket`), those for meshes that it
//     visits (`visit-MESH`), and the trusted authorities (`trust`).
//  2. If there is both a configured and a saved ticket, the valid one is used. If both are valid, the one that was
//     signed last wins, or else the one that expires later. A saved ticket for another mesh, authority or node is
//     ignored.
//  3. The saved authorities apply only while the configured ones are the same as when they were saved. Other configured
//     ones replace them. A node with a saved ticket and no authority trusts that of the ticket, so a forgotten option
//     does not open its mesh. If damage hides whom the node trusts, it does not start.
//  4. A bad configured value is an error. Any other bad saved one is logged and ignored. So a node whose saved
//     ticket has expired starts without one, and can be given another.
//  5. An issuer's ticket determines the node's type. If its file and the copy are lost, the node starts without a
//     ticket, and gets it back from a member.
//  6. The values of services/admission/store.hpp are files of their names. Some have a copy (copied_files.hpp).

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "host/stack/stack_types.hpp"
#include "host/stack/state/files.hpp"
#include "host/stack/state/trust_file.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/issuer_certificate.hpp"

namespace grapevine::stack {

inline constexpr const char* kTicketFile = "ticket";
inline constexpr std::size_t kAdmissionFileMax = 8192;  // In bytes. Fits the longest record as text, plus white space.

// The admission options as the user gave them (include/grapevine/node.hpp).
struct AdmissionSettings {
    std::string mesh, type;
    std::string authority{}, second_authority{};
    std::vector<std::string> tickets{};
};

// Reads a value of services/admission/store.hpp that a previous incarnation saved.
base::Result<base::Bytes> read_stored(const Files& files, std::string_view name);
base::Result<KeptTrust> read_trust(const Files& files);
base::Result<wire::SignedTicket> read_saved_ticket(const Files& files, std::string_view name = kTicketFile);
base::Status save_ticket(Files& files, const wire::SignedTicket& ticket, std::string_view name = kTicketFile);

// Saves the certificate and ticket that make a node the first member and issuer of a closed mesh.
base::Status save_first_issuer(Files& files, const base::SecretKey& key, const wire::SignedCertificate& certificate,
                               const std::string& type, base::WallTime now, std::string host = {});

// Fails for an invalid id, or if the second authority is not distinct from the first.
base::Result<Trust> configured_trust(const AdmissionSettings& settings);

// `kept` is the data directory, or null if there is none. The caller sets AdmissionConfig::wall and keep.
base::Result<node::AdmissionConfig> admission_config(const AdmissionSettings& settings, const Files* kept,
                                                     base::WallTime now, const Warn& warn);
// For AdmissionConfig::keep.
base::Status write_stored(Files& files, std::string_view name, base::ByteView value);

// Saves the admission changes that the stack's events report.
class AdmissionKeeper {
public:
    AdmissionKeeper(Files& files, std::string mesh, const Trust& configured)
        : files_(files), mesh_(std::move(mesh)), configured_(configured) {}

    // Returns nullopt for an unrelated event, and otherwise the result of flush().
    std::optional<base::Status> keep(const Event& event);
    // Retries all pending writes. Returns the first error.
    base::Status flush();

private:
    Files& files_;
    std::string mesh_;
    Trust configured_;
    // The latest values that have not been written yet.
    std::optional<Trust> trust_;
    std::map<std::string, wire::SignedTicket> tickets_;  // By the name of the file.
};

}  // namespace grapevine::stack
