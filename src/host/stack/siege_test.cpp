// A node of a closed mesh against peers that speak QUIC correctly and break or bend every rule above it: what an
// outsider can learn (nothing), what a visitor may, and what a member that lies can do.

#include <set>

#include <gtest/gtest.h>

#include "host/stack/mesh_health.hpp"
#include "host/stack/services.hpp"
#include "host/stack/siege_testing.hpp"
#include "kernel/transport/mesh_sessions.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {
namespace {

using namespace testing;

wire::Deliver deliver(std::uint64_t sequence) {
    wire::Deliver frame;
    frame.sequence = wire::MessageSequence{sequence};
    frame.kind = wire::MessageKind::request;
    frame.time_left_ms = 60'000;
    frame.name = "mesh1.broker";
    frame.payload = base::to_bytes("payload");
    return frame;
}

class Outsider : public Siege {
protected:
    Outsider() : insider_(add_peer(2)), outsider_(add_peer(3)) {
        EXPECT_EQ(victim_.services()->delivery.serve("", delivery::Service{}, now_), base::Admitted::yes);
        insider_ticket_ = signed_by(authority(), ticket_for(insider_.key.id(), 2));
        const auto session = greet(insider_, insider_ticket_);
        wire::SyncTurn turn;
        turn.signed_messages = {digest_of(insider_, 10, insider_ticket_)};
        send(insider_, session, kBidi, wire::encode(turn), true);
        EXPECT_EQ(victim_.node().directory(now_).size(), 2U) << "the insider is in";
        EXPECT_TRUE(victim_.services()->records.publish(removal_of(outsider_.key.id(), 0), now_));
    }

    wire::AdmissionTicket own() const { return ticket_for(outsider_.key.id(), 3); }

    // One that is good but for one thing each, by cause.
    std::vector<std::pair<std::string, base::Bytes>> tickets() const {
        auto expired = own();
        expired.expires_unix_s = kWallStartS;
        auto typed = own();
        typed.types = {"registry"};
        auto visitor = own();
        visitor.use = wire::AdmissionUse::visitor;
        auto elsewhere = own();
        elsewhere.mesh = "mesh2";
        auto revoked = own();
        revoked.signed_unix_ms = kWallStartS * 1000;
        base::Bytes altered = signed_by(authority(), own());
        altered.back() ^= 1U;
        base::Bytes cut = signed_by(authority(), own());
        cut.resize(cut.size() / 2);
        return {{"no_ticket", {}},
                {"other_node", insider_ticket_},
                {"expired", signed_by(authority(), expired)},
                {"wrong_type", signed_by(authority(), typed)},
                {"wrong_use", signed_by(authority(), visitor)},
                {"other_mesh", signed_by(authority(), elsewhere)},
                {"revoked", signed_by(authority(), revoked)},
                {"foreign_authority", signed_by(foreign_authority(), own())},
                {"bad_signature", altered},
                {"malformed", cut}};
    }

    // Every frame that there is on a session.
    std::vector<base::Bytes> session_frames() const {
        wire::SyncTurn turn;
        turn.ranges.push_back({base::EndpointId{}, std::vector<wire::KnownEntry>{}});
        turn.signed_messages = {digest_of(outsider_, 10, {}), digest_of(outsider_, 11, insider_ticket_)};
        wire::SyncTurn wants;
        wants.wanted = {insider_.key.id(), victim_key_.id()};
        return {wire::encode(wire::Ping{7}),
                wire::encode(wire::Echo{base::to_bytes("echo")}),
                wire::encode(turn),
                wire::encode(wants),
                wire::encode(wire::admission_frame(wire::OfferRecords{})),
                wire::encode(wire::DeliveryFrame(deliver(1))),
                wire::encode(wire::DeliveryFrame(wire::OpenStream{})),
                wire::encode(wire::DeliveryFrame(wire::Window{8, 8})),
                wire::encode(wire::Hello{1, "mesh1", "gateway", 7, {}})};
    }

