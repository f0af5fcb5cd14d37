#pragma once

// One QUIC connection: an ngtcp2_conn, its TLS session during the handshake, and its streams and datagrams.
//
// Rules
// - The callbacks of ngtcp2 only record events and flags. The connection is closed only after ngtcp2 has returned.
// - Once ended() is true, the connection does nothing more. The endpoint takes ending(), reports Closed, and replaces
//   it with a ClosedConnection.
// - An outgoing connection shows ngtcp2 one fixed path, and translates the addresses here. A dial needs many addresses,
//   and a client must survive a change of its own. The server validates such a change (RFC 9000 section 9).
// - An incoming connection shows ngtcp2 the true path once the handshake is complete. Before that, the peer's address
//   may change after the old one was quiet for kInitialRtt. The client sends its Initial on all paths, and the first to
//   arrive may work in only one direction.
// - The owner can *steer* an established connection to another path. ngtcp2 keeps the path that it had, and the
//   addresses are translated here.
// - The TLS session is freed after the handshake, so an idle connection costs only ngtcp2's state. With
//   Config::zero_rtt, it first waits up to kTicketWait for session tickets.
// - The acknowledgement of a little stream data is delayed for kAckWait, so that it can share a packet (RFC 9000
//   section 13.2.1). ngtcp2 would wait only an eighth of a round trip, and half of all gossip packets would be
//   acknowledgements. To delay it, ngtcp2 is asked to write only when something must not wait (request_write()).
// - Streams that are opened for early data keep their refs (connection_early.cpp). If the server rejects the data or
//   the dial restarts, they are reopened in the same order, get the same ids, and are sent again from the start.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <ngtcp2/ngtcp2.h>

#include "base/bounded.hpp"
#include "base/result.hpp"
#include "base/timeout.hpp"
#include "net/quic/address.hpp"
#include "net/quic/deadlines.hpp"
#include "net/quic/dial.hpp"
#include "net/quic/echoes.hpp"
#include "net/quic/flight_limit.hpp"
#include "net/quic/packet_batch.hpp"
#include "net/quic/peer_heap.hpp"
#include "net/quic/shared.hpp"
#include "net/quic/streams.hpp"
#include "net/quic/traversal.hpp"

