#pragma once

// The messages about tickets and records in a closed mesh. Each is the payload of an ServiceFrame (mesh.hpp), or the
// detail of a Refused. In postcard: the variant's index u8, then its fields in order. Bytes after the known fields are
// ignored.

#include <array>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kIssuerHintsMax = 3;
inline constexpr std::size_t kKnownRecordsMax = 7000;
inline constexpr std::size_t kPageRecordsMax = 256;
inline constexpr std::size_t kSharedTicketsMax = 64;  // So many of the largest fit one message.

// A member asks an issuer for a new ticket. TicketAnswer follows.
struct RenewTicket {
    base::Bytes ticket;
    friend bool operator==(const RenewTicket&, const RenewTicket&) = default;
};

// Unknown verdicts from later releases decode as `failed`.
enum class Verdict : std::uint8_t {
    granted,     // `evidence` is the ticket.
    ask_issuer,  // The ticket has expired, and this node is not an issuer that can renew it.
    removed,     // `evidence` is the record, if a record says so.
    lapsed,      // The ticket's grace period has ended.
    unknown,     // The issuer did not make that invitation, or has lost it.
    used_up,
    expired,
    withdrawn,
    failed,  // The issuer's own problem, which `text` names.
};
struct TicketAnswer {
    Verdict verdict = Verdict::failed;
    std::string text{};  // Printable ASCII, at most 256 characters.
    base::Bytes evidence{};
    std::vector<EndpointAddr> issuers{};  // Issuers known to the sender; at most kIssuerHintsMax.
    base::Bytes certificate{};            // With `granted`: makes the node an issuer. One of the TrailingFields.
    base::Bytes revocation{};  // With `granted`: the record that voids the ticket that the node has shown. Likewise.
    friend bool operator==(const TicketAnswer&, const TicketAnswer&) = default;
};

// Presents a renewed ticket, so that the sender's sessions survive the old ticket's expiry. There is no reply.
struct ShowTicket {
    base::Bytes ticket;
    friend bool operator==(const ShowTicket&, const ShowTicket&) = default;
};

// Starts a sync of records. If the receiver's fingerprint differs, it replies with KnownRecords and is sent the rest in
// pages. A record's id is the first eight bytes of its envelope's BLAKE3 hash. A fingerprint is the sum of ids.
struct OfferRecords {
    std::string mesh;  // Selects that mesh's records about its own members. Empty: all records.
    std::uint64_t fingerprint = 0;
    bool wants_offer = false;  // The sender may lack records that the receiver has.
    friend bool operator==(const OfferRecords&, const OfferRecords&) = default;
};
struct KnownRecords {
    std::vector<std::uint64_t> ids;  // At most kKnownRecordsMax, of eight bytes each, big-endian.
    bool wants_former = false;       // It also wants the records of authorities that the receiver no longer trusts.
    friend bool operator==(const KnownRecords&, const KnownRecords&) = default;
};
struct RecordPage {
    std::vector<base::Bytes> envelopes;  // At most kPageRecordsMax.
    friend bool operator==(const RecordPage&, const RecordPage&) = default;
};

// What a member's system clock says. The receiver replies with its own.
struct TellTime {
    std::uint64_t unix_ms = 0;
    friend bool operator==(const TellTime&, const TellTime&) = default;
};

// An issuer tells another of members that the directory lacks. There is no answer.
struct SharedTickets {
    std::vector<base::Bytes> tickets;  // At most kSharedTicketsMax.
    friend bool operator==(const SharedTickets&, const SharedTickets&) = default;
};

using AdmissionMessage = std::variant<RenewTicket, TicketAnswer, ShowTicket, OfferRecords, KnownRecords, RecordPage,
                                      TellTime, SharedTickets>;

// The caller must respect the limits above. An answer's text is truncated and escaped.
base::Bytes encode_admission_message(const AdmissionMessage& message);
base::Result<AdmissionMessage> decode_admission_message(base::ByteView payload);

// Whether the payload's first byte identifies it as one of `Messages`.
template <typename... Messages>
[[nodiscard]] bool is_admission_message(base::ByteView payload) {
    return !payload.empty() && ((payload.front() == AdmissionMessage(Messages{}).index()) || ...);
}

inline constexpr std::uint8_t kAdmissionKind = 0x01;  // The ServiceFrame kind of these messages.
inline ServiceFrame admission_frame(const AdmissionMessage& message) {
    return {kAdmissionKind, encode_admission_message(message)};
}

}  // namespace grapevine::wire
