#include "host/stack/state/saved_admission.hpp"

#include <gtest/gtest.h>

#include "host/stack/state/trust_file.hpp"
#include "services/admission/store.hpp"

namespace grapevine::stack {
namespace {

base::SecretKey numbered_key(std::uint8_t n) {
    return *base::SecretKey::from_seed(base::Bytes(32, n));
}
wire::SignedTicket ticket_until(std::uint64_t expires, const base::SecretKey& by = numbered_key(200),
                                const std::string& mesh = "m") {
    return wire::sign_ticket(by, {mesh, numbered_key(1).id(), wire::AdmissionUse::member, {}, expires, 1});
}

struct Configured {
    Configured() {
        settings.mesh = "m";
        settings.type = "broker";
        settings.authority = numbered_key(200).id().hex();
        settings.tickets = {wire::admission_text(ticket_until(2'000'000'000))};
    }
    base::Result<node::AdmissionConfig> config() {
        return admission_config(settings, &files, {1'798'000'000'000}, [](const std::string&) {});
    }
    std::string error() {
        const auto made = config();
        return made ? std::string("no error") : made.error().message;
    }
    MemoryFiles files;
    AdmissionSettings settings;
};

TEST(SavedAdmission, AnOpenMeshNeedsNothing) {
    Configured node;
    node.settings.authority.clear();
    node.settings.tickets.clear();
    EXPECT_FALSE(node.config()->authority.has_value());
}

TEST(SavedAdmission, AFileOfRecordsThatCannotBeReadIsNeverWrittenAndStopsTheStart) {
    Configured node;
    const base::Bytes huge((64U << 20U) + 1);
    EXPECT_FALSE(write_stored(node.files, services::kRecordsStore, huge));
    node.files.contents["records"] = base::as_text(huge);
    EXPECT_NE(node.error().find("is too long"), std::string::npos);
}

TEST(SavedAdmission, ASavedTicketKeepsTheMeshClosedWithoutTheOption) {
    Configured node;
    node.settings.authority.clear();
    node.settings.tickets.clear();
    ASSERT_TRUE(save_ticket(node.files, ticket_until(2'000'000'000)));
    EXPECT_EQ(node.config()->authority, numbered_key(200).id());
    EXPECT_EQ(node.config()->ticket, ticket_until(2'000'000'000).envelope);
}

TEST(SavedAdmission, NoDamageToTheTicketOpensTheMesh) {
    Configured node;
    node.settings.authority.clear();
    node.settings.tickets.clear();
    const std::string intact = wire::admission_text(ticket_until(2'000'000'000));
    for (std::size_t at = 0; at < intact.size(); ++at)
        for (const std::string& text : {intact.substr(0, at), std::string(intact).replace(at, 1, "7")}) {
            node.files.contents["ticket"] = text;
            const auto config = node.config();
            EXPECT_TRUE(!config || config->authority == numbered_key(200).id()) << text;
        }
    node.files.contents.erase("ticket");
    EXPECT_FALSE(node.config()->authority.has_value()) << "the operator opens it";
}

TEST(SavedAdmission, OfTwoTicketsTheOneThatExpiresLaterCounts) {
    Configured node;
    EXPECT_EQ(node.config()->ticket, ticket_until(2'000'000'000).envelope);
    ASSERT_TRUE(save_ticket(node.files, ticket_until(1'900'000'000)));
    EXPECT_EQ(node.config()->ticket, ticket_until(2'000'000'000).envelope);
    ASSERT_TRUE(save_ticket(node.files, ticket_until(2'100'000'000)));
    EXPECT_EQ(node.config()->ticket, ticket_until(2'100'000'000).envelope);
    node.settings.tickets.clear();
    EXPECT_EQ(node.config()->ticket, ticket_until(2'100'000'000).envelope);
    ASSERT_TRUE(save_ticket(node.files, ticket_until(2'100'000'000, numbered_key(201))));
    EXPECT_TRUE(node.config()->ticket.empty()) << "of another authority";
}

TEST(SavedAdmission, WhatWasKeptAndIsBadIsIgnored) {
    Configured node;
    node.files.contents["ticket"] = "admitabc";
    const auto config = node.config();
    ASSERT_TRUE(config) << config.error().message;
    EXPECT_EQ(config->ticket, ticket_until(2'000'000'000).envelope);
}

TEST(SavedAdmission, TicketsForOtherMeshesAreForVisits) {
    Configured node;
    node.settings.tickets.push_back(wire::admission_text(ticket_until(2'000'000'000, numbered_key(7), "other")));
    EXPECT_EQ(node.config()->visits.at("other"), ticket_until(2'000'000'000, numbered_key(7), "other").envelope);
    node.settings.tickets.push_back(node.settings.tickets.back());
    EXPECT_EQ(node.error(), "--ticket: two tickets for mesh 'other'");
}

TEST(SavedAdmission, WhatIsConfiguredAndBadIsAnError) {
    Configured node;
    node.settings.authority = "xyz";
    EXPECT_TRUE(node.error().starts_with("--authority: ")) << node.error();
    node.settings.authority.clear();
    EXPECT_EQ(node.error(), "--ticket: mesh 'm' is open; name its authority with --authority");
    node.settings.authority = numbered_key(200).id().hex();
    node.settings.tickets = {"admit"};
    EXPECT_NE(node.error(), "no error");
}

TEST(SavedAdmission, WhatCameWhileItRanIsKept) {
    Configured node;
    AdmissionKeeper keeper{node.files, "m", *configured_trust(node.settings)};
    EXPECT_TRUE(keeper.keep(TicketReplaced{ticket_until(2'100'000'000).envelope}).value());
    EXPECT_EQ(read_saved_ticket(node.files)->envelope, ticket_until(2'100'000'000).envelope);
}

// A ticket by this authority that says when it was signed.
wire::SignedTicket dated(std::uint64_t signed_unix_s, std::uint64_t expires,
                         const base::SecretKey& by = numbered_key(200)) {
    wire::AdmissionTicket made{"m",     numbered_key(1).id(), wire::AdmissionUse::member, {},
                               expires, signed_unix_s * 1000};
    return wire::sign_ticket(by, std::move(made));
}

TEST(SavedAdmission, OfTicketsThatHoldTheOneSignedLastCounts) {
    Configured node;
    node.settings.tickets = {wire::admission_text(dated(1'790'000'000, 2'000'000'000))};
    ASSERT_TRUE(save_ticket(node.files, dated(1'780'000'000, 2'100'000'000)));
    EXPECT_EQ(node.config()->ticket, dated(1'790'000'000, 2'000'000'000).envelope);
    node.settings.tickets = {wire::admission_text(dated(1'790'000'000, 1'790'000'001))};
    EXPECT_EQ(node.config()->ticket, dated(1'780'000'000, 2'100'000'000).envelope) << "the other one has expired";
}

TEST(SavedAdmission, WhomItWasToldToTrustCountsUntilTheSettingsChange) {
    Configured node;
    AdmissionKeeper keeper{node.files, "m", *configured_trust(node.settings)};
    EXPECT_TRUE(keeper.keep(AuthoritiesChanged{numbered_key(201).id(), numbered_key(200).id()}).value());
    EXPECT_TRUE(keeper.keep(TicketReplaced{dated(1'790'000'000, 2'000'000'000, numbered_key(201)).envelope}).value());
    auto config = node.config();
    ASSERT_TRUE(config);
    EXPECT_EQ(config->authority, numbered_key(201).id());
    EXPECT_EQ(config->second_authority, numbered_key(200).id());
    EXPECT_EQ(config->ticket, dated(1'790'000'000, 2'000'000'000, numbered_key(201)).envelope);
    EXPECT_TRUE(keeper.keep(AuthoritiesChanged{numbered_key(201).id(), std::nullopt}).value());
    config = node.config();
    EXPECT_EQ(config->authority, numbered_key(201).id()) << "although the settings name the former one, and its ticket";
    EXPECT_EQ(config->ticket, dated(1'790'000'000, 2'000'000'000, numbered_key(201)).envelope);
    node.settings.authority = numbered_key(202).id().hex();
    EXPECT_EQ(node.config()->authority, numbered_key(202).id());
    EXPECT_EQ(node.config()->second_authority, std::nullopt);
}

TEST(SavedAdmission, SettingsMayNameTwoAuthorities) {
    Configured node;
    node.settings.second_authority = numbered_key(201).id().hex();
    EXPECT_EQ(node.config()->authority, numbered_key(200).id()) << "whose ticket it has";
    node.settings.tickets = {wire::admission_text(ticket_until(2'000'000'000, numbered_key(201)))};
    EXPECT_EQ(node.config()->authority, numbered_key(201).id());
    EXPECT_EQ(node.config()->second_authority, numbered_key(200).id());
    node.settings.second_authority = node.settings.authority;
    EXPECT_EQ(node.error(), "--authority: the same authority is given twice");
}

TEST(SavedAdmission, TicketsForVisitsAreKept) {
    Configured node;
    AdmissionKeeper keeper{node.files, "m", *configured_trust(node.settings)};
    EXPECT_TRUE(keeper.keep(TicketReplaced{ticket_until(2'000'000'000, numbered_key(7), "other").envelope}).value());
    EXPECT_EQ(node.config()->visits.at("other"), ticket_until(2'000'000'000, numbered_key(7), "other").envelope);
    EXPECT_EQ(node.config()->ticket, ticket_until(2'000'000'000).envelope) << "the own one is another file";
}

TEST(SavedAdmission, ADamagedTrustFileBringsNoFormerAuthorityBack) {
    Configured node;
    for (const std::string text : {"", "m", "m open", "m open open open", "m open xyz\n", "M open open\n"}) {
        node.files.contents["trust"] = text;
        EXPECT_NE(node.error().find("cannot tell whom to trust"), std::string::npos) << text;
    }
    ASSERT_TRUE(save_ticket(node.files, ticket_until(2'000'000'000, numbered_key(201))));
    EXPECT_EQ(node.config()->authority, numbered_key(201).id()) << "the one in the settings was replaced";
    EXPECT_EQ(node.config()->second_authority, std::nullopt);
}

}  // namespace
}  // namespace grapevine::stack
