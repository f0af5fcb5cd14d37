#pragma once

// Resolves the short names of members. Beside its full name, "home.laptop.b31ad2", a member of a closed mesh has a
// *host name*, such as "annas-thinkpad", which is in its admission ticket.
//
// Rules
//  1. The node's own mesh may be left out of any name.
//  2. A single word is a host name if a member has it, and otherwise a type. "mesh.word" is a type if a member has it,
//     and otherwise a host name. Members that are away count, so a meaning does not depend on who is online.
//  3. An issuer gives a host name to only one member, and never the name of a mesh or of another member's type. Issuers
//     that cannot reach each other may still do so. Such a name leads to nobody until one of its owners is renamed.
//  4. A node that proposes its own name does not get one that any member has had, as a name or as another type.

#include <string>
#include <string_view>
#include <vector>

#include "kernel/directory/directory.hpp"
#include "services/admission/core/gatekeeper.hpp"
#include "services/admission/core/invitations.hpp"
#include "services/admission/core/roster.hpp"
#include "services/common/credentials.hpp"

namespace grapevine::services {

// Derives a valid host name from a machine's name: "Annas_ThinkPad.lan" gives "annas-thinkpad". May be empty.
std::string host_name_from(std::string_view machine);

class HostNames {
public:
    // The arguments must outlive this object.
    HostNames(const admission::Roster& roster, const admission::Gatekeeper& gatekeeper,
              const directory::Directory& directory)
        : roster_(roster), gatekeeper_(gatekeeper), directory_(directory) {}

    // See node::Kernel.
    [[nodiscard]] base::Result<std::string> full_name(std::string_view name) const;
    // See Credentials.
    [[nodiscard]] std::string host_of(const base::EndpointId& member) const;
    [[nodiscard]] base::Result<std::string> meaning_of(const std::string& who, Credentials::Hosts hosts) const;

    // The members with this host name. Removed ones are included only if there is no other.
    [[nodiscard]] std::vector<base::EndpointId> called(const std::string& host) const;
    [[nodiscard]] bool is_removed(const admission::RosterEntry& member) const;
    [[nodiscard]] bool is_removed(const base::EndpointId& node) const;  // False for an unknown node.
    // "; did you mean X?" with the nearest host name or type, or an empty string.
    [[nodiscard]] std::string suggestion_for(std::string_view name) const;

    // Checks that an operator may give `node` this type and this host name, which may be empty.
    [[nodiscard]] base::Status check_free(const base::EndpointId& node, const std::string& type,
                                          const std::string& host) const;
    // Returns the host name for a node that proposes `wanted`. If that is taken, digits of its id are appended.
    [[nodiscard]] std::string free_name(const base::EndpointId& node, const std::string& type,
                                        const std::string& wanted, const admission::Invitations& invitations) const;

private:
    [[nodiscard]] const std::string& mesh() const { return gatekeeper_.policy().mesh; }
    [[nodiscard]] bool is_mesh(const std::string& word) const;
    [[nodiscard]] bool is_type(const std::string& word) const;
    [[nodiscard]] std::string with_mesh(std::string_view name) const;
    [[nodiscard]] std::string exact_name(const base::EndpointId& member, std::size_t digits) const;
    [[nodiscard]] std::vector<base::EndpointId> members_named(const std::string& type, std::string_view digits) const;
    [[nodiscard]] base::Result<base::EndpointId> only_one(std::string_view name,
                                                          const std::vector<base::EndpointId>& fits) const;
    [[nodiscard]] bool is_older(const base::EndpointId& member) const;

    const admission::Roster& roster_;
    const admission::Gatekeeper& gatekeeper_;
    const directory::Directory& directory_;
};

}  // namespace grapevine::services