    // Every message of a swarm.
    std::vector<wire::SwarmMessage> swarm_messages() const {
        using M = wire::MembershipMessage;
        using B = wire::BroadcastMessage;
        const base::Bytes digest = digest_of(outsider_, 12, {});
        const wire::PeerInfo self{outsider_.key.id(), std::nullopt};
        const base::MessageId id{base::blake3(digest)};
        return {M{wire::Join{}},
                M{wire::Neighbor{wire::Priority::high, std::nullopt}},
                M{wire::Shuffle{outsider_.key.id(), {self}, wire::Ttl{0}}},
                M{wire::ShuffleReply{{self}}},
                M{wire::ForwardJoin{self, wire::Ttl{0}}},
                B{gossip_of(digest)},
                B{gossip_of(removal_of(insider_.key.id(), 2))},
                B{wire::Graft{id, wire::Round{}}},
                B{wire::Prune{}},
                M{wire::Disconnect{true, false}}};
    }

    void expect_nothing_learnt() {
        // For its revoked ticket it is shown the record, which names the mesh as that ticket does.
        const base::Bytes removal = removal_of(outsider_.key.id(), 0);
        while (const auto found = std::ranges::search(outsider_.heard, removal))
            outsider_.heard.erase(found.begin(), found.end());
        EXPECT_FALSE(outsider_.heard_of(insider_.key.id().view())) << "an id";
        for (const std::string_view word : {"broker", "mesh1"})  // "gateway" is what it calls itself.
            EXPECT_FALSE(outsider_.heard_of(base::as_bytes(word))) << word;
        EXPECT_EQ(outsider_.streams_opened, 0U) << "nobody speaks to it";
        EXPECT_EQ(handled(), 0U) << "nothing is delivered";
        EXPECT_EQ(victim_.node().directory(now_).size(), 2U);
        EXPECT_EQ(counter("gossip.deliveries"), 0U);
    }

