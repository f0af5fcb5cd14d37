#include "services/admission/wire/admission.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "base/wire/envelope.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/strict_envelope.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kQuotedMax = 24;  // Characters of the input that an error quotes.
constexpr std::string_view kTicketName = "admission ticket";
constexpr std::string_view kTicketDomain = "grapevine admission ticket 1";
constexpr std::string_view kAdmitPrefix = "admit";
constexpr std::size_t kAdmitTextMax = kAdmitPrefix.size() + (kAdmissionTicketMax * 8 + 4) / 5;

using OpenedTicket = tl::expected<SignedTicket, AdmissionError>;

tl::unexpected<AdmissionError> refuse(AdmissionFault fault, std::string message) {
    return tl::unexpected<AdmissionError>(AdmissionError{fault, std::move(message)});
}

std::string said_of(std::string_view what, std::string_view message) {
    return std::string(what).append(": ").append(message);
}

base::Bytes body_of(const AdmissionTicket& ticket) {
    Writer out(128);
    out.u8(kAdmissionVersion);
    out.text(ticket.mesh);
    out.raw(ticket.node.view());
    out.u8(static_cast<std::uint8_t>(ticket.use));
    out.varint(ticket.types.size());
    for (const auto& type : ticket.types)
        out.text(type);
    out.varint(ticket.expires_unix_s);
    out.varint(ticket.signed_unix_ms);
    out.varint(ticket.topics.size());
    for (const TopicGrant& grant : ticket.topics) {
        out.u8(static_cast<std::uint8_t>(grant.right));
        out.text(grant.pattern);
    }
    out.u8(static_cast<std::uint8_t>(ticket.control));
    out.boolean(ticket.issuance.has_value());
    if (const auto& issuance = ticket.issuance) {
        out.bytes(issuance->certificate.envelope);
        out.varint(issuance->admitted_unix_ms);
        write_eight(out, issuance->invitation);
        out.u8(issuance->flags());
        write_sponsors(out, issuance->sponsors);
        out.text(issuance->host);
        const DecisionTimes& amended = issuance->amended;
        for (const std::uint64_t unix_ms : {amended.type, amended.topics, amended.host, amended.control})
            out.varint(unix_ms);
    }
    return out.take();
}

// Reads the fields of a body. Keeps the first validation error separately from the Reader's parse error.
class Fields {
public:
    Fields(std::string_view what, base::ByteView body) : what_(what), in_(what, body) {}

    void read(AdmissionTicket& ticket);
    // Call after the last field. Returns the first error, if there is one.
    [[nodiscard]] std::optional<AdmissionError> finish();

private:
    std::string read_name(std::string_view field);

    std::string_view what_;
    Reader in_;
    std::optional<AdmissionError> error_;
};

// Reads a name of any length, so that an overlong name is reported as a bad name, not as a malformed body.
std::string Fields::read_name(std::string_view field) {
    auto name = parse_name(field, base::as_text(in_.bytes(field, kAdmissionTicketMax)));
    if (name) return *std::move(name);
    if (in_.ok() && !error_) error_ = AdmissionError{AdmissionFault::bad_name, said_of(what_, name.error().message)};
    return {};
}

