#include "services/admission/core/records.hpp"

#include <gtest/gtest.h>

#include "base/rng.hpp"
#include "services/admission/core/admission_testing.hpp"
#include "services/admission/core/issuer.hpp"

namespace grapevine::admission {
namespace {

using namespace std::chrono_literals;

// An issuer of "mesh1" with tickets of a day and a grace of a week.
struct TestIssuer {
    explicit TestIssuer(std::uint8_t number, std::vector<std::string> types = {})
        : key(testing::key(number)),
          certificate(*wire::sign_certificate(testing::authority(), {"mesh1",
                                                                     key.id(),
                                                                     {std::move(types), {}},
                                                                     testing::kStartS,
                                                                     testing::kStartS + 31'536'000,
                                                                     86'400,
                                                                     604'800})) {}
    Issuer it() const { return {key, certificate}; }
    wire::AdmissionTicket admit(const base::EndpointId& node, const std::string& type = "db",
                                base::Duration at = 0s) const {
        Invitations invitations;
        wire::JoinToken token;
        token.invitation = *it().invite(invitations, wire::invitation_key(token.secret).id(), {type},
                                        {base::SocketAddr::v4(192, 0, 2, 1, 1)}, testing::wall(at));
        return wire::read_ticket(
                   it().redeem(invitations, node, wire::sign_application(token, node, {}), {}, testing::wall(at))
                       .evidence)
            ->value;
    }
    wire::SignedRecord remove(const base::EndpointId& node, base::Duration at = 1s) const {
        return *it().remove(node, nullptr, testing::wall(at));
    }

    base::SecretKey key;
    wire::SignedCertificate certificate;
};

Records records_with(const std::vector<wire::SignedRecord>& all) {
    Records records;
    for (const wire::SignedRecord& record : all)
        (void)records.add(record, {}, testing::wall(0s));
    return records;
}

bool is_void(const Records& records, const wire::AdmissionTicket& ticket) {
    return records.voiding(testing::authority().id(), ticket) != nullptr;
}

TEST(Records, ARemovalVoidsRenewedTicketsButNotALaterAdmission) {
    const TestIssuer one(100), other(101);
    const base::EndpointId node = testing::id(1);
    const Records records = records_with({one.remove(node)});
    EXPECT_TRUE(
        is_void(records, wire::read_ticket(other.it().renew(one.admit(node), testing::wall(10h)).evidence)->value));
    EXPECT_FALSE(is_void(records, one.admit(node, "db", 2s)));
    EXPECT_FALSE(is_void(records, one.admit(testing::id(2))));
}

TEST(Records, AnIssuerRemovesNeitherAnIssuerNorATypeThatItMayNotGrant) {
    const TestIssuer wide(100), narrow(101, {"sensor"});
    const base::EndpointId node = testing::id(1);
    const Records records = records_with({narrow.remove(node), wide.remove(narrow.key.id())});
    EXPECT_TRUE(is_void(records, wide.admit(node, "sensor")));
    EXPECT_FALSE(is_void(records, wide.admit(node, "db")));
    EXPECT_FALSE(is_void(records, narrow.it().admit_self({{"sensor"}}, testing::wall(0s))->value));
}

TEST(Records, EachPageOfARevocationKeepsItsNodesByItself) {
    const TestIssuer stolen(100);
    std::vector<wire::AdmissionTicket> tickets;
    for (std::uint8_t n = 0; n < 250; ++n)
        tickets.push_back(stolen.admit({{n, 1}}));
    const auto pages = *revoke_issuer(testing::authority(), stolen.certificate.value, tickets, {}, testing::wall(0s));
    ASSERT_EQ(pages.size(), 4U);
    for (const wire::SignedRecord& page : pages) {
        const Records records = records_with({page});
        EXPECT_TRUE(std::ranges::none_of(tickets, [&](const auto& ticket) { return is_void(records, ticket); }));
    }
    const Records records = records_with(pages);
    for (unsigned n = 0; n < 256; ++n)
        EXPECT_TRUE(is_void(records, stolen.admit({{static_cast<std::uint8_t>(n), 1, 1}}))) << n;
}

TEST(Records, AThiefGivesAKeptNodeNeitherOtherRightsNorMoreTime) {
    const TestIssuer stolen(100), honest(101);
    const wire::AdmissionTicket kept = stolen.admit(testing::id(1), "guest");
    const Records records =
        records_with(*revoke_issuer(testing::authority(), stolen.certificate.value, {kept}, {}, testing::wall(1h)));
    const auto renewed = [&](const TestIssuer& by) {
        return wire::read_ticket(by.it().renew(kept, testing::wall(72h)).evidence)->value;
    };
    EXPECT_FALSE(is_void(records, kept));
    EXPECT_FALSE(is_void(records, renewed(honest)));
    EXPECT_TRUE(is_void(records, renewed(stolen)));
    EXPECT_TRUE(is_void(records, stolen.admit(testing::id(1), "admin")));
    EXPECT_TRUE(is_void(records, stolen.admit(testing::id(1), "guest", 1s)));
    EXPECT_FALSE(records.needs_token(testing::authority().id(), stolen.admit(testing::id(1), "admin")));
    EXPECT_TRUE(records.needs_token(testing::authority().id(), stolen.admit(testing::id(2), "guest")));
}

TEST(Records, ARemovalOutlastsAHandSignedTicketThatNobodyHasSeen) {
    Records records = records_with({TestIssuer(100).remove(testing::id(1))});
    records.expire(testing::wall(std::chrono::seconds(wire::kHandSignedLifeMaxS)));
    EXPECT_TRUE(is_void(records, testing::ticket(1)));
}

TEST(Records, AThiefCannotShortenWhatTheIssuerHadRemoved) {
    const TestIssuer stolen(100);
    const wire::SignedRecord honest = stolen.remove(testing::id(1));
    wire::MeshRecord shorter = stolen.remove(testing::id(1), 2s).value;
    shorter.expires_unix_s = testing::kStartS + 10;
    Records records = records_with({honest, *wire::sign_record(stolen.key, shorter)});
    records.expire(testing::wall(1h));
    EXPECT_TRUE(records.has(honest.envelope));
}

TEST(Records, TheOrderOfArrivalDoesNotMatterAndWhatRestsOnAThiefGoes) {
    const TestIssuer honest(100), stolen(101);
    const auto peering = [&](const TestIssuer& by, std::uint64_t changed) {
        return *by.it().peer({"office", changed, testing::id(9), {}, {}}, testing::wall(0s));
    };
    const wire::SignedRecord before = stolen.remove(testing::id(3));
    wire::MeshRecord ending = stolen.remove(testing::id(2)).value;
    ending.expires_unix_s = testing::kStartS + 86'400;
    std::vector<wire::SignedRecord> all{
        honest.remove(testing::id(1)),
        honest.remove(testing::id(1), 2s),
        before,
        stolen.remove(testing::id(2)),
        *honest.it().prolonged(*wire::sign_record(stolen.key, ending), testing::wall(48h)),
        peering(honest, 1),
        peering(honest, 2)};
    const auto revocation =
        revoke_issuer(testing::authority(), stolen.certificate.value, {}, {before.value}, testing::wall(0s));
    all.insert(all.end(), revocation->begin(), revocation->end());
    base::Rng rng(1);
    for (int turn = 0; turn < 50; ++turn, rng.shuffle(all)) {
        const Records records = records_with(all);
        EXPECT_EQ(records.size(), 5U);
        EXPECT_TRUE(is_void(records, honest.admit(testing::id(1), "db", 2s)));
        EXPECT_FALSE(is_void(records, honest.admit(testing::id(2)))) << "the thief's removal, also as prolonged";
        EXPECT_TRUE(is_void(records, honest.admit(testing::id(3)))) << "from before the theft";
        EXPECT_EQ(records.peering("office")->changed_unix_ms, 2U);
    }
}

TEST(Records, AnIssuerCanBeRevokedWhenTheAuthorityHasUsedUpItsQuota) {
    const TestIssuer stolen(100);
    wire::SignedRecord removal = *wire::sign_record(
        testing::authority(), {"mesh1", testing::kStartS + 100, std::nullopt, wire::Removal{testing::id(1), 1}});
    Records records;
    const auto add_another = [&] {
        removal.envelope = base::to_bytes(std::to_string(records.size()));
        return records.add(removal, {}, testing::wall(0s));
    };
    while (records.size() < kRecordsOfSignerMax)
        ASSERT_EQ(add_another().value_or(false), true);
    EXPECT_FALSE(add_another().has_value());
    const auto revocation = revoke_issuer(testing::authority(), stolen.certificate.value, {}, {}, testing::wall(0s));
    EXPECT_TRUE(records.add(revocation->front(), {}, testing::wall(0s)).has_value());
    EXPECT_TRUE(is_void(records, stolen.admit(testing::id(2))));
}

TEST(Records, APeeredMeshHasALimitThatTheRevocationOfAThiefFreesAgain) {
    const TestIssuer thief(100);
    const wire::Peering peering{"mesh1", 1, testing::authority().id(), {}, {}};
    Records records = records_with({*wire::sign_record(testing::key(77), {"home", wire::kExpiryMax, {}, peering})});
    wire::SignedRecord flood = thief.remove(testing::id(1));
    EXPECT_LE(kRecordsOfSignerMax * flood.envelope.size(), kPeeredBytesMax);
    flood.envelope.resize(wire::kMeshRecordMax);  // The table checks no signatures.
    base::Rng rng(1);
    do
        rng.fill(flood.envelope);
    while (records.add(flood, {}, testing::wall(0s)));
    EXPECT_TRUE(records.is_full("mesh1"));
    EXPECT_EQ(records.size(), 1 + kPeeredBytesMax / wire::kMeshRecordMax);
    const auto revocation = revoke_issuer(testing::authority(), thief.certificate.value, {}, {}, testing::wall(1h));
    EXPECT_TRUE(records.add(revocation->front(), {}, testing::wall(1h)));
    EXPECT_FALSE(records.is_full("mesh1"));
}

TEST(Issuer, ANodeWhoseClockIsBehindAcceptsItsTickets) {
    const TestIssuer issuer(100);
    Gatekeeper keeper = testing::keeper();
    const base::Bytes ticket = wire::sign_ticket(issuer.key, issuer.admit(testing::id(2), "db", 4000h)).envelope;
    EXPECT_TRUE(std::holds_alternative<Grant>(
        keeper.judge({testing::id(2), Use::member, "db", ticket}, testing::at(0s), testing::wall(0s))));
}

TEST(Issuer, ANodeTakesATicketDespiteItsRemovalUnlessTheSignerIsRevoked) {
    const TestIssuer stolen(100), honest(101);
    const base::WallTime wall = testing::wall(0s);
    Gatekeeper keeper = testing::keeper();
    Effects effects;
    const auto takes = [&](const TestIssuer& by) {
        Policy policy = keeper.policy();
        policy.own_ticket = wire::sign_ticket(by.key, by.admit(testing::id(1), "broker")).envelope;
        return keeper.set_policy(std::move(policy), testing::at(0s), wall, effects).has_value();
    };
    ASSERT_TRUE(keeper.take_record(stolen.remove(testing::id(1)).envelope, wall, wall, effects));
    effects.clear();
    EXPECT_TRUE(takes(honest));
    EXPECT_EQ(effects, Effects{OwnTicketLost{Cause::revoked}}) << "it still believes the removal";
    const auto revocation = revoke_issuer(testing::authority(), stolen.certificate.value, {}, {}, wall);
    ASSERT_TRUE(keeper.take_record(revocation->front().envelope, wall, wall, effects));
    EXPECT_FALSE(keeper.has_lost_own());
    EXPECT_FALSE(takes(stolen));
}

TEST(Issuer, AnAmendmentReplacesTheTicketButUndoesNoRemoval) {
    const TestIssuer one(100), other(101);
    const wire::AdmissionTicket before = one.admit(testing::id(1));
    const wire::SignedRecord amendment =
        *other.it().amend(before, {"attic", "nas"}, records_with({}), testing::wall(1h));
    const wire::AdmissionTicket after =
        wire::read_ticket(std::get<wire::Removal>(amendment.value.content).successor)->value;
    EXPECT_EQ(after.host(), "attic");
    EXPECT_TRUE(is_void(records_with({amendment}), before));
    EXPECT_FALSE(is_void(records_with({amendment}), after));
    EXPECT_TRUE(is_void(records_with({amendment, one.remove(testing::id(1))}), after));
    EXPECT_FALSE(
        TestIssuer(102, {"sensor"}).it().amend(before, {.type = "sensor"}, records_with({}), testing::wall(1h)));
}

TEST(Issuer, ARevocationByAnotherAuthorityTakesNoSponsorOutOfAnAmendedTicket) {
    const TestIssuer stolen(100), other(101);
    const auto revocation_by = [&](const base::SecretKey& authority) {
        return records_with(*revoke_issuer(authority, stolen.certificate.value, {}, {}, testing::wall(1h)));
    };
    const wire::SignedRecord amendment =
        *other.it().amend(stolen.admit(testing::id(1)), {"attic"}, revocation_by(testing::key(77)), testing::wall(1h));
    EXPECT_TRUE(is_void(revocation_by(testing::authority()),
                        wire::read_ticket(std::get<wire::Removal>(amendment.value.content).successor)->value));
}

TEST(Issuer, WithAClockThatIsFarBehindItAmendsNothing) {
    const TestIssuer one(100);
    const base::WallTime year_ago{testing::wall(1h).unix_ms - 365 * 86'400'000ULL};
    const auto amendment = one.it().amend(one.admit(testing::id(1)), {"attic"}, records_with({}), year_ago);
    ASSERT_FALSE(amendment);
    EXPECT_NE(amendment.error().message.find("this issuer's clock says"), std::string::npos);
}

TEST(Issuer, ConcurrentAmendmentsVoidEachOtherAndMergeByField) {
    const TestIssuer one(100), other(101);
    const wire::AdmissionTicket before = one.admit(testing::id(1), "admin");
    const auto successor = [](const wire::SignedRecord& record) {
        return wire::read_ticket(std::get<wire::Removal>(record.value.content).successor)->value;
    };
    for (const auto renamed_at : {1h, 2h, 3h}) {
        const auto demotion = *one.it().amend(before, {"bob", "guest"}, records_with({}), testing::wall(2h));
        const auto renaming = *other.it().amend(before, {"robert"}, records_with({}), testing::wall(renamed_at));
        EXPECT_TRUE(is_void(records_with({demotion, renaming}), successor(renaming)));
        for (const auto& [a, b] : {std::pair(demotion, renaming), std::pair(renaming, demotion)}) {
            const auto merge = *other.it().reissue(wire::merged(successor(a), successor(b)), testing::wall(4h));
            const wire::AdmissionTicket after = successor(merge);
            EXPECT_EQ(after.types, std::vector<std::string>{"guest"});
            EXPECT_EQ(after.host(), renamed_at < 2h ? "bob" : "robert");
            EXPECT_TRUE(wire::rests_on(after, one.key.id()));
            const Records all = records_with({demotion, merge, renaming});
            EXPECT_FALSE(is_void(all, after));
            EXPECT_FALSE(is_void(all, successor(*all.voiding(merge.authority, before)))) << "the best record is told";
        }
    }
}

TEST(Issuer, SignsNothingAfterItsCertificate) {
    const TestIssuer issuer(100);
    EXPECT_FALSE(issuer.it().remove(testing::id(1), nullptr, testing::wall(365 * 24h)));
    EXPECT_EQ(issuer.it().admit_self({}, testing::wall(0h))->value.expires_unix_s,
              issuer.certificate.value.expires_unix_s);
}

TEST(Roster, ANodeThatIsAdmittedAnewIsANewcomer) {
    const TestIssuer issuer(100);
    Roster roster;
    for (const auto& [type, at] : {std::pair("guest", 0h), std::pair("admin", 1h)})
        roster.note(wire::sign_ticket(issuer.key, issuer.admit(testing::id(1), type)), type, {}, testing::wall(at));
    EXPECT_EQ(roster.find(testing::id(1))->first_seen_unix_s, testing::kStartS + 3600);
}

TEST(Roster, AnIssuerIsOneAlsoIfItWasAdmittedAfterItsCertificateWasSigned) {
    const TestIssuer first(100), second(101);
    const wire::SignedTicket admitted = wire::sign_ticket(first.key, first.admit(second.key.id(), "db", 1h));
    Roster roster;
    for (const wire::SignedTicket& ticket : {admitted, *second.it().admit_self({{"db"}}, testing::wall(2h)), admitted})
        roster.note(ticket, "db", {}, testing::wall(2h));
    EXPECT_TRUE(roster.find(second.key.id())->is_issuer);
}

TEST(Roster, AFloodErasesNoOldMember) {
    const TestIssuer issuer(100);
    wire::SignedTicket ticket = wire::sign_ticket(issuer.key, issuer.admit(testing::id(1)));
    Roster roster;
    roster.note(ticket, "db", {}, testing::wall(0s));
    base::Rng rng(1);
    for (std::size_t count = 0; count < kRosterMax + 100; ++count) {
        rng.fill(ticket.value.node.bytes);
        roster.note(ticket, "db", {}, testing::wall(1h));
    }
    EXPECT_EQ(roster.members().size(), kRosterMax);
    EXPECT_NE(roster.find(testing::id(1)), nullptr);
}

TEST(Roster, OutlastsARestartAndForgetsWhoCannotReturn) {
    const TestIssuer issuer(100);
    Roster roster;
    const auto note = [&](base::Duration at) {
        const auto renewed = issuer.it().renew(issuer.admit(testing::id(1)), testing::wall(at));
        return roster.note(*wire::read_ticket(renewed.evidence), "db", {}, testing::wall(at));
    };
    EXPECT_EQ(note(0s), Roster::Change::changed);
    EXPECT_EQ(note(24h), Roster::Change::refreshed);
    EXPECT_EQ(roster.find(testing::id(1))->first_seen_unix_s, testing::kStartS);
    EXPECT_EQ(Roster::decode(roster.encode())->members(), roster.members());
    EXPECT_EQ(roster.expire(testing::wall(9 * 24h - 1s)), Roster::Change::none);
    roster.expire(testing::wall(9 * 24h));
    EXPECT_TRUE(roster.members().empty());
}

}  // namespace
}  // namespace grapevine::admission
