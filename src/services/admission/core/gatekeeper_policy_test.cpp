// What changes while a mesh runs: records, and the policy itself.

#include <algorithm>

#include <gtest/gtest.h>

#include "services/admission/core/gatekeeper.hpp"
#include "services/admission/core/gatekeeper_testing.hpp"

namespace grapevine::admission {
namespace {

using namespace testing;

// A ticket of this node that says when it was signed.
Bytes dated_ticket(std::uint8_t node, std::uint64_t signed_unix_s, const base::SecretKey& by = authority()) {
    wire::AdmissionTicket made = ticket(node);
    made.signed_unix_ms = signed_unix_s * 1000;
    return bytes_of(made, by);
}

TEST(Gatekeeper, ARevokedNodeIsOutWhateverTicketItHasAndInWithANewOne) {
    Gatekeeper gate = keeper();
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    EXPECT_TRUE(admits(gate, 2, dated_ticket(2, kStartS - 5))) << "renewed";
    EXPECT_TRUE(admits(gate, 2, bytes_of(visitor_ticket(2)), Use::visitor));
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3))));
    const Bytes record = removal_of(2);
    EXPECT_EQ(hear(gate, record),
              (Effects{RecordTaken{record}, Revoked{{{id(2), Use::member}, {id(2), Use::visitor}}}}));
    for (const Bytes& old : {bytes_of(ticket(2)), dated_ticket(2, kStartS - 5), dated_ticket(2, kStartS)})
        EXPECT_EQ(cause_of(gate, 2, old), Cause::revoked);
    EXPECT_NE(message_of(gate, 2, bytes_of(ticket(2))).find("its node was removed"), std::string::npos);
    EXPECT_TRUE(admits(gate, 2, dated_ticket(2, kStartS + 1)));
    EXPECT_EQ(gate.holders().size(), 2U);
}

TEST(Gatekeeper, ANodeThatIsRevokedItselfSaysSo) {
    Gatekeeper gate = keeper();
    const Bytes record = removal_of(1);
    EXPECT_EQ(hear(gate, record), (Effects{RecordTaken{record}, OwnTicketLost{Cause::revoked}}));
}

TEST(Gatekeeper, AMeshChangesItsAuthorityWithoutPuttingAnybodyOut) {
    Gatekeeper gate = keeper();
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    EXPECT_EQ(cause_of(gate, 3, bytes_of(ticket(3), other_authority())), Cause::foreign_authority);
    Effects out;
    Policy both = closed_policy();
    both.second_authority = other_authority().id();
    ASSERT_TRUE(gate.set_policy(both, at(1s), wall(1s), out));
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3), other_authority())));
    Policy swapped = closed_policy(other_authority());
    swapped.second_authority = authority().id();
    ASSERT_TRUE(gate.set_policy(swapped, at(2s), wall(2s), out));
    EXPECT_TRUE(admits(gate, 4, bytes_of(ticket(4))));
    EXPECT_EQ(out, Effects{}) << "nobody is put out until the first authority does not count any more";
    ASSERT_TRUE(gate.set_policy(closed_policy(other_authority()), at(3s), wall(3s), out));
    std::vector<GrantWithdrawn> expected{{{id(2), Use::member}, Cause::foreign_authority},
                                         {{id(4), Use::member}, Cause::foreign_authority}};
    std::sort(expected.begin(), expected.end(), [](const auto& a, const auto& b) { return a.holder < b.holder; });
    EXPECT_EQ(out, Effects(expected.begin(), expected.end()));
    EXPECT_NE(gate.find({id(3), Use::member}), nullptr);
}

TEST(Gatekeeper, OfTwoAuthoritiesEachRevokesItsOwnTicketsOnly) {
    Policy both = closed_policy();
    both.second_authority = other_authority().id();
    Gatekeeper gate = keeper(both);
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3), other_authority())));
    hear(gate, removal_of(2, other_authority()));
    const Bytes leaked = removal_of(3, other_authority());
    EXPECT_EQ(hear(gate, leaked), (Effects{RecordTaken{leaked}, Revoked{{{id(3), Use::member}}}}));
    const Bytes own = removal_of(2);
    EXPECT_EQ(hear(gate, own), (Effects{RecordTaken{own}, Revoked{{{id(2), Use::member}}}}));
}

// Whoever has the key of the first one may have revoked everybody.
TEST(Gatekeeper, ANodeThatWasPutOutCanTrustAnotherAuthority) {
    Gatekeeper gate = keeper();
    EXPECT_EQ(hear(gate, removal_of(1)).size(), 2U);
    Effects out;
    Policy both = closed_policy();
    both.second_authority = other_authority().id();
    ASSERT_TRUE(gate.set_policy(both, at(1s), wall(1s), out));
    EXPECT_EQ(out, Effects{});
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3), other_authority())));
}

