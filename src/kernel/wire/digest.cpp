#include "kernel/wire/digest.hpp"

#include <algorithm>
#include <optional>

#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "base/wire/envelope.hpp"
#include "base/wire/postcard.hpp"
#include "base/wire/trace_codec.hpp"
#include "kernel/wire/signed_checks.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kDomain = "grapevine statement 1";
constexpr std::size_t kTypicalBody = 384;

bool is_name_start(char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}
bool is_name_part(char c) {
    return is_name_start(c) || c == '-';
}

bool is_name(std::string_view text) {
    return !text.empty() && text.size() <= kNameMax && is_name_start(text.front()) &&
           std::all_of(text.begin(), text.end(), is_name_part);
}

void write(Writer& out, const Load& load) {
    out.varint(load.cpu_millicores);
    out.varint(load.memory_kib);
    out.varint(load.cpu_budget_millicores);
    out.varint(load.memory_budget_kib);
}

void write(Writer& out, const Holdings& holdings) {
    out.varint(holdings.publishes.bits);
    out.varint(holdings.keeps.bits);
    out.varint(holdings.elsewhere);
    out.varint(holdings.retired.bits);
    out.varint(holdings.sole.bits);
}

void write_ticket(TrailingFields& fields, const base::Bytes& ticket) {
    if (ticket.empty()) return fields.absent();
    fields.present().bytes(ticket);
}

base::Bytes read_ticket_field(Reader& in) {
    if (!in.has_trailing("ticket")) return {};
    const base::ByteView ticket = in.bytes("ticket", kAdmissionTicketMax);
    return {ticket.begin(), ticket.end()};
}

void write_upkeep(TrailingFields& fields, Upkeep upkeep) {
    if (upkeep == Upkeep::refresh) return fields.absent();
    fields.present().u8(static_cast<std::uint8_t>(upkeep));
}

Upkeep read_upkeep(Reader& in) {
    if (!in.has_trailing("upkeep")) return Upkeep::refresh;
    return static_cast<Upkeep>(std::min(in.u8("upkeep"), static_cast<std::uint8_t>(Upkeep::by_links)));
}

void write(Writer& out, const Digest& digest) {
    out.u8(digest.version);
    out.text(digest.mesh);
    out.text(digest.type);
    out.varint(digest.sequence.value);
    out.u8(static_cast<std::uint8_t>(digest.presence));
    out.varint(digest.started_unix_ms);
    write(out, digest.addrs);
    out.varint(digest.neighbors.size());
    for (const auto& id : digest.neighbors)
        out.raw(id.view());
    out.varint(digest.messages_sent);
    out.varint(digest.messages_received);
    write(out, digest.load);
    TrailingFields fields(out);
    write_context(fields, digest.context);
    write_ticket(fields, digest.ticket);
    write_release(fields, digest.release);
    write_upkeep(fields, digest.upkeep);
    if (digest.is_observed)
        fields.present();
    else
        fields.absent();
    if (digest.services.empty())
        fields.absent();
    else
        fields.present().varint(digest.services.size());
    for (const std::string& service : digest.services)
        out.text(service);
    digest.holdings == Holdings{} ? fields.absent() : write(fields.present(), digest.holdings);
    digest.leaf_types.empty() ? fields.absent() : fields.present().varint(digest.leaf_types.bits);
    if (!digest.is_leaf) return;
    fields.present();
    if (digest.holdings.wants_all_keepers) fields.present();
}

void write(Writer& out, const Accusation& accusation) {
    out.u8(accusation.version);
    out.text(accusation.mesh);
    out.raw(accusation.accused.view());
    out.varint(accusation.sequence.value);
    out.u8(static_cast<std::uint8_t>(accusation.phase));
    out.u8(static_cast<std::uint8_t>(accusation.reason));
    write_context(out, accusation.context);
}

