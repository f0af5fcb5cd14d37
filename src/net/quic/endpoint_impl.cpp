#include "net/quic/endpoint_impl.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::quic {

Endpoint::Impl::Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : shared_(config, key, rng, ledger) {}

Endpoint::Impl::~Impl() {
    connections_.clear();  // Connections must be destroyed before shared_.
}

// Keeps time monotonic, so that a caller's mistake cannot trigger ngtcp2's assertion.
base::TimePoint Endpoint::Impl::clamp(base::TimePoint now) {
    now_ = std::max(now_, now);
    return now_;
}

base::Status Endpoint::Impl::check_dial(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                                        std::string_view alpn) const {
    const Limits& limits = shared_.config.limits;
    if (shut_down_) return base::fail("the endpoint is shut down");
    if (peer == shared_.self) return base::invalid("dial " + peer.short_hex() + ": that is this endpoint itself");
    if (candidates.empty() || candidates.size() > kCandidatesMax) {
        return base::invalid("dial " + peer.short_hex() + ": 1 to 16 candidate addresses are needed, not " +
                             std::to_string(candidates.size()));
    }
    for (const base::SocketAddr& candidate : candidates)
        if (candidate.is_unspecified() || candidate.port == 0)
            return base::invalid("dial " + peer.short_hex() + ": " + candidate.text() + " is not a valid peer address");
    if (alpn.empty() || alpn.size() > kAlpnBytesMax)
        return base::invalid("dial " + peer.short_hex() + ": an ALPN has 1 to 31 bytes");
    if (connections_.size() >= limits.connections_max)
        return base::fail(base::ErrorCode::exhausted, "too many connections");
    if (shared_.connections_of(peer) >= limits.connections_per_peer_max)
        return base::fail(base::ErrorCode::exhausted, "too many connections with " + peer.short_hex());
    return {};
}

base::Result<ConnectionRef> Endpoint::Impl::connect(const base::EndpointId& peer,
                                                    const std::vector<base::SocketAddr>& candidates,
                                                    std::string_view alpn, base::TimePoint now, Purpose purpose) {
    now = clamp(now);
    auto status = check_dial(peer, candidates, alpn);
    if (!status) return tl::unexpected(std::move(status.error()));
    const ConnectionRef ref{++last_ref_};
    Dialing dialing{peer, std::string(alpn), Candidates(candidates), now, Attempt::first, purpose};
    auto made = Connection::dial(shared_, ref, std::move(dialing), now);
    if (!made) return tl::unexpected(std::move(made.error()));
    ++shared_.counters.handshakes_started;
    Connection& connection = *(connections_[ref] = std::move(*made));
    connection.meter.if_unused = purpose == Purpose::peer ? TrafficClass::membership : TrafficClass::paths;
    mark(ref, connection.dirty);
    return ref;
}

Connection* Endpoint::Impl::touch(ConnectionRef ref) {
    Connection* connection = visit(ref);
    if (connection != nullptr) connection->request_write();
    return connection;
}

void Endpoint::Impl::probe(ConnectionRef ref, base::Now now) {
    if (Connection* connection = visit(ref)) connection->probe({clamp(now), now.multiplier});
}

Connection* Endpoint::Impl::visit(ConnectionRef ref) {
    const auto it = connections_.find(ref);
    if (it == connections_.end() || it->second->ended()) return nullptr;
    mark(ref, it->second->dirty);
    return it->second.get();
}

const Connection* Endpoint::Impl::find(ConnectionRef ref) const {
    const auto it = connections_.find(ref);
    return it == connections_.end() ? nullptr : it->second.get();
}

std::vector<ConnectionRef> Endpoint::Impl::connections() const {
    std::vector<ConnectionRef> out;
    out.reserve(connections_.size());
    for (const auto& [ref, connection] : connections_)
        out.push_back(ref);
    return out;
}

std::vector<ConnectionRef> Endpoint::Impl::connections_with(const base::EndpointId& peer) const {
    const auto found = shared_.per_peer.find(peer);
    return found == shared_.per_peer.end() ? std::vector<ConnectionRef>() : found->second;
}

