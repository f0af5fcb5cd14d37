// Literal inputs in, spans as values out. The numbers are those of the rules in tracer.hpp.

#include "kernel/node/tracer.hpp"

#include <array>

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;
namespace spans = telemetry::spans;
using telemetry::Span;

class FakeClock final : public telemetry::Clock {
public:
    [[nodiscard]] std::uint64_t unix_ns() const override { return now; }
    std::uint64_t now = 1'700'000'000'000'000'000;
};

base::SecretKey key(std::uint8_t n) {
    std::array<std::uint8_t, 32> seed{};
    seed[0] = n;
    return *base::SecretKey::from_seed(seed);
}

telemetry::RecorderConfig config(telemetry::Level level) {
    telemetry::RecorderConfig config;
    config.filter = telemetry::Filter(level);
    return config;
}

class TracerTest : public ::testing::Test {
protected:
    explicit TracerTest(telemetry::Level level = telemetry::Level::info)
        : recorder_(config(level), base::Rng(1), clock_),
          tracer_(
              &recorder_, self_,
              [](const base::EndpointId& id) { return Tracer::Label{"mesh1.broker." + id.short_hex(6), "broker"}; },
              [](const base::EndpointId&) { return std::optional<base::Duration>(2ms); }) {}
    void TearDown() override { EXPECT_EQ(recorder_.counters().spans_abandoned, 0U); }

    std::vector<Span> take() { return recorder_.take_spans(1000); }
    static std::string text(const Span& span, std::string_view name) {
        for (const auto& attribute : span.attributes)
            if (attribute.key == name) return std::get<std::string>(attribute.value);
        return {};
    }
    static base::TimePoint at(base::Duration since_start) { return base::TimePoint{} + since_start; }

    base::EndpointId self_ = key(1).id();
    base::EndpointId peer_ = key(2).id();
    base::EndpointId other_ = key(3).id();
    base::SwarmId swarm_{};
    FakeClock clock_;
    telemetry::Recorder recorder_;
    Tracer tracer_;
};

TEST_F(TracerTest, AStepWrapsWhatHappensWithin) {
    {
        const auto outer = tracer_.neighbor_up(swarm_, peer_);
        clock_.now += 1000;
        {
            const auto inner = tracer_.discovered(other_, directory::Source::gossip);
            clock_.now += 500;
        }
        clock_.now += 200;
    }
    const auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[0].spec, &spans::kDiscovered);
    EXPECT_EQ(spans[0].parent, spans[1].id);
    EXPECT_EQ(spans[0].end_unix_ns - spans[0].start_unix_ns, 500U);
    EXPECT_EQ(spans[1].end_unix_ns - spans[1].start_unix_ns, 1700U);
    EXPECT_EQ(text(spans[1], "peer_id"), peer_.hex());
    EXPECT_EQ(text(spans[1], "peer_node_type"), "broker");
}

TEST_F(TracerTest, AnEventBeginsWithItsInput) {
    {
        const Tracer::Moment moment(tracer_);
        clock_.now += 60'000;  // The check of a signature, say.
        {
            const Tracer::Moment nested(tracer_);
            const auto step = tracer_.neighbor_down(swarm_, peer_, membership::DownReason::evicted);
        }
    }
    const auto step = tracer_.neighbor_down(swarm_, peer_, membership::DownReason::left);
    const auto spans = take();
    ASSERT_EQ(spans.size(), 1U);
    EXPECT_EQ(spans[0].end_unix_ns - spans[0].start_unix_ns, 60'000U);
    EXPECT_EQ(text(spans[0], "reason"), "evicted");
}

TEST_F(TracerTest, AJoinEndsAfterItsFirstNeighbourWasTakenIn) {
    tracer_.join_asked(swarm_, peer_, at(0s));
    EXPECT_NE(tracer_.joining(peer_), nullptr);
    EXPECT_EQ(tracer_.joining(other_), nullptr);
    clock_.now += 5'000'000;
    tracer_.join_asked(swarm_, peer_, at(1s));
    {
        const auto step = tracer_.neighbor_up(swarm_, peer_);
        clock_.now += 1000;
    }
    EXPECT_EQ(tracer_.joining(peer_), nullptr);
    const auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[1].spec, &spans::kJoined);
    EXPECT_EQ(spans[0].parent, spans[1].id);
    EXPECT_GE(spans[1].end_unix_ns, spans[0].end_unix_ns);
    EXPECT_EQ(spans[1].end_unix_ns - spans[1].start_unix_ns, 5'001'000U);
}

