// Gatekeeper: records, and the visitors of peered meshes.

#include <algorithm>

#include "services/admission/core/gatekeeper.hpp"

namespace grapevine::admission {

bool Gatekeeper::counts(const wire::SignedRecord& record) const {
    if (record.value.mesh == policy_.mesh) return trusts(record.authority);
    const wire::Peering* with = peering(record.value.mesh);
    return with != nullptr && with->authority == record.authority &&
           !std::holds_alternative<wire::Peering>(record.value.content);
}

base::Result<bool> Gatekeeper::take_record(base::ByteView envelope, base::WallTime learned, base::WallTime wall,
                                           Effects& out) {
    if (records_.has(envelope)) return false;
    auto record = wire::read_record(envelope);
    if (!record) return tl::unexpected(record.error());
    if (!counts(*record))
        return base::fail(base::ErrorCode::denied, "record: authority " + record->authority.short_hex() + " of mesh '" +
                                                       record->value.mesh + "' is not trusted here");
    if (!wire::signature_holds(*record, &memo())) return base::invalid("record: its signature is invalid");
    const auto* removal = std::get_if<wire::Removal>(&record->value.content);
    const auto removed = removal != nullptr ? std::optional(removal->node) : std::nullopt;
    const std::string mesh = record->value.mesh;
    auto added = records_.add(std::move(*record), learned, wall);
    if (!added || !*added) return added;
    out.emplace_back(RecordTaken{{envelope.begin(), envelope.end()}});
    expel_voided(removed, out);
    if (!removed) records_.keep_if([this](const wire::SignedRecord& kept) { return counts(kept); });
    if (!removed || records_.is_full(mesh)) judge_again(wall, out);
    review_own(out);
    return true;
}

void Gatekeeper::keep_former(base::ByteView envelope, base::WallTime learned, base::WallTime wall) {
    auto record = wire::read_record(envelope);
    if (!record || record->value.mesh != policy_.mesh || trusts(record->authority) ||
        std::holds_alternative<wire::Peering>(record->value.content))
        return;
    if (former_.bytes_of(policy_.mesh) + envelope.size() > kPeeredBytesMax) return void(has_dropped_former_ = true);
    const auto added = former_.add(std::move(*record), learned, wall);
    if (!added && added.error().code == base::ErrorCode::exhausted) has_dropped_former_ = true;
}

// Moves records between the two tables, after the authorities have changed.
void Gatekeeper::sort_records(base::WallTime wall) {
    for (const KeptRecord* kept : former_.all())
        if (counts(kept->record)) (void)records_.add(kept->record, kept->learned, wall);
    former_.keep_if([this](const wire::SignedRecord& record) { return !counts(record); });
    for (const KeptRecord* kept : records_.all())
        if (!counts(kept->record)) keep_former(kept->record.envelope, kept->learned, wall);
    records_.keep_if([this](const wire::SignedRecord& record) { return counts(record); });
}

// Ends the grants whose tickets a record voids. Checks only `node` and its programs if given, otherwise all.
void Gatekeeper::expel_voided(const std::optional<base::EndpointId>& node, Effects& out) {
    auto holders = holders_.remove_if([&](const Holder& holder, HolderEntry& entry) {
        if (node && holder.id != *node && entry.grant.principal != node) return false;
        const auto ticket = wire::read_ticket(entry.ticket);
        return ticket && records_.voiding(ticket->authority, ticket->value) != nullptr &&
               !move_to_successor(holder, entry, ticket->value);
    });
    counters_.revoked += holders.size();
    if (!holders.empty()) out.emplace_back(Revoked{std::move(holders)});
}

bool Gatekeeper::move_to_successor(const Holder& holder, HolderEntry& entry, const wire::AdmissionTicket& ticket) {
    const auto next = successor_of(holder.id, ticket.mesh);
    if (!next || ticket.principal || next->value.types.front() != entry.type ||
        !wire::check_within({{entry.type}, ticket.topics, ticket.control}, next->value.rights()))
        return false;
    entry.ticket = next->envelope;
    entry.grant.expires_unix_s = next->value.expires_unix_s;
    return true;
}

// The newest is examined first, because each examination reads all of the node's records.
std::optional<wire::SignedTicket> Gatekeeper::successor_of(const base::EndpointId& node, std::string_view mesh) {
    std::vector<std::pair<wire::SignedTicket, const wire::SignedRecord*>> offered;
    for (const KeptRecord* kept : records_.removals_of(node))
        if (auto ticket = wire::read_ticket(std::get<wire::Removal>(kept->record.value.content).successor);
            ticket && kept->record.value.mesh == mesh)
            offered.emplace_back(std::move(*ticket), &kept->record);
    std::ranges::stable_sort(offered, std::greater(), [](const auto& one) { return one.first.value.decided(); });
    for (const auto& [unchecked, record] : offered) {
        const Applicant applicant{node, Use::visitor, "", unchecked.envelope};
        if (auto ticket = examine_but_expiry({record->value.mesh, record->authority, &records_}, applicant, memo()))
            return std::move(*ticket);
    }
    return std::nullopt;
}

void Gatekeeper::review_own(Effects& out) {
    const auto ticket = wire::read_ticket(policy_.own_ticket);
    const bool is_void = ticket && records_.voiding(ticket->authority, ticket->value) != nullptr;
    if (std::exchange(own_.is_void, is_void) == is_void) return;
    own_.lost = false;  // If the ticket has also expired, the next deadline reports that again.
    is_void ? lose_own(Cause::revoked, out) : void(out.emplace_back(OwnTicketRestored{}));
    if (!is_void) check_soon();
}

Decision Gatekeeper::examine_peered(const wire::Peering& peering, const Applicant& applicant, base::WallTime wall) {
    const Applicant at_home{applicant.id, Use::member, applicant.type, applicant.ticket};
    const auto ticket = examine({peering.mesh, *peering.authority, &records_}, at_home, wall, memo());
    if (!ticket) return ticket.error();
    if (records_.is_full(peering.mesh))  // A removal of this node may have been refused.
        return Denial{Cause::holders_full, "mesh '" + peering.mesh + "' has more records than mesh '" + policy_.mesh +
                                               "' keeps, so none of its nodes may visit"};
    const std::vector<std::string>& types = peering.visitors.types;
    const bool has_control = std::min(ticket->value.control, peering.visitors.control) != wire::Control::none;
    const std::string_view type = ticket->value.principal ? ticket->value.principal->type : applicant.type;
    if (!types.empty() && !has_control && type != wire::kGatewayType && std::ranges::count(types, type) == 0)
        return Denial{Cause::wrong_type, "type '" + std::string(type) + "' of mesh '" + peering.mesh +
                                             "' may not visit mesh '" + policy_.mesh + "' (grapevine peer)"};
    return Grant{Use::visitor, {}, ticket->value.expires_unix_s, false, ticket->value.principal_id()};
}

tl::expected<wire::SignedTicket, Denial> Gatekeeper::examine_renewable(const base::EndpointId& node,
                                                                       base::ByteView ticket) {
    const auto read = wire::read_ticket(ticket);
    if (!closed() || !read || !read->value.issuance)
        return tl::unexpected(Denial{Cause::no_ticket, "not a ticket signed by an issuer"});
    // Check it as a visitor's ticket, which skips the check of the node's type.
    return examine_but_expiry(rules_for(policy_, ticket), {node, Use::visitor, "", ticket}, memo());
}

}  // namespace grapevine::admission
