#include "net/paths/birthday_traversal.hpp"

#include <gtest/gtest.h>

namespace grapevine::paths {
namespace {

using namespace std::chrono_literals;

base::EndpointId guessed_id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}

class BirthdayTraversalTest : public ::testing::Test {
protected:
    template <typename T>
    std::vector<T> take() {
        std::vector<T> found;
        for (const GuessEffect& effect : out_)
            if (const T* match = std::get_if<T>(&effect)) found.push_back(*match);
        std::erase_if(out_, [](const GuessEffect& effect) { return std::holds_alternative<T>(effect); });
        return found;
    }
    void pass(base::Duration time) {
        const base::TimePoint end = now_ + time;
        while (guessing_.next_deadline() && *guessing_.next_deadline() <= end) {
            now_ = std::max(now_, *guessing_.next_deadline());
            guessing_.on_deadline(now_, out_);
            for (const AskPeer& asked : take<AskPeer>())
                if (peer_answers_) guessing_.on_answered(asked.peer, now_, now_);
        }
        now_ = end;
    }
    // Until this side says that it is ready.
    void prepare(const base::EndpointId& peer, NatMapping own) {
        guessing_.on_punch(peer, now_);
        pass(500ms);
        guessing_.on_witnessed(peer, kSeen, own, now_, out_);
    }
    void begin(const base::EndpointId& peer, NatMapping own) {
        prepare(peer, own);
        const auto theirs = own == NatMapping::random ? wire::OuterPorts::fixed : wire::OuterPorts::random;
        ASSERT_TRUE(guessing_.on_offer(peer, theirs, own, now_));
        guessing_.begin(peer, own, kChallenge, now_, out_);
    }
    static base::SocketAddr seen_at(std::uint16_t port) { return base::SocketAddr::v4(203, 0, 113, 9, port); }

