#pragma once

// A node's connection to one relay. It reconnects when the connection ends, and queues datagrams meanwhile.
//
// Rules
//  1. A failed relay is retried soon (relay::RelayBackoff) if the user configured it or it has worked before. Any other
//     relay may be a third party's machine, and gets the long backoff.
//  2. A relay is unreachable once it has been silent for `unreachable_after`, including at least `tcp_timeout` of new
//     attempts. A pause that a restarting relay requested does not count.
//  3. A configured relay is reached through the environment's proxy, if there is one (http/proxy.hpp). Any other relay
//     may be on the local network, which the proxy cannot reach, so proxied and direct attempts alternate until one
//     works.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ed25519.hpp"
#include "base/named_enum.hpp"
#include "base/rng.hpp"
#include "host/http/client_stream.hpp"
#include "host/relay/certificate_watch.hpp"
#include "host/relay/relay_health.hpp"
#include "net/relay/relay_client.hpp"
#include "net/wire/relay.hpp"
#include "platform/loop/task.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

struct RelayLinksConfig {
    relay::RelayClientConfig client;  // Its token is ignored in favour of `tokens` and `default_token`.
    // Access tokens. Each is sent only to its own relay.
    std::vector<std::pair<wire::RelayUrl, std::string>> tokens;
    std::function<std::string()> default_token;  // For all other relays; called on each connect. May be empty.
    std::string ca_file;                         // PEM; empty: the system's authorities.
    io::ResolverOptions resolver;
    base::Duration connect_timeout = std::chrono::seconds(10);  // Covers name lookup, TCP and TLS.
    // TCP retransmits its SYN after 1, 3 and 7 s. Starting over after 3 s reaches a recovered host sooner.
    base::Duration tcp_timeout = std::chrono::seconds(3);
    // Silence after which a relay counts as unreachable. Longer than a service takes to restart.
    base::Duration unreachable_after = std::chrono::seconds(7);
    base::Duration queued_for = std::chrono::seconds(3);  // Datagram lifetime while disconnected, as in iroh.
    std::size_t queued_bytes_max = 256U * 1024U;          // For each relay; the oldest are dropped beyond.
    base::Duration idle_for = std::chrono::seconds(60);   // Idle timeout of on-demand connections.
    // Interval between latency probes, if there are extra candidates.
    base::Duration measure_interval = std::chrono::minutes(5);
    telemetry::HealthBoard* health = nullptr;  // Outlives the links; gets their issues (relay_health.hpp).
};

// Which relays are trusted.
struct RelayTrust {
    std::vector<wire::RelayUrl> named;  // Configured by the user, as opposed to learned from peers.
    enum class Loopback : std::uint8_t { refused, allowed };
    Loopback loopback = Loopback::refused;  // Applies to relays learned from peers.

    // Whether the user configured this relay. Matches equivalent URLs, such as one with a dot after the host.
    [[nodiscard]] bool is_named(const wire::RelayUrl& relay) const;
    // Whether a connection may be tried.
    [[nodiscard]] bool may_use(const wire::RelayUrl& relay) const;
    // Whether the relay may be used at `addr`, to which its name has resolved.
    [[nodiscard]] bool may_use(const wire::RelayUrl& relay, const base::SocketAddr& addr) const;
    // The same check as an AddressFilter, which must not outlive this object.
    [[nodiscard]] AddressFilter filter_for(const wire::RelayUrl& relay) const;
};

GRAPEVINE_NAMED_ENUM(RelayLinkState,
                     idle,        // Not wanted now.
                     waiting,     // Waiting for the next attempt.
                     connecting,  // Includes waiting for the relay to accept us, or to answer a ping.
                     connected);

class RelayLink;

// Callbacks run on the loop. They may send through the link, but must not destroy it.
class RelayLinkOwner {
public:
    virtual ~RelayLinkOwner() = default;
    virtual void on_link_datagrams(RelayLink& link, const wire::RelayDatagrams& datagrams) = 0;
    virtual void on_link_peer_gone(RelayLink& link, const base::EndpointId& peer) = 0;
    // The link's state, latency or next_deadline() has changed.
    virtual void on_link_changed(RelayLink& link) = 0;
    // may_connect() permits a connection attempt. on_link_works() reports that the relay has answered.
    [[nodiscard]] virtual bool may_connect(const wire::RelayUrl& relay) = 0;
    virtual void on_link_works(RelayLink& link) = 0;
};

class RelayLink {
public:
    RelayLink(io::Runtime& runtime, const RelayLinksConfig& config, const RelayTrust& trust, const base::SecretKey& key,
              base::Rng& rng, telemetry::Ledger& ledger, wire::RelayUrl url, RelayLinkOwner& owner);
    RelayLink(const RelayLink&) = delete;
    RelayLink& operator=(const RelayLink&) = delete;

