#include "net/paths/address_book.hpp"

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;
using Addrs = std::vector<wire::TransportAddr>;

Addrs dialled(AddressBook& book, std::uint8_t n, TimePoint now) {
    Addrs addrs;
    for (const Candidate& candidate : book.candidates(id(n), now))
        addrs.push_back(candidate.addr);
    return addrs;
}

TEST(AddressBook, OrdersBySuccessThenBySource) {
    AddressBook book({});
    book.learn(id(1), Addrs{port(4)}, AddressSource::peer_data, at(0s));
    book.learn(id(1), Addrs{port(3)}, AddressSource::ticket, at(0s));
    book.learn(id(1), Addrs{port(2)}, AddressSource::directory, at(0s));
    book.learn(id(1), Addrs{port(1)}, AddressSource::observed, at(0s));
    EXPECT_EQ(dialled(book, 1, at(1s)), (Addrs{port(1), port(2), port(3), port(4)}));
    book.succeeded(id(1), port(4), at(2s));
    EXPECT_EQ(dialled(book, 1, at(3s)), (Addrs{port(4), port(1), port(2), port(3)}));
    book.succeeded(id(1), port(3), at(4s));
    EXPECT_EQ(dialled(book, 1, at(5s)), (Addrs{port(3), port(4), port(1), port(2)}));
    book.failed(id(1), port(3));
    EXPECT_EQ(dialled(book, 1, at(6s)).front(), port(4));
    EXPECT_EQ(book.candidates(id(1), at(6s)).front(), (Candidate{port(4), AddressSource::observed, at(2s)}));
}

TEST(AddressBook, ASourceStatesTheWholeSet) {
    AddressBook book({});
    book.learn(id(1), Addrs{port(1), port(2)}, AddressSource::directory, at(0s));
    book.learn(id(1), Addrs{port(2)}, AddressSource::ticket, at(0s));
    book.learn(id(1), Addrs{port(3)}, AddressSource::directory, at(1s));
    EXPECT_EQ(dialled(book, 1, at(1s)), (Addrs{port(3), port(2)}));
    book.learn(id(1), Addrs{port(4)}, AddressSource::observed, at(1s));
    book.learn(id(1), Addrs{port(5)}, AddressSource::observed, at(1s));
    EXPECT_EQ(dialled(book, 1, at(1s)).size(), 4U);
}

TEST(AddressBook, EachSourceHasItsLifetime) {
    AddressBook book({});
    book.learn(id(1), Addrs{port(1)}, AddressSource::peer_data, at(0s));
    book.learn(id(1), Addrs{port(2)}, AddressSource::observed, at(0s));
    book.learn(id(1), Addrs{port(3)}, AddressSource::directory, at(0s));
    book.learn(id(1), Addrs{port(4)}, AddressSource::ticket, at(0s));
    EXPECT_EQ(dialled(book, 1, at(5min - 1ns)).size(), 4U);
    EXPECT_EQ(dialled(book, 1, at(5min)), (Addrs{port(2), port(3), port(4)}));
    EXPECT_EQ(dialled(book, 1, at(1h)), (Addrs{port(3), port(4)}));
    EXPECT_EQ(dialled(book, 1, at(24h)), (Addrs{port(4)}));
    EXPECT_EQ(dialled(book, 1, at(10000h)), (Addrs{port(4)}));
}

TEST(AddressBook, TheLastAddressesStayWhenNobodyVouchesForThem) {
    AddressBook book({});
    book.learn(id(1), Addrs{port(1), port(2)}, AddressSource::directory, at(0s));
    EXPECT_EQ(dialled(book, 1, at(10000h)), (Addrs{port(1), port(2)}));
    book.learn(id(1), Addrs{}, AddressSource::directory, at(10000h));
    EXPECT_EQ(dialled(book, 1, at(10000h)), (Addrs{port(1), port(2)}));
    book.learn(id(1), Addrs{port(3)}, AddressSource::peer_data, at(10001h));
    EXPECT_EQ(dialled(book, 1, at(10001h)), (Addrs{port(3)}));
}

