#include "services/admission/wire/admission_messages.hpp"

#include "base/encoding.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kAnswerTextMax = 256;
constexpr auto kVerdicts = static_cast<std::uint32_t>(Verdict::failed) + 1;

void write_message(Writer& out, const RenewTicket& message) {
    out.bytes(message.ticket);
}
void write_message(Writer& out, const TicketAnswer& answer) {
    out.u8(static_cast<std::uint8_t>(answer.verdict));
    out.text(base::printable(answer.text, kAnswerTextMax).substr(0, kAnswerTextMax));
    out.bytes(answer.evidence);
    write(out, answer.issuers);
    TrailingFields trailing(out);
    for (const base::Bytes* envelope : {&answer.certificate, &answer.revocation})
        envelope->empty() ? trailing.absent() : trailing.present().bytes(*envelope);
}
void write_message(Writer& out, const TellTime& time) {
    out.varint(time.unix_ms);
}
void write_message(Writer& out, const ShowTicket& message) {
    out.bytes(message.ticket);
}
void write_message(Writer& out, const OfferRecords& offer) {
    out.text(offer.mesh);
    out.varint(offer.fingerprint);
    if (offer.wants_offer) TrailingFields(out).present();
}
void write_message(Writer& out, const KnownRecords& known) {
    out.varint(known.ids.size());
    for (const std::uint64_t id : known.ids)
        write_eight(out, id);
    if (known.wants_former) TrailingFields(out).present();
}
void write_message(Writer& out, const RecordPage& page) {
    out.varint(page.envelopes.size());
    for (const base::Bytes& envelope : page.envelopes)
        out.bytes(envelope);
}
void write_message(Writer& out, const SharedTickets& shared) {
    write_message(out, RecordPage{shared.tickets});
}

base::Bytes read_envelope_field(Reader& in, std::string_view field, std::size_t limit) {
    const base::ByteView bytes = in.bytes(field, limit);
    return {bytes.begin(), bytes.end()};
}

TicketAnswer read_ticket_answer(Reader& in) {
    TicketAnswer answer{static_cast<Verdict>(in.discriminant_or("verdict", kVerdicts, kVerdicts - 1)),
                        base::to_text(in.bytes("text", kAnswerTextMax)),
                        read_envelope_field(in, "evidence", kMeshRecordMax),
                        read_endpoint_addrs(in, "issuers", kIssuerHintsMax)};
    if (!std::ranges::all_of(answer.text, [](char c) { return c >= 0x20 && c < 0x7f; }))
        in.fail("text", "must be printable ASCII");
    if (in.has_trailing("certificate"))
        answer.certificate = read_envelope_field(in, "certificate", kIssuerCertificateMax);
    if (in.has_trailing("revocation")) answer.revocation = read_envelope_field(in, "revocation", kMeshRecordMax);
    return answer;
}

KnownRecords read_known_records(Reader& in) {
    KnownRecords known{std::vector<std::uint64_t>(in.count("ids", kKnownRecordsMax))};
    for (std::uint64_t& id : known.ids)
        id = read_eight(in, "id");
    known.wants_former = in.has_trailing("wants former");
    return known;
}

RecordPage read_record_page(Reader& in) {
    RecordPage page{std::vector<base::Bytes>(in.count("records", kPageRecordsMax))};
    for (base::Bytes& envelope : page.envelopes)
        envelope = read_envelope_field(in, "record", kMeshRecordMax);
    return page;
}

SharedTickets read_shared_tickets(Reader& in) {
    static_assert(kSharedTicketsMax * (kAdmissionTicketMax + kVarint16Max) + 2 <= kServiceMessageMax);
    SharedTickets shared{std::vector<base::Bytes>(in.count("tickets", kSharedTicketsMax))};
    for (base::Bytes& ticket : shared.tickets)
        ticket = read_envelope_field(in, "ticket", kAdmissionTicketMax);
    return shared;
}

AdmissionMessage read_admission_message(Reader& in) {
    switch (in.discriminant("kind", std::variant_size_v<AdmissionMessage>)) {
        case 0: return RenewTicket{read_envelope_field(in, "ticket", kAdmissionTicketMax)};
        case 1: return read_ticket_answer(in);
        case 2: return ShowTicket{read_envelope_field(in, "ticket", kAdmissionTicketMax)};
        case 3:
            return OfferRecords{base::to_text(in.bytes("mesh", kNameMax)), in.u64("fingerprint"),
                                in.has_trailing("wants offer")};
        case 4: return read_known_records(in);
        case 5: return read_record_page(in);
        case 6: return TellTime{in.u64("time")};
        default: return read_shared_tickets(in);
    }
}

}  // namespace

base::Bytes encode_admission_message(const AdmissionMessage& message) {
    Writer out;
    out.varint(message.index());
    std::visit([&](const auto& one) { write_message(out, one); }, message);
    return out.take();
}

base::Result<AdmissionMessage> decode_admission_message(base::ByteView payload) {
    Reader in("admission message", payload);
    AdmissionMessage message = read_admission_message(in);
    return in.finish(std::move(message));
}

}  // namespace grapevine::wire
