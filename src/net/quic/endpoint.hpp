#pragma once

// A QUIC v1 endpoint (RFC 9000, 9001, 9002, 9221) over ngtcp2 and GnuTLS with raw public keys (RFC 7250), sans-IO.
//
// The endpoint is a value that is fed datagrams and time and asked for datagrams, events and its next deadline. It
// reads no clock, opens no socket, owns no thread. One endpoint belongs to one loop.
//
// Use: after every batch of inputs (on_datagram, on_deadline, connect, write, close ...) call flush() once, then
// poll_event() until empty, then arm one timer for next_deadline(). Packets are aggregated for GSO, and acknowledged at
// once per flush() (ack threshold 1), so that an idle node needs no delayed-ACK timer.
//
// Identity: mutual raw public keys, Ed25519. A dialled connection fails with CloseCause::wrong_peer unless the key
// equals the dialled id byte for byte.

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/timeout.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::quic {

class Endpoint {
public:
    // `rng` and `ledger` must outlive the endpoint. All ids, tokens and padding are drawn from `rng`, so that a
    // simulation is reproducible. TLS itself uses GnuTLS's own randomness.
    Endpoint(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Endpoint();
    Endpoint(const Endpoint&) = delete;
    Endpoint& operator=(const Endpoint&) = delete;

    // Starts a handshake with `peer` at 1 to 16 candidate addresses; the first that answers wins. Fails if there is no
    // candidate, `peer` is our own id, a limit is reached, or the ALPN is not 1 to 31 bytes (GnuTLS's limit). Later
    // failures are reported as events.
    base::Result<ConnectionRef> connect(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                                        std::string_view alpn, base::TimePoint now);

    // Asks a relay for this endpoint's public address (QUIC address discovery). `relay` lists the relay's candidate
    // addresses. Errors: as connect().
    base::Result<ConnectionRef> discover_address(const std::vector<base::SocketAddr>& relay, base::TimePoint now);
    // Returns the address that a relay has reported since the last call, if any.
    [[nodiscard]] std::optional<base::SocketAddr> take_observed();
    // Sets this endpoint's addresses, best first. They are sent to iroh endpoints that are reached only through a
    // relay.
    void set_own_addresses(std::vector<base::SocketAddr> addresses, base::TimePoint now);

    // Whether an unanswered dial to the peer is in progress.
    [[nodiscard]] bool is_dialling(const base::EndpointId& peer) const;
    // Adds addresses to the unanswered dials to the peer. If any is new, the dials restart under the same ref.
    void add_candidates(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                        base::TimePoint now);
    // Restarts dials that have been unanswered for a while. Call it when a path may have opened.
    void dial_again(base::TimePoint now);
    // Restarts the unanswered dials to the peer, however young they are.
    void dial_again(const base::EndpointId& peer, base::TimePoint now);

    void on_datagram(const ReceivedDatagram& datagram, base::TimePoint now);
    // Reports an ICMP hint that `remote` is unreachable. It makes a dial give up that candidate early, but never closes
    // a connection by itself.
    void on_unreachable(const base::SocketAddr& remote, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    using TransmitSink = std::function<void(const Transmit&)>;
    // Writes what congestion control and pacing allow.
    void flush(base::TimePoint now, const TransmitSink& sink);
    // Flushes only connections with stream data or datagrams to send. Other output (acknowledgements, credit,
    // retransmissions, handshakes) is left to the next flush(), which must follow within about a millisecond: peers
    // expect our acknowledgements within 25 ms (RFC 9000 section 13.2.1).
    void flush_data(base::TimePoint now, const TransmitSink& sink);
    [[nodiscard]] std::optional<Event> poll_event();
    // A fast path that replaces on_datagram() and flush() for an echo (echoes.hpp) on an idle connection. It answers at
    // once, emits no event, and moves no deadline earlier. For any other datagram it does nothing and returns false.
    [[nodiscard]] bool take_echo(const ReceivedDatagram& datagram, base::TimePoint now, const TransmitSink& sink);

    // Errors: unknown or closing connection, or no stream credit (code exhausted; StreamsAvailable follows).
    // The last `reserve` streams of the credit are left to other callers.
    base::Result<StreamRef> open_stream(ConnectionRef connection, Direction direction, std::uint64_t reserve = 0);
    // Makes a bidirectional stream behave like an independent TCP connection. The caller must limit the number of such
    // streams, and the peer must be a grapevine endpoint.
    // - The stream no longer counts against the connection's stream limit, nor against its window while
    //   Limits::stream_memory_bytes has room. So it blocks no other stream if nobody reads it.
    // - Its window and its send buffer follow the bandwidth-delay product (flow_control.hpp).
    // - Its connection survives an outage of up to Config::outage_max.
    void isolate(ConnectionRef connection, StreamRef stream);
    // Call when the peer was heard on another connection, because this connection's outage may then be over.
    void resume(ConnectionRef connection, base::TimePoint now);
    // Accepts as many bytes as fit into the send buffer, and returns their number. After a short write, StreamWritable
    // follows. `fin` ends the stream, but only if all bytes were accepted. Fails for an unknown stream.
    base::Result<std::size_t> write(ConnectionRef connection, StreamRef stream, base::ByteView data, bool fin);
    void reset_stream(ConnectionRef connection, StreamRef stream, std::uint64_t code);
    void stop_sending(ConnectionRef connection, StreamRef stream, std::uint64_t code);
    // Gives the peer flow-control credit for received data. Call it once the application has used that data.
    void consume(ConnectionRef connection, StreamRef stream, std::size_t bytes);
    base::Status send_datagram(ConnectionRef connection, base::ByteView data);

    // Zeroes for a stream that is gone.
    [[nodiscard]] SendState send_state(ConnectionRef connection, StreamRef stream) const;
    // Returns our unacknowledged bytes on all non-isolated streams that the peer opened.
    [[nodiscard]] std::size_t unacknowledged_answers(ConnectionRef connection) const;

    // With Config::awaits_proof, marks an incoming connection as proven (unproven.hpp). No effect on other connections.
    void prove(ConnectionRef connection, Proof proof);
    // Charges the peer's host for abusing the connection, as much as for a connection that was never proven.
    void penalize(ConnectionRef connection, base::TimePoint now);

    // An ack-eliciting PING now. An answer shows as last_answered().
    void ping(ConnectionRef connection);
    // Like ping(), for periodic callers such as the failure detector. Most probes are sent as cheaper echoes
    // (connection_probes.cpp). A lost probe is retried, as a PING is.
    void probe(ConnectionRef connection, base::Now now);
    // Both ends must choose the same, and the connection must be established.
    void set_liveness(ConnectionRef connection, Liveness liveness);
    // Sends CONNECTION_CLOSE with an application code; the reason is cut to 256 bytes. All data received so far is
    // acknowledged first. Our unacknowledged stream data may be lost, so wait for StreamClosed before closing.
    void close(ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now);
    // Refuses new connections, and closes the others. Returns false if there were too many for one burst of packets;
    // call it again after flush().
    bool shutdown(std::uint64_t code, std::string_view reason, base::TimePoint now);

    // Also sends one packet to these addresses, for an outgoing connection whose peer is quiet. An address that answers
    // becomes the peer's address. This relies on client migration, the only kind in RFC 9000 (section 9).
    void try_also(ConnectionRef connection, const std::vector<base::SocketAddr>& addresses);
    // Makes all established connections with the peer send on the given path, and accept packets from any address. The
    // caller chooses the path; QUIC sees a single path that never changes.
    void steer(const base::EndpointId& peer, const Steering& steering);
    // Absent until the handshake is complete.
    [[nodiscard]] std::optional<ExportedSecret> exported_secret(ConnectionRef connection) const;

    [[nodiscard]] std::optional<ConnectionStats> stats(ConnectionRef connection) const;
    // A shortcut for the most frequently needed field of stats().
    [[nodiscard]] std::optional<base::TimePoint> last_received(ConnectionRef connection) const;
    // Like last_received(), but ignores packets from a peer that has owed an acknowledgement for 3 s. This detects a
    // firewall that lets the peer's packets out and none in.
    [[nodiscard]] std::optional<base::TimePoint> last_answered(ConnectionRef connection) const;
    [[nodiscard]] std::vector<ConnectionRef> connections() const;
    [[nodiscard]] std::vector<ConnectionRef> connections_with(const base::EndpointId& peer) const;
    [[nodiscard]] const Counters& counters() const;

    // Records what the connection is used for (traffic.hpp). Call it for each use.
    void note_use(ConnectionRef connection, TrafficClass use);
    // Returns the peers that exchanged application data through a relay since the last call.
    [[nodiscard]] std::set<base::EndpointId> take_relayed_users();
    // Returns the totals since the endpoint was created. A connection counts only once it is used or ends. Visits all
    // connections.
    [[nodiscard]] Traffic traffic() const;
    [[nodiscard]] const base::EndpointId& id() const;

private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::quic