namespace grapevine::quic {

// The first handshake retransmission comes after three times this (RFC 9002 section 6.2.2). With the 333 ms of the RFC
// and iroh, one lost packet costs a second. 100 ms cuts that to 0.3 s, and still exceeds most paths' RTT, so spurious
// retransmissions are rare.
inline constexpr base::Duration kInitialRtt = base::Duration(std::chrono::milliseconds(100));
// If all of the endpoint's RTTs exceed kInitialRtt, its own link is slow or congested, and retransmissions would make
// that worse. A handshake then starts with Shared::recent_rtt, capped at this value.
inline constexpr base::Duration kInitialRttMax = base::Duration(std::chrono::seconds(1));
// Bytes of a packet that are not DATAGRAM payload: short header with a 20-byte id, 4-byte number, frame header, AEAD
// tag.
inline constexpr std::size_t kDatagramOverhead = 1 + 20 + 4 + 3 + 16;
inline constexpr std::size_t kAmplificationMax = 3;  // RFC 9000 section 8.1.
inline constexpr std::size_t kReasonBytesMax = 256;
// How long a peer may send packets but acknowledge nothing. Longer than the queueing delay of most slow links.
inline constexpr base::Duration kNoAckTimeout = base::Duration(std::chrono::seconds(3));
inline constexpr base::Duration kNoAckAtClose =
    base::Duration(std::chrono::seconds(1));  // Threshold for CloseReason::was_unacknowledged.
// See end_if_stuck(). About five probe timeouts.
inline constexpr base::Duration kStuckMax = base::Duration(std::chrono::seconds(5));
// How long we may delay an ACK. Well below our advertised max_ack_delay of 25 ms, because timers can fire late.
inline constexpr base::Duration kAckWait = base::Duration(std::chrono::milliseconds(10));
// An ACK is delayed only while fewer bytes than this await it. The minimum congestion window is two packets, so the
// delay never blocks the peer.
inline constexpr std::size_t kAckWaitBytesMax = 1200;
// A datagram with an Initial packet is at least this long (RFC 9000 section 14.1).
inline constexpr std::size_t kInitialBytesMin = 1200;
// How long after the handshake a client waits for a session ticket. Checked when a packet arrives.
inline constexpr base::Duration kTicketWait = base::Duration(std::chrono::seconds(1));

// Minimum age of a dial for dial_again(). A younger dial retransmits quickly anyway.
inline constexpr base::Duration kDialAgainAfter = base::Duration(std::chrono::seconds(1));
// Probe timeouts without acknowledged data that count as a stall, as in persistent congestion (RFC 9002 section 7.6.1).
inline constexpr int kStalledAfter = 3;

// Maximum packets written before CONNECTION_CLOSE. An MTU probe may precede the acknowledgement.
inline constexpr std::size_t kFinalPacketsMax = 3;

// How a connection ended, and the packets that remain to be sent.
struct Ending {
    CloseReason reason;
    // Pending acknowledgements, followed by CONNECTION_CLOSE.
    std::vector<base::Bytes> packets;
    Destination destination;
    base::Duration linger{};  // Three PTO; zero: forget at once.
    bool silent = false;      // Emit no event: there never was a connection (the Initial did not decrypt).
    bool retry_dial = false;  // The candidate that answered was unusable, and others remain.
};

// Information from the first datagram of an incoming connection.
struct Accepting {
    ngtcp2_pkt_hd header;
    ngtcp2_cid original_dcid;
    bool after_retry = false;
    base::SocketAddr local;
    base::SocketAddr remote;
};

enum class Attempt : std::uint8_t { first, again };
// address_discovery: the server is a relay that only reports the client's address. Neither side authenticates.
enum class Purpose : std::uint8_t { peer, address_discovery };

// The parameters of a dial, kept so that it can restart with fewer candidates.
struct Dialing {
    base::EndpointId peer;
    std::string alpn;
    Candidates candidates;
    base::TimePoint started;
    Attempt attempt = Attempt::first;  // Only the first carries early data.
    Purpose purpose = Purpose::peer;
    std::vector<base::SocketAddr> unverified_sent{};  // State for DialBudget::choose().
};

struct ReceivedPacket {
    base::SocketAddr local;
    base::SocketAddr remote;
    Ecn ecn = Ecn::not_ect;
    base::ByteView payload;
};

class Connection {
public:
    static base::Result<std::unique_ptr<Connection>> dial(Shared& shared, ConnectionRef ref, Dialing dialing,
                                                          base::TimePoint now);
    static base::Result<std::unique_ptr<Connection>> accept(Shared& shared, ConnectionRef ref,
                                                            const Accepting& accepting, base::TimePoint now);
    ~Connection();
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    // Inputs.
    void receive(const ReceivedPacket& packet, base::TimePoint now);
    void on_unreachable(const base::SocketAddr& remote);
    void on_stateless_reset();
    void expire(base::TimePoint now);
    void write(PacketBatch& batch, base::TimePoint now);
    void close(CloseCause cause, std::uint64_t code, std::string_view reason, base::TimePoint now);

