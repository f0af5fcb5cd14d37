#pragma once

// The vocabulary of the QUIC endpoint: ids, datagrams in and out, events, limits.

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/quic/traffic.hpp"
#include "telemetry/counters.hpp"

struct gnutls_certificate_credentials_st;

namespace grapevine::quic {

// iroh's ALPN for QUIC address discovery, by which a relay reports a client's address. An endpoint that lists it in
// Config::alpns answers any client automatically (connection_discovery.cpp).
inline constexpr std::string_view kAddressDiscoveryAlpn = "/iroh-qad/0";
inline constexpr std::uint16_t kAddressDiscoveryPort = 7842;  // iroh's default.

// Identifies a connection of this endpoint. Never reused, so a stale ref cannot reach another connection.
struct ConnectionRef {
    std::uint64_t value = 0;
    friend auto operator<=>(const ConnectionRef&, const ConnectionRef&) = default;
};

// A stream of one connection: the QUIC stream id (RFC 9000 section 2.1).
struct StreamRef {
    std::int64_t value = -1;
    [[nodiscard]] bool is_bidirectional() const { return (value & 2) == 0; }
    friend auto operator<=>(const StreamRef&, const StreamRef&) = default;
};

enum class Ecn : std::uint8_t { not_ect = 0, ect1 = 1, ect0 = 2, ce = 3 };

// The kind of ICMP error: the host is up but nobody listens on the port, or there is no route to the host.
enum class Unreachable : std::uint8_t { port, host };

// One received UDP payload, or a GRO batch of several: pieces of `segment_bytes`, the last may be shorter.
// segment_bytes 0 means a single datagram.
struct ReceivedDatagram {
    base::SocketAddr local;
    base::SocketAddr remote;
    Ecn ecn = Ecn::not_ect;
    base::ByteView payload;
    std::size_t segment_bytes = 0;
};

// One batch to send: pieces of `segment_bytes`, the last may be shorter. Valid only during the callback that gets it.
struct Transmit {
    base::SocketAddr local;  // Unspecified: let the kernel choose.
    base::SocketAddr remote;
    Ecn ecn = Ecn::not_ect;
    base::ByteView payload;
    std::size_t segment_bytes = 0;
    std::uint8_t hop_limit = 0;  // The time to live of IPv4; 0: the kernel's.
};

enum class Origin : std::uint8_t { outgoing, incoming };
enum class Direction : std::uint8_t { bidirectional, unidirectional };

GRAPEVINE_NAMED_ENUM(CloseCause,
                     application_local,   // We called close().
                     application_remote,  // The peer's application sent CONNECTION_CLOSE, with a code and reason.
                     transport_local,     // We found a protocol violation.
                     transport_remote,    // The peer reported a transport error; code is the QUIC error.
                     tls,                 // The handshake failed: alert, wrong key, no common ALPN.
                     wrong_peer,          // The key that answered is not the id that was dialled.
                     idle_timeout, handshake_timeout, stateless_reset,
                     unreachable,  // No candidate address answered.
                     version,      // No common QUIC version.
                     endpoint_shutdown);

struct CloseReason {
    CloseCause cause = CloseCause::application_local;
    std::uint64_t code = 0;
    std::string text;  // The peer's text: untrusted, at most 256 bytes are kept.
    // The peer closed after acknowledging nothing for a second, so it may not hear us.
    bool was_unacknowledged = false;
};

// What became of early data (0-RTT) on a connection.
enum class EarlyData : std::uint8_t {
    none,      // Not offered, or not used.
    accepted,  // Incoming: Connected was emitted before the handshake ended.
    rejected,  // Outgoing: the server refused it, and the data was sent again in order.
};

// Events, in the order in which they happened on a connection. Connected is the first for a connection that completes
// its handshake. Closed is always the last, and comes exactly once, connected or not.
//
// If an incoming connection's early data is accepted, Connected comes with the first of that data, before the handshake
// ends. The resumed session authenticates the peer's key, but data may be a replay until
// ConnectionStats::handshake_complete is set. Perform only idempotent actions for it.
struct Connected {
    ConnectionRef connection;
    base::EndpointId peer;
    std::string alpn;
    Origin origin = Origin::outgoing;
    base::SocketAddr remote;
    EarlyData early_data = EarlyData::none;
    // The host whose budgets the peer uses (Config::source_of). Unspecified if `remote` is not validated.
    base::SocketAddr source{};
};
struct StreamOpened {  // The peer opened a stream.
    ConnectionRef connection;
    StreamRef stream;
};
struct StreamData {
    ConnectionRef connection;
    StreamRef stream;
    base::Bytes data;
    bool fin = false;  // The last data of this stream; data may be empty.
};
struct StreamWritable {  // There is room again after a short write().
    ConnectionRef connection;
    StreamRef stream;
};
struct StreamReset {  // The peer gave up sending (RESET_STREAM).
    ConnectionRef connection;
    StreamRef stream;
    std::uint64_t code = 0;
};
// The peer sent STOP_SENDING. ngtcp2 reveals this late: with code 0 when more is written, or else with the peer's code
// just before StreamClosed.
struct StreamStopped {
    ConnectionRef connection;
    StreamRef stream;
    std::uint64_t code = 0;
};
// Both directions have ended and are acknowledged. This is the stream's last event. Its unconsumed data counts against
// the connection's window and the peer's stream limit until consume().
struct StreamClosed {
    ConnectionRef connection;
    StreamRef stream;
};
struct StreamsAvailable {  // The peer raised its stream limit after open_stream() failed for want of credit.
    ConnectionRef connection;
    Direction direction = Direction::bidirectional;
};
struct DatagramReceived {  // RFC 9221.
    ConnectionRef connection;
    base::Bytes data;
};
struct PathChanged {  // The peer's address moved and was validated.
    ConnectionRef connection;
    base::SocketAddr remote;
};
// An acknowledgement is overdue by a probe timeout (RFC 9002 section 6.2): a packet was lost, or the path is dead.
// Emitted at each timeout until the peer is heard. It is also emitted if the peer is heard but acknowledges no data
// (the path may drop large packets), and occasionally on a slow path (flight_limit.hpp).
struct PeerQuiet {
    ConnectionRef connection;
    bool is_outage = false;  // The connection is suspended (connection_outage.cpp). Emitted once a second.
};
// An incoming handshake that failed. The client is unauthenticated, and `remote` may be spoofed.
struct FailedHandshake {
    base::SocketAddr remote;
    base::TimePoint began;
};
struct Closed {
    ConnectionRef connection;
    CloseReason reason;
    std::optional<FailedHandshake> failed_handshake = std::nullopt;  // Incoming, and never Connected.
};

using Event = std::variant<Connected, StreamOpened, StreamData, StreamWritable, StreamReset, StreamStopped,
                           StreamClosed, StreamsAvailable, DatagramReceived, PathChanged, PeerQuiet, Closed>;

// The evidence that an incoming connection should be kept.
enum class Proof : std::uint8_t {
    protocol,     // The peer takes part in a protocol of the node. Any stranger may be able to do that.
    application,  // The application takes responsibility for the connection.
};

// Who finds out that an idle connection is dead.
enum class Liveness : std::uint8_t {
    keep_alive,  // QUIC, with Config::keep_alive and Config::idle_timeout.
    by_owner,  // The owner, with Endpoint::probe(). While nothing is in flight, nothing is sent and nothing times out.
};

// Every limit of the endpoint, with its default and reason.
struct Limits {
    std::size_t connections_max = 4096;
    std::size_t connections_per_peer_max = 16;
    std::size_t handshakes_max = 256;         // Incoming handshakes in progress; see unproven.hpp for eviction.
    std::size_t retry_above_handshakes = 64;  // With this many, a new client must first prove its address (Retry).
    std::uint64_t streams_bidi_max = 100;     // As iroh grants.
    std::uint64_t streams_uni_max = 100;
    std::uint64_t stream_window_bytes = 1'250'000;  // As iroh. A bidirectional stream begins with less.
    std::uint64_t connection_window_bytes = 16U << 20U;
    std::size_t send_buffer_bytes = 1U << 20U;  // Per stream: unacknowledged and unsent bytes that write() accepts.
    // Shared by all isolated streams. Enough for 8,192 unread ones, or for a few dozen at 1 Gbit/s and 100 ms.
    std::uint64_t stream_memory_bytes = 512U << 20U;
    std::size_t datagram_queue_max = 64;  // Outgoing RFC 9221 datagrams per connection; the oldest are dropped.
    std::size_t events_max = 65536;       // Undelivered events; beyond it reading stops (flow control).
};

// The source of a dialled address. It limits how much is sent there without an answer (dial_budget.hpp).
enum class Trust : std::uint8_t {
    given,       // The user, or it has worked before.
    claimed,     // The peer itself, or a discovery mechanism.
    unverified,  // Another peer.
};

struct Config {
    std::vector<std::string> alpns;  // In order of preference. If empty, no connection is accepted. See check().
    base::Duration idle_timeout = base::Duration(std::chrono::seconds(30));  // As iroh.
    base::Duration keep_alive = base::Duration(std::chrono::seconds(5));     // As iroh; zero switches it off.
    // How long a connection with an isolated stream waits for a silent peer (connection_outage.cpp).
    base::Duration outage_max = base::Duration(std::chrono::seconds(60));
    base::Duration handshake_timeout = base::Duration(std::chrono::seconds(10));
    // Enables session tickets (session_tickets.hpp) and early data. If a dial has a session ticket, open_stream() and
    // write() work immediately after connect(). Early data lacks forward secrecy with respect to the ticket's key, and
    // may be replayed. A process accepts each ticket only once, but if a copy overtakes the original, the data is
    // delivered again after the original's handshake.
    bool zero_rtt = false;
    // Whether an address is the synthetic address of a relayed peer. A connection dialled there seeks a direct path by
    // itself if the peer is an iroh endpoint (traversal.hpp). If null, no address is relayed.
    bool (*is_relayed)(const base::SocketAddr& address) = nullptr;
    // True: an incoming connection is unproven until the owner calls Endpoint::prove (unproven.hpp). False: its
    // handshake is proof enough.
    bool awaits_proof = false;
    // Called for each packet of an unanswered dial. If empty, all addresses count as Trust::given.
    std::function<Trust(const base::EndpointId& peer, const base::SocketAddr& address)> trust_in{};
    // Maps a peer's address to the host that is charged for it (base/strangers.hpp). Empty: the address itself.
    std::function<base::SocketAddr(const base::SocketAddr& remote)> source_of{};
    // An X.509 chain and its key, for an endpoint that serves only address discovery, where iroh expects a certificate
    // instead of a raw key. It must outlive the endpoint.
    gnutls_certificate_credentials_st* certificate = nullptr;
    Limits limits;
};

// Fails with `invalid` if an ALPN is not 1 to 31 bytes long, or there are more than 8 (GnuTLS's limits).
base::Status check(const Config& config);

// A secret shared by the two ends of a connection, from the TLS exporter (RFC 8446 section 7.5).
using ExportedSecret = std::array<std::uint8_t, 32>;

// Overrides the path on which a connection sends, without QUIC's knowledge.
struct Steering {
    base::SocketAddr local;  // Unspecified: the kernel chooses.
    base::SocketAddr remote;
    std::size_t packet_max = 0;  // Bytes; at least 1200.
    friend bool operator==(const Steering&, const Steering&) = default;
};

// The sending side of a stream, in bytes.
struct SendState {
    std::size_t room = 0;            // What write() would accept now.
    std::size_t unacknowledged = 0;  // Written, and not acknowledged by the peer.
};

// Totals since the endpoint was created. Every drop is counted under its cause.
struct Counters {
    GRAPEVINE_COUNTERS(datagrams_received, datagrams_sent, bytes_received, bytes_sent,
                       stream_memory_bytes,  // Currently held by isolated streams.
                       handshakes_started, handshakes_completed, handshakes_failed, retries_sent,
                       version_negotiations_sent, stateless_resets_sent, resets_received, dropped_malformed,
                       dropped_unknown_connection, dropped_bad_token, dropped_connection_limit, dropped_handshake_limit,
                       dropped_peer_limit, dropped_datagram_queue, wrong_peer, path_changes,
                       dropped_event_queue,     // Datagrams (UDP or RFC 9221) refused because events wait to be polled.
                       dropped_wrong_path,      // From an address that is not the one the dial settled on.
                       dropped_rate_limit,      // Answers (reset, version negotiation, Retry) not sent: too many.
                       dropped_peer_addresses,  // An iroh endpoint's addresses beyond the limit of 32.
                       dropped_shutdown,        // New connections refused after shutdown().
                       dropped_source_limit,    // New connections of a host that has used up its budget.
                       dropped_unproven,        // Unproven connections that were evicted or timed out.
                       dropped_amplification,   // Packets not sent to an address that has not answered.
                       dropped_gaps,            // Connections whose peers left too many gaps in their streams.
                       dials_retried,           // Dials restarted because the wrong candidate answered.
                       tickets_received,        // Session tickets kept for the next dial.
                       tickets_dropped,         // Received or issued tickets that were evicted or too large.
                       early_data_accepted, early_data_rejected);  // Connections, both origins.
    std::uint64_t stream_bytes_written = 0;                        // Taken by write().
};

// The state of a connection, for display and for the failure detector.
struct ConnectionStats {
    base::EndpointId peer;
    std::string alpn;
    Origin origin = Origin::outgoing;
    base::SocketAddr remote;
    base::SocketAddr local;  // Incoming: where the peer reaches us. Outgoing: unspecified, as the kernel chooses.
    base::TimePoint created;
    base::TimePoint last_received;  // Last packet that authenticated.
    base::Duration smoothed_rtt{};
    std::uint64_t bytes_sent = 0, bytes_received = 0, packets_lost = 0;
    std::size_t streams_open = 0;
    std::size_t streams_isolated = 0;  // Included in streams_open.
    bool handshake_complete = false;   // Once set, received data cannot be a replay.
    EarlyData early_data = EarlyData::none;
};

}  // namespace grapevine::quic