TEST(Gatekeeper, TheSecondAuthorityIsAnotherOneAndOfAClosedMesh) {
    Gatekeeper gate = keeper();
    Effects out;
    Policy policy = closed_policy();
    policy.second_authority = policy.authority;
    EXPECT_FALSE(gate.set_policy(policy, at(1s), wall(1s), out));
    policy = open_policy();
    policy.second_authority = authority().id();
    EXPECT_FALSE(gate.set_policy(policy, at(1s), wall(1s), out));
}

TEST(Gatekeeper, TheOwnTicketIsSaidToEndInTimeAndOnce) {
    Gatekeeper gate = keeper();
    EXPECT_EQ(wait(gate, 39min), Effects{});
    EXPECT_EQ(wait(gate, 41min), Effects{OwnTicketEnds{kStartS + 3600}}) << "a third of its hour is left";
    EXPECT_EQ(wait(gate, 50min), Effects{});
    Policy policy = closed_policy();
    wire::AdmissionTicket own = ticket(1);
    own.expires_unix_s = kStartS + 365 * 86'400;
    policy.own_ticket = bytes_of(own);
    Effects out;
    ASSERT_TRUE(gate.set_policy(policy, at(51min), wall(51min), out));
    EXPECT_EQ(out, Effects{});
    EXPECT_EQ(wait(gate, 24h * 350), Effects{}) << "of a year, two weeks are time enough";
    EXPECT_EQ(wait(gate, 24h * 351 + 1min), Effects{OwnTicketEnds{own.expires_unix_s}});
}

TEST(Gatekeeper, OnlyWhoWasAMemberReadsWhyItIsNoneAnyMore) {
    Gatekeeper gate = keeper();
    const auto words = [&](const Bytes& shown) {
        const Applicant applicant{id(2), Use::member, "broker", shown};
        const auto verdict = gate.judge(applicant, at(2h), wall(2h));
        return gate.words_for(applicant, std::get<Denial>(verdict));
    };
    EXPECT_NE(words(bytes_of(ticket(2))).find("not admitted: "), std::string::npos);
    EXPECT_NE(words(bytes_of(ticket(2))).find("expired 2027-01-15T09:00:00Z by this node's clock"), std::string::npos);
    Bytes forged = bytes_of(ticket(2));
    forged.back() ^= 1U;
    for (const Bytes& shown :
         {Bytes{}, Bytes{1, 2}, bytes_of(ticket(3)), bytes_of(ticket(2), other_authority()), forged})
        EXPECT_EQ(words(shown), kDenialText);
}

TEST(Gatekeeper, ATicketOfTheAuthorityReplacesTheEarlierOnes) {
    Gatekeeper gate = keeper();
    wire::AdmissionTicket later = ticket(2);
    ++later.signed_unix_ms;
    Bytes forged = bytes_of(later);
    forged.back() ^= 1U;
    Effects out;
    EXPECT_FALSE(gate.take_record(forged, wall(0s), wall(0s), out));
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    hear(gate, bytes_of(later));
    EXPECT_FALSE(admits(gate, 2, bytes_of(ticket(2))));
    EXPECT_TRUE(admits(gate, 2, bytes_of(later)));
}

TEST(Gatekeeper, RecordsOfOthersAreRefused) {
    Gatekeeper gate = keeper();
    Bytes forged = removal_of(2, other_authority());
    std::ranges::copy(authority().id().bytes, forged.begin() + 1);
    Effects out;
    for (const Bytes& record : {Bytes(), bytes_of(ticket(2), other_authority()), removal_of(2, authority(), "mesh2"),
                                removal_of(2, other_authority()), forged})
        EXPECT_FALSE(gate.take_record(record, wall(0s), wall(0s), out));
    EXPECT_EQ(gate.records().size(), 0U);
}

std::string make_error(Policy policy, base::WallTime wall_time = wall(0s)) {
    const auto gate = Gatekeeper::make(id(1), std::move(policy), {}, at(0s), wall_time);
    return gate ? "" : gate.error().message;
}