    const base::EndpointId kPeer = guessed_id(2);
    const base::SocketAddr kSeen = seen_at(4433);
    const base::Bytes kChallenge{1, 2, 3};
    base::Rng rng_{1};
    BirthdayTraversal guessing_{BirthdayTraversalConfig{}, rng_};
    GuessEffects out_;
    bool peer_answers_ = true;
    base::TimePoint now_ = base::TimePoint{} + 100s;
};

TEST_F(BirthdayTraversalTest, APeerThatIsReachedDirectlyInTimeCostsNothing) {
    EXPECT_EQ(guessing_.next_deadline(), std::nullopt);
    guessing_.on_punch(kPeer, now_);
    pass(499ms);
    guessing_.on_direct(kPeer);
    EXPECT_EQ(guessing_.next_deadline(), std::nullopt);
    EXPECT_TRUE(out_.empty());
}

TEST_F(BirthdayTraversalTest, BothSidesMustBeReadyAndDifferent) {
    guessing_.on_punch(kPeer, now_);
    pass(500ms);
    EXPECT_EQ(take<FindWitness>(), (std::vector{FindWitness{kPeer}}));
    EXPECT_EQ(guessing_.offer(kPeer, NatMapping::random, now_), wire::OuterPorts::untold) << "nobody has seen it yet";
    guessing_.on_witnessed(kPeer, kSeen, NatMapping::unknown, now_, out_);
    EXPECT_TRUE(take<OfferGuessing>().empty());
    guessing_.on_mapping(NatMapping::random, now_, out_);
    EXPECT_EQ(take<OfferGuessing>(), (std::vector{OfferGuessing{kPeer}}));
    EXPECT_EQ(guessing_.offer(kPeer, NatMapping::random, now_), wire::OuterPorts::random);
    EXPECT_EQ(guessing_.offer(kPeer, NatMapping::endpoint_independent, now_), wire::OuterPorts::fixed);
    EXPECT_FALSE(guessing_.on_offer(kPeer, wire::OuterPorts::untold, NatMapping::random, now_));
    EXPECT_FALSE(guessing_.on_offer(kPeer, wire::OuterPorts::random, NatMapping::unknown, now_));
    EXPECT_FALSE(guessing_.on_offer(kPeer, wire::OuterPorts::fixed, NatMapping::endpoint_independent, now_));
    EXPECT_TRUE(guessing_.on_offer(kPeer, wire::OuterPorts::fixed, NatMapping::random, now_));
    EXPECT_EQ(guessing_.row(kPeer), std::nullopt);
}

TEST_F(BirthdayTraversalTest, ASlowLinkIsNotFlooded) {
    peer_answers_ = false;
    begin(kPeer, NatMapping::endpoint_independent);
    pass(1s);
    EXPECT_EQ(take<SendProbe>().size(), 64U);
    guessing_.on_answered(kPeer, now_ - 1s, now_);
    pass(1s);
    EXPECT_TRUE(take<SendProbe>().empty()) << "that was asked before them";
    guessing_.on_answered(kPeer, now_ - 1s, now_);
    pass(1s);
    EXPECT_EQ(take<SendProbe>().size(), 64U);
}

TEST_F(BirthdayTraversalTest, AFreshPortIsKeptOnlyIfItsPeerComesIn) {
    const auto first = guessing_.open_fresh_port(kPeer, now_);
    const auto port = guessing_.open_fresh_port(kPeer, now_);
    ASSERT_TRUE(first && port);
    EXPECT_EQ(guessing_.side_ports(), std::set{*port}) << "one for each peer";
    EXPECT_EQ(guessing_.use_of(*port), PortUse::side);
    const auto other = guessing_.open_fresh_port(guessed_id(3), now_);
    guessing_.on_hit(kPeer, *other, kSeen, out_);
    guessing_.on_hit(kPeer, *port, kSeen, out_);
    pass(1min);
    EXPECT_EQ(guessing_.side_ports(), std::set{*port});
    EXPECT_EQ(guessing_.kept_path(kPeer)->local.port, port);
}

TEST_F(BirthdayTraversalTest, OfTwoRoutersThatDrawPortsNoneIsGuessed) {
    prepare(kPeer, NatMapping::random);
    EXPECT_FALSE(guessing_.on_offer(kPeer, wire::OuterPorts::random, NatMapping::random, now_));
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::hopeless);
    take<FindWitness>();
    guessing_.on_punch(kPeer, now_);
    pass(1h);
    EXPECT_TRUE(take<FindWitness>().empty());
}

TEST_F(BirthdayTraversalTest, TheEasySideAsksDifferentPortsOfTheWitnessedAddressAtALimitedRate) {
    begin(kPeer, NatMapping::endpoint_independent);
    pass(1s);
    std::vector<SendProbe> sent = take<SendProbe>();
    EXPECT_EQ(sent.size(), 408U);
    pass(4s);
    for (SendProbe& probe : take<SendProbe>())
        sent.push_back(std::move(probe));
    std::set<std::uint16_t> ports;
    for (const SendProbe& probe : sent) {
        EXPECT_EQ(probe.route.local, base::SocketAddr{});
        EXPECT_EQ(probe.route.remote, seen_at(probe.route.remote.port));
        EXPECT_GE(probe.route.remote.port, 1024);
        EXPECT_EQ(probe.datagram, kChallenge);
        ports.insert(probe.route.remote.port);
    }
    EXPECT_EQ(sent.size(), 1024U);
    EXPECT_EQ(ports.size(), 1024U);
    EXPECT_TRUE(guessing_.side_ports().empty());
    EXPECT_EQ(guessing_.row(kPeer), (GuessRow{kSeen, GuessState::running, now_ - 5s, 1024, false}));
    guessing_.on_direct(kPeer);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::hit);
    EXPECT_EQ(guessing_.next_deadline(), std::nullopt);
}