void Endpoint::Impl::mark(ConnectionRef ref, bool& dirty) {
    if (!std::exchange(dirty, true)) dirty_.push_back(ref);
}

void Endpoint::Impl::on_datagram(const ReceivedDatagram& datagram, base::TimePoint now) {
    now = clamp(now);
    base::ByteView rest = datagram.payload;
    const std::size_t segment = datagram.segment_bytes == 0 ? rest.size() : datagram.segment_bytes;
    while (!rest.empty()) {
        const base::ByteView piece = rest.first(std::min(segment, rest.size()));
        rest = rest.subspan(piece.size());
        ++shared_.counters.datagrams_received;
        shared_.counters.bytes_received += piece.size();
        if (shared_.events.full()) {
            ++shared_.counters.dropped_event_queue;
            continue;
        }
        on_packet({datagram.local, datagram.remote, datagram.ecn, piece}, now);
    }
}

bool Endpoint::Impl::take_echo(const ReceivedDatagram& echo, base::TimePoint now, const TransmitSink& sink) {
    const auto ref = shared_.cids.find(Cid(echo.payload.subspan(1, kCidBytes)));
    const auto found = ref ? connections_.find(*ref) : connections_.end();
    if (found == connections_.end() || found->second->dirty || !found->second->needs_only_echoes()) return false;
    Connection& connection = *found->second;
    now = clamp(now);
    ++shared_.counters.datagrams_received;
    shared_.counters.bytes_received += echo.payload.size();
    connection.receive({echo.local, echo.remote, echo.ecn, echo.payload}, now);
    PacketBatch batch(sink, shared_.counters);
    connection.write(batch, now);
    batch.send();
    // An overdue deadline stays overdue, because the owner's timer is about to fire.
    if (const Armed due = connection.deadline(base::TimePoint::min()); connection.armed && due > connection.armed)
        deadlines_.set(*ref, connection.armed, due);
    return true;
}

void Endpoint::Impl::on_packet(const ReceivedPacket& packet, base::TimePoint now) {
    ngtcp2_version_cid header{};
    const int rv = ngtcp2_pkt_decode_version_cid(&header, packet.payload.data(), packet.payload.size(), kCidBytes);
    if (rv != 0 && rv != NGTCP2_ERR_VERSION_NEGOTIATION) {
        ++shared_.counters.dropped_malformed;
        return;
    }
    const auto ref = shared_.cids.find(Cid(base::ByteView(header.dcid, header.dcidlen)));
    if (ref)
        deliver(*ref, packet, now);
    else if (rv == NGTCP2_ERR_VERSION_NEGOTIATION)
        answer_version(packet, header, now);
    else
        on_stranger(packet, header, now);
}

void Endpoint::Impl::deliver(ConnectionRef ref, const ReceivedPacket& packet, base::TimePoint now) {
    const auto late = closed_connections_.find(ref);
    if (late != closed_connections_.end()) {
        late->second.on_packet();
        mark(ref, late->second.dirty);
        return;
    }
    Connection* connection = visit(ref);
    if (connection == nullptr) return;
    const bool was_established = connection->established();
    connection->receive(packet, now);
    const bool has_come = !was_established && connection->established() && connection->origin() == Origin::incoming;
    if (has_come) on_established(*connection, now);
    if (has_come && connection->tells_address()) {
        (void)unproven_.on_proven(ref, Proof::protocol);
        connection->close(CloseCause::application_local, 0, "finished", now);
    }
    if (connection->ended())
        retire(ref, now);
    else
        limit_gaps(*connection, now);
    if (has_come) close_unproven(now);
}

void Endpoint::Impl::on_unreachable(const base::SocketAddr& remote, base::TimePoint now) {
    now = clamp(now);
    for (const ConnectionRef ref : connections()) {
        Connection& connection = *connections_.at(ref);
        if (!connection.established() && connection.origin() == Origin::outgoing) {
            connection.on_unreachable(remote);
            settle(connection, now);
        }
    }
}