void Fields::read(AdmissionTicket& ticket) {
    if (const std::uint8_t version = in_.u8("version"); in_.ok() && version != kAdmissionVersion)
        error_ = {AdmissionFault::unknown_version,
                  said_of(what_, "version " + std::to_string(version) + " is unknown")};
    ticket.mesh = read_name("mesh");
    ticket.node = in_.id<base::EndpointId>("node");
    ticket.use = static_cast<AdmissionUse>(in_.discriminant("use", 2));
    const std::size_t types = in_.count("types", kTicketTypesMax);
    for (std::size_t i = 0; i < types && in_.ok(); ++i)
        ticket.types.push_back(read_name("type"));
    ticket.expires_unix_s = in_.u64("expiry");
    ticket.signed_unix_ms = in_.u64("signed");
    ticket.topics.resize(in_.count("topics", kPatternsMax));
    for (TopicGrant& grant : ticket.topics)
        grant = {static_cast<TopicRight>(in_.discriminant("right", 3)),
                 base::to_text(in_.bytes("pattern", kTopicBytesMax))};
    ticket.control = static_cast<Control>(in_.discriminant("control", 3));
    if (!in_.boolean("issued")) return;
    Issuance& issuance = ticket.issuance.emplace();
    issuance.certificate = read_certificate_field(in_);
    issuance.admitted_unix_ms = in_.u64("admitted");
    issuance.invitation = read_eight(in_, "invitation");
    const std::uint32_t flags = in_.discriminant("flags", 4);
    issuance.is_ephemeral = (flags & 1U) != 0;
    issuance.is_leaf = (flags & 2U) != 0;
    issuance.sponsors = read_sponsors(in_);
    issuance.host = base::to_text(in_.bytes("host name", kNameMax));
    issuance.amended = {in_.u64("type amended"), in_.u64("topics amended"), in_.u64("host name amended"),
                        in_.u64("control amended")};
}

std::optional<AdmissionError> Fields::finish() {
    if (error_) return error_;
    if (in_.remaining() != 0) in_.fail("end", "bytes after the last field");
    if (in_.ok()) return std::nullopt;
    return AdmissionError{AdmissionFault::malformed, in_.error().message};
}

tl::expected<SignedEnvelope, AdmissionError> read_ticket_envelope(std::string_view what, base::ByteView bytes) {
    if (bytes.size() > kAdmissionTicketMax)
        return refuse(AdmissionFault::oversized,
                      said_of(what, std::to_string(bytes.size()) + " bytes where " +
                                        std::to_string(kAdmissionTicketMax) + " are allowed"));
    if (!bytes.empty() && bytes.front() != kAdmissionTicketKind)
        return refuse(AdmissionFault::unknown_kind,
                      said_of(what, "kind " + std::to_string(bytes.front()) + " where " +
                                        std::to_string(kAdmissionTicketKind) + " is expected"));
    const auto envelope = wire::read_envelope(what, bytes, kAdmissionTicketMax);
    if (!envelope) return refuse(AdmissionFault::malformed, envelope.error().message);
    return *envelope;
}

OpenedTicket read_original(std::string_view what, base::ByteView bytes) {
    const auto envelope = read_ticket_envelope(what, bytes);
    if (!envelope) return tl::unexpected(envelope.error());
    Fields fields(what, envelope->body);
    AdmissionTicket value;
    fields.read(value);
    if (auto error = fields.finish()) return tl::unexpected(*std::move(error));
    if (const auto valid = check(value); !valid)
        return refuse(AdmissionFault::malformed, said_of(what, valid.error().message));
    const base::Bytes only = body_of(value);
    if (!std::equal(only.begin(), only.end(), envelope->body.begin(), envelope->body.end()))
        return refuse(AdmissionFault::malformed, said_of(what, "an integer is not in its shortest form"));
    const SignedCertificate* certificate = value.issuance ? &value.issuance->certificate : nullptr;
    if (certificate != nullptr && certificate->value.issuer != envelope->signer)
        return refuse(AdmissionFault::malformed, said_of(what, "its certificate is another node's"));
    const base::EndpointId authority = certificate != nullptr ? certificate->authority : envelope->signer;
    return SignedTicket{authority, std::move(value), base::Bytes(bytes.begin(), bytes.end())};
}

struct Derivation {
    base::EndpointId node;
    std::string type;
    base::Bytes ticket;
};

const StrictFormat<Derivation> kDerivedFormat{
    "derived ticket",
    "grapevine derived ticket 1",
    kDerivedTicketKind,
    kAdmissionTicketMax,
    [](Writer& out, const Derivation& value) {
        out.raw(value.node.view());
        out.text(value.type);
        out.bytes(value.ticket);
    },
    [](Reader& in) {
        Derivation value{in.id<base::EndpointId>("node"), read_checked_name(in, "type"), {}};
        const base::ByteView ticket = in.bytes("ticket", kAdmissionTicketMax);
        value.ticket.assign(ticket.begin(), ticket.end());
        return value;
    },
    [](const Derivation&) { return base::Status(); }};