TEST(AddressBook, TheWorstGoWhenAnEndpointHasTooMany) {
    AddressBookConfig config;
    config.addresses_max = 8;
    config.dialled_max = 5;
    AddressBook book(config);
    Addrs many;
    for (std::uint16_t n = 1; n <= 30; ++n)
        many.push_back(port(n));
    book.learn(id(1), Addrs{port(100)}, AddressSource::directory, at(0s));
    book.learn(id(1), many, AddressSource::peer_data, at(0s));
    EXPECT_EQ(dialled(book, 1, at(1s)),
              (Addrs{port(100), port(1), port(2), port(3), port(4), port(5), port(6), port(7)}));
    EXPECT_EQ(book.counters().addresses_displaced, 23U);
    EXPECT_EQ(book.to_dial(id(1), at(1s)).size(), 5U);
    EXPECT_EQ(book.counters().addresses_left_out, 3U);
}

base::SocketAddr ip(std::uint8_t a, std::uint8_t b, std::uint8_t c, std::uint8_t d, std::uint16_t n) {
    return base::SocketAddr::v4(a, b, c, d, n);
}

// What a real iroh host with containers puts into its ticket: the address that works is the last by its bytes.
TEST(AddressBook, TheLikeliestAddressOfManyIsDialled) {
    AddressBook book({});
    book.set_own(std::vector{ip(192, 168, 1, 9, 40), ip(172, 17, 0, 1, 40), ip(127, 0, 0, 1, 40)});
    Addrs ticket;
    for (std::uint8_t n = 0; n < 20; ++n)
        ticket.emplace_back(ip(10, n, 0, 1, 50));
    ticket.emplace_back(ip(172, 17, 0, 1, 50));
    ticket.emplace_back(ip(192, 168, 1, 7, 50));
    ticket.emplace_back(ip(203, 0, 113, 7, 50));
    book.learn(id(1), ticket, AddressSource::ticket, at(0s));
    const auto dials = book.to_dial(id(1), at(0s));
    ASSERT_EQ(dials.size(), AddressBookConfig{}.dialled_max);
    EXPECT_EQ(dials[0], ip(192, 168, 1, 7, 50));
    EXPECT_EQ(dials[1], ip(203, 0, 113, 7, 50));
    EXPECT_EQ(dials[2], ip(172, 17, 0, 1, 50));
    EXPECT_EQ(book.counters().addresses_left_out, 7U);
}

TEST(AddressBook, ARelayThatThePeerNoLongerNamesIsNotDialled) {
    AddressBook book({});
    std::vector<base::SocketAddr> wanted;
    for (const char* const url : {"https://a.example/", "https://b.example/", "https://c.example/"}) {
        const wire::RelayUrl relay = *wire::RelayUrl::parse(url);
        book.learn(id(1), Addrs{relay}, AddressSource::directory, at(0s));
        wanted = {book.relays().of({relay, id(1)})};
        EXPECT_EQ(book.to_dial(id(1), at(0s)), wanted);
        book.succeeded(id(1), relay, at(0s));
    }
    EXPECT_EQ(book.to_dial(id(1), at(1s)), wanted);
}

TEST(AddressBook, TheNodesOwnAddressLeadsToNobodyElse) {
    AddressBook book({});
    book.set_own(std::vector{ip(172, 17, 0, 1, 4000), ip(127, 0, 0, 1, 4000)});
    book.learn(id(1), Addrs{ip(172, 17, 0, 1, 4000), ip(10, 0, 0, 7, 4000)}, AddressSource::ticket, at(0s));
    EXPECT_EQ(book.to_dial(id(1), at(0s)), (std::vector{ip(10, 0, 0, 7, 4000)}));
}

