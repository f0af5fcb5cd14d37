#include "services/admission/wire/admission.hpp"

#include <algorithm>
#include <limits>

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "base/wire/postcard.hpp"
#include "base/wire/vectors_testing.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/admission_testing.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::wire {
namespace {

using base::EndpointId;
using testing::concat;
using testing::hex;
using testing::id_of;
using testing::key_of;
using testing::kId1;
using testing::kId2a;

AdmissionTicket typical() {
    AdmissionTicket ticket;
    ticket.mesh = "mesh1";
    ticket.node = id_of<EndpointId>(kId2a);
    ticket.types = {"broker", "gateway"};
    ticket.expires_unix_s = 1'800'000'000;
    ticket.signed_unix_ms = 300;
    return ticket;
}

constexpr std::string_view kTicketDomain = "grapevine admission ticket 1";

// An envelope by hand, so that a test can break any part of it.
base::Bytes envelope(std::uint8_t kind, std::string_view domain, const base::Bytes& body,
                     const base::SecretKey& key = key_of(1)) {
    base::Bytes message = base::to_bytes(domain);
    message.push_back(kind);
    message.insert(message.end(), body.begin(), body.end());
    Writer out;
    out.u8(kind);
    out.raw(key.id().view());
    out.bytes(body);
    out.raw(key.sign(message));
    return out.take();
}
base::Bytes ticket_envelope(std::string_view body) {
    return envelope(kAdmissionTicketKind, kTicketDomain, hex(body));
}

const std::string kTicketBody = concat({
    "01",                  // version
    "05 6d65736831",       // mesh
    kId2a,                 // node
    "00",                  // member
    "02 06 62726f6b6572",  // types: broker,
    "07 67617465776179",   // gateway
    "80a4a7da06",          // expiry
    "ac02",                // signed
    "00",                  // grants
    "00",                  // control
    "00"                   // no issuer
});

std::string replaced(std::string text, std::string_view from, std::string_view to) {
    const auto at = text.find(from);
    EXPECT_NE(at, std::string::npos) << from;
    return text.replace(at, from.size(), to);
}

AdmissionError ticket_error(const base::Bytes& bytes) {
    const auto ticket = open_ticket(bytes);
    EXPECT_FALSE(ticket);
    return ticket ? AdmissionError{} : ticket.error();
}

TEST(AdmissionTicket, BytesArePinned) {
    const SignedTicket ticket = sign_ticket(key_of(1), typical());
    EXPECT_EQ(base::hex_encode(ticket.envelope), base::hex_encode(ticket_envelope(kTicketBody)));
    EXPECT_EQ(base::Bytes(ticket.envelope.begin(), ticket.envelope.begin() + 34), hex(concat({"11", kId1, "42"})));
    EXPECT_EQ(base::hex_encode(base::ByteView(ticket.envelope).last(64)),
              "f8cd3116e5421d48efd873e7cfe289b803876bc7839a13410f18564b0c1eaa7e"
              "ca64304d9dd4af6854bbd744a3aed902ef2d6214ea4e8b1a311cb0b991d9340a");
}

TEST(AdmissionTicket, OfAVisitorIsPinned) {
    AdmissionTicket ticket = typical();
    ticket.use = AdmissionUse::visitor;
    ticket.types.clear();
    EXPECT_EQ(sign_ticket(key_of(1), ticket).envelope,
              ticket_envelope(concat({"01 05 6d65736831", kId2a, "01 00 80a4a7da06 ac02 00 00 00"})));
}

TEST(Admission, WhatIsSignedOpens) {
    const SignedTicket ticket = sign_ticket(key_of(1), typical());
    EXPECT_EQ(ticket.authority, key_of(1).id());
    EXPECT_EQ(ticket.value, typical());
    const auto opened = open_ticket(ticket.envelope);
    ASSERT_TRUE(opened);
    EXPECT_EQ(*opened, ticket);
}

// Invariant 3: nothing unsigned or mis-signed opens.
TEST(Admission, AnyChangedBitIsRefused) {
    const base::Bytes ticket = sign_ticket(key_of(1), typical()).envelope;
    for (std::size_t bit = 0; bit < ticket.size() * 8; ++bit) {
        base::Bytes changed = ticket;
        changed[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
        EXPECT_FALSE(open_ticket(changed)) << bit;
    }
}

// Invariant 1: every truncation is an error.
TEST(Admission, EveryCutAndEveryExtraByteIsMalformed) {
    base::Bytes ticket = sign_ticket(key_of(1), typical()).envelope;
    for (std::size_t size = 0; size < ticket.size(); ++size)
        EXPECT_EQ(ticket_error({ticket.begin(), ticket.begin() + static_cast<std::ptrdiff_t>(size)}).fault,
                  AdmissionFault::malformed);
    ticket.push_back(0);
    EXPECT_EQ(ticket_error(ticket).message, "admission ticket: end: bytes after the signature");
}

TEST(Admission, EveryCutOfABodyIsMalformed) {
    const base::Bytes ticket = hex(kTicketBody);
    for (std::size_t size = 0; size < ticket.size(); ++size) {
        const base::Bytes cut(ticket.begin(), ticket.begin() + static_cast<std::ptrdiff_t>(size));
        EXPECT_EQ(ticket_error(envelope(kAdmissionTicketKind, kTicketDomain, cut)).fault, AdmissionFault::malformed);
    }
}

// One form only, so that no restriction is overlooked and nobody makes a second message of a signed one.
TEST(Admission, ThereIsOneFormOnly) {
    EXPECT_EQ(ticket_error(ticket_envelope(kTicketBody + "00")).message,
              "admission ticket: end: bytes after the last field");
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "80a4a7da06", "80a4a7da8600"))).message,
              "admission ticket: an integer is not in its shortest form");
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "05 6d", "8500 6d"))).message,
              "admission ticket: an integer is not in its shortest form");
    base::Bytes padded = ticket_envelope(kTicketBody);
    padded[33] |= 0x80U;
    padded.insert(padded.begin() + 34, 0x00);
    EXPECT_EQ(ticket_error(padded).message, "admission ticket: body: length is not in its shortest form");
}

