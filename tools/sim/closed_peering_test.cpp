// Two closed meshes that have peered, and a false gateway, on whole nodes.

#include "services/admission/core/authority.hpp"
#include "services/admission/health_codes.hpp"
#include "services/fabric/core/duty.hpp"
#include "services/fabric/health_codes.hpp"
#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class Peerings : public ClosedMeshTest {
protected:
    // Of the mesh of `issuer`, with that of the gateway `other`.
    void peer(std::size_t issuer, std::size_t other, std::vector<std::string> types) {
        const wire::Peering peering{
            *world.spec(other).mesh, 0, w.authority_of(other).id(), {std::move(types)}, {world.addr(other)}};
        ASSERT_TRUE(w.on(issuer, [&](auto& all, auto now) { return all.issuing.peer(peering, now); }));
    }
    void serve(std::size_t node) {
        ASSERT_EQ(w.on(node, [&](auto& all, auto now) { return all.delivery.serve("", {}, now); }),
                  base::Admitted::yes);
    }
    // Who gets a message of `sender` to this name.
    std::optional<std::size_t> receiver(std::size_t sender, const std::string& name) {
        std::optional<std::size_t> got;
        world.on_event([&](std::size_t node, const stack::Event& event) {
            if (stack::report_in<delivery::Handle>(event) != nullptr) got = node;
        });
        delivery::Submission message;
        message.target.name = name;
        EXPECT_TRUE(w.on(sender, [&](auto& all, auto now) { return all.delivery.submit(message, now); }));
        w.run_for(12s);
        world.on_event({});
        return got;
    }
    void link_backbones(std::size_t gateway, std::size_t seed) {
        world.installed(gateway).fabric_seeds = {world.addr(seed)};
        restart(gateway);
    }

    std::size_t office = w.init("office", "gateway", w.usual_limits());
};

// The issuer of the peered mesh signs records about members of "home".
class LyingPeer : public Peerings {
protected:
    LyingPeer() {
        peer(hub, office, {});
        peer(office, hub, {});
        w.run_for(20s);
    }
    wire::SignedCertificate certify() {
        wire::IssuerCertificate limits = ticket(office).issuance->certificate.value;
        limits.issuer = key.id();
        return *wire::sign_certificate(w.authority_of(office), limits);
    }
    void tell(const wire::SignedRecord& record) {
        ASSERT_TRUE(w.on(office, [&](auto& all, auto now) { return all.records.publish(record.envelope, now); }));
        ASSERT_TRUE(w.run_until([&] { return records(hub).has(record.envelope); }, 60s));
    }

    const base::SecretKey key = *base::SecretKey::from_seed(base::Bytes(base::kIdBytes, 1));
    const wire::SignedCertificate certificate = certify();
    const admission::Issuer liar{key, certificate};
};

TEST_F(LyingPeer, ItsTicketDoesNotKeepARemovedMemberIn) {
    const std::size_t db = member(hub, "db");
    wire::AdmissionTicket forged = ticket(member(office, "db"));
    forged.node = id(db);
    tell(*liar.reissue(forged, world.wall()));
    ASSERT_TRUE(remove(hub, db));
    w.run_for(1s);
    EXPECT_FALSE(w.services(hub).admission.is_member(id(db)));
}

TEST_F(LyingPeer, ItsFloodIsBoundedAndKeepsItsNodesOutUntilThePeeringIsMadeAgain) {
    const std::size_t app = member(office, "app"), removed = member(hub);
    serve(hub);
    ASSERT_EQ(receiver(app, "home.gateway"), hub);
    wire::IssuerRevocation page{key.id(), 1, {}, {}, {}};
    for (std::uint8_t i = 0; i < wire::kKeptNodesMax; ++i)
        page.kept.emplace_back().node.bytes.front() = i;
    const auto send = [&](auto& all, auto) {
        ++page.expiry_max_unix_s;
        const auto record = wire::sign_record(w.authority_of(office), {"office", wire::kExpiryMax, {}, page});
        return all.admission.take_record(record.value().envelope, world.wall());
    };
    while (w.on(hub, send))
        ASSERT_LT(records(hub).size(), 5000U);
    const auto has_issue = [&] {
        return world.process(hub).health.find(services::kAdmissionFile, "mesh office") != nullptr;
    };
    EXPECT_TRUE(w.run_until(has_issue, 10s));
    EXPECT_EQ(receiver(app, "home.gateway"), std::nullopt);
    EXPECT_TRUE(remove(hub, removed));
    EXPECT_TRUE(w.run_until([&] { return !records(office).removals_of(id(removed)).empty(); }, 60s));
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.issuing.peer({"office", 0, {}, {}, {}}, now); }));
    EXPECT_TRUE(w.run_until([&] { return !has_issue(); }, 10s));
    peer(hub, office, {});
    w.run_for(20s);
    EXPECT_EQ(receiver(app, "home.gateway"), hub);
}