OpenedTicket read_derived(base::ByteView bytes) {
    auto read = kDerivedFormat.read(bytes);
    if (!read) return refuse(AdmissionFault::malformed, read.error().message);
    auto& [signer, derivation] = *read;
    OpenedTicket original = read_original(kDerivedFormat.what, derivation.ticket);
    if (!original) return original;
    const AdmissionTicket& from = original->value;
    const bool has_type = from.types.empty() || std::ranges::count(from.types, derivation.type) > 0;
    if (from.node != signer || derivation.node == signer || from.use != AdmissionUse::member || !has_type)
        return refuse(AdmissionFault::malformed,
                      said_of(kDerivedFormat.what, "must be signed by a member of that type, for another node"));
    AdmissionTicket value{from.mesh,           derivation.node,     AdmissionUse::member, {std::string(kProgramType)},
                          from.expires_unix_s, from.signed_unix_ms, from.topics};
    value.principal = {signer, std::move(derivation.type), std::move(derivation.ticket)};
    return SignedTicket{original->authority, std::move(value), base::Bytes(bytes.begin(), bytes.end())};
}

OpenedTicket read_as(std::string_view what, base::ByteView bytes) {
    return !bytes.empty() && bytes.front() == kDerivedTicketKind ? read_derived(bytes) : read_original(what, bytes);
}

OpenedTicket open_as(std::string_view what, base::ByteView bytes, base::VerificationMemo* memo) {
    auto value = read_as(what, bytes);
    if (value && !signature_holds(*value, memo))
        return refuse(AdmissionFault::bad_signature,
                      said_of(what, "not signed by authority " + value->authority.short_hex()));
    return value;
}

// Builds the error for invalid base32. Truncation usually leaves an invalid length; in that case the error says what is
// missing.
base::Error text_error(std::string_view what, std::string_view digits, const base::Error& error) {
    std::string padded(digits);
    padded.append(8 - digits.size() % 8, 'a');
    const auto bytes = base::base32_decode(padded);
    if (!bytes) return {error.code, said_of(what, error.message)};
    const auto envelope = read_ticket_envelope(what, base::ByteView(*bytes).first(digits.size() * 5 / 8));
    return {error.code, envelope ? said_of(what, error.message) : envelope.error().message};
}

base::Status check_name(std::string_view what, std::string_view text) {
    if (const auto name = parse_name(what, text); !name) return tl::unexpected(name.error());
    return {};
}

base::Status check_issuance(const AdmissionTicket& ticket, const Issuance& issuance) {
    const IssuerCertificate& certificate = issuance.certificate.value;
    if (certificate.mesh != ticket.mesh) return base::invalid("certificate: is for another mesh");
    if (ticket.use != AdmissionUse::member) return base::invalid("use: an issuer admits only members");
    if (ticket.expires_unix_s > certificate.expires_unix_s)
        return base::invalid("expiry: is later than that of the issuer's certificate");
    if (issuance.sponsors.size() > kSponsorsMax) return base::invalid("sponsors: at most 8");
    if (auto valid = issuance.host.empty() ? base::Status() : check_name("host name", issuance.host); !valid)
        return valid;
    return check_within(ticket.rights(), certificate.rights);
}

// Renewals add sponsors, so the ticket must still fit with kSponsorsMax of them.
base::Status check_ticket_size(AdmissionTicket ticket) {
    if (ticket.issuance) ticket.issuance->sponsors.resize(kSponsorsMax);
    if (envelope_size(body_of(ticket).size()) <= kAdmissionTicketMax) return {};
    return base::invalid("topics: with these patterns the ticket has more than 726 bytes");
}

}  // namespace

