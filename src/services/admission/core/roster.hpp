#pragma once

// The members that a node has seen, present or not, with their newest tickets. So a laptop can be removed by its name
// while it is off, and a node that has slept finds the issuers again.
//
// Rules
//  1. `first_seen` is by this node's own clock. Unlike the dates in a ticket, a stolen issuer cannot choose it. It
//     begins anew when an issuer admits the node anew, or with other rights.
//  2. A member is forgotten when its ticket can no longer be renewed, and an ephemeral one when it goes.
//  3. Beyond kRosterMax, a newcomer replaces the member that came last, so a flood erases no old one.

#include <cstdint>
#include <map>
#include <vector>

#include "base/time.hpp"
#include "net/wire/addr.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission {

inline constexpr std::size_t kRosterMax = 32'768;  // Twice what a directory holds.

// Returns when the ticket stops being renewable: its expiry plus any grace period of its issuer.
[[nodiscard]] std::uint64_t lapses_unix_s(const wire::AdmissionTicket& ticket);

struct RosterEntry {
    std::string type;
    base::Bytes ticket;
    std::uint64_t first_seen_unix_s = 0;
    std::uint64_t last_seen_unix_s = 0;
    std::vector<wire::TransportAddr> addrs{};  // Only of an issuer.
    // From the ticket:
    std::uint64_t lapses_unix_s = 0;
    bool is_issuer = false;
    bool is_ephemeral = false;
    friend bool operator==(const RosterEntry&, const RosterEntry&) = default;
};

class Roster {
public:
    enum class Change : std::uint8_t {
        none,
        refreshed,  // A minor change, which need not be saved soon.
        changed,    // A new member, or a change to an issuer.
    };
    // Records a verified ticket. One older than the stored ticket only marks the member as seen.
    Change note(const wire::SignedTicket& ticket, std::string_view type, const std::vector<wire::TransportAddr>& addrs,
                base::WallTime wall);
    Change note_gone(const base::EndpointId& node, base::WallTime wall);
    Change expire(base::WallTime wall);

    // Null: it is not known.
    [[nodiscard]] const RosterEntry* find(const base::EndpointId& node) const;
    [[nodiscard]] const std::map<base::EndpointId, RosterEntry>& members() const { return members_; }

    // For a restart. In postcard: version u8 · list of (type, ticket, first seen u64, last seen u64, addresses).
    [[nodiscard]] base::Bytes encode() const;
    static base::Result<Roster> decode(base::ByteView bytes);

private:
    std::map<base::EndpointId, RosterEntry> members_;
};

}  // namespace grapevine::admission