TEST_F(LyingPeer, ItsRemovalDoesNotEndTheWaitForAKeeper) {
    const std::size_t keeper = member(hub, "db");
    world.installed(keeper).topics.keep = {"test/**"};
    restart(keeper);
    const auto is_known = [&] { return w.services(hub).topics.engine().state().keepers().contains(id(keeper)); };
    ASSERT_TRUE(w.run_until(is_known, 60s));
    w.crash(keeper);
    ASSERT_TRUE(w.run_until([&] { return !w.services(hub).admission.is_member(id(keeper)); }, 10min));
    tell(*liar.remove(id(keeper), nullptr, world.wall()));
    EXPECT_TRUE(is_known());
    ASSERT_TRUE(remove(hub, keeper));
    w.run_for(1s);
    EXPECT_FALSE(is_known());
}

TEST_F(Peerings, OnlyTheTypesThatWereNamedMayVisit) {
    const std::size_t db = member(hub, "db"), app = member(office, "app"), kiosk = member(office, "kiosk");
    serve(db);
    serve(app);
    peer(hub, office, {"app"});
    peer(office, hub, {"gateway"});
    w.run_for(kSoon);
    EXPECT_EQ(receiver(app, "home.db"), db);
    EXPECT_EQ(receiver(kiosk, "home.db"), std::nullopt);
    EXPECT_EQ(receiver(db, "office.app"), std::nullopt);
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.issuing.peer({"office", 0, {}, {}, {}}, now); }));
    w.run_for(1s);
    EXPECT_EQ(receiver(app, "home.db"), std::nullopt);
}

TEST_F(Peerings, ANodeThatItsOwnMeshHasRemovedCannotVisit) {
    const std::size_t db = member(hub, "db"), before = member(office, "app"), after = member(office, "app");
    ASSERT_TRUE(remove(office, before));
    peer(hub, office, {});
    peer(office, hub, {});
    w.run_for(20s);
    serve(db);
    ASSERT_EQ(receiver(after, "home.db"), db);
    ASSERT_TRUE(remove(office, after));
    w.run_for(2s);
    for (const std::size_t node : {before, after}) {
        admission::Gatekeeper& gatekeeper = w.services(db).admission.state().gatekeeper();
        const auto decision = gatekeeper.judge(
            {id(node), admission::Use::visitor, "app", w.saved_ticket(node), "office"}, world.now(), world.wall());
        ASSERT_TRUE(std::holds_alternative<admission::Denial>(decision));
        EXPECT_EQ(std::get<admission::Denial>(decision).cause, admission::Cause::revoked);
    }
}

TEST_F(Peerings, TheRevocationOfTheirIssuerOutlastsARestartAndReachesNewMembers) {
    const std::size_t stolen = member(office, "desk");
    w.delegate(stolen, w.usual_limits());
    peer(hub, office, {});
    peer(office, hub, {});
    const auto revocation = admission::revoke_issuer(w.authority_of(office), ticket(stolen).issuance->certificate.value,
                                                     {}, {}, world.wall());
    ASSERT_TRUE(
        w.on(office, [&](auto& all, auto now) { return all.records.publish(revocation->front().envelope, now); }));
    const auto knows = [&](std::size_t node) {
        return records(node).is_revoked(w.authority_of(office).id(), id(stolen));
    };
    ASSERT_TRUE(w.run_until([&] { return knows(hub); }, 60s));
    w.crash(office);
    w.run_for(kSoon);
    const std::size_t db = member(hub, "db");
    w.run_for(kSoon);
    EXPECT_TRUE(knows(db));
    w.crash(db);
    restart(hub);
    w.run_for(kSoon);
    EXPECT_TRUE(knows(hub));
}

TEST_F(Peerings, ALeafThatGetsARevocationBeforeThePeeringThatIsSignedAgainKeepsItsRemovals) {
    const std::size_t other = second_issuer(), sensor = leaf(other), app = member(office, "app");
    peer(hub, office, {});
    peer(office, hub, {});
    ASSERT_TRUE(remove(office, app));
    const auto knows = [&] { return !records(sensor).removals_of(id(app)).empty(); };
    ASSERT_TRUE(w.run_until(knows, 60s));
    w.crash(hub);
    ASSERT_TRUE(
        w.run_until([&] { return world.stack(sensor).node().mesh_neighbors() == std::vector{id(other)}; }, 5min));
    w.run_for(kSoon);
    const auto signed_records =
        admission::revoke_issuer(w.authority_of(hub), ticket(hub).issuance->certificate.value, {ticket(sensor)},
                                 {records(other).peerings().at("office").record.value}, world.wall());
    ASSERT_TRUE(
        w.on(sensor, [&](auto& all, auto) { return all.admission.take_record(signed_records->back().envelope); }));
    ASSERT_FALSE(knows());
    for (const wire::SignedRecord& record : *signed_records)
        ASSERT_TRUE(w.on(other, [&](auto& all, auto now) { return all.records.publish(record.envelope, now); }));
    EXPECT_TRUE(w.run_until(knows, 1s));
}

