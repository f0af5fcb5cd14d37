// A peer that speaks QUIC correctly and everything above it wrongly. Each fault costs it at most its connection, is
// counted by cause, and the node goes on serving others.

#include "host/stack/hostile_testing.hpp"
#include "host/stack/services.hpp"
#include "kernel/transport/gossip_links.hpp"
#include "kernel/transport/mesh_sessions.hpp"

namespace grapevine::stack {
namespace {

using namespace testing;

TEST_F(Hostile, AGossipHeaderOfTheWrongLengthEndsTheConnection) {
    const auto connection = connect(wire::kGossipAlpn);
    send(connection, kUni, wire::encode_frame(base::Bytes(31)), false);
    EXPECT_EQ(counter("links.bad_headers"), 1U);
    EXPECT_TRUE(closed(connection));
    expect_still_serving();
}

TEST_F(Hostile, AFrameLengthOverTheLimitEndsTheStreamOnly) {
    const auto connection = connect(wire::kGossipAlpn);
    send(connection, kUni, stream_of({{0x00, 0x00, 0x10, 0x01}}), false);
    EXPECT_EQ(counter("links.bad_frames"), 1U);
    EXPECT_FALSE(closed(connection));
    expect_still_serving();
}

TEST_F(Hostile, GarbageInAFrameEndsTheStreamOnly) {
    const auto connection = connect(wire::kGossipAlpn);
    send(connection, kUni, stream_of({wire::encode_frame(base::Bytes{0x07, 0x55})}), false);
    EXPECT_EQ(counter("links.bad_frames"), 1U);
    EXPECT_FALSE(closed(connection));
}

TEST_F(Hostile, ABidirectionalGossipStreamIsRefused) {
    const auto connection = connect(wire::kGossipAlpn);
    send(connection, kBidi, base::Bytes(40), false);
    EXPECT_EQ(counter("links.bad_headers"), 1U);
    expect_still_serving();
}

TEST_F(Hostile, MoreSwarmStreamsThanAllowedAreRefused) {
    const auto connection = connect(wire::kGossipAlpn);
    for (std::size_t i = 0; i < transport::kSwarmStreamsMax + 5; ++i)
        send(connection, kUni, base::Bytes{0}, false);
    EXPECT_EQ(counter("links.bad_headers"), 5U);
}

TEST_F(Hostile, AForgedIdOfAMessageIsCountedAndNotDelivered) {
    const auto connection = connect(wire::kGossipAlpn);
    const wire::Gossip forged{base::MessageId{}, base::to_bytes("content"), {wire::ScopeKind::swarm, {}}};
    send(connection, kUni,
         stream_of({frame_of(wire::MembershipMessage{wire::Join{}}), frame_of(wire::BroadcastMessage{forged})}), false);
    EXPECT_EQ(counter("gossip.spoofed"), 1U);
    EXPECT_EQ(counter("gossip.deliveries"), 0U);
}

TEST_F(Hostile, UnsignedMissignedForeignAndReplayedSignedMessagesAreCountedByCause) {
    const auto connection = connect(wire::kGossipAlpn);
    wire::Digest digest;
    digest.mesh = kHostileMesh;
    digest.type = "broker";
    digest.sequence = wire::Sequence{10};
    const auto good = wire::sign(attacker_key_, digest).envelope;
    auto missigned = good;
    missigned.back() ^= 1U;
    digest.mesh = "mesh2";
    const auto foreign = wire::sign(attacker_key_, digest).envelope;
    digest.mesh = kHostileMesh;
    digest.sequence = wire::Sequence{9};
    const auto older = wire::sign(attacker_key_, digest).envelope;
    send(connection, kUni,
         stream_of({frame_of(wire::MembershipMessage{wire::Join{}}),
                    gossip_of(base::to_bytes("no signed message at all")), gossip_of(missigned), gossip_of(foreign),
                    gossip_of(good), gossip_of(older)}),
         false);
    EXPECT_EQ(counter("directory.refused.bad_signature"), 1U);
    EXPECT_EQ(counter("directory.refused.other_mesh"), 1U);
    EXPECT_EQ(counter("directory.refused.not_newer"), 1U);
    EXPECT_GE(counter("directory.refused.malformed") + counter("directory.refused.unknown_kind"), 1U);
    EXPECT_EQ(victim_.node().directory(now_).size(), 2U);
    EXPECT_FALSE(closed(connection));
}

TEST_F(Hostile, AFrameBeforeTheHelloEndsTheConnection) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Ping{1}), true);
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(counter("mesh.bad_frames"), 1U);
    EXPECT_EQ(counter("mesh.pings_answered"), 0U);
    expect_still_serving();
}

TEST_F(Hostile, ASecondHelloEndsTheConnection) {
    const auto connection = connect(wire::kMeshAlpn);
    const auto hello = wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"});
    send(connection, kBidi, hello, true);
    send(connection, kBidi, hello, true);
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(counter("mesh.bad_frames"), 1U);
}

