#include "services/admission/core/authority.hpp"

#include <limits>

#include <gtest/gtest.h>

#include "services/admission/core/admission_testing.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::admission {
namespace {

using namespace testing;

std::string ticket_error(const wire::AdmissionTicket& made) {
    const auto result = make_ticket(authority(), made, wall(0s));
    return result ? "" : result.error().message;
}

TEST(Calendar, SecondsAsUtc) {
    EXPECT_EQ(utc_text(0), "1970-01-01T00:00:00Z");
    EXPECT_EQ(utc_text(951'827'696), "2000-02-29T12:34:56Z");
    EXPECT_EQ(utc_text(kStartS), "2027-01-15T08:00:00Z");
    EXPECT_EQ(utc_text(wire::kExpiryMax), "9999-12-31T23:59:59Z");
    EXPECT_EQ(utc_text(std::numeric_limits<std::uint64_t>::max()), "9999-12-31T23:59:59Z");
}

TEST(Calendar, ReadsWhatItWritesAndNothingElse) {
    for (const std::uint64_t second : {std::uint64_t{0}, std::uint64_t{951'827'696}, kStartS, wire::kExpiryMax})
        EXPECT_EQ(parse_utc(utc_text(second)), second);
    EXPECT_EQ(parse_utc("2027-01-15"), kStartS - 8 * 3600);
    for (const char* text : {"", "2027", "2027-1-15", "2027-01-15T08:00:00", "2027-01-15T08:00:00+01", "20270115",
                             " 2027-01-15", "2027-01-15 ", "2027-01-15t08:00:00Z"})
        EXPECT_NE(parse_utc(text).error().message.find("is not a time: must be like 2027-01-15"), std::string::npos);
    for (const char* text : {"2027-02-29", "2027-13-01", "2027-00-01", "1969-12-31", "2027-01-15T24:00:00Z",
                             "2027-01-15T08:60:00Z", "2027-01-15T08:00:60Z"})
        EXPECT_EQ(parse_utc(text).error().message, "'" + std::string(text) + "' is not a valid date");
}

TEST(Calendar, ASecondHasComeWhenItBegins) {
    EXPECT_FALSE(has_expired(10, {9'999}));
    EXPECT_TRUE(has_expired(10, {10'000}));
    EXPECT_TRUE(has_expired(0, {0}));
}

TEST(Authority, MakesTicketsThatOpen) {
    wire::AdmissionTicket wanted = ticket(2);
    wanted.types = {"gateway", "broker", "gateway"};
    const auto made = make_ticket(authority(), wanted, wall(0s));
    ASSERT_TRUE(made);
    EXPECT_EQ(made->value.types, (std::vector<std::string>{"broker", "gateway"}));
    EXPECT_EQ(wire::open_ticket(made->envelope)->value, made->value);
}

TEST(Authority, RefusesTicketsThatNobodyWouldTake) {
    const std::string what = "ticket for node " + id(2).short_hex() + ": ";
    wire::AdmissionTicket made = ticket(2);
    made.expires_unix_s = 0;
    EXPECT_EQ(ticket_error(made), what + "expiry: must be given, every ticket expires");
    made.expires_unix_s = kStartS;
    EXPECT_EQ(ticket_error(made), what + "expiry: 2027-01-15T08:00:00Z has passed");
    made.expires_unix_s = kStartS + wire::kHandSignedLifeMaxS + 1;
    EXPECT_TRUE(ticket_error(made).starts_with(what + "expiry: at most two years"));
    made.expires_unix_s = wire::kExpiryMax + 1;
    EXPECT_EQ(ticket_error(made), what + "expiry: 253402300800 s lie after the year 9999");
    made = ticket(2);
    made.mesh = "Mesh";
    EXPECT_EQ(ticket_error(made), what + "mesh 'Mesh': must match [a-z0-9][a-z0-9-]{0,62}");
    made = ticket(2);
    made.types = {"a b"};
    EXPECT_EQ(ticket_error(made), what + "type 'a b': must match [a-z0-9][a-z0-9-]{0,62}");
    made.types.clear();
    for (char c = 'a'; c <= 'i'; ++c)
        made.types.emplace_back(1, c);
    EXPECT_EQ(ticket_error(made), what + "types: 9 items where 8 are allowed");
    made = visitor_ticket(2);
    made.types = {"broker"};
    EXPECT_EQ(ticket_error(made), what + "types: a visitor has none");
}

TEST(Authority, DescribesForPeople) {
    wire::AdmissionTicket made = ticket(2);
    made.types = {"broker", "gateway"};
    EXPECT_EQ(describe(wire::sign_ticket(authority(), made), wall(0s)),
              (std::vector<TextRow>{{"mesh", "mesh1"},
                                    {"node", id(2).hex()},
                                    {"use", "member"},
                                    {"types", "broker, gateway"},
                                    {"signed", "2027-01-15T08:00:00Z"},
                                    {"expires", "2027-01-15T09:00:00Z"},
                                    {"authority", authority().id().hex()}}));
    EXPECT_EQ(describe(wire::sign_ticket(authority(), visitor_ticket(2)), wall(1h)),
              (std::vector<TextRow>{{"mesh", "mesh1"},
                                    {"node", id(2).hex()},
                                    {"use", "visitor"},
                                    {"signed", "2027-01-15T08:00:00Z"},
                                    {"expires", "2027-01-15T09:00:00Z (expired)"},
                                    {"authority", authority().id().hex()}}));
    EXPECT_EQ(describe(wire::sign_ticket(authority(), ticket(2)), wall(0s))[3], (TextRow{"types", "any"}));
}

}  // namespace
}  // namespace grapevine::admission