TEST_F(BirthdayTraversalTest, TheHardSideKeepsThePortThatWasHitAlone) {
    begin(kPeer, NatMapping::random);
    pass(1s);
    const std::vector<SendProbe> sent = take<SendProbe>();
    ASSERT_EQ(sent.size(), 256U);
    EXPECT_EQ(guessing_.side_ports().size(), 256U);
    const std::uint16_t port = sent[7].route.local.port;
    EXPECT_EQ(sent[7].route.remote, kSeen);
    EXPECT_EQ(guessing_.use_of(port), PortUse::side);
    guessing_.on_hit(guessed_id(3), port, kSeen, out_);
    EXPECT_EQ(guessing_.side_ports().size(), 256U) << "somebody else";
    guessing_.on_hit(kPeer, port, kSeen, out_);
    EXPECT_EQ(guessing_.side_ports(), std::set{port});
    EXPECT_EQ(guessing_.kept_path(kPeer)->local.port, port);
    EXPECT_EQ(guessing_.use_of(sent[8].route.local.port), PortUse::own) << "it is no side port any more";
    bool is_used = true;
    const auto uses = [&](const base::EndpointId&, std::uint16_t) { return is_used; };
    guessing_.review(uses, now_);
    EXPECT_EQ(guessing_.next_deadline(), std::nullopt);
    is_used = false;
    guessing_.review(uses, now_);
    pass(119s);
    EXPECT_EQ(guessing_.side_ports().size(), 1U);
    pass(1s);
    EXPECT_TRUE(guessing_.side_ports().empty());
    EXPECT_EQ(take<SidePortClosed>(), (std::vector{SidePortClosed{kPeer, port}}));
}

TEST_F(BirthdayTraversalTest, AGuessThatHitsTheListeningPortIsAHit) {
    begin(kPeer, NatMapping::random);
    guessing_.on_direct(kPeer);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::hit);
    EXPECT_TRUE(guessing_.side_ports().empty());
    begin(kPeer, NatMapping::random);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::running) << "the next attempt need not wait";
}

TEST_F(BirthdayTraversalTest, WithoutAHitAllPortsAreClosedAndNothingIsTriedForHours) {
    begin(kPeer, NatMapping::random);
    pass(6s);
    EXPECT_TRUE(guessing_.side_ports().empty());
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::missed);
    take<FindWitness>();
    guessing_.on_punch(kPeer, now_);
    pass(1h);
    EXPECT_TRUE(take<FindWitness>().empty());
    guessing_.on_outer_ip(seen_at(0));
    guessing_.on_punch(kPeer, now_);
    pass(1s);
    EXPECT_TRUE(take<FindWitness>().empty()) << "the first word is no change";
    guessing_.on_outer_ip(base::SocketAddr::v4(198, 51, 100, 1, 0));
    guessing_.on_punch(kPeer, now_);
    pass(1s);
    EXPECT_EQ(take<FindWitness>().size(), 1U) << "another network may have another router";
}

TEST_F(BirthdayTraversalTest, APeerThatIsReadyAgainIsTriedIfItIsElsewhere) {
    begin(kPeer, NatMapping::endpoint_independent);
    pass(10min);
    take<FindWitness>();
    const auto offer = [&] {
        return guessing_.on_offer(kPeer, wire::OuterPorts::random, NatMapping::endpoint_independent, now_);
    };
    EXPECT_FALSE(offer());
    pass(0s);
    EXPECT_EQ(take<FindWitness>().size(), 1U);
    guessing_.on_witnessed(kPeer, seen_at(5000), NatMapping::endpoint_independent, now_, out_);
    EXPECT_FALSE(offer()) << "the same address";
    pass(2min);
    EXPECT_FALSE(offer());
    pass(0s);
    guessing_.on_witnessed(kPeer, base::SocketAddr::v4(198, 51, 100, 1, 5000), NatMapping::endpoint_independent, now_,
                           out_);
    EXPECT_TRUE(offer());
}