TEST(Gatekeeper, AnUnusableOwnTicketIsAnErrorThatNamesTheRule) {
    const auto with = [](const wire::AdmissionTicket& own, const base::SecretKey& by = authority()) {
        Policy policy = closed_policy();
        policy.own_ticket = bytes_of(own, by);
        return make_error(policy);
    };
    EXPECT_EQ(make_error(closed_policy()), "");
    EXPECT_EQ(make_error(closed_policy(), wall(1h)),
              "own ticket: ticket expired 2027-01-15T09:00:00Z by this node's clock, which says "
              "2027-01-15T09:00:00Z");
    EXPECT_EQ(with(ticket(2)), "own ticket: ticket is for node " + id(2).short_hex() + ", not " + id(1).short_hex());
    EXPECT_EQ(with(visitor_ticket(1)), "own ticket: ticket is a visitor's, not a member's");
    wire::AdmissionTicket own = ticket(1);
    own.types = {"gateway"};
    EXPECT_EQ(with(own), "own ticket: ticket is not for type 'broker'");
    own = ticket(1);
    own.mesh = "mesh2";
    EXPECT_EQ(with(own), "own ticket: ticket is for mesh 'mesh2', not 'mesh1'");
    EXPECT_EQ(with(ticket(1), other_authority()), "own ticket: ticket is of authority " +
                                                      other_authority().id().short_hex() + ", not " +
                                                      authority().id().short_hex());
    Policy policy = closed_policy();
    policy.own_ticket.pop_back();
    EXPECT_EQ(make_error(policy),
              "own ticket: admission ticket: signature: truncated at byte " + std::to_string(policy.own_ticket.size()));
    policy.own_ticket.clear();
    EXPECT_EQ(make_error(policy), "own ticket: mesh 'mesh1' is closed by authority " + authority().id().short_hex() +
                                      ", so this node needs a ticket");
    policy = open_policy();
    policy.own_ticket = bytes_of(ticket(1));
    EXPECT_EQ(make_error(policy),
              "own ticket: mesh 'mesh1' has no authority that could have signed it; name the authority, or no ticket");
    policy = open_policy();
    policy.mesh = "Mesh";
    EXPECT_EQ(make_error(policy), "mesh 'Mesh': must match [a-z0-9][a-z0-9-]{0,62}");
    policy = open_policy();
    policy.type = "";
    EXPECT_EQ(make_error(policy), "type '': must match [a-z0-9][a-z0-9-]{0,62}");
}

// Invariant 7.
TEST(Gatekeeper, ClosingAnOpenMeshKeepsThoseWithTickets) {
    Gatekeeper gate = keeper(open_policy());
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    EXPECT_TRUE(admits(gate, 3, {}));
    EXPECT_TRUE(admits(gate, 4, bytes_of(ticket(4), other_authority())));
    EXPECT_TRUE(admits(gate, 4, bytes_of(visitor_ticket(4)), Use::visitor));
    EXPECT_TRUE(admits(gate, 5, Bytes(wire::kAdmissionTicketMax + 1)));
    Effects out;
    ASSERT_TRUE(gate.set_policy(closed_policy(), at(1s), wall(1s), out));
    std::vector<GrantWithdrawn> expected{{{id(3), Use::member}, Cause::no_ticket},
                                         {{id(4), Use::member}, Cause::foreign_authority},
                                         {{id(5), Use::member}, Cause::no_ticket}};
    std::sort(expected.begin(), expected.end(), [](const auto& a, const auto& b) { return a.holder < b.holder; });
    EXPECT_EQ(out, Effects(expected.begin(), expected.end()));
    EXPECT_EQ(gate.counters().withdrawn, 3U);
    EXPECT_EQ(gate.counters().denied, Counters{}.denied) << "nobody asked";
    EXPECT_EQ(*gate.find({id(2), Use::member}), (Grant{Use::member, {}, kStartS + 3600}));
    EXPECT_EQ(gate.next_deadline(), at(61s));
}

TEST(Gatekeeper, AnotherAuthorityWithdrawsWhatTheFirstOneGave) {
    Gatekeeper gate = keeper();
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    hear(gate, removal_of(3));
    Effects out;
    ASSERT_TRUE(gate.set_policy(closed_policy(other_authority()), at(1s), wall(1s), out));
    EXPECT_EQ(out, Effects{GrantWithdrawn({{id(2), Use::member}, Cause::foreign_authority})});
    EXPECT_EQ(gate.records().size(), 0U);
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3), other_authority())));
}

TEST(Gatekeeper, TheRemovalsOfAnAuthorityCountAgainWhenItIsTrustedAgain) {
    Gatekeeper gate = keeper();
    hear(gate, removal_of(3));
    Effects out;
    Policy policy = closed_policy(other_authority());
    ASSERT_TRUE(gate.set_policy(policy, at(1s), wall(1s), out));
    EXPECT_FALSE(gate.take_record(removal_of(2), wall(1s), wall(1s), out));
    policy.second_authority = authority().id();
    ASSERT_TRUE(gate.set_policy(policy, at(2s), wall(2s), out));
    EXPECT_FALSE(admits(gate, 3, bytes_of(ticket(3))));
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2)))) << "its removal came while the authority was not trusted";
    EXPECT_EQ(gate.former_records().size(), 0U);
}

