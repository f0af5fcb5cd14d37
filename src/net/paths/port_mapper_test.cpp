#include "net/paths/port_mapper.hpp"

#include <functional>

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"
#include "net/paths/port_mapper_testing.hpp"
#include "net/wire/port_mapping_testing.hpp"

namespace grapevine::paths {
namespace {

using testing::all_of;
using testing::at;
using testing::count;
using testing::kHome;
using testing::TimePoint;
using wire::MappingProtocol;
using wire::MappingRefusal;
using wire::NatPmpAddress;
using wire::NatPmpMapping;
using wire::PcpAnnouncement;
using wire::PcpMapping;
using namespace std::chrono_literals;

constexpr wire::MappingNonce kNonce{1, 2, 3};
constexpr wire::Ipv4 kExternal{5, 6, 7, 8};

class PortMapperTest : public ::testing::Test {
protected:
    // Gives each input its effects, and answers FindGateway as the kernel does.
    void run(const std::function<void(PortMapperEffects&)>& input) {
        out_.clear();
        input(out_);
        if (count<FindGateway>(out_) > 0) mapper_.on_gateway(gateway_, now_, out_);
    }
    void change_network() {
        run([&](auto& out) { mapper_.on_network_change(now_, out); });
    }
    void hear(const wire::RouterAnswer& answer) {
        run([&](auto& out) { mapper_.on_router_answer(wire::testing::encode_answer(answer), now_, out); });
    }
    void announce(const wire::RouterAnswer& answer) {
        mapper_.on_announcement(wire::testing::encode_answer(answer), now_);
    }
    void reply(const RouterReply& reply) {
        run([&](auto& out) { mapper_.on_reply(reply, now_, out); });
    }
    // On to the next deadline.
    void wait() {
        ASSERT_TRUE(mapper_.next_deadline());
        now_ = *mapper_.next_deadline();
        run([&](auto& out) { mapper_.on_deadline(now_, out); });
    }
    void map_by_pcp(std::uint32_t lifetime = 7200) {
        change_network();
        hear(PcpMapping{100, lifetime, kNonce, 7421, 7421, kExternal});
    }
    // The datagrams of the last input, by their first two bytes.
    std::vector<int> asked() {
        std::vector<int> kinds;
        for (const AskRouter& ask : all_of<AskRouter>(out_))
            kinds.push_back(ask.datagram[0] * 256 + ask.datagram[1]);
        return kinds;
    }

