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
    // `rng` and `ledger` outlive the endpoint. Every id, token and padding is drawn from `rng`, so that a simulated
    // endpoint replays; TLS itself uses GnuTLS's own randomness.
    Endpoint(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Endpoint();
    Endpoint(const Endpoint&) = delete;
    Endpoint& operator=(const Endpoint&) = delete;

    // Starts a handshake with `peer` at 1 to 16 candidate addresses; the first that answers wins. Errors: no
    // candidate, our own id, a limit reached, an ALPN of 0 or over 31 bytes (GnuTLS's limit). Everything later is an
    // event.
    base::Result<ConnectionRef> connect(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                                        std::string_view alpn, base::TimePoint now);

    // Asks a relay (QUIC address discovery) at which address it sees this endpoint. `relay` has the addresses at
    // which it may answer that. Errors: as connect().
    base::Result<ConnectionRef> discover_address(const std::vector<base::SocketAddr>& relay, base::TimePoint now);
    // What a relay has said since the last call.
    [[nodiscard]] std::optional<base::SocketAddr> take_observed();
    // Where this endpoint may be reached, best first: named to iroh endpoints to which only a relay leads.
    void set_own_addresses(std::vector<base::SocketAddr> addresses, base::TimePoint now);

    // A dial to the peer is under way that nobody has answered.
    [[nodiscard]] bool is_dialling(const base::EndpointId& peer) const;
    // More addresses for such dials: if one is new, they start again, under the same ref.
    void add_candidates(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                        base::TimePoint now);
    // A path may have opened: unanswered dials that have waited for long start again, instead of waiting even longer.
    void dial_again(base::TimePoint now);

    void on_datagram(const ReceivedDatagram& datagram, base::TimePoint now);
    // A hint from the kernel (ICMP): `remote` is unreachable. Never closes a connection by itself; fails a dial's
    // candidate early.
    void on_unreachable(const base::SocketAddr& remote, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    using TransmitSink = std::function<void(const Transmit&)>;
    // Writes what congestion control and pacing allow.
    void flush(base::TimePoint now, const TransmitSink& sink);
    // Only for connections with stream data or datagrams to send. What else there is to say (acknowledgements, credit,
    // retransmissions, handshakes) is left to the next flush(), which must come within a millisecond or so: peers
    // count on our acknowledgements within 25 ms (RFC 9000 section 13.2.1).
    void flush_data(base::TimePoint now, const TransmitSink& sink);
    [[nodiscard]] std::optional<Event> poll_event();
    // In place of on_datagram() and flush(), for an echo (echoes.hpp) to a connection that has nothing else to do. It
    // is answered at once, makes no event, and no deadline comes nearer by it. False: it is no such datagram, and
    // nothing was done.
    [[nodiscard]] bool take_echo(const ReceivedDatagram& datagram, base::TimePoint now, const TransmitSink& sink);

    // Errors: unknown or closing connection, or no stream credit (code exhausted; StreamsAvailable follows).
    // The last `reserve` streams of the credit are left to other callers.
    base::Result<StreamRef> open_stream(ConnectionRef connection, Direction direction, std::uint64_t reserve = 0);
    // Makes a bidirectional stream behave as a TCP connection of its own. The caller limits the number of these, and
    // the peer must be a grapevine endpoint.
    // - It no longer counts against the connection's number of streams, nor, while Limits::stream_memory_bytes last,
    //   against its window. So it holds up no other stream if nobody reads it.
    // - Its window and its send buffer follow the bandwidth-delay product (flow_control.hpp).
    // - Its connection outlives an outage of Config::outage_max.
    void isolate(ConnectionRef connection, StreamRef stream);
    // The peer was heard on another connection, so the outage of this one may be over.
    void resume(ConnectionRef connection, base::TimePoint now);
    // Takes as much as the send buffer has room for and returns that; less than given means StreamWritable will follow.
    // `fin` ends the stream, and counts only when everything was taken. Unknown stream: error.
    base::Result<std::size_t> write(ConnectionRef connection, StreamRef stream, base::ByteView data, bool fin);
    void reset_stream(ConnectionRef connection, StreamRef stream, std::uint64_t code);
    void stop_sending(ConnectionRef connection, StreamRef stream, std::uint64_t code);
    // Received data is credited to the peer's flow control only when consumed: call once the application has used it.
    void consume(ConnectionRef connection, StreamRef stream, std::size_t bytes);
    base::Status send_datagram(ConnectionRef connection, base::ByteView data);

    // Zeroes for a stream that is gone.
    [[nodiscard]] SendState send_state(ConnectionRef connection, StreamRef stream) const;
    // The unacknowledged bytes of all streams that the peer opened, and that are not isolated.
    [[nodiscard]] std::size_t unacknowledged_answers(ConnectionRef connection) const;

    // With Config::awaits_proof: this incoming connection is worth its place (unproven.hpp). No effect on others.
    void prove(ConnectionRef connection, Proof proof);
    // The peer has abused the connection, which costs its host as much as one that never proved anything.
    void fine(ConnectionRef connection, base::TimePoint now);

    // An ack-eliciting PING now. An answer shows as last_answered().
    void ping(ConnectionRef connection);
    // The same for whoever asks again and again, as the failure detector does: most are echoes, which cost less
    // (connection_probes.cpp). They are repeated if they are lost, as a PING is.
    void probe(ConnectionRef connection, base::Now now);
    // Sends CONNECTION_CLOSE with an application code; the reason is cut to 256 bytes. What was received until now is
    // acknowledged first. Stream data that the peer has not acknowledged may be lost: wait for StreamClosed.
    void close(ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now);
    // Closes everything and refuses new connections.
    void shutdown(std::uint64_t code, std::string_view reason, base::TimePoint now);

    // For a connection that this side dialled, and whose peer is quiet: one packet goes to these addresses as well.
    // If something comes from one of them, that is the peer's from then on. All that RFC 9000 has for that (section 9):
    // the server follows a client that migrates.
    void try_also(ConnectionRef connection, const std::vector<base::SocketAddr>& addresses);
    // From now on all connections with the peer whose handshake is complete send there, and take packets from wherever
    // they come: the caller knows by which path the peer is reached, and QUIC sees one path that never changes.
    void steer(const base::EndpointId& peer, const Steering& steering);
    // Absent until the handshake is complete.
    [[nodiscard]] std::optional<ExportedSecret> exported_secret(ConnectionRef connection) const;

    [[nodiscard]] std::optional<ConnectionStats> stats(ConnectionRef connection) const;
    // The one of stats() that is asked for often.
    [[nodiscard]] std::optional<base::TimePoint> last_received(ConnectionRef connection) const;
    // The same, but a peer that has acknowledged nothing for 3 s though something waited for that is not heard: a
    // firewall lets its packets out, and none in.
    [[nodiscard]] std::optional<base::TimePoint> last_answered(ConnectionRef connection) const;
    [[nodiscard]] std::vector<ConnectionRef> connections() const;
    [[nodiscard]] std::vector<ConnectionRef> connections_with(const base::EndpointId& peer) const;
    [[nodiscard]] const Counters& counters() const;

    // The connection is being used for this (traffic.hpp). Call it for each use.
    void note_use(ConnectionRef connection, TrafficClass use);
    // The peers with which TrafficClass::data has gone through a relay since the last call.
    [[nodiscard]] std::set<base::EndpointId> take_relayed_users();
    // Since the endpoint was made. A connection is missing until it is used, or ends. Visits all connections.
    [[nodiscard]] Traffic traffic() const;
    [[nodiscard]] const base::EndpointId& id() const;

private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::quic
