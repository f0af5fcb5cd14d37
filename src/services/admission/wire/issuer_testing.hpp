#pragma once

// One value of each format that involves an issuer, for tests and fuzzers. Key 200 is the authority, and 100 the
// issuer.

#include <vector>

#include "base/wire/vectors_testing.hpp"
#include "services/admission/wire/admission_messages.hpp"
#include "services/admission/wire/join_token.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::wire::testing {

inline constexpr std::uint64_t kIssuedS = 1'800'000'000;

inline SignedCertificate sample_certificate(Rights rights = {{}, all_topics(), Control::manage},
                                            std::uint8_t issuer = 100) {
    return *sign_certificate(key_of(200), {"home", key_of(issuer).id(), std::move(rights), kIssuedS,
                                           kIssuedS + 86'400'000, 86'400, 604'800});
}

inline AdmissionTicket sample_issued_ticket() {
    return {
        "home",
        key_of(1).id(),
        AdmissionUse::member,
        {"db"},
        kIssuedS + 86'400,
        7,
        {{TopicRight::publish, "acme/**"}},
        Issuance{sample_certificate(), kIssuedS * 1000, 0x0102030405060708, false, {9}, "nas", {kIssuedS * 1000 + 1}}};
}

inline EndpointAddr sample_issuer_addr() {
    return {key_of(100).id(), {*RelayUrl::parse("https://relay.example/"), base::SocketAddr::v4(192, 0, 2, 1, 7421)}};
}

inline JoinToken sample_token() {
    JoinToken token;
    token.secret.fill(42);
    token.invitation = *sign_invitation(key_of(100), {"home", "db", key_of(200).id(), kIssuedS + 3600,
                                                      sample_issuer_addr().addrs, invitation_key(token.secret).id()});
    return token;
}

// In the order of MeshRecord::content.
inline std::vector<SignedRecord> sample_records() {
    const std::uint64_t expires = kIssuedS + 864'000;
    return {*sign_record(key_of(100),
                         {"home", expires, sample_certificate(), Removal{key_of(1).id(), kIssuedS * 1000}, {9}}),
            *sign_record(key_of(200),
                         {"home",
                          kExpiryMax,
                          {},
                          IssuerRevocation{
                              key_of(100).id(), expires, {}, filled<base::EndpointId>(0xff), {{key_of(2).id(), {7}}}}}),
            *sign_record(key_of(100),
                         {"home", expires, sample_certificate(),
                          Peering{"office", 5, key_of(201).id(), {{"app"}, all_topics()}, {sample_issuer_addr()}}})};
}

inline std::vector<AdmissionMessage> sample_admission_messages() {
    return {RenewTicket{{1, 2}},       TicketAnswer{Verdict::lapsed, "too late", {3}, {sample_issuer_addr()}},
            ShowTicket{{4}},           OfferRecords{"home", 300},
            KnownRecords{{1, ~0ULL}},  RecordPage{{{5}, {6, 7}}},
            TellTime{kIssuedS * 1000}, SharedTickets{{{8}, {9, 10}}}};
}

}  // namespace grapevine::wire::testing