Load read_load(Reader& in) {
    Load load;
    load.cpu_millicores = in.u32("cpu");
    load.memory_kib = in.u32("memory");
    load.cpu_budget_millicores = in.u32("cpu budget");
    load.memory_budget_kib = in.u32("memory budget");
    return load;
}

std::vector<base::EndpointId> read_neighbors(Reader& in) {
    const std::size_t count = in.count("neighbours", kDigestNeighborsMax);
    std::vector<base::EndpointId> out;
    for (std::size_t i = 0; i < count && in.ok(); ++i)
        out.push_back(in.id<base::EndpointId>("neighbour"));
    return out;
}

Digest read_digest(Reader& in, BodyCheck& check) {
    Digest digest;
    digest.version = check.read_version(in, kDigestVersion);
    digest.mesh = check.read_name(in, "mesh");
    digest.type = check.read_name(in, "type");
    digest.sequence = Sequence{in.u64("sequence")};
    digest.presence = static_cast<Presence>(in.discriminant_or("presence", 2, 0));
    digest.started_unix_ms = in.u64("start time");
    digest.addrs = read_transport_addrs(in, kDigestAddrsMax);
    digest.neighbors = read_neighbors(in);
    digest.messages_sent = in.u64("messages sent");
    digest.messages_received = in.u64("messages received");
    digest.load = read_load(in);
    digest.context = read_context(in);
    digest.ticket = read_ticket_field(in);
    digest.release = read_release(in);
    digest.upkeep = read_upkeep(in);
    digest.is_observed = in.has_trailing("observed");
    digest.services.resize(in.has_trailing("services") ? in.count("services", kDigestServiceBytesMax / 2) : 0);
    for (std::string& service : digest.services)
        service = check.read_name(in, "service");
    if (!check_services(digest.services)) in.fail("services", "are too many");
    if (in.has_trailing("holdings"))
        digest.holdings = {
            {in.u64("publishes")}, {in.u64("keeps")}, in.u32("elsewhere"), {in.u64("retired")}, {in.u64("sole")}};
    if (in.has_trailing("types of leaves")) digest.leaf_types = {in.u64("types of leaves")};
    digest.is_leaf = in.has_trailing("leaf");
    digest.holdings.wants_all_keepers = in.has_trailing("wants all keepers") && digest.is_leaf;
    return digest;
}

Accusation read_accusation(Reader& in, BodyCheck& check) {
    Accusation accusation;
    accusation.version = check.read_version(in, kDigestVersion);
    accusation.mesh = check.read_name(in, "mesh");
    accusation.accused = in.id<base::EndpointId>("accused");
    accusation.sequence = Sequence{in.u64("sequence")};
    accusation.phase = static_cast<AccusationPhase>(in.discriminant("phase", 2));
    accusation.reason = static_cast<AccusationReason>(in.discriminant_or("reason", 3, 0));
    accusation.context = read_context(in);
    return accusation;
}

tl::expected<Claim, SignedMessageError> read_claim(std::uint8_t kind, base::ByteView body) {
    Reader in(kind == kDigestKind ? "digest" : "accusation", body);
    BodyCheck check{"signed message", kSignedMessageMax};
    Claim claim;
    if (kind == kDigestKind)
        claim = read_digest(in, check);
    else
        claim = read_accusation(in, check);
    // Report a bad version or name before any parse error, since a later version may have a different format.
    if (check.error) return tl::unexpected(*check.error);
    if (!in.ok()) return refuse_signed(SignedMessageFault::malformed, in.error().message);
    return claim;
}

void normalize(Digest& digest) {
    GRAPEVINE_ASSERT(is_name(digest.mesh) && is_name(digest.type), "a digest is made with valid names only");
    digest.addrs = normal_addrs(std::move(digest.addrs), kDigestAddrsMax);
    if (digest.neighbors.size() > kDigestNeighborsMax) digest.neighbors.resize(kDigestNeighborsMax);
    digest.context = carried(digest.context);
    GRAPEVINE_ASSERT(digest.ticket.size() <= kAdmissionTicketMax, "a ticket that was examined has its limit");
}

