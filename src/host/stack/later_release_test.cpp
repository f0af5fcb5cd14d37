// A peer of a later release says what this one does not know: that is passed over or costs one stream, and the session
// goes on.

#include <gtest/gtest.h>

#include "base/wire/postcard.hpp"
#include "host/stack/services.hpp"
#include "host/stack/siege_testing.hpp"
#include "kernel/transport/mesh_sessions.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::stack {
namespace {

using namespace testing;

constexpr std::uint8_t kUnknownTag = 0x7e;

base::Bytes unknown_frame() {
    wire::Writer out;
    out.u8(kUnknownTag);
    out.text("of a later release");
    return out.take();
}

base::Bytes joined(std::initializer_list<base::Bytes> parts) {
    base::Bytes all;
    for (const auto& part : parts)
        all.insert(all.end(), part.begin(), part.end());
    return all;
}

class LaterRelease : public Siege {
protected:
    LaterRelease() : peer_(add_peer(2)), ticket_(signed_by(authority(), ticket_for(peer_.key.id(), 2))) {}

    void expect_served(quic::ConnectionRef session) {
        const std::uint64_t answered = counter("mesh.pings_answered");
        send(peer_, session, kBidi, wire::encode(wire::Ping{7}), true);
        EXPECT_EQ(counter("mesh.pings_answered"), answered + 1);
        EXPECT_EQ(peer_.closed, 0U);
        EXPECT_EQ(counter("mesh.bad_frames"), 0U);
    }

    RawPeer& peer_;
    base::Bytes ticket_;
};

TEST_F(LaterRelease, AStreamThatNobodyKnowsIsResetAndTheSessionGoesOn) {
    const auto session = greet(peer_, ticket_);
    const std::size_t before = peer_.streams_reset;
    send(peer_, session, kBidi, unknown_frame(), false);
    EXPECT_EQ(counter("mesh.unknown_frames"), 1U);
    EXPECT_EQ(peer_.streams_reset, before + 1) << "its sender need not wait";
    expect_served(session);
}

TEST_F(LaterRelease, FramesAmongKnownOnesArePassedOver) {
    const auto session = greet(peer_, ticket_);
    EXPECT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes);
    wire::Deliver message;
    message.kind = wire::MessageKind::request;
    message.time_left_ms = 60'000;
    message.name = "mesh1.broker";
    const base::Bytes first = wire::encode(wire::DeliveryFrame(message));
    message.sequence.value = 2;
    send(peer_, session, kBidi, joined({first, unknown_frame(), wire::encode(wire::DeliveryFrame(message))}), false);
    EXPECT_EQ(handled(), 2U);
    EXPECT_EQ(counter("delivery.unknown_frames"), 1U);
    EXPECT_EQ(counter("delivery.violations"), 0U);
    expect_served(session);
}

TEST_F(LaterRelease, AHigherVersionIsGreetedInOurs) {
    const auto session = connect(peer_, wire::kMeshAlpn);
    wire::Hello hello{2, "mesh1", "gateway", 7, ticket_};
    hello.release = wire::Release{{9, 0, 0}};
    send(peer_, session, kBidi, wire::encode(hello), true);
    EXPECT_EQ(counter("mesh.members_greeted"), 1U);
    expect_served(session);
}

TEST_F(LaterRelease, BeforeTheHelloNothingIsPassedOver) {
    const auto session = connect(peer_, wire::kMeshAlpn);
    send(peer_, session, kBidi, unknown_frame(), false);
    EXPECT_EQ(peer_.closed, 1U);
    EXPECT_EQ(counter("mesh.bad_frames"), 1U);
}

}  // namespace
}  // namespace grapevine::stack
