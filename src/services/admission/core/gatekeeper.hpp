#pragma once

// Decides who is admitted to a mesh, in which role and until when. A closed mesh has an authority, an offline key that
// signs admission tickets. A peer whose ticket is accepted holds a *grant*.
//
// Rules
//  1. An open mesh has no authority, and admits everybody as a member or a visitor. A closed mesh admits a peer only by
//     a ticket that passes every check (examination.hpp). Addresses and earlier grants do not matter.
//  2. The cause of a denial is counted and logged here. The peer is told only kDenialText.
//  3. A signature is verified only once (base/verification_memo.hpp), so a repeated hello costs a hash. Expiry,
//     revocation and policy are checked every time.
//  4. A grant stays in the table of holders until release(). If the table is full, a closed mesh admits nobody new,
//     because it could not expel a peer that it has not recorded. An open mesh admits the peer and counts it
//     (`unrecorded`). If it is closed later, the caller disconnects the peers that have no grant (find()).
//  5. A record that voids a ticket ends the grant that rests on it (records.hpp). If it carries a successor that takes
//     no right away, the grant continues with that.
//  6. The wall clock decides only expiry. Deadlines are at most recheck_max ahead, so a clock that is set forward takes
//     effect within that time. A clock that is set back only makes grants last longer.
//  7. A policy is replaced atomically. One with an unusable own ticket is refused, unless the node has that ticket
//     already: an expelled node must still be able to trust a new authority. When an authority is no longer trusted,
//     each grant is checked again, and its peerings are dropped. Its other records become *former* ones, which count
//     again if it is trusted again. An open mesh keeps the records, in case it is closed again.
//  8. While a mesh changes its authority, the tickets of both are accepted. Each authority can revoke only its own
//     tickets, so a leaked key cannot expel the peers that the other admits.
//  9. An own ticket that peers would refuse is an error that names the rule. OwnTicketEnds warns before the own ticket
//     expires, and OwnTicketLost reports when it has become invalid.
// 10. As an exception, a peer whose ticket was signed by this mesh's authority is told why it is denied. It was a
//     member, and needs to know what to ask for.
// 11. A record is valid if an authority or issuer of this mesh signed it. A peered mesh may sign records only about its
//     own members. When a record arrives, the affected grants are checked again.
// 12. Whoever says that it is of a peered mesh needs a member's ticket of that mesh's authority, for a type that may
//     visit. Gateways always may, because they look up names.
// 13. An own ticket that an issuer has signed is never an error for having expired, since it may be renewed. Nor is
//     it for an issuer's removal: that issuer may be revoked by now, which the node learns only from members that
//     accept its ticket.
// 14. A derived ticket (wire/admission.hpp) is void whenever its principal's is, and visits as its principal's type.
//     A holder cannot change its principal, because its open streams would outlast the removal of the first.
//
// The bounds are in Config. An input costs at most two signature checks; a new record or policy also walks the holders.
// rate_limits.hpp limits how often a peer can cause a check.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "services/admission/core/admission_types.hpp"
#include "services/admission/core/examination.hpp"
#include "services/admission/core/holders.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission {

class Gatekeeper {
public:
    // Fails if a name is invalid, or if this node's ticket is missing, unusable, or given without an authority.
    static base::Result<Gatekeeper> make(const base::EndpointId& self, Policy policy, const Config& config,
                                         base::TimePoint now, base::WallTime wall);

    // Fallback for a node that must start although make() rejected its ticket. It checks peers as usual, but they
    // refuse it. Mesh and type must be valid names.
    static Gatekeeper make_without_ticket(const base::EndpointId& self, Policy policy, const Config& config);

    // Decides on an applicant, and records it as a holder if admitted. A denial does not cancel an earlier grant.
    [[nodiscard]] Decision judge(const Applicant& applicant, base::TimePoint now, base::WallTime wall);
    // Returns the text to send to a denied applicant.
    [[nodiscard]] std::string words_for(const Applicant& applicant, const Denial& denial);
    // Drops a grant that no session or directory entry uses any more.
    void release(const Holder& holder) { holders_.erase(holder); }

    // Verifies and stores a record from any source. `learned` is when this node first received it. Returns false if it
    // is known, outdated or expired. Fails if it is invalid or its authority is not trusted.
    base::Result<bool> take_record(base::ByteView envelope, base::WallTime learned, base::WallTime wall, Effects& out);
    // Keeps a removal or revocation by an authority of this mesh that is no longer trusted. Ignores any other record.
    // The signature is not checked, so this must be a record that take_record() has once accepted.
    void keep_former(base::ByteView envelope, base::WallTime learned, base::WallTime wall);
    // Returns the node's newest ticket among those that the records of `mesh` carry, if it is valid apart from its
    // expiry. A peered mesh can sign a ticket for any id, so its records say nothing about a member of this one.
    [[nodiscard]] std::optional<wire::SignedTicket> successor_of(const base::EndpointId& node, std::string_view mesh);
    // Validates an issuer-signed member ticket, ignoring its expiry.
    [[nodiscard]] tl::expected<wire::SignedTicket, Denial> examine_renewable(const base::EndpointId& node,
                                                                             base::ByteView ticket);

