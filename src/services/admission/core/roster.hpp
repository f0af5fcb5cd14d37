#pragma once

// The members that a node has seen, online or not, with their newest tickets. It lets an operator remove a laptop by
// name while it is off, and lets a node find the issuers again after a suspend.
//
// Rules
//  1. `first_seen` uses this node's clock, so a stolen issuer cannot forge it, unlike the dates in a ticket. It is
//     reset when an issuer admits the node again, or with other rights.
//  2. A member is forgotten when its ticket can no longer be renewed, and an ephemeral member as soon as it is gone.
//  3. At kRosterMax, a newcomer replaces the most recently added member, so a flood cannot erase old members.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "net/wire/addr.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission {

inline constexpr std::size_t kRosterMax = 32'768;  // Twice what a directory holds.
inline constexpr std::size_t kFormerWordsMax = kRosterMax;

// Returns when the ticket stops being renewable: its expiry plus any grace period of its issuer.
[[nodiscard]] std::uint64_t lapses_unix_s(const wire::AdmissionTicket& ticket);

struct RosterEntry {
    std::string type;
    base::Bytes ticket;
    std::uint64_t first_seen_unix_s = 0;
    std::uint64_t last_seen_unix_s = 0;
    std::vector<wire::TransportAddr> addrs{};  // Set only for issuers.
    std::string host{};
    // From the ticket:
    std::uint64_t lapses_unix_s = 0;
    bool is_issuer = false;
    bool is_ephemeral = false;
    bool is_leaf = false;  // Its ticket admits only a leaf.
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
    // Takes the host name and type of the ticket that an issuer shows now. After it has lost its certificate, that is
    // not the stored one, which stays because the certificate still holds.
    Change note_name_of_issuer(const wire::AdmissionTicket& shown, std::string_view type);
    Change note_gone(const base::EndpointId& node, base::WallTime wall);
    Change expire(base::WallTime wall);

    // Returns null for an unknown node.
    [[nodiscard]] const RosterEntry* find(const base::EndpointId& node) const;
    // The members with this host name, including removed ones.
    [[nodiscard]] std::vector<base::EndpointId> called(const std::string& host) const;
    [[nodiscard]] bool has_type(const std::string& type) const;
    // Whether any member has ever had this host name, or this type. Both are true for every word once kFormerWordsMax
    // are recorded.
    [[nodiscard]] bool was_host(const std::string& word) const { return was_used(word); }
    [[nodiscard]] bool was_type(const std::string& word) const { return was_used('.' + word); }
    // When the first node that was ever noted, which is this one, was admitted. A new token does not change it.
    [[nodiscard]] std::uint64_t began_unix_ms() const { return began_unix_ms_; }
    [[nodiscard]] const std::map<base::EndpointId, RosterEntry>& members() const { return members_; }

    // Encodes for saving. In postcard, after a checksum: version u8 · list of (type, host, ticket, first seen u64,
    // last seen u64, addresses) · began u64 · list of words.
    [[nodiscard]] base::Bytes encode() const;
    static base::Result<Roster> decode(base::ByteView bytes);

private:
    using Members = std::map<base::EndpointId, RosterEntry>;
    using Index = std::set<std::pair<std::string, base::EndpointId>>;

    [[nodiscard]] bool was_used(const std::string& word) const {
        return words_.size() >= kFormerWordsMax || words_.contains(word);
    }
    void index(const Members::value_type& member);
    void unindex(const Members::value_type& member);
    Members::iterator erase(Members::iterator member);

    Members members_;
    Index by_host_, by_type_;
    std::set<std::string> words_;  // All host names so far, and all types with a dot in front.
    std::uint64_t began_unix_ms_ = 0;
};

}  // namespace grapevine::admission