TEST(AdmissionTicket, TypesAscendAndAVisitorHasNone) {
    EXPECT_EQ(
        ticket_error(ticket_envelope(concat({"01 05 6d65736831", kId2a, "00 02 01 62 01 61 01 00 00 00 00"}))).message,
        "admission ticket: types: must ascend, each named once");
    EXPECT_EQ(
        ticket_error(ticket_envelope(concat({"01 05 6d65736831", kId2a, "00 02 01 61 01 61 01 00 00 00 00"}))).message,
        "admission ticket: types: must ascend, each named once");
    EXPECT_EQ(ticket_error(ticket_envelope(concat({"01 05 6d65736831", kId2a, "01 01 01 61 01 00 00 00 00"}))).message,
              "admission ticket: types: a visitor has none");
    EXPECT_EQ(ticket_error(ticket_envelope(concat({"01 05 6d65736831", kId2a, "00 09"}))).message,
              "admission ticket: types: 9 items where 8 are allowed");
}

TEST(Admission, EverythingExpires) {
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "80a4a7da06", "00"))).message,
              "admission ticket: expiry: must be given, every ticket expires");
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "80a4a7da06", "8083d1ffaf07"))).message,
              "admission ticket: expiry: 253402300800 s lie after the year 9999");
    EXPECT_TRUE(open_ticket(ticket_envelope(replaced(kTicketBody, "80a4a7da06", "ff82d1ffaf07"))));
}

