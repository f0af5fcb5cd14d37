#include "services/admission/core/records.hpp"

#include <algorithm>
#include <tuple>

#include "base/blake3.hpp"
#include "base/wire/postcard.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::admission {

namespace {

std::uint64_t record_id(base::ByteView envelope) {
    return wire::first_eight(base::blake3(envelope));
}

// Of two peerings with the same mesh, the higher rank wins. The id breaks ties identically on all nodes.
auto peering_rank(const KeptRecord& kept) {
    const wire::MeshRecord& record = kept.record.value;
    return std::tuple(std::get<wire::Peering>(record.content).changed_unix_ms, record.expires_unix_s,
                      !record.certificate, kept.id);
}

const wire::IssuerRevocation& revocation_in(const KeptRecord& kept) {
    return std::get<wire::IssuerRevocation>(kept.record.value.content);
}

bool removal_voids(const wire::MeshRecord& record, const wire::AdmissionTicket& ticket) {
    if (record.mesh != ticket.mesh) return false;
    const auto& removal = std::get<wire::Removal>(record.content);
    if (ticket.principal) return !removal.is_replacement;  // Any member can derive a later one.
    const bool is_older = removal.successor.empty()
                              ? ticket.admitted_unix_ms() <= removal.admitted_until_unix_ms
                              : wire::is_behind(ticket, wire::read_ticket(removal.successor)->value);
    if (!is_older) return false;
    if (!record.certificate) return !ticket.is_issuers_own() || !removal.is_replacement;
    return !ticket.is_issuers_own() && wire::check_within({ticket.types, {}}, record.certificate->value.rights);
}

// Of the records that void a ticket, the one with the highest rank tells its holder the most.
auto removal_rank(const wire::SignedRecord& record) {
    const auto& removal = std::get<wire::Removal>(record.value.content);
    const wire::AdmissionTicket next = wire::read_ticket(removal.successor).value_or(wire::SignedTicket{}).value;
    return std::tuple(!removal.is_replacement, next.decided(), next.types, next.topics, next.host(), next.control);
}

bool revocation_voids(const wire::IssuerRevocation& revocation, const wire::AdmissionTicket& ticket) {
    if (ticket.node == revocation.issuer) return true;
    if (ticket.node < revocation.first || revocation.last < ticket.node) return false;
    if (!wire::rests_on(ticket, revocation.issuer)) return false;
    if (*ticket.issuer() == revocation.issuer && ticket.expires_unix_s > revocation.expiry_max_unix_s) return true;
    return !std::ranges::binary_search(revocation.kept, wire::kept_as(ticket));
}

}  // namespace

template <typename Table>
bool Records::put(Table& table, typename Table::key_type key, KeptRecord kept) {
    if (const auto known = table.find(key); known != table.end()) {  // Only for peerings; other keys contain the id.
        if (peering_rank(kept) <= peering_rank(known->second)) return false;
        if (kept.record.value.content == known->second.record.value.content) kept.learned = known->second.learned;
        forget(known->second);
    }
    const KeptRecord& placed = table.insert_or_assign(std::move(key), std::move(kept)).first->second;
    ids_.insert(placed.id);
    ++of_signer_[wire::signer_of(placed.record)];
    bytes_of_mesh_[placed.record.value.mesh] += placed.record.envelope.size();
    next_expiry_unix_s_ = std::min(next_expiry_unix_s_, placed.record.value.expires_unix_s);
    ++version_;
    return true;
}

void Records::forget(const KeptRecord& kept) {
    ids_.erase(kept.id);
    const Id& signer = wire::signer_of(kept.record);
    if (--of_signer_.at(signer) == 0) of_signer_.erase(signer);
    const std::string& mesh = kept.record.value.mesh;
    bytes_of_mesh_.at(mesh) -= kept.record.envelope.size();
    if (bytes_of_mesh_.at(mesh) == 0) bytes_of_mesh_.erase(mesh);
    ++version_;
}

