#include "kernel/membership/eviction.hpp"

#include "kernel/membership/hyparview_testing.hpp"

namespace grapevine::membership {
namespace {

// Peers below 100 are honest and of one network. The others are of one more network, or each of its own.
class Eclipse : public HyParViewTest {
protected:
    enum class Networks { one, many };
    void begin(Networks networks) {
        Config config;
        config.source_of = [networks](const EndpointId& id) {
            const std::uint8_t n = id.bytes[0];
            const std::uint8_t hostile = networks == Networks::many ? n : std::uint8_t{1};
            return base::SocketAddr::v4(10, 0, n < 100 ? std::uint8_t{0} : hostile, 1, n);
        };
        make(config);
        fill(5);
    }
    void attack(Duration every, int joins) {
        for (int join = 0; join < joins; ++join)
            receive(static_cast<std::uint8_t>(100 + join % 64), wire::Join{kNoAddress}, now_ += every);
    }
    [[nodiscard]] std::ptrdiff_t honest() const {
        return std::ranges::count_if(view_->active(), [](const EndpointId& id) { return id.bytes[0] < 100; });
    }
    Duration now_ = kProtectedAfter;
};

TEST_F(Eclipse, OneNetworkGetsNoMoreThanHalfOfThePlacesHoweverPatientItIs) {
    begin(Networks::one);
    attack(1min, 200);
    EXPECT_GE(honest(), 4);
    EXPECT_EQ(view_->active().size(), 7U);
}

TEST_F(Eclipse, ManyNetworksLeaveTheOldestNeighborsInPlaceHoweverPatientTheyAre) {
    begin(Networks::many);
    attack(1min, 200);
    EXPECT_GE(honest(), static_cast<std::ptrdiff_t>(kAnchors));
}

TEST_F(Eclipse, AFloodFromOneNetworkCostsNoLink) {
    begin(Networks::one);
    attack(10ms, 500);
    EXPECT_EQ(honest(), 5);
}

TEST_F(Eclipse, DuringAFloodAnHonestNewcomerCostsNoHonestLink) {
    begin(Networks::one);
    attack(10ms, 100);
    receive(6, wire::Join{kNoAddress}, now_);
    EXPECT_EQ(honest(), 6);
}

TEST_F(Eclipse, WalksOfNobodyDoNotKeepAJoinFromBeingAnswered) {
    begin(Networks::one);
    for (std::uint8_t n = 100; n < 200; ++n)
        receive(1, wire::ForwardJoin{{peer(n), kNoAddress}, wire::Ttl{0}});
    EXPECT_EQ(sent<wire::Neighbor>(receive(6, wire::Join{kNoAddress})).size(), 1U);
}

TEST_F(Eclipse, AFloodFromManyNetworksLeavesLastingNeighborsInPlace) {
    begin(Networks::many);
    attack(100ms, 2000);
    EXPECT_EQ(honest(), 5);
}

TEST_F(Eclipse, AnHonestNewcomerTakesAPlaceOfTheFlooder) {
    begin(Networks::one);
    attack(10ms, 100);
    EXPECT_EQ(view_->crowded_by(at(now_)), std::nullopt);
    for (std::uint8_t n = 1; n <= 5; ++n)
        lose(n, now_);
    attack(10ms, 100);
    EXPECT_EQ(view_->crowded_by(at(now_)), base::SocketAddr::v4(10, 0, 1, 0, 0));
    receive(6, wire::Join{kNoAddress}, now_);
    receive(7, wire::Join{kNoAddress}, now_);
    attack(10ms, 100);
    EXPECT_EQ(honest(), 2);
}

TEST_F(Eclipse, AHostBeyondItsBudgetIsToldOfOtherPeersAndCausesNoWalks) {
    begin(Networks::one);
    attack(0s, static_cast<int>(base::strangers::kJoins.burst));
    EXPECT_EQ(view_->counters().refused_rate, 0U);
    const Effects effects = receive(200, wire::Join{kNoAddress}, now_);
    EXPECT_EQ(view_->counters().refused_rate, 1U);
    EXPECT_TRUE(sent<wire::ForwardJoin>(effects).empty());
    EXPECT_EQ(sent<wire::ShuffleReply>(effects).size(), 1U);
    receive(6, wire::Join{kNoAddress}, now_);
    EXPECT_TRUE(view_->is_active(peer(6)));
}

}  // namespace
}  // namespace grapevine::membership