base::Status check(const AdmissionTicket& ticket) {
    if (ticket.signed_unix_ms / 1000 > kExpiryMax) return base::invalid("signed: lies after the year 9999");
    if (auto valid = check_name("mesh", ticket.mesh); !valid) return valid;
    if (auto valid = check(ticket.rights()); !valid) return valid;
    if (ticket.use == AdmissionUse::visitor && !ticket.types.empty()) return base::invalid("types: a visitor has none");
    if (auto valid = ticket.issuance ? check_issuance(ticket, *ticket.issuance) : base::Status{}; !valid) return valid;
    if (auto valid = check_ticket_size(ticket); !valid) return valid;
    return check_expiry(ticket.expires_unix_s);
}

std::string_view name(AdmissionUse use) {
    return use == AdmissionUse::member ? "member" : "visitor";
}

SignedTicket sign_ticket(const base::SecretKey& key, AdmissionTicket ticket) {
    GRAPEVINE_ASSERT(check(ticket).has_value() && !ticket.principal, "only a valid ticket is signed");
    const base::EndpointId authority = ticket.issuance ? ticket.issuance->certificate.authority : key.id();
    base::Bytes envelope = sign_envelope(key, kTicketDomain, kAdmissionTicketKind, body_of(ticket));
    return {authority, std::move(ticket), std::move(envelope)};
}

base::Result<SignedTicket> derive_ticket(const base::SecretKey& key, base::ByteView own, const std::string& type,
                                         const base::EndpointId& node) {
    const auto envelope = kDerivedFormat.sign(key, {node, type, {own.begin(), own.end()}});
    if (!envelope) return base::invalid(envelope.error().message + ", because this node's ticket has many patterns");
    auto ticket = read_derived(*envelope);
    return ticket ? base::Result<SignedTicket>(std::move(*ticket)) : base::invalid(ticket.error().message);
}

OpenedTicket read_ticket(base::ByteView envelope) {
    return read_as(kTicketName, envelope);
}

bool signature_holds(const SignedTicket& ticket, base::VerificationMemo* memo) {
    if (const auto& principal = ticket.value.principal) {
        const auto original = open_ticket(principal->ticket, memo);
        return original && original->authority == ticket.authority && kDerivedFormat.holds(ticket.envelope, memo);
    }
    const auto envelope = read_ticket_envelope(kTicketName, ticket.envelope);
    const auto& issuance = ticket.value.issuance;
    if (!envelope || envelope->signer != (issuance ? *ticket.value.issuer() : ticket.authority)) return false;
    if (issuance &&
        (issuance->certificate.authority != ticket.authority || !signature_holds(issuance->certificate, memo)))
        return false;
    return signature_holds(kTicketDomain, *envelope, ticket.envelope, memo);
}

OpenedTicket open_ticket(base::ByteView envelope, base::VerificationMemo* memo) {
    return open_as(kTicketName, envelope, memo);
}

std::string admission_text(const SignedTicket& ticket) {
    return std::string(kAdmitPrefix) + base::base32_encode(ticket.envelope);
}

base::Result<SignedTicket> parse_admission_text(std::string_view text) {
    text = base::trimmed(text);
    const std::string what = std::string(kTicketName) + " '" + base::printable(text, kQuotedMax) + "'";
    if (text.empty()) return base::invalid(what + ": is empty");
    if (text.size() > kAdmitTextMax)
        return base::invalid(what + ": longer than " + std::to_string(kAdmitTextMax) + " characters");
    if (!text.starts_with(kAdmitPrefix))
        return base::invalid(what + ": must begin with '" + std::string(kAdmitPrefix) + "'");
    const std::string_view digits = text.substr(kAdmitPrefix.size());
    const auto bytes = base::base32_decode(digits);
    if (!bytes) return tl::unexpected(text_error(what, digits, bytes.error()));
    auto ticket = open_as(what, *bytes, nullptr);
    if (!ticket) return base::invalid(std::move(ticket.error().message));
    return *std::move(ticket);
}

}  // namespace grapevine::wire
