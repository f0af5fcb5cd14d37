#include "kernel/node/hole_punching.hpp"

#include <set>

#include <gtest/gtest.h>

#include "net/paths/relay_addrs.hpp"

namespace grapevine::node {
namespace {

base::EndpointId id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}
base::SocketAddr at(std::uint8_t n) {
    return base::SocketAddr::v4(203, 0, 113, n, 4433);
}

class HolePunchingTest : public ::testing::Test {
protected:
    HolePunchingTest() {
        observed_.observe(id(8), at(1));
        observed_.observe(id(9), at(1));
    }
    template <typename T>
    std::vector<T> told() {
        std::vector<T> found;
        for (const Effect& effect : out_)
            if (const T* match = effect_of<T>(effect)) found.push_back(*match);
        return found;
    }
    void receive(const Peer& from, ExchangeId exchange, wire::MeshFrame frame) {
        ASSERT_TRUE(punching_.terms(frame));
        punching_.on_frame(from, exchange, frame, {}, work_);
    }

    paths::ObservedAddresses observed_;
    std::set<base::EndpointId> neighbors_;
    wire::OuterPorts ports_ = wire::OuterPorts::untold;
    HolePunching punching_{id(1), observed_, [this](const auto& peer) { return neighbors_.contains(peer); },
                           [this](const auto&) { return ports_; }};
    Effects out_;
    Work work_{out_};
};

TEST_F(HolePunchingTest, BothSidesHearWhereTheOtherWaits) {
    punching_.seek(id(2), SessionChoice::dial, std::nullopt, work_);
    const auto asked = told<BeginExchange>();
    ASSERT_EQ(asked.size(), 1U);
    EXPECT_EQ(asked[0].frame, wire::MeshFrame(wire::PunchMe{id(1), {at(1)}}));
    receive({id(2)}, asked[0].exchange, wire::PunchMe{id(2), {at(2)}});
    ASSERT_EQ(told<SuggestPaths>().size(), 1U);
    EXPECT_EQ(told<SuggestPaths>()[0].peer, id(2));
    EXPECT_EQ(told<SuggestPaths>()[0].addresses, std::vector{at(2)});
    EXPECT_TRUE(told<SendFrame>().empty()) << "an answer is not answered";
}

TEST_F(HolePunchingTest, WhoAsksIsAnsweredWithOurAddresses) {
    receive({id(2)}, ExchangeId{1}, wire::PunchMe{id(2), {at(2)}});
    ASSERT_EQ(told<SendFrame>().size(), 1U);
    EXPECT_EQ(told<SendFrame>()[0].frame, wire::MeshFrame(wire::PunchMe{id(1), {at(1)}}));
    EXPECT_EQ(told<SuggestPaths>().size(), 1U);
}

TEST_F(HolePunchingTest, EachSideSaysWhetherPortsMayBeGuessed) {
    ports_ = wire::OuterPorts::fixed;
    receive({id(2)}, ExchangeId{1}, wire::PunchMe{id(2), {}, wire::OuterPorts::random});
    EXPECT_EQ(told<SuggestPaths>().at(0).ports, wire::OuterPorts::random);
    EXPECT_EQ(std::get<wire::PunchMe>(told<SendFrame>().at(0).frame).ports, wire::OuterPorts::fixed);
}

TEST_F(HolePunchingTest, ANeighbourIsAskedWhereItSeesAPeer) {
    punching_.locate(id(7), id(2), {}, work_);
    const auto asked = told<BeginExchange>();
    ASSERT_EQ(asked.size(), 1U);
    EXPECT_EQ(asked[0].peer, id(7));
    EXPECT_EQ(asked[0].frame, wire::MeshFrame(wire::Locate{id(2)}));
    receive({id(7)}, asked[0].exchange, wire::Located{at(2), 400});
    ASSERT_EQ(told<WasLocated>().size(), 1U);
    EXPECT_EQ(told<WasLocated>()[0].by, id(7));
    EXPECT_EQ(told<WasLocated>()[0].who, id(2));
    EXPECT_EQ(told<WasLocated>()[0].address, at(2));
    receive({id(7)}, asked[0].exchange, wire::Located{at(3), 400});
    EXPECT_EQ(told<WasLocated>().size(), 1U) << "one answer";
}

TEST_F(HolePunchingTest, WhoWasNotAskedIsNoWitness) {
    punching_.locate(id(7), id(2), {}, work_);
    receive({id(8)}, ExchangeId{100}, wire::Located{at(3)});
    EXPECT_TRUE(told<WasLocated>().empty());
    ASSERT_EQ(told<EndExchange>().size(), 1U);
    EXPECT_EQ(told<EndExchange>()[0].cause, EndCause::violated);
}

TEST_F(HolePunchingTest, APeerHearsWhereAnotherOneIsSeen) {
    Peer member{id(2)};
    member.standing = PeerRole::member;
    receive(member, ExchangeId{1}, wire::Locate{id(3)});
    ASSERT_EQ(told<TellWhere>().size(), 1U);
    EXPECT_EQ(told<TellWhere>()[0].asker, id(2));
    EXPECT_EQ(told<TellWhere>()[0].who, id(3));
    ASSERT_EQ(told<BeginExchange>().size(), 1U) << "whom we are not connected with is dialled for the next query";
    EXPECT_EQ(told<BeginExchange>()[0].peer, id(3));
    neighbors_ = {id(4)};
    receive(member, ExchangeId{3}, wire::Locate{id(4)});
    receive(member, ExchangeId{5}, wire::Locate{id(2)});
    EXPECT_EQ(told<BeginExchange>().size(), 1U);
    for (std::uint64_t n = 7; n < 100; n += 2)
        receive(member, ExchangeId{n}, wire::Locate{id(5)});
    EXPECT_EQ(told<BeginExchange>().size(), kAssistanceBudget.burst / (kRequestCost + kDialCost));
}

TEST_F(HolePunchingTest, NobodyIsDialledForAVisitor) {
    Peer visitor{id(2)};
    visitor.standing = PeerRole::visitor;
    receive(visitor, ExchangeId{1}, wire::Locate{id(3)});
    EXPECT_EQ(told<TellWhere>().size(), 1U);
    EXPECT_TRUE(told<BeginExchange>().empty());
}

TEST_F(HolePunchingTest, ANeighbourPassesOnWhoWaitsWhere) {
    receive({id(2), PeerRole::member, at(2)}, ExchangeId{1}, wire::Introduce{id(3), {at(7)}});
    const auto passed = told<BeginExchange>();
    ASSERT_EQ(passed.size(), 1U);
    EXPECT_EQ(passed[0].peer, id(3));
    EXPECT_EQ(passed[0].session, SessionChoice::existing) << "nobody is dialled for it";
    EXPECT_EQ(passed[0].frame, wire::MeshFrame(wire::PunchMe{id(2), {at(2), at(7)}}));
    neighbors_ = {id(3)};
    receive({id(2), PeerRole::member, at(2)}, ExchangeId{3}, wire::Introduce{id(3), {}});
    EXPECT_EQ(told<BeginExchange>()[1].session, SessionChoice::any) << "but a neighbour, whom we reach";
}

TEST_F(HolePunchingTest, ForAThirdOneTheNatsAreOpenedAndNoMore) {
    receive({id(2)}, ExchangeId{1}, wire::PunchMe{id(3), {at(3)}});
    ASSERT_EQ(told<OpenNats>().size(), 1U);
    EXPECT_EQ(told<OpenNats>()[0].addresses, std::vector{at(3)});
    EXPECT_EQ(told<OpenNats>()[0].who, id(3)) << "to dial it";
    EXPECT_TRUE(told<SuggestPaths>().empty());
    EXPECT_TRUE(told<SendFrame>().empty());
}

TEST_F(HolePunchingTest, AddressesThatMeanNothingOutsideAreLeftOut) {
    paths::RelayAddrs relays;
    const auto private_one = relays.of({wire::RelayUrl{"https://relay.example/"}, id(5)});
    receive(
        {id(2)}, ExchangeId{1},
        wire::PunchMe{id(2), {private_one, base::SocketAddr::v4(0, 0, 0, 0, 1), base::SocketAddr::v4(1, 2, 3, 4, 0)}});
    ASSERT_EQ(told<SuggestPaths>().size(), 1U);
    EXPECT_TRUE(told<SuggestPaths>()[0].addresses.empty());
}

}  // namespace
}  // namespace grapevine::node