    // Whether the link stays connected while it is unused.
    enum class Keep : std::uint8_t { no, yes };
    void keep(Keep keep);
    [[nodiscard]] bool is_kept() const { return keep_; }
    // Disconnects, and drops what is queued.
    void end();
    // Clears an idle link's error, so that it is treated as if it had never failed.
    void forgive() {
        if (state_ == RelayLinkState::idle) error_.clear();
    }
    // Copies the datagrams into a buffer, which flush() writes.
    void send(const wire::RelayDatagrams& datagrams);
    void flush();
    // Call after a network change. A waiting link retries now. An open connection is probed, or reopened if its local
    // address is gone.
    void check();

    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Whether the link is idle, has nothing queued, and is not kept.
    [[nodiscard]] bool is_over() const { return state_ == RelayLinkState::idle && queue_.empty() && !keep_; }

    [[nodiscard]] const wire::RelayUrl& url() const { return url_; }
    [[nodiscard]] RelayLinkState state() const { return state_; }
    [[nodiscard]] std::optional<base::SocketAddr> addr() const { return stream_.peer(); }
    [[nodiscard]] base::TimePoint used() const { return used_; }  // Time of the last datagram.
    // Whether this link receives the node's datagrams. False if a later connection with the same key took them over.
    [[nodiscard]] bool receives() const { return state_ == RelayLinkState::connected && !displaced_; }
    [[nodiscard]] base::TimePoint since() const { return since_; }  // Time of the last state change.
    [[nodiscard]] std::optional<base::Duration> round_trip() const { return round_trip_; }
    // Queueing delay: the round-trip time minus the minimum seen on this network, as in LEDBAT (RFC 6817).
    [[nodiscard]] base::Duration queueing() const;
    // The last error; cleared once the relay works.
    [[nodiscard]] const std::string& error() const { return error_; }
    [[nodiscard]] relay::RelayClientCounters counters() const;
    // The proxy that the last attempt used.
    [[nodiscard]] const std::optional<Proxy>& proxy() const { return stream_.proxy(); }
    [[nodiscard]] const std::string& certificate_problem() const { return certificate_.problem(); }
    // Raises and clears the issues of this relay.
    void report_health(RelayHealth::Need need);

private:
    struct Queued {
        wire::RelayDatagrams datagrams;  // The bytes are owned by `payload` below.
        base::Bytes payload;
        base::TimePoint since;
    };

    void set_state(RelayLinkState state);
    void connect();
    void on_open();
    void on_ready();
    void read();
    bool take_events();
    bool take(const relay::RelayClientEvent& event);
    void on_status(wire::RelayStatus status);
    using Failure = relay::RelayBackoff::Failure;
    void on_answered(base::Duration round_trip);
    void on_not_opened(HttpError error);
    void fail(std::string why, Failure failure = Failure::away, base::Duration silence = {});
    void note_failure(std::string why, base::Duration silence);
    void disconnect();
    void enqueue(const wire::RelayDatagrams& datagrams);
    void drop_late();
    void send_queued();
    [[nodiscard]] bool is_used() const;
    [[nodiscard]] std::string token() const;

    io::Runtime& runtime_;
    const RelayLinksConfig& config_;
    const RelayTrust& trust_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    const wire::RelayUrl url_;
    RelayLinkOwner& owner_;
    ClientStream stream_;
    const std::optional<Proxy> proxy_;
    CertificateWatch certificate_;
    RelayHealth health_;
    telemetry::LedgerEntry ledger_entry_;
    std::optional<relay::RelayClient> client_;
    relay::RelayClientCounters former_;  // Totals of earlier connections, and of the queue.
    relay::RelayBackoff backoff_;
    RelayLinkState state_ = RelayLinkState::idle;
    base::TimePoint since_;
    base::TimePoint used_;                         // Last datagram, either way.
    base::TimePoint retry_;                        // The next attempt, in the state `waiting`.
    std::optional<base::Duration> restart_pause_;  // Requested by a restarting relay.
    std::optional<base::Duration> round_trip_;     // Smoothed.
    std::optional<base::Duration> round_trip_min_;
    std::string error_;
    std::string proxy_error_;  // Of the last attempt through the proxy.
    base::TimePoint attempt_began_;
    std::optional<base::TimePoint> unreachable_at_;  // Absent while the relay works.
    bool is_overdue_ = false;                        // `unreachable_at_` has passed.
    bool has_worked_ = false;
    bool bypasses_proxy_ = false;  // The next attempt connects directly.
    std::deque<Queued> queue_;
    std::size_t queued_bytes_ = 0;
    io::Task read_again_;
    bool keep_ = false;
    bool displaced_ = false;
    bool blocked_ = false;  // The socket is full.
};

}  // namespace grapevine::host