void normalize(Accusation& accusation) {
    GRAPEVINE_ASSERT(is_name(accusation.mesh), "an accusation is made with a valid name only");
    accusation.context = carried(accusation.context);
}

}  // namespace

base::Result<std::string> parse_name(std::string_view what, std::string_view text) {
    if (is_name(text)) return std::string(text);
    return base::invalid(std::string(what) + " '" + base::printable(text) + "': must match [a-z0-9][a-z0-9-]{0,62}");
}

base::Status check_services(const std::vector<std::string>& services) {
    std::size_t bytes = 0;
    for (const std::string& service : services) {
        if (const auto name = parse_name("service", service); !name) return tl::unexpected(name.error());
        bytes += service.size() + 1;
    }
    if (bytes <= kDigestServiceBytesMax) return {};
    return base::invalid("services: their names, with one separator each, may have " +
                         std::to_string(kDigestServiceBytesMax) + " characters in all");
}

SignedMessage sign(const base::SecretKey& key, Claim claim) {
    Writer body(kTypicalBody);
    std::visit(
        [&](auto& value) {
            normalize(value);
            write(body, value);
        },
        claim);
    const std::uint8_t kind = std::holds_alternative<Digest>(claim) ? kDigestKind : kAccusationKind;
    return SignedMessage{key.id(), std::move(claim), sign_envelope(key, kDomain, kind, body.take())};
}

std::string_view name(AccusationReason reason) {
    switch (reason) {
        case AccusationReason::silent: return "silent";
        case AccusationReason::unreachable: return "unreachable";
        case AccusationReason::connection_lost: return "connection_lost";
    }
    return "unknown";
}

std::string_view reason_text(AccusationReason reason) {
    switch (reason) {
        case AccusationReason::silent: return "silent";
        case AccusationReason::unreachable: return "unreachable";
        case AccusationReason::connection_lost: return "connection lost";
    }
    return "unknown reason";
}

tl::expected<SignedMessage, SignedMessageError> open_signed_message(base::ByteView bytes,
                                                                    base::VerificationMemo* memo) {
    if (bytes.size() > kSignedMessageMax)
        return refuse_signed(SignedMessageFault::oversized, "signed message: " + std::to_string(bytes.size()) +
                                                                " bytes where " + std::to_string(kSignedMessageMax) +
                                                                " are allowed");
    const auto envelope = read_envelope("signed message", bytes, kSignedMessageMax);
    if (!envelope) return refuse_signed(SignedMessageFault::malformed, envelope.error().message);
    if (envelope->kind != kDigestKind && envelope->kind != kAccusationKind)
        return refuse_signed(SignedMessageFault::unknown_kind,
                             "signed message: unknown kind " + std::to_string(envelope->kind));
    auto claim = read_claim(envelope->kind, envelope->body);
    if (!claim) return tl::unexpected(claim.error());
    if (!signature_holds(kDomain, *envelope, bytes, memo))
        return refuse_signed(SignedMessageFault::bad_signature,
                             "signed message: not signed by " + envelope->signer.short_hex());
    return SignedMessage{envelope->signer, *std::move(claim), base::Bytes(bytes.begin(), bytes.end())};
}

std::optional<SignedMessageOrigin> origin_of(base::ByteView bytes) {
    if (bytes.size() > kSignedMessageMax) return std::nullopt;
    const auto envelope = read_envelope("signed message", bytes, kSignedMessageMax);
    if (!envelope || (envelope->kind != kDigestKind && envelope->kind != kAccusationKind)) return std::nullopt;
    const auto claim = read_claim(envelope->kind, envelope->body);
    if (!claim) return std::nullopt;
    return SignedMessageOrigin{envelope->signer, std::visit([](const auto& value) { return value.context; }, *claim)};
}

}  // namespace grapevine::wire