void Endpoint::Impl::on_deadline(base::TimePoint now) {
    now = clamp(now);
    close_unproven(now);
    while (const auto ref = deadlines_.due(now)) {
        const auto late = closed_connections_.find(*ref);
        if (late != closed_connections_.end()) {
            forget(*ref);
            continue;
        }
        Connection& connection = *connections_.at(*ref);
        deadlines_.set(*ref, connection.armed, std::nullopt);
        mark(*ref, connection.dirty);
        connection.expire(now);
        settle(connection, now);
    }
}

void Endpoint::Impl::close(ConnectionRef ref, CloseCause cause, std::uint64_t code, std::string_view reason,
                           base::TimePoint now) {
    now = clamp(now);
    Connection* connection = touch(ref);
    if (connection != nullptr) {
        connection->close(cause, code, reason, now);
        settle(*connection, now);
    }
}

bool Endpoint::Impl::shutdown(std::uint64_t code, std::string_view reason, base::TimePoint now) {
    constexpr std::size_t kClosedAtOnce = 128;  // Their packets fit into a socket's usual buffer.
    shut_down_ = true;
    const std::vector<ConnectionRef> open = connections();
    for (std::size_t i = 0; i < std::min(open.size(), kClosedAtOnce); ++i)
        close(open[i], CloseCause::endpoint_shutdown, code, reason, now);
    return open.size() <= kClosedAtOnce;
}

void Endpoint::Impl::steer(const base::EndpointId& peer, const Steering& steering) {
    for (const ConnectionRef ref : connections_with(peer))
        if (Connection& connection = *connections_.at(ref); connection.established() && connection.steer(steering))
            static_cast<void>(touch(ref));
}

void Endpoint::Impl::set_own_addresses(std::vector<base::SocketAddr> addresses, base::TimePoint now) {
    if (addresses == shared_.own_addresses) return;
    shared_.own_addresses = std::move(addresses);
    now = clamp(now);
    for (auto& [ref, connection] : connections_) {
        connection->seek_direct_path(now);
        static_cast<void>(touch(ref));
    }
}

bool Endpoint::Impl::is_dialling(const base::EndpointId& peer) const {
    return std::ranges::any_of(connections_with(peer),
                               [this](ConnectionRef ref) { return connections_.at(ref)->is_unanswered_dial(); });
}

void Endpoint::Impl::add_candidates(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                                    base::TimePoint now) {
    now = clamp(now);
    for (const ConnectionRef ref : connections_with(peer))
        if (Connection& connection = *connections_.at(ref); connection.add_candidates(candidates, now))
            settle(connection, now);
}

void Endpoint::Impl::dial_again(const std::vector<ConnectionRef>& refs, base::Duration age_min, base::TimePoint now) {
    now = clamp(now);
    for (const ConnectionRef ref : refs)
        if (Connection& connection = *connections_.at(ref); connection.dial_again(age_min, now))
            settle(connection, now);
}

// Called after every input to a connection.
void Endpoint::Impl::settle(Connection& connection, base::TimePoint now) {
    if (connection.ended()) retire(connection.ref(), now);
}

void Endpoint::Impl::retire(ConnectionRef ref, base::TimePoint now) {
    const auto it = connections_.find(ref);
    const std::unique_ptr<Connection> connection = std::move(it->second);
    connections_.erase(it);
    deadlines_.set(ref, connection->armed, std::nullopt);
    Ending& ending = connection->ending();
    unproven_.on_closed(ref);
    count_usage(*connection);
    if (ending.silent) {
        ++shared_.counters.dropped_malformed;
        return;
    }
    if (ending.retry_dial && redial(*connection, now)) return;
    shared_.counters.handshakes_failed += connection->established() ? 0 : 1;
    Closed closed{ref, std::move(ending.reason)};
    if (connection->origin() == Origin::incoming && !connection->announced() && !connection->established()) {
        const ConnectionStats stats = connection->stats();
        closed.failed_handshake = FailedHandshake{stats.remote, stats.created};
    }
    linger(*connection, now);
    shared_.events.push(std::move(closed));
}

