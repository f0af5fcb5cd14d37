#include "kernel/transport/gossip_links.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "kernel/transport/session_types.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::transport {

namespace {

// The assumed size of a small message, used to reserve space for all messages of one read at once.
constexpr std::size_t kSmallMessageBytes = 192;
constexpr std::size_t kMessagesExpectedMax = 256;

}  // namespace

GossipLinks::GossipLinks(quic::Endpoint& endpoint, telemetry::Ledger& ledger, Candidates candidates,
                         IsNeighbor is_neighbor)
    : endpoint_(endpoint), ledger_(ledger), candidates_(std::move(candidates)), is_neighbor_(std::move(is_neighbor)) {}

GossipLinks::Link* GossipLinks::find_link(quic::ConnectionRef connection) {
    const auto it = by_connection_.find(connection);
    return it == by_connection_.end() ? nullptr : &it->second;
}

void GossipLinks::erase_link(quic::ConnectionRef connection) {
    pacing_.forget(connection);
    by_connection_.erase(connection);
    close_by_.erase(connection);
}

std::optional<base::Bytes> GossipLinks::frame_of(const wire::SwarmMessage& message) {
    const base::Bytes body = wire::encode(message);
    // iroh's send limit is one byte below its receive limit, so we never send a body of the full size either.
    if (body.size() < wire::kGossipMessageMax) return wire::encode_frame(body);
    ++counters_.dropped_oversize;
    return std::nullopt;
}

void GossipLinks::send(const base::EndpointId& peer, const base::SwarmId& swarm, const base::Bytes& frame,
                       base::TimePoint now, LinkEffects& out) {
    Peer* found = find_or_dial(peer, now, out);
    if (found == nullptr) return;
    if (found->queue.empty() && try_send(*found, swarm, frame, now)) return;
    if (found->queue.push({swarm, frame}) == base::Admitted::no) ++counters_.dropped_queue_full;
}

GossipLinks::Peer* GossipLinks::find_or_dial(const base::EndpointId& id, base::TimePoint now, LinkEffects& out) {
    const auto it = peers_.find(id);
    if (it != peers_.end() && it->second.current) return &it->second;
    if (it == peers_.end() && !make_room(now, out)) {
        out.push_back(LinkLost{id, {quic::CloseCause::unreachable, 0, "too many gossip peers"}});
        return nullptr;
    }
    Peer& peer = it == peers_.end() ? peers_.try_emplace(id, ledger_).first->second : it->second;
    return dial(id, peer, now, out) ? &peer : nullptr;
}

bool GossipLinks::dial(const base::EndpointId& id, Peer& peer, base::TimePoint now, LinkEffects& out) {
    const auto candidates = candidates_(id);
    auto connection = candidates.empty() ? base::Result<quic::ConnectionRef>(base::fail("no address is known"))
                                         : endpoint_.connect(id, candidates, wire::kGossipAlpn, now);
    if (!connection) {
        ++(candidates.empty() ? counters_.dropped_no_address : counters_.dial_failures);
        if (peer.connections.empty()) forget(id);
        out.push_back(LinkLost{id, {quic::CloseCause::unreachable, 0, connection.error().message}});
        return false;
    }
    ++counters_.dials;
    Link& link = by_connection_[*connection];
    link.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::gossip_link);
    link.peer = id;
    link.made = now;
    peer.connections.push_back(*connection);
    peer.current = *connection;
    out.push_back(LinkDialled{*connection, id});
    return true;
}

bool GossipLinks::try_send(Peer& peer, const base::SwarmId& swarm, const base::Bytes& frame, base::TimePoint now) {
    Outgoing* outgoing = outgoing_for(peer, swarm);
    if (outgoing == nullptr) return false;
    const SwarmStream stream{swarm, *peer.current, find_link(*peer.current)->peer};
    ++counters_.messages_sent;
    counters_.bytes_sent += frame.size();
    if (outgoing->waiting().size() + frame.size() > kPendingBytesMax) {
        ++counters_.dropped_pending_full;
        pacing_.on_missed(stream);
        return true;
    }
    outgoing->pending.insert(outgoing->pending.end(), frame.begin(), frame.end());
    push(stream, *outgoing, now);
    return true;
}