    const std::vector<int> kPcp{0x0201}, kAddress{0x0000}, kNatPmp{0x0001};
    std::optional<Gateway> gateway_ = kHome;
    TimePoint now_ = at(0s);
    base::Rng rng_{1};
    PortMapper mapper_{7421, kNonce, {}, rng_};
    PortMapperEffects out_;
};

TEST_F(PortMapperTest, PcpIsAskedFirstAndMaps) {
    change_network();
    EXPECT_EQ(asked(), kPcp);
    EXPECT_EQ(mapper_.why_not(), "the router is being asked");
    hear(PcpMapping{100, 7200, kNonce, 7421, 7422, kExternal});
    EXPECT_EQ(out_, PortMapperEffects{MappingChanged{}});
    EXPECT_EQ(mapper_.mapping(), (MappedPort{base::SocketAddr::v4(5, 6, 7, 8, 7422), at(7200s), MappedBy::pcp}));
    EXPECT_EQ(mapper_.why_not(), "");
    EXPECT_FALSE(mapper_.is_asking());
}

TEST_F(PortMapperTest, ASilentRouterCostsSevenDatagramsAndTenSeconds) {
    change_network();
    std::size_t datagrams = 1;
    while (mapper_.is_asking()) {
        wait();
        datagrams += count<AskRouter>(out_) + count<SearchRouter>(out_);
    }
    EXPECT_EQ(datagrams, 7U);
    EXPECT_LE(now_, at(10100ms));
    EXPECT_EQ(mapper_.why_not(), "the router does not support PCP, NAT-PMP or UPnP");
    EXPECT_EQ(mapper_.next_deadline(), now_ + 1h);
    wait();
    EXPECT_EQ(asked(), kPcp);
}

TEST_F(PortMapperTest, ARouterOfNatPmpSaysSoAndMaps) {
    change_network();
    hear(MappingRefusal{MappingProtocol::nat_pmp, 1});
    EXPECT_EQ(asked(), kAddress);
    wait();
    EXPECT_EQ(asked(), kAddress);
    hear(NatPmpAddress{100, kExternal});
    EXPECT_EQ(asked(), kNatPmp);
    hear(NatPmpMapping{100, 7421, 7423, 3600});
    EXPECT_EQ(mapper_.mapping(), (MappedPort{base::SocketAddr::v4(5, 6, 7, 8, 7423), now_ + 3600s, MappedBy::nat_pmp}));
    EXPECT_TRUE(mapper_.wants_announcements());
}

TEST_F(PortMapperTest, ARouterOfPcpWhoseAnswerWasLostIsAskedOnceMore) {
    change_network();
    wait();
    EXPECT_EQ(asked(), kAddress);
    hear(MappingRefusal{MappingProtocol::pcp, 1});
    EXPECT_EQ(asked(), kPcp);
    wait();
    EXPECT_EQ(asked(), kAddress);
    hear(MappingRefusal{MappingProtocol::pcp, 1});
    EXPECT_TRUE(asked().empty());
}

TEST_F(PortMapperTest, AClosedPortLeavesUpnp) {
    change_network();
    run([&](auto& out) { mapper_.on_port_unreachable(now_, out); });
    EXPECT_EQ(count<SearchRouter>(out_), 1U);
    run([&](auto& out) { mapper_.on_search_answer(testing::search_answer(), now_, out); });
    reply(testing::description({"/ctl"}));
    reply(testing::address_reply("5.6.7.8"));
    reply({200, ""});
    EXPECT_EQ(mapper_.mapping(), (MappedPort{base::SocketAddr::v4(5, 6, 7, 8, 7421), now_ + 7200s, MappedBy::upnp}));
    EXPECT_FALSE(mapper_.wants_announcements());
}

TEST_F(PortMapperTest, AMappingIsRenewedAfterHalfOfItsLifetime) {
    map_by_pcp();
    const TimePoint until = mapper_.mapping()->until;
    wait();
    EXPECT_GE(now_, at(3600s));
    EXPECT_LE(now_, at(4500s));
    EXPECT_EQ(asked(), kPcp);
    wait();  // No answer: half of the rest.
    EXPECT_FALSE(mapper_.is_asking());
    EXPECT_EQ(mapper_.mapping()->until, until);
    EXPECT_GE(*mapper_.next_deadline(), now_ + (until - now_) / 2);
    wait();
    hear(PcpMapping{static_cast<std::uint32_t>(100 + (now_ - at(0s)) / 1s), 7200, kNonce, 7421, 7421, kExternal});
    EXPECT_EQ(mapper_.mapping()->until, now_ + 7200s);
    EXPECT_TRUE(out_.empty()) << "A renewal is no change.";
}

TEST_F(PortMapperTest, AMappingThatIsNotRenewedEnds) {
    map_by_pcp();
    const TimePoint until = mapper_.mapping()->until;
    int attempts = 0;
    while (mapper_.mapping()) {
        wait();
        attempts += static_cast<int>(asked().size());
        ASSERT_LT(attempts, 20);
    }
    EXPECT_GE(now_, until);
    EXPECT_LE(now_, until + 4s);
    EXPECT_EQ(count<MappingChanged>(out_), 1U);
    if (asked().empty()) wait();  // The last attempt to renew it was just now.
    EXPECT_EQ(asked(), kPcp) << "Everything begins anew.";
}

TEST_F(PortMapperTest, ARestartOfTheRouterMakesItAskAtOnce) {
    map_by_pcp();
    now_ = at(1000s);
    announce(PcpAnnouncement{1100});
    EXPECT_GT(*mapper_.next_deadline(), at(3000s)) << "The epoch goes on.";
    announce(PcpAnnouncement{0});
    EXPECT_EQ(mapper_.next_deadline(), now_);
    wait();
    EXPECT_EQ(asked(), kPcp);
    EXPECT_TRUE(mapper_.mapping());
    hear(PcpMapping{1, 7200, kNonce, 7421, 9999, kExternal});
    EXPECT_EQ(count<MappingChanged>(out_), 1U);
    EXPECT_EQ(mapper_.counters().restarts, 1U);
    now_ += 1s;
    announce(PcpAnnouncement{900});
    EXPECT_EQ(mapper_.next_deadline(), at(1010s)) << "Whatever is announced, not more often than that.";
    announce(NatPmpAddress{901, {9, 9, 9, 9}});
    EXPECT_EQ(mapper_.next_deadline(), at(1010s));
}

TEST_F(PortMapperTest, AnotherNetworkIsAskedAtOnceAndTheSameOneNotTooOften) {
    map_by_pcp();
    now_ = at(1s);
    change_network();
    EXPECT_TRUE(asked().empty());
    EXPECT_EQ(mapper_.next_deadline(), at(10s));
    gateway_ = Gateway{{192, 168, 9, 1}, {192, 168, 9, 2}};
    change_network();
    EXPECT_EQ(count<MappingChanged>(out_), 1U);
    EXPECT_EQ(mapper_.mapping(), std::nullopt);
    EXPECT_EQ(asked(), kPcp);
}

TEST_F(PortMapperTest, WithoutAGatewayNothingIsSentAndTheKernelIsAskedRarely) {
    gateway_.reset();
    change_network();
    EXPECT_EQ(mapper_.why_not(), "no gateway");
    EXPECT_EQ(mapper_.next_deadline(), at(1s));
    int wake_ups = 0;
    for (; now_ < at(24h); ++wake_ups) {
        wait();
        EXPECT_EQ(out_, PortMapperEffects{FindGateway{}});
    }
    EXPECT_LT(wake_ups, 40);
    gateway_ = kHome;
    change_network();
    EXPECT_EQ(asked(), kPcp);
}

TEST_F(PortMapperTest, AMachineWithAPublicAddressNeedsNoMapping) {
    gateway_ = Gateway{{5, 6, 7, 1}, {5, 6, 7, 8}};
    change_network();
    EXPECT_TRUE(asked().empty());
    EXPECT_EQ(mapper_.why_not(), "this machine has a public address itself");
}

TEST_F(PortMapperTest, TheFirstRefusalIsWhatIsTold) {
    change_network();
    hear(MappingRefusal{MappingProtocol::pcp, 2});
    hear(MappingRefusal{MappingProtocol::nat_pmp, 3});
    wait();
    wait();
    EXPECT_EQ(mapper_.why_not(), "refused: not authorized");
    EXPECT_FALSE(mapper_.is_asking());
}

TEST_F(PortMapperTest, LiesAreBounded) {
    map_by_pcp(0xffffffff);
    EXPECT_EQ(mapper_.mapping()->until, now_ + 24h);
    for (const PcpMapping& lie :
         {PcpMapping{100, 1, kNonce, 7421, 7421, kExternal}, PcpMapping{100, 7200, kNonce, 7421, 53, kExternal},
          PcpMapping{100, 7200, kNonce, 7421, 7421, {192, 168, 1, 66}}}) {
        now_ += 1h;
        change_network();
        hear(lie);
        EXPECT_EQ(mapper_.mapping(), std::nullopt);
        // It is deleted, and NAT-PMP is next.
        EXPECT_EQ(asked(), (std::vector<int>{0x0201, 0x0000}));
        while (mapper_.is_asking())
            wait();
    }
}

TEST_F(PortMapperTest, AnswersToOtherChallengesAreIgnored) {
    change_network();
    hear(PcpMapping{100, 7200, {9}, 7421, 7421, kExternal});
    hear(PcpMapping{100, 7200, kNonce, 7000, 7421, kExternal});
    hear(NatPmpMapping{100, 7421, 7421, 7200});
    hear(NatPmpAddress{100, kExternal});
    hear(PcpAnnouncement{5});
    run([&](auto& out) { mapper_.on_router_answer({}, now_, out); });
    EXPECT_EQ(mapper_.counters().ignored, 6U);
    EXPECT_EQ(mapper_.mapping(), std::nullopt);
    EXPECT_TRUE(mapper_.is_asking());
}

TEST_F(PortMapperTest, TheEndDeletesTheMapping) {
    map_by_pcp();
    run([&](auto& out) { mapper_.end(out); });
    ASSERT_EQ(asked(), kPcp);
    const base::Bytes request = all_of<AskRouter>(out_).front().datagram;
    EXPECT_EQ(base::Bytes(request.begin() + 4, request.begin() + 8), base::Bytes(4, 0)) << "The lifetime.";
    EXPECT_EQ(mapper_.next_deadline(), std::nullopt);
}

TEST_F(PortMapperTest, TheEndDeletesWhatWasOnlyAskedFor) {
    change_network();
    run([&](auto& out) { mapper_.end(out); });
    EXPECT_EQ(asked(), kPcp);
    now_ += 1min;
    change_network();
    wait();
    hear(NatPmpAddress{100, kExternal});
    run([&](auto& out) { mapper_.end(out); });
    EXPECT_EQ(asked(), kNatPmp);
}

TEST_F(PortMapperTest, AMappingByUpnpThatIsGrantedAfterTheEndIsDeleted) {
    change_network();
    run([&](auto& out) { mapper_.on_port_unreachable(now_, out); });
    run([&](auto& out) { mapper_.on_search_answer(testing::search_answer(), now_, out); });
    reply(testing::description({"/ctl"}));
    reply(testing::address_reply("5.6.7.8"));
    run([&](auto& out) { mapper_.end(out); });
    EXPECT_TRUE(out_.empty());
    reply({200, ""});
    ASSERT_EQ(out_.size(), 1U);
    EXPECT_NE(std::get<CallRouter>(out_.front()).action.find("#DeletePortMapping"), std::string::npos);
    reply({200, ""});
    EXPECT_TRUE(out_.empty());
    EXPECT_EQ(mapper_.mapping(), std::nullopt);
}

}  // namespace
}  // namespace grapevine::paths