TEST(Gatekeeper, SaysWhenAFormerAuthorityHasMoreRecordsThanItKeeps) {
    Gatekeeper gate = keeper(closed_policy(other_authority()));
    wire::IssuerRevocation page{id(2), 0, {}, {}, {}};
    page.last.bytes.fill(0xff);
    for (std::uint8_t node = 1; node <= wire::kKeptNodesMax; ++node)
        page.kept.push_back({id(node)});
    std::ranges::sort(page.kept);
    for (std::size_t bytes = 0; bytes <= kPeeredBytesMax; ++page.expiry_max_unix_s) {
        ASSERT_FALSE(gate.has_dropped_former());
        const auto record = wire::sign_record(authority(), {"mesh1", wire::kExpiryMax, {}, page});
        ASSERT_TRUE(record) << record.error().message;
        gate.keep_former(record->envelope, wall(0s), wall(0s));
        bytes += record->envelope.size();
    }
    EXPECT_TRUE(gate.has_dropped_former());
    EXPECT_LE(gate.former_records().bytes_of("mesh1"), kPeeredBytesMax);
}

TEST(Gatekeeper, OpeningAMeshKeepsEverybodyAndForgetsNoRevocation) {
    Gatekeeper gate = keeper();
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    hear(gate, removal_of(3));
    Effects out;
    ASSERT_TRUE(gate.set_policy(open_policy(), at(1s), wall(1s), out));
    EXPECT_EQ(out, Effects{});
    EXPECT_EQ(*gate.find({id(2), Use::member}), Grant{});
    EXPECT_FALSE(gate.next_deadline());
    EXPECT_TRUE(admits(gate, 3, bytes_of(ticket(3))));
    ASSERT_TRUE(gate.set_policy(closed_policy(), at(2s), wall(2s), out));
    EXPECT_EQ(out, Effects{GrantWithdrawn({{id(3), Use::member}, Cause::revoked})});
    EXPECT_EQ(gate.find({id(2), Use::member})->expires_unix_s, kStartS + 3600);
}

TEST(Gatekeeper, APolicyWithAnUnusableTicketChangesNothing) {
    Gatekeeper gate = keeper();
    EXPECT_TRUE(admits(gate, 2, bytes_of(ticket(2))));
    hear(gate, removal_of(1, authority(), "mesh1", -1s));
    const Policy before = gate.policy();
    const auto deadline = gate.next_deadline();
    Effects out;
    Policy policy = closed_policy();
    wire::AdmissionTicket own = ticket(1);
    own.signed_unix_ms -= 1000;
    policy.own_ticket = bytes_of(own);
    EXPECT_EQ(gate.set_policy(policy, at(1s), wall(1s), out).error().message,
              "own ticket: ticket is revoked: its node was removed by " + authority().id().short_hex());
    policy = closed_policy();
    policy.authority = other_authority().id();
    EXPECT_FALSE(gate.set_policy(policy, at(1s), wall(1s), out));
    policy = open_policy();
    policy.mesh = "mesh2";
    EXPECT_EQ(gate.set_policy(policy, at(1s), wall(1s), out).error().message,
              "policy: mesh 'mesh1' cannot be changed; start another node instead");
    EXPECT_EQ(out, Effects{});
    EXPECT_EQ(gate.policy(), before);
    EXPECT_EQ(gate.next_deadline(), deadline);
    EXPECT_NE(gate.find({id(2), Use::member}), nullptr);
}

TEST(Gatekeeper, ANewOwnTicketIsWatchedInsteadOfTheLostOne) {
    Gatekeeper gate = keeper();
    EXPECT_EQ(wait(gate, 1h), Effects{OwnTicketLost{Cause::expired}});
    Policy policy = closed_policy();
    wire::AdmissionTicket own = ticket(1);
    own.expires_unix_s = kStartS + 3630;
    own.signed_unix_ms = wall(1h).unix_ms;
    policy.own_ticket = bytes_of(own);
    Effects out;
    ASSERT_TRUE(gate.set_policy(policy, at(1h), wall(1h), out));
    EXPECT_EQ(out, Effects{});
    EXPECT_EQ(gate.next_deadline(), at(1h + 30s));
    EXPECT_EQ(wait(gate, 1h + 30s), Effects{OwnTicketLost{Cause::expired}});
}

}  // namespace
}  // namespace grapevine::admission