TEST_F(TracerTest, ARetryIsTheAttemptAfterTheWait) {
    tracer_.seed_tried(peer_);  // The first attempt is no retry.
    EXPECT_TRUE(take().empty());
    tracer_.seed_waits(peer_, 2, 200ms, "no answer");
    EXPECT_TRUE(take().empty());
    tracer_.seed_tried(peer_);
    clock_.now += 7'000'000;
    tracer_.seed_waits(peer_, 3, 400ms, "refused");
    tracer_.seed_tried(peer_);
    tracer_.seed_live(peer_);
    const auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[0].status_text, "refused");
    EXPECT_EQ(text(spans[0], "reason"), "no answer");
    EXPECT_EQ(spans[0].end_unix_ns - spans[0].start_unix_ns, 7'000'000U);
    EXPECT_EQ(spans[1].status, telemetry::SpanStatus::unset);
    EXPECT_EQ(text(spans[1], "reason"), "refused");
}

TEST_F(TracerTest, AnAccusationHoldsItsBroadcastAndADeathLinksToIt) {
    const directory::Accuser self{self_, wire::AccusationReason::silent, wire::AccusationPhase::suspected};
    const auto context = tracer_.signed_message(directory::Cause::accusation, peer_);
    EXPECT_TRUE(context.is_valid());
    EXPECT_EQ(context.sent_unix_ns, clock_.now);
    {
        const auto step = tracer_.suspected(peer_, self);
    }
    EXPECT_TRUE(take().empty()) << "not broadcast yet";
    tracer_.broadcast_done({{1, 2, 3}, directory::Cause::accusation, context});
    auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[0].spec, &spans::kBroadcastChange);
    EXPECT_EQ(spans[0].id, context.span);
    EXPECT_EQ(spans[1].spec, &spans::kSuspected);
    EXPECT_EQ(spans[0].parent, spans[1].id);
    EXPECT_EQ(text(spans[1], "accuser_id"), self_.hex());
    const auto accused = spans[1].id;

    const auto confirmed = tracer_.signed_message(directory::Cause::confirmation, peer_);
    tracer_.broadcast_done({{1}, directory::Cause::confirmation, confirmed});
    {
        const auto step = tracer_.died(peer_, {self});
    }
    spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[1].spec, &spans::kDied);
    EXPECT_EQ(spans[0].parent, spans[1].id);
    ASSERT_EQ(spans[1].links.size(), 1U);
    EXPECT_EQ(spans[1].links[0].span, accused);
    EXPECT_EQ(text(spans[1], "accused_by"), "mesh1.broker." + self_.short_hex(6) + " (silent)");
}

wire::SignedMessage accusation_of(const base::SecretKey& accuser, const base::EndpointId& accused,
                                  const base::TraceContext& context) {
    return wire::sign(accuser, wire::Accusation{1, "mesh1", accused, wire::Sequence{5}, {}, {}, context});
}

