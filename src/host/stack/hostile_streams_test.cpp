// A peer that was greeted, and then asks for streams and announces payloads that it should not.

#include "host/stack/hostile_testing.hpp"
#include "host/stack/services.hpp"
#include "net/quic/flow_control.hpp"
#include "services/delivery/byte_streams.hpp"

namespace grapevine::stack {
namespace {

using namespace testing;

wire::OpenStream open_stream(std::uint64_t sequence, std::string name = "mesh1.broker") {
    return {wire::MessageSequence{sequence}, 60'000, std::move(name), {}};
}

// A session that was greeted, from which streams are opened.
struct HostileStreams : public Hostile {
    quic::ConnectionRef greet() {
        const auto connection = connect(wire::kMeshAlpn);
        send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway", 7}), true);
        return connection;
    }
    void serve() { ASSERT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes); }
    // Takes every stream that was asked for; how many these were.
    std::size_t take_all() {
        std::size_t taken = 0;
        for (const auto& event : std::exchange(heard_, {})) {
            const auto* handle = report_in<delivery::Handle>(event);
            if (handle == nullptr) continue;
            victim_.services()->delivery.answer(handle->handle, {}, now_);
            ++taken;
        }
        exchange();
        return taken;
    }
    // What the attacker was answered on a stream.
    std::optional<wire::Outcome> outcome(quic::StreamRef stream) const {
        wire::DeliveryFrameReader reader;
        for (const auto& event : seen_)
            if (const auto* data = std::get_if<quic::StreamData>(&event); data != nullptr && data->stream == stream)
                reader.feed(data->data);
        const auto frame = reader.next();
        const auto* said = frame && *frame ? std::get_if<wire::Outcome>(&**frame) : nullptr;
        return said == nullptr ? std::nullopt : std::optional(*said);
    }
};

TEST_F(HostileStreams, AStreamForANameThatNobodyServesIsRefused) {
    const auto connection = greet();
    const auto stream = send(connection, kBidi, wire::encode(open_stream(1, "no.such.service")), false);
    ASSERT_TRUE(outcome(stream));
    EXPECT_EQ(outcome(stream)->code, wire::OutcomeCode::refused);
    EXPECT_EQ(counter("delivery.no_handler"), 1U);
    EXPECT_EQ(counter("streams.live"), 0U);
    EXPECT_FALSE(closed(connection));
}

TEST_F(HostileStreams, OpenStreamWhereItHasNoPlaceEndsTheConnection) {
    serve();
    const auto connection = greet();
    const auto stream = send(connection, kBidi, wire::encode(deliver(1, 10)), false);
    (void)attacker_.write(connection, stream, wire::encode(open_stream(2)), false);
    exchange();
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(counter("delivery.violations"), 1U);
    expect_still_serving();
}

TEST_F(HostileStreams, WhoGoesOnBeforeItIsTakenLosesItsSession) {
    serve();
    for (const bool later : {false, true}) {
        const auto connection = greet();
        base::Bytes bytes = wire::encode(open_stream(1));
        if (!later) bytes.push_back('x');
        const auto stream = send(connection, kBidi, bytes, false);
        if (later) (void)attacker_.write(connection, stream, base::to_bytes("x"), false);
        exchange();
        EXPECT_TRUE(closed(connection)) << later;
    }
    EXPECT_EQ(counter("streams.violations"), 2U);
    EXPECT_EQ(counter("streams.live"), 0U);
    expect_still_serving();
}

TEST_F(HostileStreams, AStreamThatDoesNotSayWhomItIsForIsReset) {
    const auto connection = greet();
    const base::Bytes whole = wire::encode(open_stream(1));
    send(connection, kBidi, base::ByteView(whole).first(whole.size() - 1), false);
    run_for(services::kStreamHeadMax + 1s);
    EXPECT_EQ(counter("streams.timeouts"), 1U);
    EXPECT_EQ(ledger_[telemetry::Kind::byte_stream].alive(), 0U);
    EXPECT_FALSE(closed(connection));
}

TEST_F(HostileStreams, ALengthOverTheLimitEndsTheConnection) {
    const auto connection = greet();
    send(connection, kBidi, base::Bytes{0x33, 0xff, 0xff, 0x7f}, false);
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(counter("streams.violations"), 1U);
}

TEST_F(HostileStreams, AFloodOfThemIsBoundedAndToldSo) {
    serve();
    const auto connection = greet();
    std::vector<quic::StreamRef> streams;
    const std::size_t most = delivery::Service{}.concurrency + delivery::Service{}.queue_max;
    for (std::uint64_t i = 1; i <= most + 10; ++i)
        streams.push_back(send(connection, kBidi, wire::encode(open_stream(i)), false));
    EXPECT_EQ(counter("streams.live"), most);
    EXPECT_EQ(counter("delivery.busy.queue"), 10U);
    EXPECT_EQ(take_all(), delivery::Service{}.concurrency);
    ASSERT_TRUE(outcome(streams.front()) && outcome(streams.back()));
    EXPECT_EQ(outcome(streams.front())->code, wire::OutcomeCode::acknowledged);
    EXPECT_EQ(outcome(streams.back())->code, wire::OutcomeCode::busy);
    EXPECT_FALSE(closed(connection));
    expect_still_serving();
}

TEST_F(HostileStreams, WhoNeverReadsCostsOneBufferAStream) {
    serve();
    const auto connection = greet();
    send(connection, kBidi, wire::encode(open_stream(1)), false);
    std::optional<ByteStreamRef> stream;
    for (const auto& event : heard_)
        if (const auto* handle = report_in<delivery::Handle>(event))
            stream = services::ByteStreams::ref_of(handle->handle);
    ASSERT_TRUE(stream);
    take_all();
    const base::Bytes piece(64U * 1024U, 'x');
    std::size_t taken = 0;
    for (int i = 0; i < 100; ++i) {
        taken += victim_.services()->streams.write(*stream, piece, node::Last::no, now_).value_or(0);
        exchange();
    }
    EXPECT_GE(taken, quic::kFirstStreamWindow);
    EXPECT_LE(taken, quic::kFirstStreamWindow + quic::kStreamShareMin);
    expect_still_serving();
}

TEST_F(HostileStreams, AskedForTwiceOrWithoutAnEndNothingIsLeft) {
    serve();
    const auto connection = greet();
    send(connection, kBidi, wire::encode(open_stream(1)), false);
    run_for(services::kStreamAnswerMax + 1s);  // Nobody answers.
    EXPECT_EQ(counter("streams.live"), 0U);
    send(connection, kBidi, wire::encode(open_stream(2)), false);
    send(connection, kBidi, wire::encode(open_stream(2)), false);
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(ledger_[telemetry::Kind::byte_stream].alive(), 0U);
    expect_still_serving();
}

wire::DeliverLarge large(std::uint64_t sequence, std::uint32_t size) {
    wire::DeliverLarge frame{deliver(sequence, 0), size};
    return frame;
}

base::Bytes followed(const wire::DeliverLarge& frame, std::size_t bytes) {
    base::Bytes all = wire::encode(frame);
    all.resize(all.size() + bytes, 'p');
    return all;
}

TEST_F(HostileStreams, APayloadThatIsNotWhatWasAnnouncedEndsTheConnection) {
    serve();
    const auto shorter = greet();
    send(shorter, kBidi, followed(large(1, 1000), 999), true);
    EXPECT_TRUE(closed(shorter));
    const auto longer = greet();
    send(longer, kBidi, followed(large(2, 1000), 1001), false);
    EXPECT_TRUE(closed(longer));
    const auto later = greet();
    const auto stream = send(later, kBidi, followed(large(3, 1000), 1000), false);
    (void)attacker_.write(later, stream, base::to_bytes("x"), false);
    exchange();
    EXPECT_TRUE(closed(later));
    const auto twice = greet();
    send(twice, kBidi, followed(large(4, 1000), 10), false);
    send(twice, kBidi, followed(large(4, 2000), 10), false);
    EXPECT_TRUE(closed(twice));
    EXPECT_EQ(counter("payloads.violations"), 4U);
    expect_still_serving();
}

TEST_F(HostileStreams, PayloadsThatNeverComeAreBoundedAndForgotten) {
    serve();
    const auto connection = greet();
    std::vector<quic::StreamRef> streams;
    constexpr auto kLargest = static_cast<std::uint32_t>(wire::kLargePayloadMax);
    for (std::uint64_t i = 1; i <= 20; ++i)
        streams.push_back(send(connection, kBidi, followed(large(i, kLargest), 100), false));
    EXPECT_LE(counter("delivery.large_bytes"), delivery::InboxConfig{}.sender_large_bytes_max);
    EXPECT_EQ(counter("delivery.busy.payloads"), 18U);
    ASSERT_TRUE(outcome(streams.back()));
    EXPECT_EQ(outcome(streams.back())->code, wire::OutcomeCode::busy);
    EXPECT_FALSE(outcome(streams.front()));
    run_for(delivery::kDeadlineMax + 1s);
    EXPECT_EQ(counter("delivery.large_bytes"), 0U);
    EXPECT_EQ(counter("delivery.handed_over"), 0U);
    EXPECT_EQ(ledger_[telemetry::Kind::byte_stream].alive(), 0U);
    expect_still_serving();
}

}  // namespace
}  // namespace grapevine::stack