// Returns our stream for the swarm on the current connection, opening it if needed. Null if none can be opened.
GossipLinks::Outgoing* GossipLinks::outgoing_for(Peer& peer, const base::SwarmId& swarm) {
    Link* link = peer.current ? find_link(*peer.current) : nullptr;
    if (link == nullptr || !link->connected) return nullptr;
    const auto it = link->outgoing.find(swarm);
    if (it != link->outgoing.end() && !it->second.fin) return &it->second;
    const auto stream = endpoint_.open_stream(*peer.current, quic::Direction::unidirectional);
    if (!stream) return nullptr;
    Outgoing& outgoing = link->outgoing[swarm];
    outgoing = Outgoing{*stream, wire::encode_stream_header(swarm), 0, false, false};
    return &outgoing;
}

void GossipLinks::push(const SwarmStream& stream, Outgoing& outgoing, base::TimePoint now) {
    if (outgoing.fin_sent) return;
    const auto taken = endpoint_.write(stream.connection, outgoing.stream, outgoing.waiting(), outgoing.fin);
    if (!taken) return;
    outgoing.fin_sent = outgoing.fin && *taken == outgoing.waiting().size();
    outgoing.taken += *taken;
    if (outgoing.taken * 2 >= outgoing.pending.size()) {  // Compact. No byte is moved twice.
        const auto first = outgoing.pending.begin();
        outgoing.pending.erase(first, first + static_cast<std::ptrdiff_t>(std::exchange(outgoing.taken, 0)));
    }
    // A finishing stream does not apply back-pressure to the swarm.
    outgoing.fin ? pacing_.forget(stream) : pacing_.on_written(stream, *taken, outgoing.waiting().size(), now);
}

bool GossipLinks::has_room(const base::SwarmId& swarm, base::TimePoint now) const {
    return pacing_.has_room(swarm) && pacing_.may_broadcast(swarm, now) && !is_crowded();
}

bool GossipLinks::is_crowded() const {
    return std::any_of(peers_.begin(), peers_.end(),
                       [](const auto& entry) { return entry.second.queue.size() >= kQueueWhileDialingMax / 2; });
}

bool GossipLinks::take_room(const base::SwarmId& swarm, std::size_t bytes, base::TimePoint now) {
    if (!has_room(swarm, now)) {
        refused_.insert(swarm);
        return false;
    }
    pacing_.on_broadcast(swarm, bytes, now);
    return true;
}

void GossipLinks::release() {
    for (const SwarmPacing::Held& held : pacing_.release())
        endpoint_.consume(held.connection, held.stream, held.bytes);
}

std::optional<SwarmFlow> GossipLinks::poll_flow(base::TimePoint now) {
    for (const base::SwarmId& swarm : refused_)
        if (has_room(swarm, now)) return SwarmRoom{refused_.extract(swarm).value()};
    return pacing_.poll();
}

void GossipLinks::drain_queue(Peer& peer, base::TimePoint now) {
    while (!peer.queue.empty()) {
        if (!try_send(peer, peer.queue.front().swarm, peer.queue.front().frame, now)) return;
        (void)peer.queue.pop();
    }
}

void GossipLinks::finish_swarm(const base::EndpointId& peer, const base::SwarmId& swarm, base::TimePoint now) {
    const auto it = peers_.find(peer);
    if (it == peers_.end() || !it->second.current) return;
    Link* link = find_link(*it->second.current);
    if (link == nullptr) return;
    const auto stream = link->outgoing.find(swarm);
    if (stream == link->outgoing.end()) return;
    stream->second.fin = true;
    push({swarm, *it->second.current, peer}, stream->second, now);
}

void GossipLinks::drop(const base::EndpointId& peer, base::TimePoint now) {
    const auto it = peers_.find(peer);
    if (it == peers_.end()) return;
    it->second.current.reset();
    const auto connections = it->second.connections;
    for (const auto connection : connections)
        if (const Link* link = find_link(connection); link != nullptr && !link->connected)
            close(connection, "not needed any more", now);
        else
            retire(connection, Retirement::dropped, now);
}

void GossipLinks::close(quic::ConnectionRef connection, std::string_view why, base::TimePoint now) {
    const base::EndpointId id = find_link(connection)->peer;
    erase_link(connection);
    endpoint_.close(connection, kCloseIdle, why, now);
    const auto peer = peers_.find(id);
    if (peer == peers_.end()) return;
    std::erase(peer->second.connections, connection);
    if (peer->second.connections.empty()) forget(id);
}

