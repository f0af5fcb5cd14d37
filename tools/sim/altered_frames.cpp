// Builds valid frames of each kind about existing nodes, and mutates them slightly. Used by the `garble` attack and by
// the whole-node fuzzer.

#include <algorithm>

#include "base/blake3.hpp"
#include "base/wire/envelope.hpp"
#include "base/wire/frame_splitter.hpp"
#include "kernel/node/node.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/mesh.hpp"
#include "services/admission/wire/admission_messages.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/fabric/core/duty.hpp"
#include "services/fabric/wire/resolve.hpp"
#include "services/fabric/wire/summary.hpp"
#include "services/fabric/wire/watch.hpp"
#include "services/topics/wire/event_frames.hpp"
#include "services/topics/wire/event_holders.hpp"
#include "tools/sim/hostile_peer.hpp"

namespace grapevine::sim {

namespace {

class Alterer {
public:
    Alterer(HostilePeer& peer, HostileLink& link, base::Rng& choices, base::ByteView edits)
        : peer_(peer), link_(link), rng_(choices), edits_(edits), mesh_(peer.campaign.mesh) {}

    void on_gossip_link(unsigned kind) {
        const base::SwarmId backbone = fabric::backbone_swarm("default");
        const base::SwarmId swarm = rng_.chance(0.2) ? backbone : node::Node::swarm_of_mesh(mesh_);
        switch (kind % 16) {
            case 0: return peer_.say(link_, backbone, wire::encode(gossip_of(summary())));
            case 1:
            case 2:
            case 3:
            case 4: return peer_.say(link_, gossip_of(signed_message()));
            default: return peer_.say(link_, swarm, altered(wire::encode(swarm_message(kind % 16 - 5))));
        }
    }

    void on_session(unsigned kind) {
        if (kind % 24 == 23) return end_stream();
        if (kind % 24 >= 16) return deliver(kind % 24 - 16);
        const wire::MeshFrame frame = mesh_frame(kind % 24);
        peer_.ask(link_, altered_frame(wire::encode(frame)), rng_.chance(0.8));
    }

    // A QUIC frame (RFC 9000 section 19) of any type, followed by small numbers.
    void of_quic() {
        base::Bytes frames{static_cast<std::uint8_t>(rng_.below(0x1f))};
        for (std::size_t field = rng_.index(6); field > 0; --field)
            frames.push_back(static_cast<std::uint8_t>(rng_.below(16)));
        peer_.inject(link_, altered(std::move(frames)));
    }

private:
    base::Bytes altered(base::Bytes bytes) {
        for (; edits_.size() >= 3 && !bytes.empty(); edits_ = edits_.subspan(3)) {
            const auto at = bytes.begin() + static_cast<std::ptrdiff_t>(edits_[1] % bytes.size());
            const std::uint8_t value = edits_[2];
            switch (edits_[0] % 8) {
                case 0: bytes.insert(at, value); break;
                case 1: bytes.erase(at); break;
                case 2: bytes.erase(at, bytes.end()); break;
                case 3: bytes.insert(at, value % 10, 0xff); break;  // A huge number.
                case 4: *at = static_cast<std::uint8_t>(*at + value); break;
                default: *at = value;
            }
        }
        return bytes;
    }
    // Mutates the payload, but keeps the tag and length valid.
    base::Bytes altered_frame(const base::Bytes& frame) {
        const auto payload = std::find_if(frame.begin() + 1, frame.end(), [](auto byte) { return byte < 0x80; }) + 1;
        return wire::frame_bytes(frame[0], altered({payload, frame.end()}));
    }
    base::Bytes signed_again(std::string_view domain, const base::Bytes& envelope) {
        const auto read = wire::read_envelope("own", envelope, envelope.size());
        return wire::sign_envelope(peer_.key, domain, read->kind, altered({read->body.begin(), read->body.end()}));
    }