// A path that breaks just after the handshake looks the same.
TEST_F(Hostile, APeerWhoseHelloDoesNotComeIsSilentAndBreaksNoRule) {
    victim_.set_seed({attacker_key_.id(), {kAttackerAddr}}, now_);
    send(connect(wire::kGossipAlpn), kUni, stream_of({frame_of(wire::MembershipMessage{wire::Join{}})}), false);
    run_for(2s);
    ASSERT_EQ(counter("mesh.dials"), 1U) << "for the directory of its new neighbour";
    const auto request = victim_.ping(attacker_key_.id(), now_);
    exchange();
    run_for(transport::kHelloMax);
    std::string error;
    for (const Event& event : heard_)
        if (const auto* done = std::get_if<PingDone>(&event); done != nullptr && done->request == request)
            error = done->error;
    EXPECT_EQ(error, "the peer did not answer");
    EXPECT_EQ(counter("mesh.bad_frames"), 0U);
}

TEST_F(Hostile, AVisitorIsAnsweredButLearnsNothingOfTheDirectory) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, "mesh2", "gateway"}), true);
    EXPECT_EQ(counter("mesh.visitors_greeted"), 1U);
    for (int i = 0; i < 3; ++i)
        send(connection, kBidi, wire::encode(wire::SyncTurn{}), false);
    EXPECT_EQ(counter("mesh.refused_visitor"), 3U);
    EXPECT_EQ(counter("mesh.syncs_served"), 0U);
    send(connection, kBidi, wire::encode(wire::Ping{7}), true);
    EXPECT_EQ(counter("mesh.pings_answered"), 1U);
}

TEST_F(Hostile, AStreamThatNeverEndsIsReset) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"}), true);
    send(connection, kBidi, base::Bytes{0x12}, false);  // The tag of an echo, then nothing.
    run_for(transport::kMeshStreamMax + 1s);
    EXPECT_EQ(counter("mesh.stream_timeouts"), 2U) << "this one, and that of the observed address";
    expect_still_serving();
}

TEST_F(Hostile, AnExchangeMayTakeManySlowTurnsButNotForEver) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"}), true);
    wire::SyncTurn more;
    more.ranges.push_back({{}, std::monostate{}});
    more.ranges.back().from.bytes.fill(0xff);
    const auto stream = send(connection, kBidi, wire::encode(more), false);
    for (const auto end = now_ + transport::kMeshTurnsMax; now_ + transport::kMeshStreamMax / 2 < end;) {
        run_for(transport::kMeshStreamMax / 2);
        ASSERT_TRUE(attacker_.write(connection, stream, wire::encode(more), false));
        exchange();
        ASSERT_EQ(counter("sync.open"), 1U);
    }
    run_for(transport::kMeshStreamMax / 2 + 1s);
    EXPECT_EQ(counter("mesh.stream_timeouts"), 2U) << "this one, and that of the observed address";
    EXPECT_EQ(counter("sync.open"), 0U);
}

TEST_F(Hostile, AConnectionWithoutHelloIsClosedWhenIdle) {
    const auto connection = connect(wire::kMeshAlpn);
    run_for(transport::kMeshIdle + 1s);
    EXPECT_TRUE(closed(connection));
}

TEST_F(Hostile, ALyingSyncEndsAndIsCounted) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"}), true);
    wire::SyncTurn turn;
    turn.signed_messages.push_back(base::to_bytes("not a signed message"));
    send(connection, kBidi, wire::encode(turn), false);
    EXPECT_EQ(counter("sync.failed"), 1U);
    EXPECT_EQ(counter("sync.open"), 0U);
    expect_still_serving();
}

TEST_F(Hostile, ConnectionsBeyondTheLimitPerPeerAreRefused) {
    for (int i = 0; i < 40; ++i)
        connect(wire::kMeshAlpn);
    EXPECT_LE(ledger_[telemetry::Kind::connection].alive(), quic::Limits{}.connections_per_peer_max);
    EXPECT_GT(counter("quic.dropped_peer_limit"), 0U);
}

TEST_F(Hostile, AFrameOfDeliveryThatHasNoPlaceThereEndsTheConnection) {
    for (const wire::DeliveryFrame& frame :
         {wire::DeliveryFrame(wire::Outcome{}), wire::DeliveryFrame(wire::Window{1, 1})}) {
        const auto connection = connect(wire::kMeshAlpn);
        send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"}), true);
        send(connection, kBidi, wire::encode(frame), false);
        EXPECT_TRUE(closed(connection));
    }
    EXPECT_EQ(counter("delivery.violations"), 2U);
    expect_still_serving();
}