    // The application's side of streams and datagrams; see Endpoint.
    base::Result<StreamRef> open_stream(Direction direction, std::uint64_t reserve);
    void isolate(StreamRef ref);
    [[nodiscard]] bool has_isolated_streams() const { return streams_.isolated() > 0; }
    base::Result<std::size_t> write_stream(StreamRef ref, base::ByteView data, bool fin);
    void reset_stream(StreamRef ref, std::uint64_t code);
    void stop_sending(StreamRef ref, std::uint64_t code);
    void consume(StreamRef ref, std::size_t bytes, base::TimePoint now);
    base::Status send_datagram(base::ByteView data);
    [[nodiscard]] SendState send_state(StreamRef ref) const;
    [[nodiscard]] std::size_t unacknowledged_answers() const;
    [[nodiscard]] std::size_t peer_heap_bytes() const { return heap_.bytes(); }
    // Grants the full flow control window. An unproven peer gets only part of it.
    void open_window();
    [[nodiscard]] base::Duration smoothed_rtt() const;
    void ping() { ping_wanted_ = is_stirred_ = true; }
    void resume(base::TimePoint now);
    void set_liveness(Liveness liveness);
    void probe(base::Now now);
    // Signals that ngtcp2 may have something urgent to send.
    void request_write() { is_stirred_ = true; }
    [[nodiscard]] bool is_unanswered_dial() const { return dialing_ && !answered_ && !ending_; }
    // Returns true if this attempt was ended so that the dial restarts with the new candidates included.
    bool add_candidates(const std::vector<base::SocketAddr>& candidates, base::TimePoint now);
    // Restarts an unanswered dial with the same candidates, if it has waited for kDialAgainAfter.
    bool dial_again(base::Duration age_min, base::TimePoint now);
    void try_also(const std::vector<base::SocketAddr>& addresses);
    // Returns false if nothing changed.
    bool steer(const Steering& steering);
    // Restarts NAT traversal after this endpoint's addresses have changed.
    void seek_direct_path(base::TimePoint now);
    // These move the streams written so far to the new attempt when a dial restarts.
    [[nodiscard]] StreamTable take_streams();
    void adopt_streams(StreamTable streams);

    // State.
    [[nodiscard]] ConnectionRef ref() const { return ref_; }
    [[nodiscard]] Origin origin() const { return origin_; }
    [[nodiscard]] bool established() const { return established_; }
    // Whether this is an incoming address discovery connection. It is finished as soon as it is established.
    [[nodiscard]] bool tells_address() const {
        return origin_ == Origin::incoming && purpose_ == Purpose::address_discovery;
    }
    [[nodiscard]] const base::EndpointId& peer_id() const { return peer_; }
    [[nodiscard]] Usage uncounted() const { return Usage{bytes_sent_, bytes_received_, 1} - meter.counted; }
    TrafficMeter meter;
    // Incoming: the handshake has followed the client to another host.
    [[nodiscard]] bool has_moved() const { return has_moved_; }
    [[nodiscard]] const base::SocketAddr& remote() const { return remote_; }
    [[nodiscard]] bool announced() const { return announced_; }  // Connected was emitted.
    // Whether application data is ready to send.
    [[nodiscard]] bool has_data() const { return established_ && (!datagrams_.empty() || streams_.any_ready()); }
    // Whether the connection is idle: an echo would only update last_heard(), and write() would send only the answer.
    [[nodiscard]] bool needs_only_echoes() const {
        return !is_stirred_ && !ending_ && !suspended_until_ && echoes_ && echoes_->are_known();
    }
    [[nodiscard]] bool ended() const { return ending_.has_value(); }
    [[nodiscard]] Ending& ending() { return *ending_; }
    [[nodiscard]] const Dialing& dialing() const { return *dialing_; }
    [[nodiscard]] ConnectionStats stats() const;
    [[nodiscard]] base::TimePoint last_heard() const { return std::max(last_received_, echoed_at_); }
    [[nodiscard]] base::TimePoint last_answered() const { return last_answered_; }
    [[nodiscard]] const base::EndpointId& peer() const { return peer_; }
    [[nodiscard]] const std::optional<ExportedSecret>& exported_secret() const { return secret_; }
    // When write() or expire() is due. Never before `now`: see connection_write.cpp.
    [[nodiscard]] Armed deadline(base::TimePoint now) const;

