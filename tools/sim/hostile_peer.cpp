#include "tools/sim/hostile_peer.hpp"

#include <algorithm>

#include "kernel/node/node.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/extensions.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

quic::Config config_for(const Attack& attack) {
    quic::Config config;
    if (attack.speaks != Speaks::mesh) config.alpns.emplace_back(wire::kGossipAlpn);
    if (attack.speaks != Speaks::gossip) config.alpns.emplace_back(wire::kMeshAlpn);
    if (attack.reads == Reads::retries_only) config.handshake_timeout = 250ms;
    if (attack.reads == Reads::no_streams) config.limits.stream_window_bytes = 1;
    return config;
}

bool is_retry(base::ByteView packet) {
    return !packet.empty() && (packet[0] & 0xF0U) == 0xF0U;
}

}  // namespace

base::Bytes Campaign::random_bytes(std::size_t count) {
    base::Bytes bytes(count);
    rng.fill(bytes);
    return bytes;
}

HostilePeer::HostilePeer(Campaign& all, const base::SecretKey& own_key, const base::SocketAddr& own_address,
                         telemetry::Ledger& ledger)
    : campaign(all),
      key(own_key),
      address(own_address),
      ticket(all.ticket_of ? all.ticket_of(key.id()) : base::Bytes{}),
      endpoint(config_for(*all.attack), key, all.rng, ledger) {}

void HostilePeer::act(base::TimePoint now) {
    const Attack& attack = *campaign.attack;
    const auto& node = campaign.nodes[attack.aims == Aims::any_node ? campaign.rng.index(campaign.nodes.size()) : 0];
    // In a closed mesh, gossip counts only after a hello.
    const bool greets = attack.speaks == Speaks::both || !ticket.empty();
    if (greets && link_to(node, false, now) == nullptr) return;
    const bool is_gossip = attack.speaks == Speaks::both ? campaign.rng.chance(0.5) : attack.speaks == Speaks::gossip;
    if (HostileLink* link = link_to(node, is_gossip, now)) attack.act(*this, *link);
}

HostileLink* HostilePeer::link_to(const wire::EndpointAddr& node, bool is_gossip, base::TimePoint now) {
    now_ = now;
    if (const auto link = links_.find({node.id, is_gossip}); link != links_.end())
        return link->second.is_connected ? &link->second : nullptr;
    std::vector<base::SocketAddr> candidates;
    for (const wire::TransportAddr& addr : node.addrs)
        if (const auto* direct = std::get_if<base::SocketAddr>(&addr); direct != nullptr && candidates.empty())
            candidates.push_back(*direct);
    if (const auto made = endpoint.connect(node.id, candidates, is_gossip ? wire::kGossipAlpn : wire::kMeshAlpn, now))
        links_[{node.id, is_gossip}] = {*made, node.id, is_gossip};
    return nullptr;
}

void HostilePeer::on_datagram(const base::SocketAddr& from, base::ByteView payload, base::TimePoint now) {
    if (campaign.attack->reads != Reads::retries_only || is_retry(payload))
        endpoint.on_datagram({address, from, quic::Ecn::not_ect, payload, 0}, now);
}

void HostilePeer::flush(base::TimePoint now, const quic::Endpoint::TransmitSink& sink) {
    now_ = now;
    while (auto event = endpoint.poll_event()) {
        if (const auto* made = std::get_if<quic::Connected>(&*event)) {
            on_connected(*made);
        } else if (const auto* data = std::get_if<quic::StreamData>(&*event)) {
            if (campaign.attack->reads == Reads::gossip && !data->stream.is_bidirectional()) overhear(*data);
            if (campaign.attack->reads != Reads::no_streams)
                endpoint.consume(data->connection, data->stream, data->data.size());
        } else if (const auto* closed = std::get_if<quic::Closed>(&*event)) {
            std::erase_if(links_, [&](const auto& link) { return link.second.connection == closed->connection; });
            std::erase_if(readers_, [&](const auto& reader) { return reader.first.first == closed->connection; });
        }
    }
    const quic::Translation translation(injected_);
    endpoint.flush(now, sink);
}

// Accepts incoming gossip connections as a neighbour that forwards nothing. Incoming sessions never get a hello.
void HostilePeer::on_connected(const quic::Connected& made) {
    const bool is_gossip = made.alpn == wire::kGossipAlpn;
    if (made.origin == quic::Origin::incoming && !is_gossip) return;
    HostileLink& link = links_[{made.peer, is_gossip}] = {made.connection, made.peer, is_gossip, true};
    if (made.origin == quic::Origin::incoming)
        say(link, wire::MembershipMessage{wire::Neighbor{wire::Priority::high, peer_data()}});
    else if (!is_gossip && campaign.attack->speaks == Speaks::gossip)
        introduce(*this, link);
    else
        campaign.attack->begin(*this, link);
}

void HostilePeer::overhear(const quic::StreamData& data) {
    wire::FrameReader& reader = readers_[{data.connection, data.stream}];
    reader.feed(data.data);
    for (auto body = reader.next(); body && *body; body = reader.next()) {
        auto message = wire::decode_swarm_message(**body);
        auto* gossip = message ? std::get_if<wire::Gossip>(std::get_if<wire::BroadcastMessage>(&*message)) : nullptr;
        if (gossip == nullptr) continue;
        auto& kept = campaign.overheard;
        if (kept.size() == kOverheardMax) kept.erase(kept.begin() + kOverheardMax / 2);
        kept.push_back(std::move(gossip->content));
    }
}

void HostilePeer::say(HostileLink& link, const base::SwarmId& swarm, base::ByteView body) {
    if (!link.swarms.contains(swarm)) {
        const auto stream = endpoint.open_stream(link.connection, quic::Direction::unidirectional);
        if (!stream) return;
        link.swarms[swarm] = *stream;
        (void)endpoint.write(link.connection, *stream, wire::encode_stream_header(swarm), false);
    }
    const base::Bytes frame = wire::encode_frame(body);
    if (endpoint.write(link.connection, link.swarms[swarm], frame, false).value_or(0) < frame.size())
        link.swarms.erase(swarm);
}

void HostilePeer::say(HostileLink& link, const wire::SwarmMessage& message) {
    say(link, node::Node::swarm_of_mesh(campaign.mesh), wire::encode(message));
}

std::optional<quic::StreamRef> HostilePeer::ask(const HostileLink& link, base::ByteView bytes, bool fin) {
    const auto stream = endpoint.open_stream(link.connection, quic::Direction::bidirectional);
    if (!stream) return std::nullopt;
    (void)endpoint.write(link.connection, *stream, bytes, fin);
    return *stream;
}

void HostilePeer::deliver(HostileLink& link, base::ByteView frame) {
    if (!link.deliveries || !endpoint.write(link.connection, *link.deliveries, frame, false))
        link.deliveries = ask(link, frame, false);
}

void HostilePeer::inject(const HostileLink& link, base::Bytes frames) {
    injected_ = std::move(frames);
    (void)endpoint.send_datagram(link.connection, injected_);
}

wire::PeerData HostilePeer::peer_data() const {
    return wire::encode(wire::AddrInfo{{}, {address}});
}

std::uint64_t HostilePeer::unix_ms() const {
    return static_cast<std::uint64_t>((campaign.unix_time_at_zero + now_.time_since_epoch()) / 1ms);
}

}  // namespace grapevine::sim