TEST(Admission, FaultsAreToldApart) {
    EXPECT_EQ(ticket_error(base::Bytes(kAdmissionTicketMax + 1)).message,
              "admission ticket: 727 bytes where 726 are allowed");
    EXPECT_EQ(ticket_error(base::Bytes(kAdmissionTicketMax + 1)).fault, AdmissionFault::oversized);
    EXPECT_EQ(ticket_error(ticket_envelope("04")).fault, AdmissionFault::unknown_version) << "whatever its form";
    EXPECT_EQ(ticket_error(ticket_envelope("04")).message, "admission ticket: version 4 is unknown");
    const AdmissionError other = ticket_error(envelope(16, kTicketDomain, hex(kTicketBody)));
    EXPECT_EQ(other.fault, AdmissionFault::unknown_kind);
    EXPECT_EQ(other.message, "admission ticket: kind 16 where 17 is expected");
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "05 6d65736831", "05 4d65736831"))).fault,
              AdmissionFault::bad_name);
    EXPECT_EQ(ticket_error(ticket_envelope(replaced(kTicketBody, "06 62726f6b6572", "06 2d726f6b6572"))).message,
              "admission ticket: type '-roker': must match [a-z0-9][a-z0-9-]{0,62}");
    for (std::size_t i = 0; i < kAdmissionFaults; ++i)
        EXPECT_NE(name(static_cast<AdmissionFault>(i)), "unknown");
    EXPECT_EQ(name(static_cast<AdmissionFault>(kAdmissionFaults)), "unknown");
    EXPECT_EQ(name(AdmissionUse::visitor), "visitor");
}

TEST(Admission, ASignatureForAnotherPurposeOrByAnotherIsRefused) {
    const base::Bytes body = hex(kTicketBody);
    EXPECT_EQ(ticket_error(envelope(kAdmissionTicketKind, "grapevine mesh record 1", body)).fault,
              AdmissionFault::bad_signature);
    EXPECT_EQ(ticket_error(envelope(kAdmissionTicketKind, "", body)).fault, AdmissionFault::bad_signature);
    base::Bytes forged = envelope(kAdmissionTicketKind, kTicketDomain, body, key_of(2));
    const EndpointId id = key_of(1).id();
    std::copy(id.bytes.begin(), id.bytes.end(), forged.begin() + 1);
    EXPECT_EQ(ticket_error(forged).message, "admission ticket: not signed by authority " + id.short_hex());
    EXPECT_TRUE(read_ticket(forged)) << "reading does not look at the signature";
    EXPECT_EQ(open_signed_message(sign_ticket(key_of(1), typical()).envelope).error().fault,
              SignedMessageFault::unknown_kind);
}

TEST(Admission, AMemoRemembersWhatHeldAndNothingElse) {
    base::VerificationMemo memo;
    const SignedTicket ticket = sign_ticket(key_of(1), typical());
    base::Bytes changed = ticket.envelope;
    changed.back() ^= 1U;
    EXPECT_FALSE(open_ticket(changed, &memo));
    EXPECT_EQ(memo.size(), 0U);
    EXPECT_TRUE(open_ticket(ticket.envelope, &memo));
    EXPECT_EQ(memo.size(), 1U);
    EXPECT_TRUE(open_ticket(ticket.envelope, &memo));
    EXPECT_FALSE(open_ticket(changed, &memo));
    SignedTicket other = ticket;
    other.authority = key_of(2).id();
    EXPECT_FALSE(signature_holds(other, &memo)) << "the envelope names the authority";
    other.envelope.clear();
    EXPECT_FALSE(signature_holds(other));
}

TEST(Admission, TheLargestFitTheirLimits) {
    AdmissionTicket ticket = typical();
    ticket.mesh = std::string(kNameMax, 'm');
    ticket.types.clear();
    for (char c = 'a'; c < 'a' + static_cast<char>(kTicketTypesMax); ++c)
        ticket.types.emplace_back(kNameMax, c);
    ticket.expires_unix_s = kExpiryMax;
    ticket.signed_unix_ms = kExpiryMax * 1000;
    EXPECT_LE(sign_ticket(key_of(1), ticket).envelope.size(), kAdmissionTicketMax);
    EXPECT_TRUE(parse_admission_text(admission_text(sign_ticket(key_of(1), ticket))));
}