base::Result<bool> Records::add(wire::SignedRecord record, base::WallTime learned, base::WallTime wall) {
    const Id authority = record.authority, signer = wire::signer_of(record);
    const std::uint64_t id = record_id(record.envelope);
    if (has_expired(record.value.expires_unix_s, wall) || ids_.contains(id)) return false;
    for (const auto& [other, kept] : revocations_)
        if (kept.record.authority == authority && wire::rests_on(record, revocation_in(kept).issuer))
            return base::fail(base::ErrorCode::denied, "record: its issuer is revoked");
    const auto* revocation = std::get_if<wire::IssuerRevocation>(&record.value.content);
    if (revocation != nullptr)  // First, because it may make room.
        keep_if([&](const wire::SignedRecord& one) {
            return one.authority != authority || !wire::rests_on(one, revocation->issuer);
        });
    if (is_full(record.value.mesh))
        return base::fail(base::ErrorCode::exhausted, "record: its mesh has reached the limit of 8 MiB");
    if (const auto count = of_signer_.find(signer);
        revocation == nullptr && count != of_signer_.end() && count->second >= kRecordsOfSignerMax)
        return base::fail(base::ErrorCode::exhausted, "record: its signer has reached the limit of 16,384 records");
    const auto content = record.value.content;
    KeptRecord kept{std::move(record), id, learned};
    if (const auto* removal = std::get_if<wire::Removal>(&content))
        return put(removals_, {removal->node, id}, std::move(kept));
    if (const auto* peering = std::get_if<wire::Peering>(&content)) {
        if (peerings_.size() >= kPeeringsMax && !peerings_.contains(peering->mesh))
            return base::fail(base::ErrorCode::exhausted, "record: the limit of 256 peerings is reached");
        return put(peerings_, peering->mesh, std::move(kept));
    }
    return put(revocations_, id, std::move(kept));
}

bool Records::has(base::ByteView envelope) const {
    return ids_.contains(record_id(envelope));
}

void Records::expire(base::WallTime wall) {
    if (!has_expired(next_expiry_unix_s_, wall)) return;
    next_expiry_unix_s_ = wire::kExpiryMax;
    keep_if([&](const wire::SignedRecord& record) {
        if (has_expired(record.value.expires_unix_s, wall)) return false;
        next_expiry_unix_s_ = std::min(next_expiry_unix_s_, record.value.expires_unix_s);
        return true;
    });
}

void Records::keep_if(const std::function<bool(const wire::SignedRecord&)>& keeps) {
    const auto goes = [&](const auto& entry) {
        if (keeps(entry.second.record)) return false;
        forget(entry.second);
        return true;
    };
    std::erase_if(peerings_, goes);
    std::erase_if(revocations_, goes);
    std::erase_if(removals_, goes);
}

std::vector<const KeptRecord*> Records::removals_of(const Id& node) const {
    std::vector<const KeptRecord*> found;
    for (auto it = removals_.lower_bound({node, 0}); it != removals_.end() && it->first.first == node; ++it)
        found.push_back(&it->second);
    return found;
}

const wire::SignedRecord* Records::voiding(const Id& authority, const wire::AdmissionTicket& ticket) const {
    for (const auto& [id, kept] : revocations_)
        if (kept.record.authority == authority && revocation_voids(revocation_in(kept), ticket)) return &kept.record;
    const wire::SignedRecord* found = nullptr;
    for (const KeptRecord* kept : removals_of(ticket.node))
        if (kept->record.authority == authority && removal_voids(kept->record.value, ticket) &&
            (found == nullptr || removal_rank(*found) < removal_rank(kept->record)))
            found = &kept->record;
    if (found != nullptr || !ticket.principal) return found;
    return voiding(authority, wire::read_ticket(ticket.principal->ticket)->value);
}

bool Records::needs_token(const Id& authority, const wire::AdmissionTicket& ticket) const {
    const wire::SignedRecord* record = voiding(authority, ticket);
    if (record == nullptr) return false;
    const auto* revocation = std::get_if<wire::IssuerRevocation>(&record->value.content);
    if (revocation == nullptr) return !wire::is_replacement(*record);
    return !std::ranges::binary_search(revocation->kept, ticket.node, {}, &wire::KeptNode::node);
}

bool Records::is_revoked(const Id& authority, const Id& issuer) const {
    return std::ranges::any_of(revocations_, [&](const auto& entry) {
        return entry.second.record.authority == authority && revocation_in(entry.second).issuer == issuer;
    });
}

const wire::Peering* Records::peering(std::string_view mesh) const {
    const auto found = peerings_.find(mesh);
    if (found == peerings_.end()) return nullptr;
    const auto& peering = std::get<wire::Peering>(found->second.record.value.content);
    return peering.authority ? &peering : nullptr;
}

std::size_t Records::bytes_of(std::string_view mesh) const {
    const auto bytes = bytes_of_mesh_.find(mesh);
    return bytes != bytes_of_mesh_.end() ? bytes->second : 0;
}

bool Records::is_full(std::string_view mesh) const {
    return peerings_.contains(mesh) && bytes_of(mesh) + wire::kMeshRecordMax > kPeeredBytesMax;
}

std::vector<const KeptRecord*> Records::all() const {
    std::vector<const KeptRecord*> records;
    const auto append = [&](const auto& table) {
        for (const auto& [key, kept] : table)
            records.push_back(&kept);
    };
    append(revocations_);
    append(peerings_);
    append(removals_);
    std::ranges::stable_partition(records,
                                  [&](const KeptRecord* kept) { return !peerings_.contains(kept->record.value.mesh); });
    return records;
}

}  // namespace grapevine::admission
