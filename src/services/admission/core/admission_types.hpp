#pragma once

// The types of admission to a closed mesh: policies, requests, decisions and effects.

#include <array>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "kernel/wire/mesh.hpp"
#include "services/admission/wire/admission.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::admission {

using wire::kDenialText;
using Use = wire::AdmissionUse;

// The longest advance warning of the expiry of this node's ticket. It leaves time to get a new one signed.
inline constexpr std::uint64_t kTicketEndsMaxS = 14 * 86'400;

// The mesh's admission policy and this node's own ticket. Can be replaced at run time.
struct Policy {
    std::string mesh;
    std::string type;                           // This node's type.
    std::optional<base::EndpointId> authority;  // Absent: the mesh is open.
    base::Bytes own_ticket;                     // The signed ticket; empty if and only if the mesh is open.
    // An additional trusted authority, used while the mesh changes authorities.
    std::optional<base::EndpointId> second_authority{};
    friend bool operator==(const Policy&, const Policy&) = default;
};

struct Config {
    std::size_t members_max = 40960;  // Members with a grant: a full directory, all leaves, and those found or calling.
    std::size_t visitors_max = 4096;  // A separate limit, so that visitors cannot crowd out members.
    // Bounds on the interval between expiry checks. The maximum detects a forward clock jump within a minute. The
    // minimum prevents spinning if the wall clock stops or goes back. Our own choice.
    base::Duration recheck_min = std::chrono::seconds(1);
    base::Duration recheck_max = std::chrono::minutes(1);
    std::size_t verified_max = 1024;  // Size of the private signature cache.
    // Signature cache that a process's nodes share, and that outlives them. If null, a private cache is used.
    base::VerificationMemo* verified = nullptr;
};

// A peer requesting admission. Its id was authenticated by its connection or its signature.
struct Applicant {
    base::EndpointId id;
    Use wanted = Use::member;
    std::string_view type;    // A valid name. For a visitor, it is checked only under a peering.
    base::ByteView ticket;    // The signed ticket as received; empty if none.
    std::string_view mesh{};  // The mesh that a visitor claims to belong to.
};

// A decision to admit. In an open mesh it does not expire.
struct Grant {
    Use use = Use::member;
    std::vector<std::string> types;  // Node types allowed for a member; empty means any.
    std::optional<std::uint64_t> expires_unix_s;
    bool is_leaf = false;                         // The holder may not gossip, nor be in a directory.
    std::optional<base::EndpointId> principal{};  // Set if the ticket is derived.
    friend bool operator==(const Grant&, const Grant&) = default;
};

// The reason for a denial. The first six mirror wire::AdmissionFault.
GRAPEVINE_NAMED_ENUM(Cause, malformed, oversized, unknown_version, unknown_kind, bad_name,
                     bad_signature,  // Checked last.
                     no_ticket, other_mesh, other_node, wrong_use, wrong_type, expired, revoked, foreign_authority,
                     holders_full, count_);
inline constexpr std::size_t kCauses = static_cast<std::size_t>(Cause::count_);

// A decision to refuse. The message is for the local log; Gatekeeper::words_for() gives the text for the peer.
struct Denial {
    Cause cause = Cause::no_ticket;
    std::string message;
    friend bool operator==(const Denial&, const Denial&) = default;
};

using Decision = std::variant<Grant, Denial>;

// The holder of a grant. A node with two tickets can be both a member and a visitor.
struct Holder {
    base::EndpointId id;
    Use use = Use::member;
    friend auto operator<=>(const Holder&, const Holder&) = default;
};

// These holders' tickets were revoked. Close their sessions and remove their directory entries.
struct Revoked {
    std::vector<Holder> holders;  // Ascending.
    friend bool operator==(const Revoked&, const Revoked&) = default;
};
struct GrantExpired {
    Holder holder;
    friend bool operator==(const GrantExpired&, const GrantExpired&) = default;
};
// A policy change ended this holder's grant.
struct GrantWithdrawn {
    Holder holder;
    Cause cause = Cause::no_ticket;
    friend bool operator==(const GrantWithdrawn&, const GrantWithdrawn&) = default;
};
// This node's ticket expires within a third of its lifetime or kTicketEndsMaxS, whichever is less. Once per ticket.
struct OwnTicketEnds {
    std::uint64_t expires_unix_s = 0;
    friend bool operator==(const OwnTicketEnds&, const OwnTicketEnds&) = default;
};
// This node's ticket expired or was revoked, so peers refuse it until it has a new one. Emitted once per ticket.
struct OwnTicketLost {
    Cause cause = Cause::expired;
    friend bool operator==(const OwnTicketLost&, const OwnTicketLost&) = default;
};

// An earlier OwnTicketEnds or OwnTicketLost no longer holds: the issuer that removed this node was revoked, or the time
// has gone back.
struct OwnTicketRestored {
    friend bool operator==(const OwnTicketRestored&, const OwnTicketRestored&) = default;
};
// A new record was accepted and is now in effect.
struct RecordTaken {
    base::Bytes envelope;
    friend bool operator==(const RecordTaken&, const RecordTaken&) = default;
};

using Effect =
    std::variant<Revoked, GrantExpired, GrantWithdrawn, OwnTicketEnds, OwnTicketLost, OwnTicketRestored, RecordTaken>;
using Effects = std::vector<Effect>;

struct Counters {
    GRAPEVINE_COUNTERS(granted,
                       revoked,     // Grants ended by revocation.
                       expired,     // Grants ended by expiry.
                       withdrawn);  // Grants ended by a policy change.
    std::array<std::uint64_t, kCauses> denied{};
    std::uint64_t unrecorded = 0;  // Granted in an open mesh whose table of holders was full.

    [[nodiscard]] std::uint64_t operator[](Cause cause) const { return denied[static_cast<std::size_t>(cause)]; }
    friend bool operator==(const Counters&, const Counters&) = default;
};

}  // namespace grapevine::admission