TEST_F(BirthdayTraversalTest, WhereWitnessesDisagreeNothingIsSent) {
    begin(kPeer, NatMapping::endpoint_independent);
    take<SendProbe>();
    guessing_.on_witnessed(kPeer, seen_at(5000), NatMapping::endpoint_independent, now_, out_);
    pass(20ms);
    EXPECT_FALSE(take<SendProbe>().empty()) << "another port is no contradiction";
    guessing_.on_witnessed(kPeer, base::SocketAddr::v4(198, 51, 100, 1, 4433), NatMapping::endpoint_independent, now_,
                           out_);
    pass(1s);
    EXPECT_TRUE(take<SendProbe>().empty());
    EXPECT_EQ(guessing_.counters().refused_disputed, 1U);
}

TEST_F(BirthdayTraversalTest, AnAddressThatNobodyAskedForOrThatLeadsNowhereIsNoWitness) {
    guessing_.on_witnessed(kPeer, kSeen, NatMapping::random, now_, out_);
    guessing_.on_punch(kPeer, now_);
    guessing_.on_witnessed(kPeer, kSeen, NatMapping::random, now_, out_);
    pass(500ms);
    guessing_.on_witnessed(kPeer, base::SocketAddr::v4(192, 168, 1, 7, 4433), NatMapping::random, now_, out_);
    EXPECT_TRUE(take<OfferGuessing>().empty());
}

TEST_F(BirthdayTraversalTest, OnlyOnePeerAtATimeAndTwelveAnHour) {
    for (std::uint8_t n = 10; n < 22; ++n) {
        begin(guessed_id(n), NatMapping::endpoint_independent);
        prepare(guessed_id(50), NatMapping::endpoint_independent);
        EXPECT_EQ(guessing_.offer(guessed_id(50), NatMapping::endpoint_independent, now_), wire::OuterPorts::untold);
        pass(10s);
    }
    prepare(guessed_id(30), NatMapping::endpoint_independent);
    EXPECT_EQ(guessing_.offer(guessed_id(30), NatMapping::endpoint_independent, now_), wire::OuterPorts::untold);
    pass(1h);
    prepare(guessed_id(31), NatMapping::endpoint_independent);
    EXPECT_EQ(guessing_.offer(guessed_id(31), NatMapping::endpoint_independent, now_), wire::OuterPorts::fixed);
}

// Who comes with hundreds of keys keeps nobody else out.
TEST_F(BirthdayTraversalTest, OfManyPeersTheOldestIsForgotten) {
    const auto many = [](std::size_t n) {
        base::EndpointId id;
        id.bytes = {9, static_cast<std::uint8_t>(n >> 8U), static_cast<std::uint8_t>(n)};
        return id;
    };
    for (std::size_t n = 0; n < BirthdayTraversalConfig{}.peers_max; ++n) {
        prepare(many(n), NatMapping::random);
        EXPECT_FALSE(guessing_.on_offer(many(n), wire::OuterPorts::random, NatMapping::random, now_));
    }
    begin(kPeer, NatMapping::random);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::running);
    EXPECT_EQ(guessing_.row(many(0)), std::nullopt);
    EXPECT_TRUE(guessing_.row(many(1)));
    EXPECT_EQ(guessing_.counters().refused_full, 1U);
    for (std::size_t n = 1000; n < 1256; ++n)
        guessing_.on_punch(many(n), now_);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::running) << "what is under way stays";
    EXPECT_EQ(guessing_.counters().refused_full, 257U);
    pass(10s);
    EXPECT_EQ(guessing_.row(kPeer)->state, GuessState::missed);
}

TEST_F(BirthdayTraversalTest, AFewPortsAreLentForAWhileAndShared) {
    for (int i = 0; i < 100; ++i)
        EXPECT_EQ(guessing_.use_of(guessing_.lend_port(now_).value_or(0)), PortUse::lent);
    EXPECT_EQ(guessing_.side_ports().size(), 8U);
    EXPECT_EQ(guessing_.open_fresh_port(kPeer, now_), std::nullopt);
    EXPECT_EQ(guessing_.counters().refused_full, 1U);
    pass(5s);
    EXPECT_TRUE(guessing_.side_ports().empty());
    EXPECT_EQ(guessing_.next_deadline(), std::nullopt);
}

}  // namespace
}  // namespace grapevine::paths