// One message, its reply asked for again and again, and nothing read.
TEST_F(Hostile, WhoDoesNotReadOutcomesLosesItsSession) {
    ASSERT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes);
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway", 7}), true);
    const auto stream = send(connection, kBidi, wire::encode(deliver(1, 10)), false);
    bool answered = false;
    for (const auto& event : heard_) {
        const auto* handle = report_in<delivery::Handle>(event);
        if (handle == nullptr) continue;
        answered = true;
        delivery::Answer reply;
        reply.payload = base::Bytes(wire::kDeliverPayloadMax, 'r');
        victim_.services()->delivery.answer(handle->handle, std::move(reply), now_);
    }
    ASSERT_TRUE(answered);
    for (int i = 0; i < 400 && !closed(connection); ++i) {
        (void)attacker_.write(connection, stream, wire::encode(deliver(1, 10)), false);
        exchange();
    }
    EXPECT_TRUE(closed(connection));
    EXPECT_EQ(counter("mesh.dropped_unread"), 1U);
    EXPECT_EQ(counter("delivery.handed_over"), 1U);
    expect_still_serving();
}

TEST_F(Hostile, WhatComesOnADeliveryStreamThatWasReplacedIsNotKept) {
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway", 7}), true);
    const auto first = send(connection, kBidi, wire::encode(deliver(1, 10)), false);
    send(connection, kBidi, wire::encode(deliver(2, 10)), false);
    const base::Bytes junk(512 * 1024);
    for (int i = 0; i < 1000 && counter("delivery.bytes_received") < 2 * base::strangers::kHeldBytesMax; ++i) {
        ASSERT_TRUE(attacker_.write(connection, first, junk, false));
        exchange();
    }
    EXPECT_GE(counter("delivery.bytes_received"), 2 * base::strangers::kHeldBytesMax);
    EXPECT_EQ(counter("mesh.dropped_unread"), 0U);
}

TEST_F(Hostile, AStreamWithTheNumberOfAnAcknowledgedMessageEndsTheSession) {
    ASSERT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes);
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway", 7}), true);
    send(connection, kBidi, wire::encode(deliver(1, 10)), false);
    for (const auto& event : heard_)
        if (const auto* handle = report_in<delivery::Handle>(event))
            victim_.services()->delivery.answer(handle->handle, {}, now_);
    send(connection, kBidi, wire::encode(wire::OpenStream{{1}, 1000, "mesh1.broker"}), false);
    EXPECT_TRUE(closed(connection));
    expect_still_serving();
}

TEST_F(Hostile, ADigestWithAWrongSignatureIsNotPassedOn) {
    const auto connection = connect(wire::kGossipAlpn);
    wire::Digest digest;
    digest.mesh = kHostileMesh;
    digest.type = "broker";
    auto forged = wire::sign(attacker_key_, digest).envelope;
    forged.back() ^= 1U;
    send(connection, kUni, stream_of({frame_of(wire::MembershipMessage{wire::Join{}}), gossip_of(forged)}), false);
    EXPECT_EQ(counter("links.messages_received"), 2U);
    EXPECT_EQ(counter("gossip.deliveries"), 0U);
}

TEST_F(Hostile, AFloodOfMessagesIsBoundedAndRefused) {
    ASSERT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes);
    const auto connection = connect(wire::kMeshAlpn);
    send(connection, kBidi, wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway", 7}), true);
    const auto stream = send(connection, kBidi, wire::encode(deliver(1, 10)), false);
    for (std::uint64_t i = 2; i < 9000; ++i) {
        (void)attacker_.write(connection, stream, wire::encode(deliver(i, 10)), false);
        if (i % 100 == 0) exchange();
    }
    EXPECT_LE(counter("delivery.open"), delivery::InboxConfig{}.sender_messages_max);
    EXPECT_GT(counter("delivery.busy.replies"), 0U);  // The room of their replies is reserved.
    EXPECT_EQ(counter("delivery.accepted") + counter("delivery.busy.replies"), counter("delivery.frames_received"));
    expect_still_serving();
}

TEST_F(Hostile, NothingIsLeftAfterTheAttackerIsGone) {
    for (int i = 0; i < 5; ++i) {
        const auto connection = connect(wire::kGossipAlpn);
        send(connection, kUni, stream_of({frame_of(wire::MembershipMessage{wire::Join{}})}), false);
    }
    attacker_.shutdown(0, "", now_);
    exchange();
    run_for(60s);
    EXPECT_EQ(ledger_[telemetry::Kind::connection].alive(), 0U);
    EXPECT_EQ(ledger_[telemetry::Kind::stream].alive(), 0U);
    EXPECT_EQ(ledger_[telemetry::Kind::send_queue].alive(), 0U);
    EXPECT_EQ(ledger_[telemetry::Kind::active_peer].alive(), 0U);
}

}  // namespace
}  // namespace grapevine::stack