TEST(AddressBook, WhoWasOnThisMachineIsTriedThereWhenItsAddressIsGone) {
    AddressBook book({});
    book.learn(id(1), Addrs{ip(10, 1, 0, 2, 5001)}, AddressSource::directory, at(0s));
    book.learn(id(2), Addrs{ip(10, 1, 0, 3, 5002)}, AddressSource::directory, at(0s));
    book.set_own(std::vector{ip(10, 1, 0, 2, 40), ip(127, 0, 0, 1, 40)});
    EXPECT_EQ(dialled(book, 1, at(1s)), (Addrs{ip(10, 1, 0, 2, 5001)}));
    book.set_own(std::vector{ip(10, 2, 0, 2, 40), ip(127, 0, 0, 1, 40)});
    EXPECT_EQ(dialled(book, 1, at(2s)), (Addrs{ip(10, 1, 0, 2, 5001), ip(127, 0, 0, 1, 5001)}));
    EXPECT_EQ(dialled(book, 2, at(2s)), (Addrs{ip(10, 1, 0, 3, 5002)})) << "it was a neighbour, not here";
    book.set_own(std::vector{ip(10, 1, 0, 2, 40), ip(127, 0, 0, 1, 40)});
    EXPECT_EQ(dialled(book, 1, at(3s)), (Addrs{ip(10, 1, 0, 2, 5001)}));
    AddressBook next({});  // After a restart elsewhere.
    next.add_former(std::vector{ip(10, 1, 0, 2, 0)});
    next.set_own(std::vector{ip(10, 3, 0, 2, 40)});
    next.learn(id(1), Addrs{ip(10, 1, 0, 2, 5001)}, AddressSource::remembered, at(0s));
    EXPECT_EQ(dialled(next, 1, at(0s)).back(), wire::TransportAddr(ip(127, 0, 0, 1, 5001)));
}

TEST(AddressBook, TheEndpointNotUsedForLongestGoes) {
    AddressBookConfig config;
    config.endpoints_max = 2;
    AddressBook book(config);
    book.learn(id(1), Addrs{port(1)}, AddressSource::ticket, at(0s));
    book.learn(id(2), Addrs{port(2)}, AddressSource::ticket, at(0s));
    EXPECT_EQ(dialled(book, 1, at(1s)).size(), 1U);
    book.learn(id(3), Addrs{port(3)}, AddressSource::ticket, at(2s));
    EXPECT_EQ(dialled(book, 2, at(3s)).size(), 0U);
    EXPECT_EQ(dialled(book, 1, at(3s)).size(), 1U);
    EXPECT_EQ(book.size(), 2U);
    EXPECT_EQ(book.counters().endpoints_displaced, 1U);
}

TEST(AddressBook, WhatCannotBeDialledIsRefused) {
    AddressBook book({});
    book.learn(id(1), Addrs{port(0), base::SocketAddr::v4(0, 0, 0, 0, 9)}, AddressSource::ticket, at(0s));
    book.succeeded(id(1), port(0), at(0s));
    EXPECT_EQ(book.size(), 0U);
    EXPECT_EQ(book.counters().addresses_refused, 2U);
    const wire::TransportAddr relay = *wire::RelayUrl::parse("https://relay.example.org/");
    book.learn(id(1), Addrs{relay}, AddressSource::ticket, at(0s));
    EXPECT_EQ(dialled(book, 1, at(0s)), (Addrs{relay}));
    const auto relayed = book.relays().of({std::get<wire::RelayUrl>(relay), id(1)});
    EXPECT_EQ(book.to_dial(id(1), at(0s)), std::vector{relayed});
    book.learn(id(2), Addrs{relayed}, AddressSource::ticket, at(0s));
    EXPECT_EQ(book.size(), 1U) << "what stands for a relay here means nothing when somebody else says it";
    book.forget(id(1));
    EXPECT_EQ(book.size(), 0U);
    EXPECT_TRUE(dialled(book, 1, at(0s)).empty());
}

}  // namespace
}  // namespace grapevine::paths