void GossipLinks::renew(const base::EndpointId& id, base::TimePoint now, LinkEffects& out) {
    const auto it = peers_.find(id);
    const Link* link = it == peers_.end() || !it->second.current ? nullptr : find_link(*it->second.current);
    if (link != nullptr && link->connected && !candidates_(id).empty()) (void)dial(id, it->second, now, out);
}

void GossipLinks::abandon(const base::EndpointId& peer, node::Abandonment why, base::TimePoint now) {
    const auto it = peers_.find(peer);
    if (it == peers_.end()) return;
    const auto connections = it->second.connections;
    for (const auto connection : connections) {
        erase_link(connection);
        if (why == node::Abandonment::not_admitted)
            endpoint_.close(connection, kCloseRefused, wire::kDenialText, now);
        else
            endpoint_.close(connection, kCloseIdle, "peer is gone", now);
    }
    forget(peer);
}

void GossipLinks::probe(const base::EndpointId& peer, base::Now now) {
    if (const auto connection = current(peer)) endpoint_.probe(*connection, now);
}

void GossipLinks::on_connected(const quic::Connected& event, base::TimePoint now, LinkEffects& out) {
    Link& link = by_connection_[event.connection];
    if (!link.ledger_entry) link.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::gossip_link);
    link.peer = event.peer;
    link.origin = event.origin;
    link.source = event.source;
    link.connected = true;
    link.made = now;
    auto it = peers_.find(event.peer);
    if (it == peers_.end()) {
        if (!make_room(now, out)) {
            erase_link(event.connection);
            endpoint_.close(event.connection, 0, "too many gossip peers", now);
            return;
        }
        it = peers_.try_emplace(event.peer, ledger_).first;
    }
    Peer& peer = it->second;
    if (std::find(peer.connections.begin(), peer.connections.end(), event.connection) == peer.connections.end())
        peer.connections.push_back(event.connection);
    if (link.retirement != Retirement::none) return;
    choose_current(peer, event.connection, now);
    retire_renewed(peer, now);
    drain_queue(peer, now);
    prove_by_.insert_or_assign(event.peer, now + base::strangers::kProofWithin);
    review(event.peer);
    out.push_back(LinkUp{event.peer});
}

void GossipLinks::on_stream_opened(const quic::StreamOpened& event, base::TimePoint now) {
    Link* link = find_link(event.connection);
    if (link == nullptr) return;
    if (event.stream.is_bidirectional() || link->incoming.size() >= kSwarmStreamsMax) {
        endpoint_.stop_sending(event.connection, event.stream, 0);
        if (event.stream.is_bidirectional()) endpoint_.reset_stream(event.connection, event.stream, 0);
        ++counters_.bad_headers;
        return;
    }
    (void)now;
    link->incoming.try_emplace(event.stream);
}

void GossipLinks::on_stream_data(const quic::StreamData& event, base::TimePoint now, LinkEffects& out) {
    Link* link = find_link(event.connection);
    if (link == nullptr) return endpoint_.consume(event.connection, event.stream, event.data.size());
    if (prove_by_.contains(link->peer)) {
        if (link->unproven_bytes > base::strangers::kWindowBytes)
            return endpoint_.close(event.connection, kCloseViolation, "too much data from a non-neighbour", now);
        link->unproven_bytes += event.data.size();
    }
    const auto it = link->incoming.find(event.stream);
    credit(event, link->peer, it == link->incoming.end() ? nullptr : &it->second);
    if (it == link->incoming.end()) return;
    counters_.bytes_received += event.data.size();
    it->second.reader.feed(event.data);
    if (out.empty()) out.reserve(std::min(event.data.size() / kSmallMessageBytes, kMessagesExpectedMax));
    take_frames(event.connection, event.stream, *link, it->second, now, out);
    link = find_link(event.connection);
    if (link == nullptr || !event.fin) return;
    link->incoming.erase(event.stream);
    if (is_forsaken(*link)) out.push_back(PeerSendsElsewhere{link->peer});
    close_if_drained(event.connection, now);
}

bool GossipLinks::is_forsaken(const Link& link) const {
    if (!link.incoming.empty() || link.outgoing.empty() || link.retirement != Retirement::none) return false;
    const auto peer = peers_.find(link.peer);
    return peer != peers_.end() && peer->second.connections.size() == 1;
}