    wire::EndpointAddr any_node() {
        const auto& nodes = peer_.campaign.nodes;
        return rng_.chance(0.2) ? wire::EndpointAddr{peer_.key.id(), {peer_.address}} : nodes[rng_.index(nodes.size())];
    }
    wire::PeerInfo any_peer() { return {any_node().id, peer_.peer_data()}; }
    base::Bytes overheard() {
        const auto& all = peer_.campaign.overheard;
        return all.empty() ? digest_of(peer_) : all[rng_.index(all.size())];
    }
    wire::Sequence any_sequence() { return {peer_.unix_ms() - rng_.below(20'000)}; }
    std::string any_name() {
        switch (rng_.below(6)) {
            case 0: return any_node().id.hex();
            case 1: return wire::holders_target(link_.node);
            case 2: return wire::watch_target({link_.node, static_cast<wire::WatchSubject>(rng_.below(2))});
            case 3: return "mesh" + std::to_string(rng_.below(4)) + ".gateway";
            default: return mesh_ + (rng_.chance(0.5) ? ".broker" : ".gateway");
        }
    }

    base::Bytes signed_message() {
        constexpr std::string_view kDomain = "grapevine statement 1";
        if (rng_.chance(0.5)) {
            const wire::Accusation claim{1, mesh_, any_node().id, any_sequence(),
                                         static_cast<wire::AccusationPhase>(rng_.below(2))};
            return signed_again(kDomain, wire::sign(peer_.key, claim).envelope);
        }
        wire::Digest claim;
        claim.mesh = mesh_;
        claim.type = "stranger";
        claim.sequence = {peer_.unix_ms()};
        claim.presence = rng_.chance(0.1) ? wire::Presence::leaving : wire::Presence::present;
        claim.addrs = any_node().addrs;
        claim.neighbors = {any_node().id};
        if (rng_.chance(0.2)) claim.holdings = {{rng_.next()}, {rng_.next()}, 1};
        claim.ticket = peer_.ticket;
        return signed_again(kDomain, wire::sign(peer_.key, claim).envelope);
    }
    base::Bytes summary() {
        wire::Summary claim;
        claim.fabric = "default";
        claim.mesh = "mesh" + std::to_string(rng_.below(5));
        claim.sequence = {peer_.unix_ms()};
        claim.gateways = {{peer_.key.id(), {peer_.address}}, any_node()};
        claim.members = {{"broker", 2}};
        return signed_again("grapevine summary 1", wire::sign(peer_.key, claim).envelope);
    }

    wire::SwarmMessage swarm_message(unsigned kind) {
        using Broadcast = wire::BroadcastMessage;
        using Membership = wire::MembershipMessage;
        const wire::Ttl ttl{static_cast<std::uint16_t>(rng_.below(8))};
        switch (kind) {
            case 0: return Membership{wire::Join{peer_.peer_data()}};
            case 1: return Membership{wire::ForwardJoin{any_peer(), ttl}};
            case 2: return Membership{wire::Shuffle{any_node().id, {any_peer(), any_peer()}, ttl}};
            case 3: return Membership{wire::ShuffleReply{{any_peer(), any_peer()}}};
            case 4: return Membership{wire::Neighbor{static_cast<wire::Priority>(rng_.below(2)), peer_.peer_data()}};
            case 5: return Membership{wire::Disconnect{rng_.chance(0.5), false}};
            case 6: return Broadcast{wire::Prune{}};
            case 7: return Broadcast{wire::Graft{base::MessageId{base::blake3(overheard())}, {}}};
            case 8: return Broadcast{wire::IHave{{{base::MessageId{base::blake3(digest_of(peer_))}, {}}}}};
            default: return gossip_of(overheard());
        }
    }

    wire::MeshFrame mesh_frame(unsigned kind) {
        const base::EndpointId id = any_node().id;
        const std::vector here{peer_.address};
        switch (kind) {
            case 0: return wire::Hello{1, mesh_, "stranger", rng_.below(3), peer_.ticket};
            case 1: return wire::Refused{wire::RefusalCode::busy, "no"};
            case 2: return wire::Ping{7};
            case 3: return wire::Pong{7};
            case 4: return wire::Echo{base::Bytes(rng_.index(200), 'x')};
            case 5: return wire::SyncTurn{{{{}, wire::Fingerprint{}}}, {id}, {}};
            case 6: return wire::SyncTurn{{{{}, std::vector<wire::KnownEntry>{{id, any_sequence()}}}}, {}, {}};
            case 7: return wire::SyncTurn{{}, {id}, {signed_message()}};
            case 8: return wire::frame_of(wire::Resolve{any_name(), static_cast<std::uint8_t>(rng_.below(4))});
            case 9: return wire::frame_of(wire::Resolved{wire::ResolveCode::found, {{1, digest_of(peer_)}}, ""});
            case 10: return wire::ServiceFrame{wire::kAdmissionKind, peer_.ticket};
            case 11: return wire::ObservedAddress{peer_.address};
            case 12: return wire::PunchMe{id, here, static_cast<wire::OuterPorts>(rng_.below(3))};
            case 13: return wire::Introduce{id, here};
            case 14: return wire::Locate{id};
            default: return wire::Located{peer_.address, 9};
        }
    }

    void deliver(unsigned kind) {
        wire::Deliver message;
        message.sequence = {rng_.chance(0.8) ? ++link_.messages : 1 + rng_.below(link_.messages + 1)};
        message.kind = static_cast<wire::MessageKind>(rng_.below(2));
        message.copy = static_cast<wire::MessageCopy>(rng_.below(2));
        message.after = {rng_.chance(0.5) ? 0 : rng_.below(message.sequence.value + 1)};
        message.settled = {rng_.below(message.sequence.value)};
        message.time_left_ms = static_cast<std::uint32_t>(rng_.below(3000));
        message.name = any_name();
        if (kind == 0) {
            const wire::OpenStream open{message.sequence, message.time_left_ms, message.name};
            peer_.ask(link_, altered_frame(wire::encode(open)), false);
        } else if (kind == 1) {
            base::Bytes bytes = altered_frame(wire::encode(wire::DeliverLarge{message, 100}));
            bytes.resize(bytes.size() + (rng_.chance(0.7) ? 100 : rng_.index(200)));
            peer_.ask(link_, bytes, rng_.chance(0.8));
        } else if (kind == 2) {
            peer_.deliver(link_, altered_frame(rng_.chance(0.5) ? wire::encode(wire::Window{1, 1})
                                                                : wire::encode(wire::Outcome{})));
        } else if (rng_.chance(0.3)) {
            read_logs();
        } else {
            message.payload = wire::encode(wire::HoldersQuery{});
            peer_.deliver(link_, altered_frame(wire::encode(message)));
        }
    }

    void read_logs() {
        const wire::LogId log{link_.node, "test"};
        const wire::Position position{rng_.below(2) * rng_.next(), rng_.below(10)};
        const std::vector<wire::LogFrame> frames{wire::OpenLogs{static_cast<wire::ReaderRole>(rng_.below(3)), {"**"}},
                                                 wire::ReadLog{1, log, wire::ReadStart{}},
                                                 wire::ReadLog{2, log, wire::Span{position, wire::kBeyondAll}},
                                                 wire::LogKept{log.tenant, {{}, position}},
                                                 wire::StopRead{2},
                                                 wire::Park{}};
        base::Bytes bytes;
        for (const wire::LogFrame& frame : frames)
            if (rng_.chance(0.8)) wire::append_frame(bytes, frame);
        peer_.ask(link_, altered(bytes), false);
    }

    // Resets, stops or writes to one of the first streams that this side opened.
    void end_stream() {
        const quic::StreamRef stream{4 * static_cast<std::int64_t>(rng_.below(8))};
        switch (rng_.below(3)) {
            case 0: return peer_.endpoint.reset_stream(link_.connection, stream, rng_.below(20));
            case 1: return peer_.endpoint.stop_sending(link_.connection, stream, rng_.below(20));
            default: (void)peer_.endpoint.write(link_.connection, stream, edits_, rng_.chance(0.5));
        }
    }

    HostilePeer& peer_;
    HostileLink& link_;
    base::Rng& rng_;
    base::ByteView edits_;  // Edits not yet applied.
    const std::string& mesh_;
};

}  // namespace

void say_altered(HostilePeer& peer, HostileLink& link, std::uint8_t kind, base::Rng& choices, base::ByteView edits) {
    Alterer alterer(peer, link, choices, edits);
    if (kind >= 240) return alterer.of_quic();
    link.is_gossip ? alterer.on_gossip_link(kind) : alterer.on_session(kind);
}

}  // namespace grapevine::sim
