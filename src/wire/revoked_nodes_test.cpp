#include "wire/revoked_nodes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "base/encoding.hpp"
#include "base/rng.hpp"
#include "wire/vectors_testing.hpp"

namespace grapevine::wire {
namespace {

using base::EndpointId;
using testing::key_of;

constexpr std::uint64_t kNow = 1'800'000'000;

AdmissionTicket ticket_of(std::uint8_t node, std::uint64_t serial = 0) {
    AdmissionTicket ticket;
    ticket.mesh = "mesh1";
    ticket.node = key_of(node).id();
    ticket.expires_unix_s = kNow + 3600;
    ticket.serial = serial;
    return ticket;
}
AdmissionTicket dated(std::uint8_t node, std::uint64_t signed_unix_s) {
    AdmissionTicket ticket = ticket_of(node);
    ticket.serial = dated_serial(ticket, signed_unix_s);
    return ticket;
}
RevocationList list_of(std::vector<RevokedTicket> entries) {
    std::sort(entries.begin(), entries.end());
    return {kAdmissionVersion, "mesh1", 1, std::move(entries)};
}

TEST(DatedSerial, SaysWhenItsTicketWasSigned) {
    EXPECT_EQ(signed_at(dated(1, kNow)), kNow);
    EXPECT_EQ(signed_at(dated(1, 0)), 0U);
    EXPECT_EQ(signed_at(dated(1, ~std::uint64_t{0})), ~std::uint64_t{0} >> 30U) << "the last second that fits";
}

TEST(DatedSerial, BelongsToOneTicketOnly) {
    const AdmissionTicket ticket = dated(1, kNow);
    const auto changed = [&](auto change) {
        AdmissionTicket other = ticket;
        change(other);
        return signed_at(other);
    };
    EXPECT_FALSE(changed([](auto& t) { t.mesh = "mesh2"; }));
    EXPECT_FALSE(changed([](auto& t) { t.node = key_of(2).id(); }));
    EXPECT_FALSE(changed([](auto& t) { t.use = AdmissionUse::visitor; }));
    EXPECT_FALSE(changed([](auto& t) { t.types = {"broker"}; }));
    EXPECT_FALSE(changed([](auto& t) { ++t.expires_unix_s; }));
    EXPECT_FALSE(changed([](auto& t) { t.serial += std::uint64_t{1} << 30U; })) << "another second";
}

TEST(DatedSerial, RandomSerialsOfRelease010HaveNoDate) {
    EXPECT_TRUE(rc::check([](std::uint64_t seed) {
        base::Rng rng(seed);
        RC_ASSERT(!signed_at(ticket_of(1, rng.next())));
    }));
}

TEST(RevokedNode, IsOutWithEveryTicketThatItGotUntilThen) {
    const RevocationList list = list_of({revoked_node(key_of(1).id(), kNow)});
    EXPECT_TRUE(revokes(list, dated(1, kNow - 1)));
    EXPECT_TRUE(revokes(list, dated(1, kNow)));
    EXPECT_TRUE(revokes(list, ticket_of(1, 7))) << "one that does not say when it was signed";
    EXPECT_FALSE(revokes(list, dated(1, kNow + 1))) << "admitted anew";
    EXPECT_FALSE(revokes(list, dated(2, kNow)));
    EXPECT_EQ(signed_until(list, key_of(1).id()), kNow);
    EXPECT_FALSE(signed_until(list, key_of(2).id()));
    EXPECT_EQ(node_digits(list.revoked.front()), key_of(1).id().hex().substr(0, 16));
}

TEST(RevokedNode, EntriesOfTicketsAreAsBefore) {
    const RevocationList list = list_of({{7, kNow}, {8, kExpiryMax}, {9, kRevokedNodeFrom - 1}});
    for (const std::uint64_t serial : {7U, 8U, 9U}) {
        EXPECT_TRUE(revokes(list, ticket_of(1, serial))) << serial;
        EXPECT_FALSE(signed_until(*list.find(serial))) << serial;
    }
    EXPECT_FALSE(revokes(list, ticket_of(1, 10)));
}

TEST(RevokedNode, ATicketWithTheNumberOfANodeIsNotRevoked) {
    const RevocationList list = list_of({revoked_node(key_of(1).id(), kNow)});
    EXPECT_FALSE(revokes(list, ticket_of(2, number_of(key_of(1).id()))));
}

// The bytes of any list: version, mesh, list version, count, then serial and expiry.
TEST(RevokedNode, HasTheFormOfRelease010) {
    EndpointId node;
    node.bytes = {0, 0, 0, 0, 0, 0, 1, 0, 0xff};
    const auto signed_list = sign_revocations(key_of(3), list_of({{7, 1}, revoked_node(node, 5)}));
    const base::ByteView body = base::ByteView(signed_list.envelope).subspan(34, signed_list.envelope.size() - 98);
    EXPECT_EQ(base::hex_encode(body),
              "01056d6573683101"    // 1, "mesh1", 1
              "020701"              // two: serial 7, expiry 1
              "f90185a0b787e905");  // serial 256, expiry 200000000005
    EXPECT_TRUE(open_revocations(signed_list.envelope));
}

}  // namespace
}  // namespace grapevine::wire
