#include "net/paths/peer_paths_testing.hpp"

namespace grapevine::paths::peer_paths_testing {
namespace {

using namespace std::chrono_literals;

TEST_F(PeerPathsTest, APathThatCarriesLessIsUsedWithWhatItCarries) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    answer(at(2));
    std::size_t carried = 0;
    for (int i = 0; i < 5; ++i) {
        (void)answer(at(2), 1400);
        for (const UsePath& use : take<UsePath>())
            carried = use.packet_max;
        pass(200ms);
    }
    EXPECT_EQ(carried, 1392U);
}

TEST_F(PeerPathsTest, APathThatIsUsedAgainIsMeasuredAgain) {
    connect(at(2));
    ask_from(at(2));
    paths_.on_quiet(kPeer, now_, out_);
    paths_.suggest(kPeer, std::vector{relay_}, now_, out_);
    now_ += 20ms;
    answer(relay_);
    pass(300ms);
    ASSERT_EQ(paths_.active(kPeer), relay_);
    now_ += 1s;
    out_.clear();
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    now_ += 20ms;
    answer_all(at(2), 1300);
    EXPECT_EQ(take<UsePath>(), (std::vector{UsePath{kPeer, {{}, at(2)}, 1280}}));
}

TEST_F(PeerPathsTest, ANarrowPathDoesNotReplaceTheRelay) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    answer_all(at(2), 1152);
    EXPECT_EQ(paths_.active(kPeer), relay_);
    EXPECT_TRUE(paths_.rows(kPeer).back().is_narrow);
}

TEST_F(PeerPathsTest, APathInUseIsFollowedWhenItShrinksAndWhenItGrows) {
    connect(at(2));
    for (const std::size_t size : {1392U, 1200U, 1452U}) {
        paths_.on_quiet(kPeer, now_ += 2s, out_);
        answer_all(at(2), size);
        EXPECT_EQ(take<UsePath>().back().packet_max, size);
    }
    paths_.on_quiet(kPeer, now_ += 2s, out_);
    answer_all(at(2), 1152);
    paths_.suggest(kPeer, std::vector{relay_}, now_, out_);
    answer(relay_);
    EXPECT_EQ(take<PathChanged>().at(0).cause, PathCause::narrow);
}

TEST_F(PeerPathsTest, AKnockGetsAShorterAnswerButNotEveryOne) {
    paths_.knock(at(2), now_, out_);
    const base::Bytes knock = take<SendProbe>().at(0).datagram;
    for (int i = 0; i < 100; ++i)
        EXPECT_EQ(paths_.on_datagram({{}, at(3)}, knock, now_, out_), std::nullopt);
    const auto answers = take<SendProbe>();
    ASSERT_EQ(answers.size(), kKnocksAnswered.burst);
    EXPECT_LT(answers[0].datagram.size(), knock.size());
    paths_.on_datagram({{}, at(2)}, answers[0].datagram, now_, out_);
    EXPECT_EQ(out_, PathEffects{KnockAnswered{at(2)}});
}

// A tunnel carries 1300 bytes. While a larger probe is on its way, QUIC misses a packet.
TEST_F(PeerPathsTest, APathThatDropsALargeProbeIsNotTakenForBroken) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    now_ += 10ms;
    answer_all(at(2), 1300);
    ASSERT_EQ(paths_.active(kPeer), at(2));
    now_ += 10ms;
    paths_.on_quiet(kPeer, now_, out_);
    const PathEffects asked = out_;
    now_ += 10ms;
    answer(relay_);
    out_ = asked;
    answer(at(2), 1300);
    pass(100ms);
    EXPECT_EQ(paths_.active(kPeer), at(2));
}

TEST_F(PeerPathsTest, ThePeersMeasurementOfANarrowPathDoesNotBeginOurs) {
    connect(relay_);
    paths_.suggest(kPeer, std::vector{at(2)}, now_, out_);
    answer_all(at(2), kPacketMin - 1);
    now_ += 5s;
    ask_from(at(2));
    EXPECT_EQ(take<SendProbe>().size(), 1U) << "the answer";
}

}  // namespace
}  // namespace grapevine::paths::peer_paths_testing