    CidOwner cids;
    Armed armed;
    bool dirty = false;  // In the endpoint's list of connections that flush() must visit.

private:
    friend struct Callbacks;
    Connection(Shared& shared, ConnectionRef ref, Origin origin, base::TimePoint now);
    base::Status start_dial(base::TimePoint now);
    base::Status start_accept(const Accepting& accepting, base::TimePoint now);
    ngtcp2_settings make_settings(base::TimePoint now) const;
    ngtcp2_transport_params make_params() const;
    ngtcp2_tstamp stamp(base::TimePoint now);

    // Early data.
    void offer_early_data();
    [[nodiscard]] bool may_use_streams() const { return established_ || announced_ || early_offered_; }
    int announce_early();
    void settle_early_data();
    void open_again();
    void open_again(Stream& stream);
    void collect_tickets();
    void finish_tls(base::TimePoint now);

    // Callbacks.
    int on_handshake_completed();
    [[nodiscard]] bool admit_peer();
    void announce();
    int on_stream_data(StreamRef ref, base::ByteView data, bool fin);
    void on_stream_reset(StreamRef ref, std::uint64_t code);
    void on_stream_stopped(Stream& stream, std::uint64_t code);
    void on_stream_closed(StreamRef ref, std::optional<std::uint64_t> code);
    void on_acknowledged(StreamRef ref, std::size_t bytes);
    void on_server_hello();
    void on_path_validated(const ngtcp2_path& path);

    // Closes the connection if the peer is heard but nothing could be written for kStuckMax. ngtcp2 1.11 may count lost
    // path probes as in flight for ever. If they fill the congestion window, it stops sending and its timers do not
    // run.
    void end_if_stuck(base::TimePoint now);
    [[nodiscard]] bool is_found_again(base::TimePoint now);
    void jump_to_probe(PacketBatch& batch, base::TimePoint now);
    [[nodiscard]] std::uint64_t bytes_in_flight() const;
    // Whether an acknowledgement is overdue. note_in_flight() updates the state for this after each write.
    [[nodiscard]] bool is_unanswered(base::TimePoint now) const;
    void note_in_flight(base::TimePoint now);
    [[nodiscard]] bool is_flight_full(base::TimePoint now);
    void note_stall(base::TimePoint now);
    void restart_dial(base::TimePoint now);

    [[nodiscard]] base::Duration probe_timeout() const;
    void acknowledge(const ReceivedPacket& packet, bool may_wait, base::TimePoint now);

    // Probes.
    Echoes* echoes();  // Null until the handshake is complete.
    void receive_echo(const ReceivedPacket& packet, base::TimePoint now);
    void write_echoes(PacketBatch& batch, base::TimePoint now);
    // Sends a PING if an echo is overdue. Returns true if nothing else was received since the echo either.
    bool misses_echo(base::TimePoint now);
    [[nodiscard]] base::Duration idle_timeout() const;
    void set_keep_alive();

    // NAT traversal with iroh endpoints.
    [[nodiscard]] bool is_relayed(const base::SocketAddr& address) const;
    [[nodiscard]] std::optional<OfferedExtensions> extensions() const;
    [[nodiscard]] bool is_path_of_peer(const base::SocketAddr& from) const;
    void take_news(ExtensionNews& news, base::TimePoint now);
    void follow_to_direct_path(const base::SocketAddr& from);
    void traverse(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now);
    // Sends a padded PING through the relays in also_, for an iroh endpoint.
    void knock_at_relays(PacketBatch& batch, ngtcp2_tstamp ts);
    enum class Written : std::uint8_t { yes, not_now, never };
    Written write_frames(PacketBatch& batch, base::ByteView frames, std::span<const base::SocketAddr> to,
                         ngtcp2_tstamp ts);

    // The server's side of address discovery.
    int begin_telling_address();
    void tell_address(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now);
    void on_datagram_acknowledged();
    void on_datagram_lost();
    [[nodiscard]] Armed telling_deadline() const;