    // Replaces the policy, which must be for the same mesh. Withdrawn grants are reported in `out`.
    base::Status set_policy(Policy policy, base::TimePoint now, base::WallTime wall, Effects& out);

    // Call when the wall time has jumped, to check all expiries at the next deadline.
    void check_soon() { check_at_ = base::TimePoint{}; }
    void on_deadline(base::TimePoint now, base::WallTime wall, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return check_at_; }

    [[nodiscard]] bool closed() const { return policy_.authority.has_value(); }
    [[nodiscard]] const base::EndpointId& self() const { return self_; }
    [[nodiscard]] const Policy& policy() const { return policy_; }
    // Returns null if the holder has no grant.
    [[nodiscard]] const Grant* find(const Holder& holder) const;
    // Whether this authority's tickets are accepted.
    [[nodiscard]] bool trusts(const base::EndpointId& authority) const { return trusts(policy_, authority); }
    [[nodiscard]] const Records& records() const { return records_; }
    [[nodiscard]] const Records& former_records() const { return former_; }
    // Whether some of them have been dropped since the start, because they are more than kPeeredBytesMax.
    [[nodiscard]] bool has_dropped_former() const { return has_dropped_former_; }
    // Returns the peering with `mesh`, or null.
    [[nodiscard]] const wire::Peering* peering(std::string_view mesh) const { return records_.peering(mesh); }
    [[nodiscard]] bool has_lost_own() const { return own_.lost; }
    [[nodiscard]] bool is_own_void() const { return own_.is_void; }
    [[nodiscard]] const Holders& holders() const { return holders_; }
    // Returns the holders whose tickets come from this authority. Parses every holder's ticket.
    [[nodiscard]] std::vector<Holder> admitted_by(const base::EndpointId& authority) const;
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    // The status of this node's ticket. There is no expiry in an open mesh.
    struct Own {
        std::optional<std::uint64_t> expires_unix_s;
        std::uint64_t ends_unix_s = 0;  // When to warn of the expiry.
        bool ends_told = false;
        bool lost = false;
        bool is_void = false;  // Revoked by a record.
    };

    Gatekeeper(const base::EndpointId& self, const Config& config);

    [[nodiscard]] base::VerificationMemo& memo() { return config_.verified != nullptr ? *config_.verified : memo_; }
    [[nodiscard]] static bool trusts(const Policy& policy, const base::EndpointId& authority);
    // Returns the rules for checking `ticket`, using its own authority if that is trusted.
    [[nodiscard]] Rules rules_for(const Policy& policy, base::ByteView ticket) const;
    [[nodiscard]] base::Result<Own> check_own(const Policy& policy, base::WallTime wall);
    [[nodiscard]] Decision examine_for(const Applicant& applicant, base::WallTime wall);
    [[nodiscard]] Decision examine_peered(const wire::Peering& peering, const Applicant& applicant,
                                          base::WallTime wall);
    [[nodiscard]] bool counts(const wire::SignedRecord& record) const;
    void sort_records(base::WallTime wall);
    void expel_voided(const std::optional<base::EndpointId>& node, Effects& out);
    [[nodiscard]] bool move_to_successor(const Holder& holder, HolderEntry& entry, const wire::AdmissionTicket& ticket);
    void review_own(Effects& out);
    [[nodiscard]] Decision deny(const Applicant& applicant, Denial denial);
    [[nodiscard]] bool keeps_own(const Policy& policy) const;
    void check_own_expiry(base::WallTime wall, Effects& out);
    void judge_again(base::WallTime wall, Effects& out);
    void lose_own(Cause cause, Effects& out);
    [[nodiscard]] base::TimePoint recheck_at(std::uint64_t expires_unix_s, base::TimePoint now,
                                             base::WallTime wall) const;
    void schedule(base::TimePoint now, base::WallTime wall);

    base::EndpointId self_;
    Config config_;
    Policy policy_;
    Own own_;
    base::VerificationMemo memo_;
    Holders holders_;
    Records records_;
    Records former_;  // At most kPeeredBytesMax, because a leaked authority can sign any number.
    bool has_dropped_former_ = false;
    std::optional<base::TimePoint> check_at_;
    Counters counters_;
};

}  // namespace grapevine::admission