// Withholds flow-control credit from the sender while our other neighbours cannot keep up with the swarm.
void GossipLinks::credit(const quic::StreamData& event, const base::EndpointId& from, const Incoming* incoming) {
    if (incoming != nullptr && incoming->swarm && !pacing_.has_room_for(*incoming->swarm, from))
        pacing_.hold(*incoming->swarm, from, {event.connection, event.stream, event.data.size()});
    else
        endpoint_.consume(event.connection, event.stream, event.data.size());
}

void GossipLinks::take_frames(quic::ConnectionRef connection, quic::StreamRef stream, Link& link, Incoming& incoming,
                              base::TimePoint now, LinkEffects& out) {
    while (true) {
        auto body = incoming.reader.next();
        if (body && !*body) return;
        if (body && take_frame(connection, link, incoming, **body, now, out)) continue;
        const bool had_swarm = incoming.swarm.has_value();
        ++(had_swarm ? counters_.bad_frames : counters_.bad_headers);
        link.incoming.erase(stream);
        endpoint_.stop_sending(connection, stream, 1);
        if (!had_swarm) endpoint_.close(connection, 1, "bad gossip stream header", now);
        return;
    }
}

bool GossipLinks::take_frame(quic::ConnectionRef, Link& link, Incoming& incoming, const base::Bytes& body,
                             base::TimePoint, LinkEffects& out) {
    if (!incoming.swarm) {
        auto swarm = base::SwarmId::from_bytes(body);
        if (!swarm) return false;
        incoming.swarm = *swarm;
        return true;
    }
    auto message = wire::decode_swarm_message(body);
    if (!message) return false;
    ++counters_.messages_received;
    out.push_back(GossipReceived{link.peer, *incoming.swarm, std::move(*message)});
    return true;
}

void GossipLinks::on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now) {
    Link* link = find_link(connection);
    if (link == nullptr) return;
    link->incoming.erase(stream);
    for (const auto& [swarm, outgoing] : link->outgoing)
        if (outgoing.stream == stream) pacing_.forget({swarm, connection, link->peer});
    std::erase_if(link->outgoing, [&](const auto& entry) { return entry.second.stream == stream; });
    close_if_drained(connection, now);
}

void GossipLinks::on_writable(quic::ConnectionRef connection, quic::StreamRef stream, base::TimePoint now) {
    Link* link = find_link(connection);
    if (link == nullptr) return;
    for (auto& [swarm, outgoing] : link->outgoing)
        if (outgoing.stream == stream) push({swarm, connection, link->peer}, outgoing, now);
}

void GossipLinks::on_streams_available(quic::ConnectionRef connection, base::TimePoint now, LinkEffects&) {
    const Link* link = find_link(connection);
    if (link == nullptr) return;
    const auto it = peers_.find(link->peer);
    if (it != peers_.end()) drain_queue(it->second, now);
}

void GossipLinks::on_closed(const quic::Closed& event, base::TimePoint now, LinkEffects& out) {
    const auto found = by_connection_.find(event.connection);
    if (found == by_connection_.end()) return;
    const base::EndpointId id = found->second.peer;
    const bool was_connected = found->second.connected;
    const bool was_retiring = found->second.retirement != Retirement::none;
    erase_link(event.connection);
    if (!was_connected) ++counters_.dial_failures;
    const auto it = peers_.find(id);
    if (it == peers_.end()) return;
    Peer& peer = it->second;
    std::erase(peer.connections, event.connection);
    if (peer.current && *peer.current == event.connection) {
        peer.current.reset();
        // An older connection that is still there takes over.
        for (const auto other : peer.connections)
            if (const Link* link = find_link(other);
                link != nullptr && link->connected && link->retirement != Retirement::dropped)
                peer.current = other;
        if (peer.current) out.push_back(LinkWentBack{id});
        if (peer.current) drain_queue(peer, now);
    }
    if (peer.current) return;
    if (peer.connections.empty()) forget(id);
    if (!was_retiring) out.push_back(LinkLost{id, event.reason});
}

void GossipLinks::forget(const base::EndpointId& peer) {
    prove_by_.erase(peer);
    peers_.erase(peer);
}

void GossipLinks::on_deadline(base::TimePoint now, LinkEffects& out) {
    pacing_.on_deadline(now);
    drop_unproven(now);
    std::vector<quic::ConnectionRef> due;
    for (const auto& [connection, close_by] : close_by_)
        if (close_by <= now) due.push_back(connection);
    for (const auto connection : due)
        end_drain(connection, now, out);
}

