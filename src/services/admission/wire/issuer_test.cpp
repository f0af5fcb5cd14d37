#include <gtest/gtest.h>

#include "base/wire/envelope.hpp"
#include "base/wire/postcard.hpp"
#include "services/admission/wire/issuer_testing.hpp"

namespace grapevine::wire {
namespace {

using testing::key_of;

// As an issuer whose program does not keep to the rules: it swaps in its real certificate, and signs again.
base::Bytes ticket_under(const SignedCertificate& real, AdmissionTicket ticket,
                         const base::SecretKey& key = key_of(100)) {
    ticket.issuance->certificate.envelope = real.envelope;
    return sign_ticket(key, std::move(ticket)).envelope;
}

std::string refusal_of_ticket(base::ByteView envelope) {
    const auto opened = open_ticket(envelope);
    return opened ? "" : opened.error().message;
}

TEST(IssuedTicket, OpensAsOneOfTheAuthority) {
    const auto opened = open_ticket(sign_ticket(key_of(100), testing::sample_issued_ticket()).envelope);
    ASSERT_TRUE(opened);
    EXPECT_EQ(opened->authority, key_of(200).id());
    EXPECT_EQ(opened->value, testing::sample_issued_ticket());
}

TEST(IssuedTicket, AnIssuerCannotGrantMoreThanItHas) {
    const AdmissionTicket ticket = testing::sample_issued_ticket();
    const auto under = [&](Rights rights) {
        return refusal_of_ticket(ticket_under(testing::sample_certificate(rights), ticket));
    };
    EXPECT_EQ(under({{"db"}, {{TopicRight::publish, "acme/**"}}}), "");
    EXPECT_EQ(under({{"sensor"}, all_topics()}), "admission ticket: types: the issuer may not grant 'db'");
    EXPECT_EQ(under({{}, {{TopicRight::publish, "acme/orders"}, {TopicRight::keep, "**"}}}),
              "admission ticket: topics: the issuer may not grant publish for 'acme/**'");
    AdmissionTicket any_type = ticket;
    any_type.types.clear();
    EXPECT_NE(refusal_of_ticket(ticket_under(testing::sample_certificate({{"db"}, all_topics()}), any_type)), "");

    IssuerCertificate limits = testing::sample_certificate().value;
    limits.expires_unix_s = ticket.expires_unix_s - 1;
    EXPECT_EQ(refusal_of_ticket(ticket_under(*sign_certificate(key_of(200), limits), ticket)),
              "admission ticket: expiry: is later than that of the issuer's certificate");
    limits = testing::sample_certificate().value;
    limits.mesh = "office";
    EXPECT_EQ(refusal_of_ticket(ticket_under(*sign_certificate(key_of(200), limits), ticket)),
              "admission ticket: certificate: is for another mesh");
}

TEST(IssuedTicket, NobodyMakesItselfOrAnotherAnIssuer) {
    const AdmissionTicket ticket = testing::sample_issued_ticket();
    EXPECT_EQ(refusal_of_ticket(ticket_under(testing::sample_certificate(), ticket, key_of(1))),
              "admission ticket: its certificate is another node's");
    SignedCertificate forged = *sign_certificate(key_of(100), testing::sample_certificate().value);
    EXPECT_EQ(open_ticket(ticket_under(forged, ticket))->authority, key_of(100).id()) << "which no mesh trusts";
    std::ranges::copy(key_of(200).id().bytes, forged.envelope.begin() + 1);
    EXPECT_EQ(open_ticket(ticket_under(forged, ticket)).error().fault, AdmissionFault::bad_signature);
}

TEST(MeshRecord, EveryChangedOrMissingByteIsNoticed) {
    for (const SignedRecord& record : testing::sample_records()) {
        ASSERT_TRUE(signature_holds(record));
        for (std::size_t at = 0; at < record.envelope.size(); ++at) {
            base::Bytes changed = record.envelope;
            changed[at] ^= 1U;
            const auto read = read_record(changed);
            EXPECT_FALSE(read && signature_holds(*read)) << at;
            EXPECT_FALSE(read_record(base::ByteView(record.envelope).first(at))) << at;
        }
    }
}

TEST(MeshRecord, AnIssuerDecidesOnlyWithinItsCertificate) {
    const auto refusal = [](MeshRecord record, Rights rights) {
        record.certificate = testing::sample_certificate(std::move(rights));
        const auto made = sign_record(key_of(100), std::move(record));
        return made ? "" : made.error().message;
    };
    std::vector<SignedRecord> records = testing::sample_records();
    records[1].value.expires_unix_s = records[0].value.expires_unix_s;
    EXPECT_EQ(refusal(records[1].value, {}), "record: only the authority revokes an issuer");
    EXPECT_EQ(refusal(records[2].value, {{"db"}, all_topics()}),
              "record: types: must be listed, because the issuer may not grant all types");
    EXPECT_EQ(refusal(records[2].value, {}), "record: topics: the issuer may not grant publish for '**'");
    records[0].value.expires_unix_s = kExpiryMax;
    EXPECT_EQ(refusal(records[0].value, {}), "record: expiry: is later than its issuer's certificate allows");
}

TEST(JoinToken, IsReadBackInAnyCaseAndWithWhiteSpace) {
    std::string text = token_text(testing::sample_token());
    std::transform(text.begin() + 8, text.end(), text.begin() + 8,
                   [](char c) { return static_cast<char>(std::toupper(c)); });
    const auto token = parse_token(" " + text + "\r\n");
    ASSERT_TRUE(token);
    EXPECT_EQ(token->secret, testing::sample_token().secret);
    EXPECT_EQ(token->invitation, testing::sample_token().invitation);
}

TEST(JoinToken, EveryCutIsCalledShortAndEveryWrongCharacterMistyped) {
    const std::string text = token_text(testing::sample_token());
    for (std::size_t at = 0; at < text.size(); ++at) {
        EXPECT_EQ(parse_token(text.substr(0, at)).error().fault, TokenFault::cut_short) << at;
        for (const char wrong : {text[at] == 'a' ? 'b' : 'a', '1'}) {
            std::string changed = text;
            changed[at] = wrong;
            const auto token = parse_token(changed);
            ASSERT_FALSE(token) << at;
            EXPECT_EQ(token.error().fault, TokenFault::mistyped) << at;
        }
    }
}

TEST(JoinToken, TheLargestInvitationLeavesRoomForItsApplication) {
    JoinToken token = testing::sample_token();
    Invitation invitation = token.invitation.value;
    invitation.mesh = invitation.type = std::string(63, 'a');
    for (std::size_t length = 1; length < 500; ++length) {
        invitation.addrs = {base::SocketAddr::v4(192, 0, 2, 1, 1), RelayUrl{"https://a/" + std::string(length, 'a')}};
        token.invitation = *sign_invitation(key_of(100), invitation);
        const base::Bytes envelope = sign_application(token, key_of(1).id(), std::string(63, 'h'));
        ASSERT_TRUE(signature_holds(*read_application(envelope), envelope)) << length;
    }
    EXPECT_EQ(token.invitation.value.addrs.size(), 1U);
}

TEST(AdmissionMessage, ARefusalHoldsTheLargestTicketWithTheLargestRevocation) {
    IssuerRevocation page{key_of(100).id(), kExpiryMax, {}, testing::filled<base::EndpointId>(0xff), {}};
    for (std::uint8_t node = 1; node <= kKeptNodesMax; ++node)
        page.kept.push_back({testing::filled<base::EndpointId>(node)});
    const auto record = sign_record(key_of(200), {std::string(63, 'a'), kExpiryMax, {}, page});
    ASSERT_TRUE(record) << record.error().message;
    const TicketAnswer answer{Verdict::granted, {}, base::Bytes(kAdmissionTicketMax), {}, {}, record->envelope};
    const base::Bytes bytes = encode_admission_message(answer);
    EXPECT_LE(bytes.size(), kRefusalDetailMax);
    EXPECT_EQ(*decode_admission_message(bytes), AdmissionMessage(answer));
}

TEST(AdmissionMessage, GoldenAndTruncated) {
    EXPECT_EQ(encode_admission_message(OfferRecords{"home", 300}), testing::hex("03 04686f6d65 ac02"));
    EXPECT_EQ(encode_admission_message(OfferRecords{"home", 300, true}), testing::hex("03 04686f6d65 ac02 01"));
    EXPECT_EQ(*decode_admission_message(testing::hex("03 04686f6d65 ac02 01")),
              AdmissionMessage(OfferRecords{"home", 300, true}));
    EXPECT_EQ(encode_admission_message(KnownRecords{{}, true}), testing::hex("04 00 01"));
    EXPECT_EQ(*decode_admission_message(testing::hex("04 00 01")), AdmissionMessage(KnownRecords{{}, true}));
    EXPECT_EQ(encode_admission_message(TicketAnswer{Verdict::used_up}), testing::hex("01 05 00 00 00"));
    EXPECT_EQ(encode_admission_message(TicketAnswer{Verdict::granted, {}, {7}, {}, {}, {8}}),
              testing::hex("01 00 00 0107 00 00 01 0108"));
    for (const AdmissionMessage& message : testing::sample_admission_messages()) {
        const base::Bytes bytes = encode_admission_message(message);
        EXPECT_EQ(*decode_admission_message(bytes), message);
        for (std::size_t size = 0; size < bytes.size(); ++size)
            EXPECT_FALSE(decode_admission_message(base::ByteView(bytes).first(size)));
    }
}

}  // namespace
}  // namespace grapevine::wire
