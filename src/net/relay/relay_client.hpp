#pragma once

// The sans-IO client of one connection to a relay, in versions 2 and 3 of iroh's relay protocol
// (docs/reference/relay.md). It sends the HTTP upgrade, proves its key, carries datagrams, and detects a dead relay.
//
// Rules (the times are iroh's)
//  1. The relay has `handshake_timeout` to accept the client.
//  2. A ping is sent at once, and then every `ping_interval`. The connection ends if the pong is missing and the relay
//     was silent for `pong_timeout`, or when the next ping is due. On a slow uplink, pings wait behind data.
//  3. check() pings at once, after a change of network. It waits three round trips, between 500 ms and `pong_timeout`.
//  4. At most `outgoing_max` bytes wait for the socket. Further datagrams are dropped and counted, because QUIC
//     retransmits, and late datagrams do harm.
//  5. A protocol violation ends the connection with an error that names it.
//  6. Each ping is accompanied by a datagram to ourselves. The connection ends if that comes back with another source,
//     or if no datagram at all arrives before the pong is due. Such a relay answers but does not forward.
//  7. A ping is also sent if kUnansweredSends datagrams were sent and the relay was silent for kUnansweredFor. So a
//     failure is detected within seconds under load, at no cost when idle.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "net/relay/upgrade.hpp"
#include "net/relay/websocket.hpp"
#include "net/wire/relay.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::relay {

struct RelayClientConfig {
    std::string token;  // For relays that want one. Visible ASCII.
    base::Duration handshake_timeout = std::chrono::seconds(10);
    base::Duration ping_interval = std::chrono::seconds(15);
    base::Duration pong_timeout = std::chrono::seconds(5);
    std::size_t outgoing_max = 512U * 1024U;
    enum class Probe : std::uint8_t { answers, forwards };
    Probe probe = Probe::forwards;                        // What a relay has to prove with each ping.
    ClientVersions versions = ClientVersions::v3_and_v2;  // Use only version 3 with untrusted relays.
};

struct RelayAccepted {};  // Datagrams may be sent now.
struct RelayAnswered {    // A ping succeeded, including the forwarding check if required.
    base::Duration round_trip{};
};
struct RelayFailed {           // The last event.
    std::string why;           // Such as "no pong within 5 s". It does not name the relay.
    base::Duration silence{};  // For how long an answer has been missing.
    bool is_refusal = false;   // The server refused the request, and would refuse a retry too.
};
// Views are valid until next() is called again.
using RelayClientEvent = std::variant<RelayAccepted, wire::RelayDatagrams, RelayAnswered, wire::RelayPeerGone,
                                      wire::RelayStatus, wire::RelayRestarting, RelayFailed>;

struct RelayClientCounters {
    GRAPEVINE_COUNTERS(datagrams_sent, datagrams_received,  // A batch counts each of its datagrams.
                       bytes_sent, bytes_received,          // Datagram payloads only.
                       dropped_full,                        // A batch may be dropped in part.
                       dropped_too_large,                   // Longer than a frame can hold.
                       dropped_pongs);
};

std::uint64_t datagrams_in(const wire::RelayDatagrams& batch);

class RelayClient {
public:
    static constexpr base::Duration kUnansweredFor = std::chrono::seconds(1);
    static constexpr std::size_t kUnansweredSends = 4;

    // The connection must be open. `key` and `rng` must outlive the client, and `rng` needs an unpredictable seed.
    RelayClient(const wire::RelayUrl& url, RelayClientConfig config, const base::SecretKey& key, base::Rng& rng,
                base::TimePoint now);

    // Feeds bytes from the relay. `input` is modified in place, and must stay valid until next() returns nullopt.
    void put(std::span<std::uint8_t> input, base::TimePoint now);
    std::optional<RelayClientEvent> next();
    void on_deadline(base::TimePoint now);  // Any resulting event is returned by next().
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Datagrams are dropped until the relay has accepted the client.
    void send(const wire::RelayDatagrams& datagrams);
    // Call after each send(). Returns true if it sent a ping, in which case next_deadline() has changed.
    [[nodiscard]] bool note_sent(base::TimePoint now);
    void check(base::TimePoint now);

