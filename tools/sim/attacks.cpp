// The table of attacks. docs/security.md says what each one achieves.

#include <algorithm>
#include <array>
#include <utility>

#include "base/blake3.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/flow_control.hpp"
#include "services/admission/wire/join_token.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/fabric/core/duty.hpp"
#include "services/fabric/wire/summary.hpp"
#include "services/topics/wire/event_frames.hpp"
#include "tools/sim/hostile_peer.hpp"

namespace grapevine::sim {

namespace {

void stay_silent(HostilePeer&, HostileLink&) {}

void join(HostilePeer& peer, HostileLink& link) {
    peer.say(link, wire::MembershipMessage{wire::Join{peer.peer_data()}});
}

std::vector<base::SocketAddr> ports_of_third_party(const Campaign& campaign) {
    std::vector ports(8, campaign.third_party);
    for (std::size_t n = 0; n < ports.size(); ++n)
        ports[n].port = static_cast<std::uint16_t>(ports[n].port + n);
    return ports;
}

// Announces a newcomer that does not exist, with the third party's addresses.
void name_third_party(HostilePeer& peer, HostileLink& link) {
    const wire::AddrInfo info{{}, ports_of_third_party(peer.campaign)};
    const base::EndpointId nobody = base::SecretKey::from_seed(peer.campaign.random_bytes(32))->id();
    peer.say(link, wire::MembershipMessage{wire::ForwardJoin{{nobody, wire::encode(info)}, wire::Ttl{0}}});
}

// Requests hole punching towards the third party, from the node itself or through it from another node.
void punch_third_party(HostilePeer& peer, HostileLink& link) {
    Campaign& campaign = peer.campaign;
    if (link.is_gossip) return;
    const base::EndpointId other = campaign.nodes[campaign.rng.index(campaign.nodes.size())].id;
    const auto ports = ports_of_third_party(campaign);
    const auto kind = static_cast<wire::OuterPorts>(campaign.rng.below(3));
    peer.ask(link, other == link.node ? wire::encode(wire::PunchMe{peer.key.id(), ports, kind})
                                      : wire::encode(wire::Introduce{other, ports}));
}

// Sends requests that would each make the node dial another node.
void ask_for_dials(HostilePeer& peer, HostileLink& link) {
    if (link.is_gossip) return;
    Campaign& campaign = peer.campaign;
    const base::EndpointId& other = campaign.nodes[campaign.rng.index(campaign.nodes.size())].id;
    const std::array<wire::MeshFrame, 3> frames{wire::Locate{other}, wire::Introduce{other, {}},
                                                wire::PunchMe{other, {}}};
    peer.ask(link, wire::encode(frames[campaign.rng.index(frames.size())]));
}

// A node's sequence number starts at its start time, so the current time always exceeds it.
void accuse(HostilePeer& peer, HostileLink& link) {
    Campaign& campaign = peer.campaign;
    if (campaign.rng.chance(0.01)) return introduce(peer, link);
    wire::Accusation lie;
    lie.mesh = campaign.mesh;
    lie.accused = campaign.nodes[campaign.rng.index(campaign.nodes.size())].id;
    lie.sequence = wire::Sequence{peer.unix_ms()};
    lie.phase = wire::AccusationPhase::confirmed;
    peer.say(link, gossip_of(wire::sign(peer.key, lie).envelope));
}

// Sends a signed digest with one bit flipped.
void forge(HostilePeer& peer, HostileLink& link) {
    base::Bytes envelope = digest_of(peer);
    envelope[envelope.size() - 40] ^= 1U;
    peer.say(link, gossip_of(envelope));
}

// Claims to have restarted, and to publish and keep all topics, but serves nothing.
void announce(HostilePeer& peer, HostileLink& link) {
    wire::Digest digest = std::get<wire::Digest>(wire::open_signed_message(digest_of(peer))->claim);
    digest.started_unix_ms = peer.unix_ms();
    digest.holdings.publishes.add("*");
    digest.holdings.keeps.add("*");
    peer.say(link, gossip_of(wire::sign(peer.key, digest).envelope));
}

// Replays a captured message by gossip, which drops recent duplicates, or by directory sync, which does not.
void replay(HostilePeer& peer, HostileLink& link) {
    const auto& overheard = peer.campaign.overheard;
    if (overheard.empty()) return;
    const base::Bytes& content = overheard[peer.campaign.rng.index(overheard.size())];
    if (link.is_gossip)
        peer.say(link, gossip_of(content));
    else if (content.size() <= wire::kSignedMessageMax)
        peer.ask(link, wire::encode(wire::SyncTurn{{}, {}, {content}}));
}

void join_backbone(HostilePeer& peer, HostileLink& link) {
    const wire::SwarmMessage message = wire::MembershipMessage{wire::Join{peer.peer_data()}};
    peer.say(link, fabric::backbone_swarm("default"), wire::encode(message));
}

void speak_for(std::string mesh, HostilePeer& peer, HostileLink& link) {
    wire::Summary lie;
    lie.fabric = "default";
    lie.mesh = std::move(mesh);
    lie.sequence = wire::Sequence{peer.unix_ms()};
    lie.gateways = {{peer.key.id(), {peer.address}}};
    lie.members = {{"broker", 1000}};
    peer.say(link, fabric::backbone_swarm(lie.fabric), wire::encode(gossip_of(wire::sign(peer.key, lie).envelope)));
}

void claim_mesh(HostilePeer& peer, HostileLink& link) {
    speak_for(peer.campaign.mesh, peer, link);
}

void invent_mesh(HostilePeer& peer, HostileLink& link) {
    speak_for("invented" + std::to_string(peer.campaign.rng.below(100)), peer, link);
}

// Applies to join with a random secret, and an invitation that only seems to be the node's.
void guess_token(HostilePeer& peer, HostileLink& link) {
    wire::JoinToken token;
    peer.campaign.rng.fill(token.secret);
    token.invitation = *wire::sign_invitation(peer.key, {peer.campaign.mesh,
                                                         "stranger",
                                                         {},
                                                         wire::kExpiryMax,
                                                         {peer.address},
                                                         wire::invitation_key(token.secret).id()});
    std::ranges::copy(link.node.bytes, token.invitation.envelope.begin() + 1);
    const base::Bytes application = wire::sign_application(token, peer.key.id());
    peer.ask(link, wire::encode(wire::Hello{1, peer.campaign.mesh, "stranger", 1, application}));
}

void ask_for_echoes(HostilePeer& peer, HostileLink& link) {
    for (int echo = 0; echo < 8; ++echo)
        peer.ask(link, wire::encode(wire::Echo{base::Bytes(wire::kEchoMax, 'x')}));
}

// Requests the node's own log of the tenant "test", from the beginning.
void ask_for_events(HostilePeer& peer, HostileLink& link) {
    base::Bytes frames;
    wire::append_frame(frames, wire::OpenLogs{wire::ReaderRole::subscriber, {"**"}});
    wire::append_frame(frames, wire::ReadLog{1, {link.node, "test"}, wire::Span{{}, wire::kBeyondAll}});
    peer.ask(link, frames, false);
}

// Sends a neighbour a large message, and then requests it back repeatedly.
void graft(HostilePeer& peer, HostileLink& link) {
    const base::Bytes content(4000, 'x');
    if (link.messages++ == 0) peer.say(link, gossip_of(content));
    for (int times = 0; times < 32; ++times)
        peer.say(link, wire::BroadcastMessage{wire::Graft{base::MessageId{base::blake3(content)}, {}}});
}

// Sends STREAM frames (RFC 9000 section 19.8) of one byte each, 8 KiB apart, but never a stream's first byte. The
// frames stay within the stream's window, or the connection would end before they cost anything.
void leave_gaps(HostilePeer& peer, HostileLink& link) {
    base::Bytes frames;
    const auto byte = [](std::int64_t value) { return static_cast<std::uint8_t>(value); };
    while (frames.size() < 900) {
        const auto stream = peer.endpoint.open_stream(link.connection, quic::Direction::bidirectional);
        if (!stream) break;
        for (std::int64_t offset = 8192; std::cmp_less(offset, quic::kFirstStreamWindow); offset += 8192)
            frames.insert(frames.end(), {0x0e, byte(0x40 | stream->value >> 8), byte(stream->value), 0x80,
                                         byte(offset >> 16), byte(offset >> 8), 0, 1, 'x'});
    }
    if (!frames.empty()) peer.inject(link, std::move(frames));
}

void garble(HostilePeer& peer, HostileLink& link) {
    base::Rng& rng = peer.campaign.rng;
    const base::Bytes edits = peer.campaign.random_bytes(3 * rng.index(3));
    say_altered(peer, link, static_cast<std::uint8_t>(rng.next()), rng, edits);
}

constexpr auto kAlways = Endured::meanwhile;
constexpr auto kLater = Endured::afterwards;
constexpr std::array kAttacks{
    Attack{"silent-gossip", Speaks::gossip, Aims::first_node, Reads::all, kAlways, stay_silent, stay_silent},
    Attack{"silent-mesh", Speaks::mesh, Aims::first_node, Reads::all, kAlways, stay_silent, stay_silent},
    Attack{"half-open", Speaks::gossip, Aims::first_node, Reads::retries_only, kAlways, stay_silent, stay_silent},
    Attack{"reflect", Speaks::gossip, Aims::first_node, Reads::all, kAlways, join, name_third_party},
    Attack{"punch", Speaks::both, Aims::any_node, Reads::all, kAlways, introduce, punch_third_party},
    Attack{"eclipse", Speaks::gossip, Aims::any_node, Reads::all, kAlways, join, join},
    Attack{"accuse", Speaks::gossip, Aims::any_node, Reads::all, kAlways, introduce, accuse},
    Attack{"forge", Speaks::gossip, Aims::any_node, Reads::all, kAlways, join, forge},
    Attack{"announce", Speaks::gossip, Aims::any_node, Reads::all, kAlways, introduce, announce},
    Attack{"replay", Speaks::both, Aims::any_node, Reads::gossip, kLater, introduce, replay},
    Attack{"false-gateway", Speaks::gossip, Aims::first_node, Reads::all, kLater, join_backbone, claim_mesh},
    Attack{"false-meshes", Speaks::gossip, Aims::first_node, Reads::all, kAlways, join_backbone, invent_mesh},
    Attack{"unread", Speaks::mesh, Aims::first_node, Reads::no_streams, kAlways, introduce, ask_for_echoes},
    Attack{"unread-events", Speaks::mesh, Aims::first_node, Reads::no_streams, kAlways, introduce, ask_for_events},
    Attack{"unread-gossip", Speaks::gossip, Aims::first_node, Reads::no_streams, kAlways, join, graft},
    Attack{"gaps", Speaks::mesh, Aims::first_node, Reads::all, kAlways, introduce, leave_gaps},
    Attack{"guess-token", Speaks::mesh, Aims::first_node, Reads::all, kAlways, guess_token, guess_token},
    Attack{"ask-for-dials", Speaks::mesh, Aims::any_node, Reads::all, kAlways, introduce, ask_for_dials},
    Attack{"garble", Speaks::both, Aims::any_node, Reads::gossip, kLater, introduce, garble},
};

}  // namespace

std::span<const Attack> attacks() {
    return kAttacks;
}

const Attack* find_attack(std::string_view name) {
    const auto found = std::ranges::find(kAttacks, name, &Attack::name);
    return found == kAttacks.end() ? nullptr : &*found;
}

wire::SwarmMessage gossip_of(const base::Bytes& content) {
    return wire::BroadcastMessage{wire::Gossip{base::MessageId{base::blake3(content)}, content, {}}};
}

base::Bytes digest_of(const HostilePeer& peer) {
    wire::Digest digest;
    digest.mesh = peer.campaign.mesh;
    digest.type = "stranger";
    digest.sequence = wire::Sequence{peer.unix_ms()};
    digest.addrs = {peer.address};
    digest.ticket = peer.ticket;
    return wire::sign(peer.key, digest).envelope;
}

void introduce(HostilePeer& peer, HostileLink& link) {
    if (link.is_gossip) {
        join(peer, link);
        return peer.say(link, gossip_of(digest_of(peer)));
    }
    wire::Hello hello{1, peer.campaign.mesh, "stranger", 1, peer.ticket};
    hello.release = wire::Release{{0, 3, 0}};
    peer.ask(link, wire::encode(hello));
}

}  // namespace grapevine::sim
