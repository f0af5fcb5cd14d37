#pragma once

// The internals of the endpoint. It routes each datagram to its connection, keeps the deadlines, and flushes only the
// connections that have changed. accept.cpp handles new connections and stateless answers.

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/token_bucket.hpp"
#include "net/quic/closed_connection.hpp"
#include "net/quic/connection.hpp"
#include "net/quic/deadlines.hpp"
#include "net/quic/endpoint.hpp"
#include "net/quic/shared.hpp"
#include "net/quic/unproven.hpp"

namespace grapevine::quic {

// The most stateless answers queued for flush(). Further ones are dropped.
inline constexpr std::size_t kAnswersMax = 256;

class Endpoint::Impl {
public:
    Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Impl();
    Impl(const Impl&) = delete;
    Impl& operator=(const Impl&) = delete;

    base::Result<ConnectionRef> connect(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                                        std::string_view alpn, base::TimePoint now, Purpose purpose = Purpose::peer);
    void set_own_addresses(std::vector<base::SocketAddr> addresses, base::TimePoint now);
    void on_datagram(const ReceivedDatagram& datagram, base::TimePoint now);
    bool take_echo(const ReceivedDatagram& echo, base::TimePoint now, const TransmitSink& sink);
    void on_unreachable(const base::SocketAddr& remote, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] Armed next_deadline() const { return base::earliest(deadlines_.next(), unproven_.next_deadline()); }
    void flush(base::TimePoint now, const TransmitSink& sink);
    void flush_data(base::TimePoint now, const TransmitSink& sink);
    void close(ConnectionRef ref, CloseCause cause, std::uint64_t code, std::string_view reason, base::TimePoint now);
    void prove(ConnectionRef ref, Proof proof);
    void penalize(ConnectionRef ref, base::TimePoint now);
    bool shutdown(std::uint64_t code, std::string_view reason, base::TimePoint now);
    void steer(const base::EndpointId& peer, const Steering& steering);
    [[nodiscard]] bool is_dialling(const base::EndpointId& peer) const;
    void dial_again(const std::vector<ConnectionRef>& refs, base::Duration age_min, base::TimePoint now);
    [[nodiscard]] std::vector<ConnectionRef> connections_with(const base::EndpointId& peer) const;
    void add_candidates(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                        base::TimePoint now);

    // Returns the live connection or null. Marks it for flush() and calls its request_write().
    [[nodiscard]] Connection* touch(ConnectionRef ref);
    // Like touch(), but leaves it to the connection to call request_write() if needed.
    [[nodiscard]] Connection* visit(ConnectionRef ref);
    void probe(ConnectionRef ref, base::Now now);
    [[nodiscard]] const Connection* find(ConnectionRef ref) const;
    [[nodiscard]] std::vector<ConnectionRef> connections() const;
    [[nodiscard]] Shared& shared() { return shared_; }
    [[nodiscard]] const Shared& shared() const { return shared_; }

    // The time of the latest input.
    [[nodiscard]] base::TimePoint now() const { return now_; }

    // endpoint_traffic.cpp
    void note_use(ConnectionRef ref, TrafficClass use);
    [[nodiscard]] std::set<base::EndpointId> take_relayed_users() { return std::exchange(relayed_users_, {}); }
    [[nodiscard]] Traffic traffic() const;

private:
    void count_usage(Connection& connection);
    struct Answer {
        Destination destination;
        base::Bytes packet;
    };

    base::Status check_dial(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                            std::string_view alpn) const;
    base::TimePoint clamp(base::TimePoint now);
    void on_packet(const ReceivedPacket& packet, base::TimePoint now);
    void deliver(ConnectionRef ref, const ReceivedPacket& packet, base::TimePoint now);
    void mark(ConnectionRef ref, bool& dirty);
    void settle(Connection& connection, base::TimePoint now);
    void retire(ConnectionRef ref, base::TimePoint now);
    void linger(Connection& connection, base::TimePoint now);
    void forget(ConnectionRef ref);
    bool redial(Connection& connection, base::TimePoint now);
    void flush_one(ConnectionRef ref, PacketBatch& batch, base::TimePoint now);

    // accept.cpp
    void on_stranger(const ReceivedPacket& packet, const ngtcp2_version_cid& header, base::TimePoint now);
    void on_unknown_short(const ReceivedPacket& packet, base::TimePoint now);
    void on_initial(const ReceivedPacket& packet, const ngtcp2_pkt_hd& header, base::TimePoint now);
    [[nodiscard]] bool may_accept(const base::SocketAddr& source, base::TimePoint now);
    [[nodiscard]] bool make_room_for_handshake(const base::SocketAddr& source, base::TimePoint now);
    void on_established(Connection& connection, base::TimePoint now);
    void close_unproven(base::TimePoint now);
    void limit_gaps(const Connection& grown, base::TimePoint now);
    bool check_token(const ReceivedPacket& packet, Accepting& accepting, base::TimePoint now);
    void accept(const ReceivedPacket& packet, const Accepting& accepting, base::TimePoint now);
    void answer_version(const ReceivedPacket& packet, const ngtcp2_version_cid& header, base::TimePoint now);
    void answer_retry(const ReceivedPacket& packet, const ngtcp2_pkt_hd& header, base::TimePoint now);
    void answer_reset(const ReceivedPacket& packet, const Cid& cid, base::TimePoint now);
    bool answer(const ReceivedPacket& packet, base::ByteView bytes);

    Shared shared_;
    std::uint64_t last_ref_ = 0;
    Traffic traffic_;
    std::set<base::EndpointId> relayed_users_;  // At most one for each connection.
    base::TimePoint now_{};
    bool shut_down_ = false;
    std::map<ConnectionRef, std::unique_ptr<Connection>> connections_;
    std::map<ConnectionRef, ClosedConnection> closed_connections_;
    Deadlines deadlines_;
    std::vector<ConnectionRef> dirty_;
    std::vector<Answer> answers_;
    Unproven unproven_;
    base::TokenBucket resets_;
    base::TokenBucket versions_;
    base::TokenBucket retries_;
};

}  // namespace grapevine::quic