std::optional<base::TimePoint> GossipLinks::next_deadline() const {
    std::optional<base::TimePoint> deadline = pacing_.next_deadline();
    for (const auto& [connection, close_by] : close_by_)
        deadline = base::earliest(deadline, std::optional(close_by));
    for (const auto& [peer, prove_by] : prove_by_)
        deadline = base::earliest(deadline, std::optional(prove_by));
    if (refused_.empty() || is_crowded()) return deadline;  // A dial's result will wake us.
    for (const base::SwarmId& swarm : refused_)
        if (pacing_.has_room(swarm)) deadline = base::earliest(deadline, pacing_.burst_end(swarm));
    return deadline;
}

bool GossipLinks::is_linked(const base::EndpointId& peer) const {
    return current(peer).has_value();
}

std::optional<quic::ConnectionRef> GossipLinks::current(const base::EndpointId& peer) const {
    const auto it = peers_.find(peer);
    return it == peers_.end() ? std::nullopt : it->second.current;
}

// Buffered gossip counts at half its size (base/strangers.hpp).
void GossipLinks::count_held(HeldBytes& out) const {
    for (const auto& [connection, link] : by_connection_)
        for (const auto& [swarm, outgoing] : link.outgoing)
            out[connection] +=
                (outgoing.waiting().size() + endpoint_.send_state(connection, outgoing.stream).unacknowledged) / 2;
}

std::optional<base::SocketAddr> GossipLinks::source_of(const base::EndpointId& peer) const {
    std::optional<base::SocketAddr> source;
    if (const auto it = peers_.find(peer); it != peers_.end())
        for (const auto connection : it->second.connections)
            if (const Link& link = by_connection_.at(connection); link.connected) source = link.source;
    return source;
}

std::optional<base::TimePoint> GossipLinks::last_heard(const base::EndpointId& peer) const {
    std::optional<base::TimePoint> newest;
    const auto it = peers_.find(peer);
    if (it == peers_.end()) return newest;
    for (const auto connection : it->second.connections) {
        const auto heard = endpoint_.last_answered(connection);
        if (heard && (!newest || *heard > *newest)) newest = heard;
    }
    return newest;
}

std::vector<base::EndpointId> GossipLinks::peers_at(const base::SocketAddr& remote) const {
    std::vector<base::EndpointId> found;
    for (const auto& [id, peer] : peers_) {
        if (!peer.current) continue;
        const auto stats = endpoint_.stats(*peer.current);
        if (stats && stats->remote == remote) found.push_back(id);
    }
    return found;
}

std::vector<base::EndpointId> GossipLinks::peers_over(const std::vector<base::SocketAddr>& ips) const {
    const auto uses = [&](const base::SocketAddr& end) {
        return std::any_of(ips.begin(), ips.end(),
                           [&](const auto& ip) { return ip.family == end.family && ip.ip == end.ip; });
    };
    std::vector<base::EndpointId> found;
    for (const auto& [id, peer] : peers_) {
        const auto stats = peer.current ? endpoint_.stats(*peer.current) : std::nullopt;
        if (stats && (uses(stats->remote) || uses(stats->local))) found.push_back(id);
    }
    return found;
}

std::size_t GossipLinks::streams() const {
    std::size_t sum = 0;
    for (const auto& [ref, link] : by_connection_)
        sum += link.outgoing.size() + link.incoming.size();
    return sum;
}

std::size_t GossipLinks::links_to(const std::function<bool(const base::EndpointId&)>& wanted) const {
    return static_cast<std::size_t>(std::count_if(by_connection_.begin(), by_connection_.end(),
                                                  [&](const auto& entry) { return wanted(entry.second.peer); }));
}

std::size_t GossipLinks::queued() const {
    std::size_t sum = 0;
    for (const auto& [id, peer] : peers_)
        sum += peer.queue.size();
    return sum;
}

bool GossipLinks::is_draining() const {
    for (const auto& [connection, link] : by_connection_)
        for (const auto& [swarm, outgoing] : link.outgoing)
            if (!outgoing.waiting().empty() || (outgoing.fin && !outgoing.fin_sent)) return true;
    return false;
}

}  // namespace grapevine::transport
