#include "services/admission/wire/mesh_record.hpp"

#include <functional>

#include "base/blake3.hpp"
#include "base/encoding.hpp"
#include "kernel/wire/gossip.hpp"
#include "net/wire/addr_codec.hpp"
#include "services/admission/wire/strict_envelope.hpp"

namespace grapevine::wire {

namespace {

static_assert(kMeshRecordMax == kGossipContentMax);
constexpr std::string_view kRecordPrefix = "record";

void write_content(Writer& out, const Removal& removal) {
    out.raw(removal.node.view());
    out.varint(removal.admitted_until_unix_ms);
    out.boolean(removal.is_replacement);
    out.bytes(removal.successor);
}

void write_content(Writer& out, const IssuerRevocation& revocation) {
    out.raw(revocation.issuer.view());
    out.varint(revocation.expiry_max_unix_s);
    out.raw(revocation.first.view());
    out.raw(revocation.last.view());
    out.varint(revocation.kept.size());
    for (const KeptNode& kept : revocation.kept) {
        out.raw(kept.node.view());
        out.raw(kept.admission);
    }
}

void write_content(Writer& out, const Peering& peering) {
    out.text(peering.mesh);
    out.varint(peering.changed_unix_ms);
    out.boolean(peering.authority.has_value());
    if (peering.authority) out.raw(peering.authority->view());
    write(out, peering.visitors);
    write(out, peering.gateways);
}

void write_record_fields(Writer& out, const MeshRecord& record) {
    out.text(record.mesh);
    out.varint(record.expires_unix_s);
    out.boolean(record.certificate.has_value());
    if (record.certificate) out.bytes(record.certificate->envelope);
    out.varint(record.content.index());
    std::visit([&](const auto& content) { write_content(out, content); }, record.content);
    write_sponsors(out, record.sponsors);
}

Removal read_removal(Reader& in) {
    Removal removal{in.id<base::EndpointId>("node"), in.u64("admitted until"), in.boolean("replacement")};
    const base::ByteView successor = in.bytes("successor", kAdmissionTicketMax);
    removal.successor.assign(successor.begin(), successor.end());
    return removal;
}

IssuerRevocation read_issuer_revocation(Reader& in) {
    using Id = base::EndpointId;
    IssuerRevocation revocation{in.id<Id>("issuer"), in.u64("expiry max"), in.id<Id>("first"), in.id<Id>("last"), {}};
    revocation.kept.resize(in.count("kept", kKeptNodesMax));
    for (KeptNode& kept : revocation.kept)
        kept = {in.id<Id>("kept"), in.array<sizeof kept.admission>("admission")};
    return revocation;
}

Peering read_peering(Reader& in) {
    Peering peering;
    peering.mesh = read_checked_name(in, "other mesh");
    peering.changed_unix_ms = in.u64("changed");
    if (in.boolean("authority")) peering.authority = in.id<base::EndpointId>("authority");
    peering.visitors = read_rights(in);
    peering.gateways = read_endpoint_addrs(in, "gateways", kPeeringGatewaysMax);
    return peering;
}

MeshRecord read_record_fields(Reader& in) {
    MeshRecord record;
    record.mesh = read_checked_name(in, "mesh");
    record.expires_unix_s = in.u64("expiry");
    if (in.boolean("certificate")) record.certificate = read_certificate_field(in);
    switch (in.discriminant("content", 3)) {
        case 0: record.content = read_removal(in); break;
        case 1: record.content = read_issuer_revocation(in); break;
        default: record.content = read_peering(in); break;
    }
    record.sponsors = read_sponsors(in);
    return record;
}

base::Status check_content(const MeshRecord& record, const Removal& removal) {
    if (removal.successor.empty()) return {};
    const auto ticket = read_ticket(removal.successor);
    if (!ticket || !removal.is_replacement || ticket->value.node != removal.node || ticket->value.mesh != record.mesh ||
        ticket->value.types.size() != 1 || !ticket->value.issuance)
        return base::invalid("successor: must be an issuer's ticket for the same node, with one type");
    return {};
}

base::Status check_content(const MeshRecord& record, const IssuerRevocation& revocation) {
    if (record.certificate) return base::invalid("only the authority revokes an issuer");
    const auto& kept = revocation.kept;
    if (kept.size() > kKeptNodesMax || std::ranges::adjacent_find(kept, std::greater_equal<>()) != kept.end())
        return base::invalid("kept: at most 64 nodes, in ascending order");
    return {};
}

base::Status check_content(const MeshRecord& record, const Peering& peering) {
    if (const auto mesh = parse_name("other mesh", peering.mesh); !mesh) return tl::unexpected(mesh.error());
    if (peering.mesh == record.mesh) return base::invalid("other mesh: has this mesh's own name");
    if (peering.gateways.size() > kPeeringGatewaysMax) return base::invalid("gateways: at most 3");
    if (auto valid = check(peering.visitors); !valid || !record.certificate) return valid;
    return check_within({{}, peering.visitors.topics, peering.visitors.control}, record.certificate->value.rights);
}

base::Status check_record_fields(const MeshRecord& record) {
    if (const auto mesh = parse_name("mesh", record.mesh); !mesh) return tl::unexpected(mesh.error());
    if (auto valid = check_expiry(record.expires_unix_s); !valid) return valid;
    if (const auto& certificate = record.certificate) {
        if (certificate->value.mesh != record.mesh) return base::invalid("certificate: is for another mesh");
        const std::uint64_t longer = std::holds_alternative<Removal>(record.content) ? kHandSignedLifeMaxS : 0;
        if (record.expires_unix_s > record_expiry_max(certificate->value) + longer)
            return base::invalid("expiry: is later than its issuer's certificate allows");
    }
    return std::visit([&](const auto& content) { return check_content(record, content); }, record.content);
}

constexpr StrictFormat<MeshRecord> kRecordFormat{"record",           "grapevine mesh record 1", kMeshRecordKind,
                                                 kMeshRecordMax,     write_record_fields,       read_record_fields,
                                                 check_record_fields};

// Reads a ticket signed by the authority as a record that replaces the node's earlier tickets.
base::Result<SignedRecord> as_record(const SignedTicket& ticket) {
    const AdmissionTicket& value = ticket.value;
    if (value.issuance || value.principal || value.signed_unix_ms == 0 || value.use != AdmissionUse::member)
        return base::invalid("record: is a ticket, and not one that the authority has signed for a member");
    const std::uint64_t expires =
        std::min(kExpiryMax, value.signed_unix_ms / 1000 + kHandSignedLifeMaxS + 2 * kClockSkewMaxS);
    return SignedRecord{ticket.authority,
                        {value.mesh, expires, {}, Removal{value.node, value.signed_unix_ms - 1, true}},
                        ticket.envelope};
}

}  // namespace

KeptNode kept_as(const AdmissionTicket& ticket) {
    Writer out;
    write(out, ticket.rights());
    const DecisionTimes decided = ticket.decided();
    for (const std::uint64_t unix_ms :
         {ticket.admitted_unix_ms(), decided.type, decided.topics, decided.host, decided.control})
        out.varint(unix_ms);
    out.text(ticket.host());
    out.u8(ticket.issuance ? ticket.issuance->flags() : 0);
    KeptNode kept{ticket.node};
    base::blake3_xof(out.take(), kept.admission);
    return kept;
}

std::uint64_t record_expiry_max(const IssuerCertificate& certificate) {
    return std::min(kExpiryMax, certificate.expires_unix_s + certificate.grace_s + 2 * kClockSkewMaxS);
}

const base::EndpointId& signer_of(const SignedRecord& record) {
    return record.value.certificate ? record.value.certificate->value.issuer : record.authority;
}

bool is_replacement(const SignedRecord& record) {
    const auto* removal = std::get_if<Removal>(&record.value.content);
    return removal != nullptr && removal->is_replacement;
}

bool rests_on(const SignedRecord& record, const base::EndpointId& issuer) {
    return record.value.certificate && (signer_of(record) == issuer || has_sponsor(record.value.sponsors, issuer));
}

bool rests_on(const AdmissionTicket& ticket, const base::EndpointId& issuer) {
    return ticket.issuance && (*ticket.issuer() == issuer || has_sponsor(ticket.issuance->sponsors, issuer));
}

base::Result<SignedRecord> sign_record(const base::SecretKey& key, MeshRecord record) {
    const auto envelope = kRecordFormat.sign(key, record);
    return envelope ? read_record(*envelope) : tl::unexpected(envelope.error());
}

base::Result<SignedRecord> read_record(base::ByteView envelope) {
    if (const auto ticket = read_ticket(envelope)) return as_record(*ticket);
    auto read = kRecordFormat.read(envelope);
    if (!read) return tl::unexpected(read.error());
    auto& [signer, value] = *read;
    if (value.certificate && value.certificate->value.issuer != signer)
        return base::invalid("record: its certificate is another node's");
    const base::EndpointId authority = value.certificate ? value.certificate->authority : signer;
    return SignedRecord{authority, std::move(value), {envelope.begin(), envelope.end()}};
}

bool signature_holds(const SignedRecord& record, base::VerificationMemo* memo) {
    if (const auto ticket = read_ticket(record.envelope)) return signature_holds(*ticket, memo);
    const auto& certificate = record.value.certificate;
    return (!certificate || signature_holds(*certificate, memo)) && kRecordFormat.holds(record.envelope, memo);
}

std::string record_text(const SignedRecord& record) {
    return std::string(kRecordPrefix) + base::base32_encode(record.envelope);
}

base::Result<SignedRecord> parse_record_text(std::string_view text) {
    text = base::trimmed(text);
    if (!text.starts_with(kRecordPrefix)) return base::invalid("record: must begin with 'record'");
    if (text.size() > 2 * kMeshRecordMax) return base::invalid("record: is too long");
    const auto bytes = base::base32_decode(text.substr(kRecordPrefix.size()));
    auto record = bytes ? read_record(*bytes) : base::invalid("record: " + bytes.error().message);
    return !record || signature_holds(*record) ? record : base::invalid("record: its signature is invalid");
}

void write(Writer& out, const std::vector<EndpointAddr>& nodes) {
    out.varint(nodes.size());
    for (const EndpointAddr& node : nodes) {
        out.raw(node.id.view());
        write(out, normal_addrs(node.addrs, kDigestAddrsMax));
    }
}

std::vector<EndpointAddr> read_endpoint_addrs(Reader& in, std::string_view field, std::size_t limit) {
    std::vector<EndpointAddr> nodes(in.count(field, limit));
    for (EndpointAddr& node : nodes)
        node = {in.id<base::EndpointId>(field), read_transport_addrs(in, kDigestAddrsMax)};
    return nodes;
}

}  // namespace grapevine::wire