TEST(DerivedTicket, HasItsBytesAndNoMoreRightsThanItsPrincipal) {
    AdmissionTicket own = typical();
    own.node = key_of(2).id();
    own.topics = {{TopicRight::publish, "acme/**"}};
    own.control = Control::manage;
    const base::Bytes original = sign_ticket(key_of(1), own).envelope;
    const SignedTicket derived = derive_ticket(key_of(2), original, "broker", key_of(3).id()).value();
    Writer body;
    body.u8(1);
    body.raw(key_of(3).id().view());
    body.text("broker");
    body.bytes(original);
    EXPECT_EQ(derived.envelope, envelope(0x16, "grapevine derived ticket 1", body.take(), key_of(2)));
    EXPECT_EQ(open_ticket(derived.envelope).value(), derived);
    EXPECT_EQ(derived.authority, key_of(1).id());
    EXPECT_EQ(derived.value.rights(), (Rights{{"program"}, own.topics, Control::none}));
    EXPECT_EQ(derived.value.expires_unix_s, own.expires_unix_s);
    EXPECT_TRUE(derived.value.is_for_leaf());
    EXPECT_FALSE(read_record(derived.envelope)) << "as a record, it would void the tickets of any node";
}

TEST(DerivedTicket, NeedsItsPrincipalsOwnTicketAndBothSignatures) {
    AdmissionTicket own = typical();
    own.node = key_of(2).id();
    base::Bytes original = sign_ticket(key_of(1), own).envelope;
    base::Bytes derived = derive_ticket(key_of(2), original, "broker", key_of(3).id())->envelope;
    EXPECT_FALSE(derive_ticket(key_of(4), original, "broker", key_of(3).id())) << "the ticket is another's";
    EXPECT_FALSE(derive_ticket(key_of(2), original, "admin", key_of(3).id()));
    EXPECT_FALSE(derive_ticket(key_of(2), original, "broker", key_of(2).id()));
    EXPECT_FALSE(derive_ticket(key_of(3), derived, "program", key_of(4).id()));
    derived.back() ^= 1U;
    EXPECT_EQ(open_ticket(derived).error().fault, AdmissionFault::bad_signature);
    original.back() ^= 1U;
    EXPECT_FALSE(signature_holds(*derive_ticket(key_of(2), original, "broker", key_of(3).id())));
    own.use = AdmissionUse::visitor;
    own.types.clear();
    EXPECT_FALSE(derive_ticket(key_of(2), sign_ticket(key_of(1), own).envelope, "broker", key_of(3).id()));
}

TEST(AdmissionDeathTest, SigningWhatBreaksARuleIsOurOwnBug) {
    AdmissionTicket ticket = typical();
    ticket.expires_unix_s = 0;
    EXPECT_DEATH(sign_ticket(key_of(1), ticket), "only a valid ticket");
}

TEST(AdmissionText, IsPinned) {
    AdmissionTicket ticket = typical();
    ticket.types.clear();
    const SignedTicket made = sign_ticket(key_of(1), ticket);
    EXPECT_EQ(admission_text(made),
              "admitcgfiry65oqe7dfp5klns2pf2lvzmuzyjx4ozieq36n2iqanub5xvymybavwwk43igemx62zd4fwikmwgvpedr"
              "6wnl2tytpqmo2zjeazuaon7vcz5g2gwcaaaqcskpwqgvqbaaaaajju2gjc5wxjnm6haibeisr4h2bjwpakdhfftldo"
              "qwrnz6dk4iz7e4dsmlo3boxme7acouhichtyr4myzgwpepjl6lcm53vz5eeegqay");
}

