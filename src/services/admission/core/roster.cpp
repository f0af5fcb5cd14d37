#include "services/admission/core/roster.hpp"

#include <algorithm>

#include "base/wire/checksummed.hpp"
#include "kernel/wire/names.hpp"
#include "net/wire/addr_codec.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/wire/mesh_record.hpp"
#include "services/admission/wire/strict_envelope.hpp"

namespace grapevine::admission {

namespace {

constexpr std::uint8_t kRosterVersion = 1;

void set_ticket(RosterEntry& entry, const wire::SignedTicket& ticket) {
    entry.ticket = ticket.envelope;
    entry.host = ticket.value.host();
    entry.lapses_unix_s = lapses_unix_s(ticket.value);
    entry.is_issuer = ticket.value.is_issuers_own();
    entry.is_leaf = ticket.value.is_for_leaf();
    entry.is_ephemeral = ticket.value.issuance && ticket.value.issuance->is_ephemeral;
}

// An issuer's unexpired self-signed ticket always counts as newer than a ticket that another issuer signed for it,
// and than the one that it showed before.
bool is_newer(const wire::AdmissionTicket& ticket, const wire::AdmissionTicket& than, base::WallTime wall) {
    const auto is_own = [&](const auto& one) { return one.is_issuers_own() && !has_expired(one.expires_unix_s, wall); };
    if (is_own(ticket) || is_own(than)) return is_own(ticket);
    const auto rank = [](const auto& one) { return std::pair(one.decided(), one.signed_unix_ms); };
    return rank(ticket) >= rank(than);
}

// Whether a ticket comes from another admission, or grants something new. A new host name does not count.
bool gains(const wire::AdmissionTicket& ticket, const wire::AdmissionTicket& before) {
    const auto is_ephemeral = [](const auto& one) { return one.issuance && one.issuance->is_ephemeral; };
    return ticket.admitted_unix_ms() != before.admitted_unix_ms() || is_ephemeral(ticket) != is_ephemeral(before) ||
           !wire::check_within(ticket.rights(), before.rights());
}

}  // namespace

std::uint64_t lapses_unix_s(const wire::AdmissionTicket& ticket) {
    const bool has_grace = ticket.issuance && !ticket.issuance->is_ephemeral;
    return ticket.expires_unix_s + (has_grace ? ticket.issuance->certificate.value.grace_s : 0);
}

Roster::Change Roster::note(const wire::SignedTicket& ticket, std::string_view type,
                            const std::vector<wire::TransportAddr>& addrs, base::WallTime wall) {
    const std::uint64_t now_s = wall.unix_ms / 1000;
    if (members_.size() >= kRosterMax && !members_.contains(ticket.value.node))
        erase(std::ranges::max_element(members_, {}, [](const auto& one) { return one.second.first_seen_unix_s; }));
    const auto [at, is_new] = members_.try_emplace(ticket.value.node, RosterEntry{{}, {}, now_s});
    RosterEntry& entry = at->second;
    if (began_unix_ms_ == 0) began_unix_ms_ = ticket.value.admitted_unix_ms();
    const auto before = std::pair(entry.addrs, entry.host);
    const std::size_t words_before = words_.size();
    unindex(*at);
    entry.last_seen_unix_s = now_s;
    if (entry.ticket == ticket.envelope) entry.type = type;
    bool is_admitted_anew = is_new, is_amended = false;
    if (entry.ticket != ticket.envelope) {
        const auto known = wire::read_ticket(entry.ticket);
        if (!known || is_newer(ticket.value, known->value, wall)) {
            set_ticket(entry, ticket);
            entry.type = type;
            is_admitted_anew =
                !known || (ticket.value.issuance && !entry.is_issuer && gains(ticket.value, known->value));
            is_amended = known && ticket.value.decided() != known->value.decided();
        }
    }
    if (is_admitted_anew) entry.first_seen_unix_s = now_s;
    if (!entry.is_issuer || !addrs.empty()) entry.addrs = entry.is_issuer ? addrs : std::vector<wire::TransportAddr>();
    index(*at);
    const bool has_changed = is_admitted_anew || is_amended || std::pair(entry.addrs, entry.host) != before;
    return (has_changed && !entry.is_ephemeral) || words_.size() > words_before ? Change::changed : Change::refreshed;
}

Roster::Change Roster::note_name_of_issuer(const wire::AdmissionTicket& shown, std::string_view type) {
    const auto at = members_.find(shown.node);
    if (at == members_.end() || !at->second.is_issuer) return Change::none;
    if (at->second.host == shown.host() && at->second.type == type) return Change::none;
    unindex(*at);
    at->second.host = shown.host();
    at->second.type = type;
    index(*at);
    return Change::changed;
}

void Roster::index(const Members::value_type& member) {
    if (!member.second.host.empty()) by_host_.emplace(member.second.host, member.first);
    by_type_.emplace(member.second.type, member.first);
    for (const std::string& word : {member.second.host, '.' + member.second.type})
        if (!word.empty() && words_.size() < kFormerWordsMax) words_.insert(word);
}

void Roster::unindex(const Members::value_type& member) {
    by_host_.erase({member.second.host, member.first});
    by_type_.erase({member.second.type, member.first});
}

Roster::Members::iterator Roster::erase(Members::iterator member) {
    unindex(*member);
    return members_.erase(member);
}

std::vector<base::EndpointId> Roster::called(const std::string& host) const {
    std::vector<base::EndpointId> ids;
    for (auto it = by_host_.lower_bound({host, {}}); it != by_host_.end() && it->first == host; ++it)
        ids.push_back(it->second);
    return ids;
}

bool Roster::has_type(const std::string& type) const {
    const auto first = by_type_.lower_bound({type, {}});
    return first != by_type_.end() && first->first == type;
}

Roster::Change Roster::note_gone(const base::EndpointId& node, base::WallTime wall) {
    const auto found = members_.find(node);
    if (found == members_.end()) return Change::none;
    found->second.last_seen_unix_s = wall.unix_ms / 1000;
    if (found->second.is_ephemeral) erase(found);
    return Change::refreshed;
}

Roster::Change Roster::expire(base::WallTime wall) {
    const std::size_t before = members_.size();
    for (auto it = members_.begin(); it != members_.end();)
        it = has_expired(it->second.lapses_unix_s, wall) ? erase(it) : std::next(it);
    return members_.size() < before ? Change::refreshed : Change::none;
}

const RosterEntry* Roster::find(const base::EndpointId& node) const {
    const auto found = members_.find(node);
    return found == members_.end() ? nullptr : &found->second;
}

base::Bytes Roster::encode() const {
    const auto lasts = [](const auto& one) { return !one.second.is_ephemeral; };
    wire::Writer out;
    out.u8(kRosterVersion);
    out.varint(static_cast<std::uint64_t>(std::ranges::count_if(members_, lasts)));
    for (const auto& [id, entry] : members_) {
        if (entry.is_ephemeral) continue;
        out.text(entry.type);
        out.text(entry.host);
        out.bytes(entry.ticket);
        out.varint(entry.first_seen_unix_s);
        out.varint(entry.last_seen_unix_s);
        wire::write(out, wire::normal_addrs(entry.addrs, wire::kDigestAddrsMax));
    }
    out.varint(began_unix_ms_);
    out.varint(words_.size());
    for (const std::string& word : words_)
        out.text(word);
    return wire::with_checksum(out.take());
}

base::Result<Roster> Roster::decode(base::ByteView bytes) {
    wire::Reader in = wire::checked_reader("members", bytes);
    if (in.u8("version") != kRosterVersion) in.fail("version", "is unknown");
    Roster roster;
    for (std::size_t left = in.count("members", kRosterMax); left > 0 && in.ok(); --left) {
        const std::string type = wire::read_checked_name(in, "type");
        const std::string host = base::to_text(in.bytes("host", wire::kNameMax));
        if (!host.empty() && !wire::parse_name("host", host)) in.fail("host", "is not a name");
        const auto ticket = wire::read_ticket(in.bytes("ticket", wire::kAdmissionTicketMax));
        RosterEntry entry{
            type, {}, in.u64("first seen"), in.u64("last seen"), wire::read_transport_addrs(in, wire::kDigestAddrsMax)};
        if (!ticket) {
            in.fail("ticket", ticket.error().message);
            break;
        }
        set_ticket(entry, *ticket);
        entry.host = host;
        roster.index(*roster.members_.emplace(ticket->value.node, std::move(entry)).first);
    }
    roster.began_unix_ms_ = in.u64("began");
    for (std::size_t left = in.count("words", kFormerWordsMax); left > 0 && in.ok(); --left)
        if (const auto word = in.bytes("word", wire::kNameMax + 1); roster.words_.size() < kFormerWordsMax)
            roster.words_.insert(base::to_text(word));
    return in.finish(std::move(roster));
}

}  // namespace grapevine::admission