    RawPeer& insider_;
    RawPeer& outsider_;
    base::Bytes insider_ticket_;
};

TEST_F(Outsider, HearsWhyOnlyIfTheAuthoritySignedItsTicket) {
    const std::set<std::string> told{"expired", "wrong_type", "wrong_use", "revoked"};
    base::Bytes first;
    for (const auto& [cause, ticket] : tickets()) {
        outsider_.heard.clear();
        const auto before = counter("admission.denied." + cause);
        const auto connection = greet(outsider_, ticket);
        EXPECT_EQ(counter("admission.denied." + cause), before + 1) << cause;
        if (first.empty()) first = outsider_.heard;
        if (told.contains(cause))
            EXPECT_TRUE(outsider_.heard_of(base::as_bytes("not admitted: ticket "))) << cause;
        else
            EXPECT_EQ(outsider_.heard, first) << cause;
        close(outsider_, connection);
        run_for(1s);
    }
    EXPECT_EQ(first, wire::encode(wire::Refused{wire::RefusalCode::not_admitted, "not admitted"}));
    // As of another mesh, or of another version: no more than that.
    for (const auto& hello : {wire::Hello{1, "mesh2", "gateway", 7, {}}, wire::Hello{9, "mesh1", "gateway", 7, {}}}) {
        outsider_.heard.clear();
        const auto connection = connect(outsider_, wire::kMeshAlpn);
        send(outsider_, connection, kBidi, wire::encode(hello), true);
        EXPECT_EQ(outsider_.heard, first);
        close(outsider_, connection);
    }
    expect_nothing_learnt();
}

TEST_F(Outsider, LearnsNothingInThousandsOfTries) {
    base::Rng rng(7);
    const auto shown = tickets();
    const auto frames = session_frames();
    const auto messages = swarm_messages();
    std::size_t sent = 0;
    for (int round = 0; round < 400; ++round) {
        const bool gossip = rng.chance(0.4);
        const auto connection = connect(outsider_, gossip ? wire::kGossipAlpn : wire::kMeshAlpn);
        if (gossip) {
            std::vector<wire::SwarmMessage> chosen;
            for (std::size_t i = 0; i < 4; ++i)
                chosen.push_back(messages[rng.index(messages.size())]);
            send(outsider_, connection, kUni, swarm_stream(chosen), false);
            sent += chosen.size();
        } else {
            if (rng.chance(0.8)) {
                const auto& ticket = shown[rng.index(shown.size())].second;
                send(outsider_, connection, kBidi, wire::encode(wire::Hello{1, "mesh1", "gateway", 7, ticket}), true);
                ++sent;
            }
            for (std::size_t i = 0; i < 8; ++i) {
                send(outsider_, connection, kBidi, frames[rng.index(frames.size())], rng.chance(0.5));
                ++sent;
            }
        }
        close(outsider_, connection);
        now_ += 400ms;
        due();
    }
    EXPECT_GT(sent, 2000U);
    expect_nothing_learnt();
    EXPECT_GT(counter("admission.strangers"), 50U);
    EXPECT_GT(counter("mesh.refused_outsider"), 50U);
    EXPECT_EQ(counter("mesh.pings_answered") + counter("mesh.echoes_answered"), 0U);
    EXPECT_EQ(counter("mesh.members_greeted"), 1U) << "the insider's";
    EXPECT_EQ(counter("admission.records"), 1U) << "a record is taken from the admitted only";
    // And the mesh goes on: the insider is served as before.
    const auto session = greet(insider_, insider_ticket_);
    send(insider_, session, kBidi, wire::encode(wire::Ping{7}), true);
    EXPECT_EQ(counter("mesh.pings_answered"), 1U);
}

TEST_F(Outsider, IsAnIssueOfHealthWhileItComesInCrowds) {
    MeshHealth health;
    telemetry::HealthBoard board;
    std::uint8_t next_peer = 10;
    const auto is_told_after = [&](int connections, base::Duration time) {
        for (int i = 0; i < connections; ++i)
            connect(add_peer(next_peer++), wire::kGossipAlpn);
        for (const auto end = now_ + time; now_ < end; run_for(1s))
            health.check(victim_, board, now_);
        return board.find(telemetry::kStrangers, "") != nullptr;
    };
    EXPECT_FALSE(is_told_after(10, 31s));
    EXPECT_TRUE(is_told_after(110, 15s)) << victim_.turned_away();
    EXPECT_FALSE(is_told_after(0, 61s));
}

TEST_F(Outsider, IsCutOffOnTheSwarmBeforeAnythingIsSaid) {
    const auto connection = connect(outsider_, wire::kGossipAlpn);
    send(outsider_, connection, kUni, swarm_stream({wire::MembershipMessage{wire::Join{}}}), false);
    EXPECT_EQ(counter("admission.strangers"), 1U);
    EXPECT_EQ(outsider_.closed, 1U);
    EXPECT_TRUE(outsider_.heard.empty());
    EXPECT_EQ(counter("gossip.active_view"), 0U);
}

TEST_F(Outsider, AVisitorMayAskAndDeliverAndNothingElse) {
    auto ticket = own();
    ticket.use = wire::AdmissionUse::visitor;
    const base::Bytes shown = signed_by(authority(), ticket);
    const auto session = greet(outsider_, shown, "mesh2");
    EXPECT_EQ(counter("mesh.visitors_greeted"), 1U);
    EXPECT_EQ(counter("admission.visitors"), 1U);
    send(outsider_, session, kBidi, wire::encode(wire::Ping{7}), true);
    EXPECT_EQ(counter("mesh.pings_answered"), 1U);
    send(outsider_, session, kBidi, wire::encode(wire::DeliveryFrame(deliver(1))), false);
    EXPECT_EQ(handled(), 1U);
    send(outsider_, session, kBidi, wire::encode(wire::SyncTurn{}), false);
    EXPECT_EQ(counter("mesh.refused_visitor"), 1U);
    EXPECT_FALSE(outsider_.heard_of(insider_.key.id().view()));
    const auto link = connect(outsider_, wire::kGossipAlpn);
    send(outsider_, link, kUni, swarm_stream({wire::MembershipMessage{wire::Join{}}}), false);
    EXPECT_EQ(counter("admission.strangers"), 1U) << "a visitor has no place in the swarm";
    // It is put out like a member.
    EXPECT_TRUE(victim_.services()->records.publish(removal_of(outsider_.key.id(), 3), now_));
    settle();
    EXPECT_EQ(counter("admission.visitors"), 0U);
    send(outsider_, session, kBidi, wire::encode(wire::Ping{8}), true);
    EXPECT_EQ(counter("mesh.pings_answered"), 1U);
}

TEST_F(Outsider, WhoOnlyConnectsDoesNotTakeTheMembersPlaces) {
    for (std::uint8_t number = 10; number < 10 + 20; ++number) {
        RawPeer& stranger = add_peer(number);
        for (int i = 0; i < 15; ++i)
            connect(stranger, i % 2 == 0 ? wire::kMeshAlpn : wire::kGossipAlpn);
    }
    EXPECT_EQ(counter("quic.dropped_unproven"), 20 * 15 - base::strangers::kConnectionsMax);
    const auto session = greet(insider_, insider_ticket_);
    send(insider_, session, kBidi, wire::encode(wire::Ping{7}), true);
    EXPECT_EQ(counter("mesh.pings_answered"), 1U);
    run_for(base::strangers::kProofWithin + 1s);
    EXPECT_EQ(ledger_[telemetry::Kind::gossip_link].alive(), 0U);
    run_for(transport::kMeshIdle);  // The insider has left a stream open.
    EXPECT_LE(ledger_[telemetry::Kind::connection].alive(), 1U);
}

TEST_F(Outsider, AMemberThatLiesAboutOthersIsRefusedAndCounted) {
    const auto link = connect(insider_, wire::kGossipAlpn);
    base::Bytes forged = digest_of(outsider_, 50, signed_by(authority(), own()));
    forged.back() ^= 1U;
    const std::vector<wire::SwarmMessage> lies{
        wire::MembershipMessage{wire::Join{}},
        gossip_of(forged),                                                // Missigned.
        gossip_of(digest_of(outsider_, 51, {})),                          // Of somebody without a ticket,
        gossip_of(digest_of(outsider_, 52, insider_ticket_)),             // with the liar's own,
        gossip_of(digest_of(insider_, 10, insider_ticket_, "registry")),  // an old sequence,
        gossip_of(removal_of(victim_key_.id(), 1, "mesh1", foreign_authority()))};
    send(insider_, link, kUni, swarm_stream(lies), false);
    EXPECT_EQ(counter("directory.refused.bad_signature"), 1U);
    EXPECT_EQ(counter("directory.refused.not_admitted"), 2U);
    EXPECT_EQ(counter("admission.denied.no_ticket"), 1U);
    EXPECT_EQ(counter("admission.denied.other_node"), 1U);
    EXPECT_EQ(counter("directory.refused.not_newer"), 1U);
    EXPECT_EQ(counter("admission.records"), 1U) << "only the one from before";
    EXPECT_EQ(victim_.node().directory(now_).size(), 2U);
}

TEST_F(Outsider, AMemberThatFloodsIsHeldToItsLimits) {
    const auto session = greet(insider_, insider_ticket_);
    for (int i = 0; i < 200; ++i)
        send(insider_, session, kBidi, wire::encode(wire::Ping{7}), true);
    EXPECT_GT(counter("rates.refused.probe"), 50U);
    EXPECT_EQ(counter("mesh.pings_answered") + counter("rates.refused.probe"), 200U);
    const auto link = connect(insider_, wire::kGossipAlpn);
    const std::vector<wire::SwarmMessage> flood(2000, wire::BroadcastMessage{wire::Prune{}});
    for (int i = 0; i < 4; ++i)
        send(insider_, link, kUni, swarm_stream(flood), false);
    EXPECT_GT(counter("rates.refused.signed_message"), 1000U);
    const auto hellos = counter("rates.refused.hello");
    for (int i = 0; i < 40; ++i)
        close(insider_, greet(insider_, insider_ticket_));
    EXPECT_GT(counter("rates.refused.hello"), hellos);
    EXPECT_EQ(counter("rates.refused.hello"), counter("mesh.refused_rate") - counter("rates.refused.probe"));
}

}  // namespace
}  // namespace grapevine::stack