TEST_F(Peerings, ALeafGetsTheRemovalsThatItMissedWhenItAttachesOnAnOldSession) {
    const std::size_t second = member(hub, "gateway"), stolen = member(hub), sensor = leaf(hub);
    w.delegate(second, w.usual_limits());
    w.run_for(kSoon);
    const auto parent = [&] { return world.stack(sensor).node().mesh_neighbors(); };
    const std::size_t first = *world.find(parent().at(0)), other = first == hub ? second : hub;
    serve(other);
    delivery::Submission message;
    message.target.name = id(other).hex();
    const auto talk = [&] {
        EXPECT_TRUE(w.on(sensor, [&](auto& all, auto now) { return all.delivery.submit(message, now); }));
        w.run_for(1s);
    };
    talk();
    w.crash(first);
    w.crash(stolen);
    ASSERT_TRUE(remove(other, stolen));
    for (int turn = 0; turn < 300 && parent() != std::vector{id(other)}; ++turn)
        talk();
    ASSERT_EQ(parent(), std::vector{id(other)});
    EXPECT_TRUE(w.run_until([&] { return !records(sensor).removals_of(id(stolen)).empty(); }, 1s));
}

TEST_F(Peerings, OneThatIsNotReachedIsAnIssue) {
    const auto has_issue = [&](std::size_t node, std::string_view mesh) {
        return world.process(node).health.find(services::kFabricCutOff, mesh) != nullptr;
    };
    const std::size_t shop = w.init("shop", "hub", w.usual_limits());
    peer(hub, office, {});
    peer(shop, office, {});
    w.run_for(5min);
    EXPECT_FALSE(has_issue(hub, "office"));
    EXPECT_TRUE(has_issue(shop, "office")) << "it has no gateway";
    w.crash(office);
    w.run_for(5min);
    EXPECT_TRUE(has_issue(hub, "office"));
    restart(office);
    w.run_for(2min);
    EXPECT_FALSE(has_issue(hub, "office"));
}

TEST_F(Peerings, AFalseGatewayThatCameFirstLosesTheName) {
    const std::size_t impostor = w.init("office", "gateway", w.usual_limits());
    link_backbones(impostor, hub);
    const std::size_t fake = member(impostor, "app"), app = member(office, "app"), sender = member(hub);
    serve(fake);
    serve(app);
    peer(impostor, hub, {});
    peer(office, hub, {});
    w.run_for(20s);
    const auto believed = [&] { return w.services(hub).lookup.backbone().table().authorities_of("office"); };
    ASSERT_EQ(believed(), std::vector{w.authority_of(impostor).id()});
    ASSERT_EQ(receiver(sender, "office.app"), fake);

    peer(hub, office, {});
    w.run_for(kSoon);
    EXPECT_EQ(believed(), std::vector{w.authority_of(office).id()});
    EXPECT_EQ(receiver(sender, "office.app"), app);
    serve(sender);
    EXPECT_EQ(receiver(fake, "home.worker"), std::nullopt) << "nor can it visit under that name";
    restart(hub);
    w.run_for(90s);
    EXPECT_EQ(believed(), std::vector{w.authority_of(office).id()});
}

TEST_F(Peerings, ASummaryThatDoesNotHoldIsNotPassedOn) {
    link_backbones(office, hub);
    w.run_for(20s);
    Campaign campaign{find_attack("false-meshes"), "home", {world.addr(hub)}, {}};
    const std::size_t liar = world.add_hostile(campaign, base::SocketAddr::v4(198, 51, 100, 1, 4000));
    HostilePeer& peer = *world.hostile(liar);
    world.network().block(liar, office);
    const auto say = [&](std::optional<base::EndpointId> authority) {
        const wire::Summary lie{1,
                                "default",
                                authority ? "bank" : "shop",
                                {authority ? 1U : 2U},
                                {{peer.key.id(), {peer.address}}},
                                {},
                                authority,
                                authority ? base::Bytes{1} : base::Bytes()};
        if (HostileLink* link = peer.link_to(campaign.nodes[0], true, world.now()))
            peer.say(*link, fabric::backbone_swarm("default"),
                     wire::encode(gossip_of(wire::sign(peer.key, lie).envelope)));
        world.turn(liar);
        w.run_for(2s);
    };
    const auto refused_by = [&](std::size_t node) {
        return w.services(node).lookup.backbone().counters()[fabric::Refusal::not_admitted];
    };
    say({});  // It only dials.
    say(id(liar));
    EXPECT_EQ(refused_by(hub), 1U);
    EXPECT_EQ(refused_by(office), 0U);
    say({});
    EXPECT_TRUE(w.services(office).lookup.backbone().table().meshes().contains("shop")) << "one that holds gets there";
}

}  // namespace
}  // namespace grapevine::sim
