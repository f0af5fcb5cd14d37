#include "net/paths/upnp_mapper.hpp"

#include <gtest/gtest.h>

#include "net/paths/paths_testing.hpp"
#include "net/paths/port_mapper_testing.hpp"

namespace grapevine::paths {
namespace {

using testing::address_reply;
using testing::all_of;
using testing::at;
using testing::description;
using testing::error_reply;
using testing::kHome;
using testing::search_answer;
using State = UpnpMapper::State;
using namespace std::chrono_literals;

class UpnpMapperTest : public ::testing::Test {
protected:
    void start() { mapper_.start(kHome, 7421, 7200, at(0s), out_); }
    // The call that this reply causes.
    CallRouter after(const RouterReply& reply) {
        out_.clear();
        mapper_.on_reply(reply, out_);
        const auto calls = all_of<CallRouter>(out_);
        return calls.empty() ? CallRouter{} : calls.front();
    }
    void find(const std::vector<std::string>& controls) {
        start();
        mapper_.on_search_answer(search_answer(), out_);
        after(description(controls));
    }

    base::Rng rng_{1};
    UpnpMapper mapper_{7421, rng_};
    PortMapperEffects out_;
};

TEST_F(UpnpMapperTest, SearchesReadsAndMaps) {
    start();
    EXPECT_EQ(out_, (PortMapperEffects{SearchRouter{wire::upnp_search()}}));
    out_.clear();
    mapper_.on_search_answer(search_answer(), out_);
    EXPECT_EQ(out_, (PortMapperEffects{CallRouter{5000, "/root.xml", "", ""}}));
    const CallRouter address = after(description({"/ctl"}));
    EXPECT_EQ(address.path, "/ctl");
    EXPECT_NE(address.action.find("#GetExternalIPAddress"), std::string::npos);
    const CallRouter mapping = after(address_reply("5.6.7.8"));
    EXPECT_NE(mapping.body.find("<NewInternalClient>192.168.1.2<"), std::string::npos);
    EXPECT_NE(mapping.body.find("<NewLeaseDuration>7200<"), std::string::npos);
    EXPECT_EQ(mapper_.state(), State::asking);
    after({200, ""});
    EXPECT_EQ(mapper_.state(), State::mapped);
    EXPECT_EQ(mapper_.external(), (wire::Ipv4{5, 6, 7, 8}));
    EXPECT_EQ(mapper_.external_port(), 7421);
    out_.clear();
    mapper_.remove(out_);
    ASSERT_EQ(out_.size(), 1U);
    EXPECT_NE(std::get<CallRouter>(out_.front()).action.find("#DeletePortMapping"), std::string::npos);
}

TEST_F(UpnpMapperTest, AMappingIsDeletedWhileItIsBeingRenewed) {
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    after({200, ""});
    start();
    out_.clear();
    mapper_.remove(out_);
    ASSERT_EQ(out_.size(), 1U);
    EXPECT_NE(std::get<CallRouter>(out_.front()).body.find("<NewExternalPort>7421<"), std::string::npos);
}

TEST_F(UpnpMapperTest, ThePortOfAnotherHostIsNotDeleted) {
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    mapper_.withdraw();
    EXPECT_EQ(after(error_reply(718)), CallRouter{});
}

TEST_F(UpnpMapperTest, APortThatWasLostToAnotherHostIsNotDeleted) {
    for (const RouterReply& reply : {RouterReply{200, ""}, error_reply(718)}) {
        find({"/ctl"});
        after(address_reply("5.6.7.8"));
        after(reply);
    }
    out_.clear();
    mapper_.remove(out_);
    EXPECT_TRUE(out_.empty());
    const CallRouter deletion = after({200, ""});
    EXPECT_NE(deletion.action.find("#DeletePortMapping"), std::string::npos);
    EXPECT_EQ(deletion.body.find("<NewExternalPort>7421<"), std::string::npos);
}

TEST_F(UpnpMapperTest, TwoSearchesWithoutAnswerAreEnough) {
    start();
    ASSERT_EQ(mapper_.next_deadline(), at(1500ms));
    mapper_.on_deadline(at(1499ms), out_);
    EXPECT_EQ(out_.size(), 1U);
    mapper_.on_deadline(at(1500ms), out_);
    EXPECT_EQ(out_.size(), 2U);
    mapper_.on_deadline(at(3000ms), out_);
    EXPECT_EQ(mapper_.state(), State::failed);
    EXPECT_EQ(mapper_.why_not(), "");
    EXPECT_EQ(mapper_.next_deadline(), std::nullopt);
    EXPECT_EQ(out_.size(), 2U);
}

TEST_F(UpnpMapperTest, NoOtherHostIsEverCalled) {
    start();
    out_.clear();
    mapper_.on_search_answer(search_answer("http://192.168.1.66:80/evil"), out_);
    EXPECT_TRUE(out_.empty());
    mapper_.on_search_answer(search_answer(), out_);
    EXPECT_EQ(after(description({"http://10.0.0.1:6379/flush", "/ctl"})).path, "/ctl");
    start();
    mapper_.on_search_answer(search_answer(), out_);
    EXPECT_EQ(after(description({"http://10.0.0.1:6379/flush"})), CallRouter{});
    EXPECT_EQ(mapper_.state(), State::failed);
}

TEST_F(UpnpMapperTest, AConnectionThatIsNotInUseIsPassedOver) {
    find({"/unused", "/used"});
    EXPECT_EQ(after(address_reply("0.0.0.0")).path, "/used");
    EXPECT_EQ(after(address_reply("5.6.7.8")).path, "/used");
    after({200, ""});
    EXPECT_EQ(mapper_.state(), State::mapped);
}

TEST_F(UpnpMapperTest, AnotherPortIsTriedIfTheWishedOneIsTaken) {
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    EXPECT_EQ(after(error_reply(718)).body.find("<NewExternalPort>7421<"), std::string::npos);
    after({200, ""});
    EXPECT_EQ(mapper_.state(), State::mapped);
    EXPECT_NE(mapper_.external_port(), 7421);
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    for (int i = 0; i < UpnpMapper::kPortsMax; ++i)
        after(error_reply(718));
    EXPECT_EQ(mapper_.state(), State::failed);
    EXPECT_EQ(mapper_.why_not(), "refused: UPnP error 718");
}

TEST_F(UpnpMapperTest, ARouterThatTakesOnlyPermanentMappingsGetsOne) {
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    EXPECT_NE(after(error_reply(725)).body.find("<NewLeaseDuration>0<"), std::string::npos);
    after({200, ""});
    EXPECT_EQ(mapper_.state(), State::mapped);
    EXPECT_EQ(mapper_.lifetime(), 24U * 3600U);
}

TEST_F(UpnpMapperTest, ARouterThatDoesNotAnswerItsCallsFails) {
    find({"/ctl"});
    after({0, ""});
    EXPECT_EQ(mapper_.why_not(), "refused: the router reports no external address");
    find({"/ctl"});
    after(address_reply("10.0.0.7"));
    EXPECT_EQ(mapper_.why_not(), "the router's own address 10.0.0.7 is not public");
    find({"/ctl"});
    after(address_reply("5.6.7.8"));
    after({0, ""});
    EXPECT_EQ(mapper_.why_not(), "refused: no answer by UPnP");
}

}  // namespace
}  // namespace grapevine::paths