base::TraceContext remote_context(std::uint64_t sent) {
    auto context = *base::TraceContext::parse("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
    context.sent_unix_ns = sent;
    return context;
}

TEST_F(TracerTest, WhatIsAcceptedIsAChildOfItsAuthorsSpanAndWhatIsRefusedIsNotTold) {
    const auto context = remote_context(clock_.now + 10'000'000);  // The author's clock is ahead.
    const auto signed_message = accusation_of(key(2), other_, context);
    tracer_.signed_message_came(peer_, signed_message.envelope, 3, at(0s));
    tracer_.signed_message_refused();
    EXPECT_TRUE(take().empty());
    tracer_.signed_message_came(other_, signed_message.envelope, 3, at(0s));
    {
        const auto step = tracer_.signed_message_accepted({directory::SelfAccused{}});
        // The answer to it is a root on our own clock, with a link.
        const auto answer = tracer_.signed_message(directory::Cause::urgent, self_);
        EXPECT_EQ(answer.sent_unix_ns, clock_.now);
        tracer_.broadcast_done({{1}, directory::Cause::urgent, answer});
    }
    const auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[1].spec, &spans::kAcceptChange);
    EXPECT_EQ(spans[1].trace, context.trace);
    EXPECT_EQ(spans[1].parent, context.span);
    EXPECT_GE(spans[1].start_unix_ns, context.sent_unix_ns) << "no effect before its cause";
    EXPECT_EQ(text(spans[1], "author"), peer_.hex());
    EXPECT_EQ(text(spans[1], "from_peer"), other_.hex());
    EXPECT_FALSE(spans[0].parent.is_valid());
    ASSERT_EQ(spans[0].links.size(), 1U);
    EXPECT_EQ(spans[0].links[0].span, spans[1].id);
}

TEST_F(TracerTest, RefreshesAreNotToldAtInfo) {
    EXPECT_FALSE(tracer_.signed_message(directory::Cause::refresh, self_).is_valid());
    const auto signed_message = accusation_of(key(2), other_, {});
    tracer_.signed_message_came(peer_, signed_message.envelope, 0, at(0s));
    {
        const auto step = tracer_.signed_message_accepted({directory::EntryUpdated{}});
    }
    EXPECT_TRUE(take().empty());
}

TEST_F(TracerTest, TheExchangeCarriesItsContextToTheOtherSide) {
    const auto context = tracer_.sync_opened(ExchangeId{2}, peer_, 1);
    ASSERT_TRUE(context.is_valid());
    wire::SyncTurn first;
    first.context = context;
    tracer_.sync_served(ExchangeId{1}, peer_, first, at(0s));
    {
        const auto step = tracer_.sync_turn(ExchangeId{1});
    }
    tracer_.sync_over(ExchangeId{1}, {3, 2, 1, 0}, directory::Source::sync, {});
    tracer_.sync_over(ExchangeId{2}, {3, 1, 2, 0}, directory::Source::bootstrap, "the peer ended the stream");
    const auto spans = take();
    ASSERT_EQ(spans.size(), 2U);
    EXPECT_EQ(spans[0].parent, context.span);
    EXPECT_TRUE(spans[0].remote_parent);
    EXPECT_EQ(spans[1].status_text, "the peer ended the stream");
}

TEST_F(TracerTest, TablesAreBoundedAndEverythingEnds) {
    for (std::uint64_t i = 0; i < 1000; ++i) {
        base::EndpointId id;
        id.bytes[0] = static_cast<std::uint8_t>(i);
        id.bytes[1] = static_cast<std::uint8_t>(i >> 8U);
        tracer_.seed_waits(id, 1, 1s, "x");
        tracer_.seed_tried(id);
        (void)tracer_.sync_opened(ExchangeId{i}, id, 1);
        (void)tracer_.signed_message(directory::Cause::urgent, self_);
        tracer_.join_asked(base::SwarmId{id.bytes}, id, at(0s));
        {
            const auto step = tracer_.suspected(id, {peer_, {}, {}});
        }
    }
    (void)recorder_.take_spans(100'000);
    tracer_.end_all("the node left");
    const auto spans = take();
    EXPECT_LE(spans.size(), 4 * Tracer::kOpenMax);
    EXPECT_GE(spans.size(), 3 * Tracer::kOpenMax);
}

TEST(TracerWithoutRecorder, SaysNothing) {
    Tracer tracer(nullptr, key(1).id(), {}, {});
    const auto step = tracer.neighbor_up({}, key(2).id());
    const auto more = tracer.suspected(key(2).id(), {});
    tracer.seed_waits(key(2).id(), 1, 1s, "x");
    tracer.join_asked({}, key(2).id(), {});
    EXPECT_FALSE(tracer.signed_message(directory::Cause::first, key(1).id()).is_valid());
    EXPECT_EQ(tracer.joining(key(2).id()), nullptr);
}

}  // namespace
}  // namespace grapevine::node