TEST(AdmissionText, WhiteSpaceAroundItAndCaseDoNotMatter) {
    const SignedTicket ticket = sign_ticket(key_of(1), typical());
    std::string text = admission_text(ticket);
    EXPECT_EQ(parse_admission_text(text), ticket);
    EXPECT_EQ(parse_admission_text(" \t" + text + "\r\n\n"), ticket);
    std::transform(text.begin() + 5, text.end(), text.begin() + 5,
                   [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; });
    EXPECT_EQ(parse_admission_text(text), ticket);
    text[0] = 'A';
    EXPECT_FALSE(parse_admission_text(text));
}

TEST(AdmissionText, AFileThatWasCutSaysSo) {
    const std::string text = admission_text(sign_ticket(key_of(1), typical()));
    const std::string what = "admission ticket '" + text.substr(0, 24) + "...': ";
    for (std::size_t size = 25; size < text.size(); ++size) {
        const auto ticket = parse_admission_text(text.substr(0, size));
        ASSERT_FALSE(ticket) << size;
        EXPECT_TRUE(ticket.error().message.starts_with(what)) << ticket.error().message;
        EXPECT_NE(ticket.error().message.find("truncated at byte"), std::string::npos) << ticket.error().message;
    }
    for (std::size_t size = 0; size < 25; ++size)
        EXPECT_FALSE(parse_admission_text(text.substr(0, size))) << size;
    const auto half = parse_admission_text(text.substr(0, text.size() / 2));
    EXPECT_EQ(half.error().message, what + "body: truncated at byte 80");
}

TEST(AdmissionText, ErrorsNameTheTextAndTheRule) {
    EXPECT_EQ(parse_admission_text("").error().message, "admission ticket '': is empty");
    EXPECT_EQ(parse_admission_text("\n").error().message, "admission ticket '': is empty");
    EXPECT_EQ(parse_admission_text("endpointaa").error().message,
              "admission ticket 'endpointaa': must begin with 'admit'");
    EXPECT_EQ(parse_admission_text("admit").error().message, "admission ticket 'admit': kind: truncated at byte 0");
    EXPECT_EQ(parse_admission_text("admita!").error().message,
              "admission ticket 'admita!': base32: character '!' at 1 is not in the alphabet");
    EXPECT_EQ(parse_admission_text("admitaa").error().message,
              "admission ticket 'admitaa': kind 0 where 17 is expected");
    EXPECT_EQ(parse_admission_text("admit\x1b[2J").error().message,
              "admission ticket 'admit\\x1b[2J': base32: character '\\x1b' at 0 is not in the alphabet");
    EXPECT_EQ(parse_admission_text("admit" + std::string(1163, 'a')).error().message,
              "admission ticket 'admitaaaaaaaaaaaaaaaaaaa...': longer than 1167 characters");
    const std::string text = admission_text(sign_ticket(key_of(1), typical()));
    EXPECT_FALSE(parse_admission_text(text + "a")) << "a whole ticket and more";
}

TEST(AdmissionText, NoChangedLetterIsTaken) {
    const std::string text = admission_text(sign_ticket(key_of(1), typical()));
    for (std::size_t i = 0; i < text.size(); ++i) {
        std::string changed = text;
        changed[i] = changed[i] == 'q' ? 'r' : 'q';
        EXPECT_FALSE(parse_admission_text(changed)) << i;
    }
}

TEST(Admission, RoundTrips) {
    EXPECT_TRUE(rc::check([](std::uint64_t seed) {
        base::Rng rng(seed);
        const SignedTicket ticket = sign_ticket(key_of(3), testing::any_ticket(rng));
        const auto opened = open_ticket(ticket.envelope);
        RC_ASSERT(opened.has_value());
        RC_ASSERT(*opened == ticket);
        RC_ASSERT(parse_admission_text(admission_text(ticket)) == ticket);
    }));
}

}  // namespace
}  // namespace grapevine::wire
