#pragma once

// The records that a node keeps (services/admission/wire/mesh_record.hpp): removals, revoked issuers and peerings. The
// result does not depend on the order in which they arrive, so nodes agree once they have exchanged them.
//
// Rules
//  1. A removal voids its node's tickets that were first granted at or before the removal's time. An issuer removes
//     only nodes whose types it may grant, and never another issuer. So a stolen issuer cannot expel the nodes that can
//     revoke it. While a mesh has two authorities, each voids only its own tickets, because the older one may be
//     stolen.
//  2. A removal never replaces another. So a thief cannot shorten a removal, even one signed by the stolen issuer.
//  3. Records that a revoked issuer signed or sponsored are dropped and refused. The issuer's own tickets are void. So
//     are the tickets that it signed or sponsored, unless the revocation lists that admission of the node as kept.
//  4. Of the peerings with one mesh, the one that was changed last stays.
//  5. A record is dropped when it expires. A removal expires once no ticket that it voids is valid or renewable, so the
//     table's size depends on the rate of removals, not on their total.
//
// One signer has at most kRecordsOfSignerMax records, and a mesh kPeeringsMax peerings. A peered mesh can make any
// number of signers, so all its records together have at most kPeeredBytesMax. Further ones are refused, and
// then so are its visitors.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::admission {

inline constexpr std::size_t kRecordsOfSignerMax = 16'384;  // As many as a mesh has members.
inline constexpr std::size_t kPeeringsMax = 256;
inline constexpr std::size_t kPeeredBytesMax = 8U << 20U;  // Holds kRecordsOfSignerMax removals.

struct KeptRecord {
    wire::SignedRecord record;
    std::uint64_t id = 0;  // See OfferRecords in services/admission/wire/admission_messages.hpp.
    base::WallTime learned;
};

class Records {
public:
    // Adds a record whose signatures and authority the caller has checked. Returns false if it is known, outdated or
    // expired. Fails if a limit is reached or its signer is revoked.
    base::Result<bool> add(wire::SignedRecord record, base::WallTime learned, base::WallTime wall);
    [[nodiscard]] bool has(base::ByteView envelope) const;
    void expire(base::WallTime wall);
    // Drops the records for which `keeps` is false. Peerings are filtered first, so `keeps` may consult the rest.
    void keep_if(const std::function<bool(const wire::SignedRecord&)>& keeps);

    // Returns the record that voids this authority's ticket, or null. Prefers any other record to a replacement,
    // and of replacements the one with the newest successor.
    [[nodiscard]] const wire::SignedRecord* voiding(const base::EndpointId& authority,
                                                    const wire::AdmissionTicket& ticket) const;
    // Whether the node needs a new token. It does not if the ticket is only outdated: replaced by a later one, or of a
    // node that a revocation keeps under another ticket.
    [[nodiscard]] bool needs_token(const base::EndpointId& authority, const wire::AdmissionTicket& ticket) const;
    [[nodiscard]] bool is_revoked(const base::EndpointId& authority, const base::EndpointId& issuer) const;
    [[nodiscard]] std::vector<const KeptRecord*> removals_of(const base::EndpointId& node) const;
    // Returns null if there is no peering with the mesh, or it has ended.
    [[nodiscard]] const wire::Peering* peering(std::string_view mesh) const;
    // Keyed by mesh. Includes peerings that have ended.
    [[nodiscard]] const std::map<std::string, KeptRecord, std::less<>>& peerings() const { return peerings_; }
    // Returns the total size of the envelopes of this mesh's records.
    [[nodiscard]] std::size_t bytes_of(std::string_view mesh) const;
    // Whether this is a peered mesh that has reached kPeeredBytesMax.
    [[nodiscard]] bool is_full(std::string_view mesh) const;
    // Returns all records in an order in which another node can apply them: revocations, peerings, removals. Those of
    // peered meshes come last, because they are trusted only once the peering is known.
    [[nodiscard]] std::vector<const KeptRecord*> all() const;
    [[nodiscard]] std::size_t size() const { return ids_.size(); }
    // Changes whenever the records do.
    [[nodiscard]] std::uint64_t version() const { return version_; }

private:
    using Id = base::EndpointId;
    using RemovalKey = std::pair<Id, std::uint64_t>;  // The node, and the record's id.

    template <typename Table>
    bool put(Table& table, typename Table::key_type key, KeptRecord kept);
    void forget(const KeptRecord& kept);

    std::map<RemovalKey, KeptRecord> removals_;
    std::map<std::uint64_t, KeptRecord> revocations_;  // By id.
    std::map<std::string, KeptRecord, std::less<>> peerings_;
    std::set<std::uint64_t> ids_;
    std::map<Id, std::size_t> of_signer_;
    std::map<std::string, std::size_t, std::less<>> bytes_of_mesh_;
    std::uint64_t version_ = 0;
    std::uint64_t next_expiry_unix_s_ = wire::kExpiryMax;
};

}  // namespace grapevine::admission