    // Ending.
    void fail(int rv, base::TimePoint now);
    void fail_tls(base::TimePoint now);
    void settle_on(const base::SocketAddr& remote);
    void follow_handshake(const ReceivedPacket& packet, base::TimePoint now);
    void on_peer_closed();
    void blame_candidate();
    void end_unanswered();
    void end(CloseReason reason);
    void end_with_packet(CloseReason reason, const ngtcp2_ccerr& error, base::TimePoint now);
    [[nodiscard]] std::vector<base::Bytes> write_final_packets(base::TimePoint now);
    [[nodiscard]] base::Duration linger_time() const;

    // Writing.
    bool write_burst(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now, bool& tries_also);
    ngtcp2_ssize write_packet(std::span<std::uint8_t> room, ngtcp2_tstamp ts, base::TimePoint now,
                              Destination& destination);
    ngtcp2_ssize write_datagram(std::span<std::uint8_t> room, ngtcp2_tstamp ts, ngtcp2_path* path,
                                ngtcp2_pkt_info* info);
    ngtcp2_ssize write_stream_frame(Stream* stream, std::span<std::uint8_t> room, ngtcp2_tstamp ts, ngtcp2_path* path,
                                    ngtcp2_pkt_info* info);
    bool skip_stream(Stream& stream, ngtcp2_ssize rv);
    [[nodiscard]] bool early_data_must_wait() const;
    [[nodiscard]] ngtcp2_ssize fill_up_initial(std::span<std::uint8_t> room, std::size_t bytes) const;
    // Fills `to` in place, because a Destination is large and each packet needs one.
    void fill_destination(Destination& to, const ngtcp2_path& path, std::uint8_t ecn) const;
    // Removes from `to` the unvalidated addresses for which this packet would exceed the amplification limit.
    void limit_amplification(Destination& to, std::size_t bytes, base::TimePoint now);
    [[nodiscard]] std::uint64_t first_window() const;

    // Streams.
    Stream& add_stream(StreamRef ref);
    void forget_stream(StreamRef ref);
    [[nodiscard]] std::uint64_t first_stream_window(Direction direction) const;
    [[nodiscard]] std::uint64_t window_of(const Stream& stream) const;
    [[nodiscard]] std::uint64_t unsent_max(const Stream& stream) const;
    [[nodiscard]] std::uint64_t buffer_max(const Stream& stream) const;
    [[nodiscard]] std::size_t room_of(const Stream& stream) const;
    void on_stream_credit(StreamRef ref);
    void offer_room(Stream& stream);
    void account(Stream& stream);
    void count_losses(Stream& stream);

    // Outages.
    [[nodiscard]] Armed suspension_due() const;
    // Returns true if the connection is suspended or has ended.
    bool waits_out_outage(base::TimePoint now);

    Shared& shared_;
    const ConnectionRef ref_;
    const Origin origin_;
    telemetry::LedgerEntry ledger_entry_;
    telemetry::LedgerEntry starting_;  // Kind::dial or Kind::handshake, until the handshake is over.
    PeerHeap heap_;
    ngtcp2_conn* conn_ = nullptr;
    std::unique_ptr<TlsSession> tls_;
    PostHandshake post_handshake_;
    std::unique_ptr<Dialing> dialing_;  // Outgoing only, until the handshake is over.