    // The bytes waiting to be written. sent() removes those that were.
    [[nodiscard]] base::ByteView outgoing() const { return base::ByteView(outgoing_).subspan(written_); }
    void sent(std::size_t bytes);

    [[nodiscard]] bool accepted() const { return state_ == State::accepted; }
    [[nodiscard]] const RelayClientCounters& counters() const { return counters_; }

private:
    enum class State : std::uint8_t { upgrading, proving, accepted, failed };
    struct Ping {
        wire::RelayPing frame;
        base::TimePoint sent;
        base::Duration timeout;
        std::optional<base::Duration> round_trip = std::nullopt;  // Once the pong came.
        bool forwards = false;  // The relay has forwarded a datagram, or that check is off.
    };

    std::optional<RelayClientEvent> finish_upgrade();
    std::optional<RelayClientEvent> take(const WebSocketMessage& message);
    std::optional<RelayClientEvent> take_frame(const wire::RelayFrame& frame);
    std::optional<RelayClientEvent> take_greeting(const wire::RelayFrame& frame);
    void take_pong(const wire::RelayPong& pong);
    std::optional<RelayClientEvent> take_datagrams(const wire::RelayDatagrams& datagrams);
    std::optional<RelayClientEvent> finish_ping();
    RelayClientEvent fail(std::string why);
    RelayClientEvent refused(std::string why);
    void write(const wire::RelayFrame& frame);
    void write_datagrams(const wire::RelayDatagrams& datagrams);
    void ping();
    [[nodiscard]] bool may_answer();
    [[nodiscard]] base::TimePoint pong_deadline() const;
    WebSocketMask mask();

    const RelayClientConfig config_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    const std::string canonical_url_;
    WebSocketNonce nonce_{};
    State state_ = State::upgrading;
    wire::RelayVersion version_ = wire::RelayVersion::v2;
    base::TimePoint now_;
    base::TimePoint heard_;      // When the relay sent something last.
    base::TimePoint next_ping_;  // Until the client is accepted, the handshake deadline.
    std::optional<Ping> ping_;
    std::size_t unanswered_ = 0;        // Sends since heard_.
    base::TimePoint unanswered_since_;  // The time of the first of those sends.
    bool displaced_ = false;            // Another connection with our key receives our datagrams.
    std::optional<base::Duration> round_trip_;
    std::optional<std::string> failure_;  // Not yet returned by next().
    base::Bytes head_;                    // The upgrade response's head, and any bytes that came with it.
    WebSocketReader reader_{WebSocketReads::servers, wire::kRelayFrameMax};
    base::Bytes outgoing_;
    std::size_t written_ = 0;  // Bytes of outgoing_ already written.
    RelayClientCounters counters_;
};

// The delay between connection attempts: 10 ms, doubling up to a ceiling. Half of it is random, so that the clients of
// one relay do not reconnect at the same moment.
//
// An attempt to reach a relay that is down costs one TCP packet, so the ceiling is low (kAwayMin): a thousand clients
// send 700 packets a second. In a long outage it grows to the outage's length / kAwayShare, up to kLast. A refused
// attempt may cost both sides a TLS handshake, so its ceiling is kLast from the start.
class RelayBackoff {
public:
    static constexpr base::Duration kFirst = std::chrono::milliseconds(10);
    static constexpr base::Duration kAwayMin = std::chrono::seconds(2);
    static constexpr int kAwayShare = 60;
    static constexpr base::Duration kLast = std::chrono::seconds(16);

    enum class Failure : std::uint8_t { away, refused };
    base::Duration next(base::Rng& rng, Failure failure);
    void reset() { *this = {}; }

private:
    base::Duration step_ = kFirst;
    base::Duration waited_{};
};

}  // namespace grapevine::relay