// Restarts the dial under the same ref. The failed attempt keeps no state, so its late packets are treated as unknown.
bool Endpoint::Impl::redial(Connection& connection, base::TimePoint now) {
    Dialing dialing = connection.dialing();
    dialing.attempt = Attempt::again;
    auto made = Connection::dial(shared_, connection.ref(), std::move(dialing), now);
    if (!made) return false;
    ++shared_.counters.dials_retried;
    Connection& next = *(connections_[connection.ref()] = std::move(*made));
    next.meter = {connection.meter.used_for, connection.meter.if_unused, {.handshakes = 1}};
    next.adopt_streams(connection.take_streams());
    mark(next.ref(), next.dirty);
    return true;
}

void Endpoint::Impl::linger(Connection& connection, base::TimePoint now) {
    Ending& ending = connection.ending();
    if (ending.linger <= base::Duration::zero()) return;
    if (closed_connections_.size() >= kClosedConnectionsMax) {
        auto& [ref, oldest] = *closed_connections_.begin();
        for (std::size_t i = 0; oldest.send_wanted && i < oldest.packets.size(); ++i)
            answers_.push_back({oldest.destination, std::move(oldest.packets[i])});
        forget(ConnectionRef(ref));
    }
    ClosedConnection& late = closed_connections_[connection.ref()];
    late.cids = std::exchange(connection.cids, CidOwner{});
    late.packets = std::move(ending.packets);
    late.destination = ending.destination;
    late.send_wanted = !late.packets.empty();
    mark(connection.ref(), late.dirty);
    deadlines_.set(connection.ref(), late.armed, now + ending.linger);
}

void Endpoint::Impl::forget(ConnectionRef ref) {
    const auto it = closed_connections_.find(ref);
    deadlines_.set(ref, it->second.armed, std::nullopt);
    shared_.cids.remove_all(it->second.cids);
    closed_connections_.erase(it);
}

void Endpoint::Impl::flush(base::TimePoint now, const TransmitSink& sink) {
    now = clamp(now);
    if (dirty_.empty() && answers_.empty()) return;
    PacketBatch batch(sink, shared_.counters);
    for (const Answer& answer : std::exchange(answers_, {}))
        batch.add(answer.packet, answer.destination);
    // Iterate by index: a connection that ends here is appended to dirty_ again, as a ClosedConnection.
    for (std::size_t i = 0; i < dirty_.size(); ++i)
        flush_one(dirty_[i], batch, now);
    dirty_.clear();
    batch.send();
}

void Endpoint::Impl::flush_data(base::TimePoint now, const TransmitSink& sink) {
    now = clamp(now);
    std::vector<ConnectionRef> ready;
    std::erase_if(dirty_, [&](ConnectionRef ref) {
        const Connection* connection = find(ref);
        if (connection == nullptr || !connection->has_data()) return false;
        ready.push_back(ref);
        return true;
    });
    if (ready.empty()) return;
    PacketBatch batch(sink, shared_.counters);
    for (const ConnectionRef ref : ready)
        flush_one(ref, batch, now);
    batch.send();
}

void Endpoint::Impl::flush_one(ConnectionRef ref, PacketBatch& batch, base::TimePoint now) {
    const auto late = closed_connections_.find(ref);
    if (late != closed_connections_.end()) {
        late->second.dirty = false;
        if (std::exchange(late->second.send_wanted, false))
            for (const base::Bytes& packet : late->second.packets)
                batch.add(packet, late->second.destination);
        return;
    }
    const auto it = connections_.find(ref);
    if (it == connections_.end()) return;
    Connection& connection = *it->second;
    connection.dirty = false;
    connection.write(batch, now);
    if (connection.ended()) {
        retire(ref, now);
        return;
    }
    deadlines_.set(ref, connection.armed, connection.deadline(now));
}

}  // namespace grapevine::quic