    base::EndpointId peer_;
    bool peer_counted_ = false;
    bool refused_ = false;  // Too many connections with this peer.
    bool established_ = false;
    bool announced_ = false;      // Connected was emitted.
    bool early_offered_ = false;  // Outgoing: we have a session ticket, so streams may be used during the handshake.
    EarlyData early_data_ = EarlyData::none;
    base::TimePoint established_at_{};
    bool answered_ = false;      // Something from the peer has authenticated.
    bool winner_known_ = false;  // Outgoing: an address has answered, and remote_ is settled on it.
    bool ping_wanted_ = false;
    bool is_stirred_ = true;
    bool got_data_ = false;  // The packet being read contained stream data.
    bool echo_wanted_ = false;
    bool was_echo_off_ = false;         // The last echo's RTT differed from QUIC's estimate.
    std::uint8_t measuring_pings_ = 0;  // Upcoming probes to send as PINGs, to measure the RTT.
    bool is_elsewhere_ = false;         // Steered to another address since the peer was quiet.
    bool is_resumed_ = false;           // Resumed after an outage, with nothing written since.
    bool has_moved_ = false;
    bool reset_seen_ = false;
    bool pacing_ = false;  // The last write stopped with more to send.
    bool wants_bidi_ = false;
    bool wants_uni_ = false;
    std::string alpn_;
    base::SocketAddr remote_;
    base::SocketAddr local_;  // Our address, for an incoming connection during the handshake.
    StreamTable streams_;
    std::uint64_t data_in_flight_ = 0;  // Stream bytes in flight.
    std::uint64_t in_budget_ = 0;       // The sum of Stream::in_budget.
    base::BoundedQueue<base::Bytes> datagrams_;
    std::optional<Ending> ending_;

    ngtcp2_tstamp last_stamp_ = 0;
    base::Duration ahead_{};  // Offset of ngtcp2's clock: ahead after jump_to_probe(), behind after an outage.
    Armed suspended_until_;   // While suspended: when the next echo challenge is due.
    Armed outage_ends_;       // Set from the first suspension until a packet arrives.
    Liveness liveness_ = Liveness::keep_alive;
    bool is_resting_ = false;  // ngtcp2's clock is stopped until the next stamp().
    ngtcp2_tstamp expiry_ = UINT64_MAX;
    base::TimePoint created_;
    Armed ack_due_;
    std::size_t ack_bytes_ = 0;  // Size of the packets that await our delayed ACK.
    std::optional<Echoes> echoes_;
    std::uint8_t echo_multiplier_ = 1;
    Armed echo_due_;  // Deadline for the answer to our challenge.
    base::TimePoint echo_sent_;
    base::Duration echo_rtt_{};  // QUIC's RTT estimate when the challenge was sent.
    base::TimePoint echoed_at_;
    base::TimePoint last_received_;  // The last QUIC packet; echoes do not count.
    base::TimePoint last_answered_;
    base::TimePoint acknowledged_at_;          // Also advanced while nothing awaits an acknowledgement.
    std::optional<base::TimePoint> quiet_at_;  // When PeerQuiet was first emitted for this silence.
    base::TimePoint quiet_told_at_;            // When a timeout last emitted it.
    std::optional<base::TimePoint> stuck_since_;
    std::optional<base::TimePoint> waiting_since_;         // Start of the wait for an acknowledgement.
    std::optional<base::TimePoint> unacknowledged_since_;  // Data is in flight, and none was acknowledged since.
    std::uint8_t stalls_ = 0;                              // Consecutive stalls.
    bool is_narrow_ = false;       // Large packets seem to be lost. Unless steered, send only minimum-size packets.
    bool has_progressed_ = false;  // Data was acknowledged since the last write.
    FlightLimit flight_limit_;
    std::optional<ExportedSecret> secret_;
    std::optional<Steering> steering_;
    std::vector<base::SocketAddr> also_;  // Tried besides remote_.
    Purpose purpose_ = Purpose::peer;
    bool address_due_ = false;               // OBSERVED_ADDRESS still has to be sent.
    bool has_extensions_ = false;            // Extension frames are translated (extensions.hpp).
    std::unique_ptr<Traversal> traversal_;   // Set when an iroh endpoint was dialled through a relay.
    std::optional<std::uint64_t> may_send_;  // Incoming: bytes that may be sent until remote_ is validated.
    std::uint64_t bytes_sent_ = 0;
    std::uint64_t bytes_received_ = 0;
    std::uint64_t frames_lost_ = 0;
};

// The callbacks of ngtcp2, which lead to the methods above.
const ngtcp2_callbacks& callbacks(Origin origin);
// True if a packet has authenticated since the last call; see connection_callbacks.cpp.
bool take_authenticated();

}  // namespace grapevine::quic
