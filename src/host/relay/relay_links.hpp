#pragma once

// A node's connections to relays (docs/reference/relay.md). Those to its home relay and a spare one are permanent.
// Those to the relays of other nodes are opened on demand.
//
// Rules
//  1. net/relay/home_relay.hpp says which relay is home. Latency is measured by GET /ping, with more candidates than
//     are kept, and by the pings of the connections. Relays that the user named stay connected in any case: a peer may
//     reach only one of them.
//  2. send() never blocks. The datagrams of one turn are written together at its end.
//  3. At most kLinksMax relays have a connection or wait for one. Beyond that, the least recently used temporary one is
//     closed, or the datagrams are dropped and counted.
//  4. The listener's on_relayed() and on_peer_gone() are called while a socket is read, and on_reached_at() at the end
//     of a turn. It may call send() and set_candidates(), but must not destroy this object. In on_relayed() it must not
//     use Runtime::scratch(), which holds the payload.
//  5. A relay that only other nodes have named is untrusted (RelayTrust). It must speak version 3, or it could
//     impersonate us at another relay (net/relay/upgrade.hpp). Its URL may have only a scheme, a host and a port, and
//     may be on loopback only if this node is. Datagrams for other URLs are dropped and counted.
//     net/relay/trial_budget.hpp limits how many untrusted relays are tried.
//  6. The failure of a permanent relay is a health issue only if the user named it, or if the node has no home relay
//     (relay_health.hpp).

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "host/http/http_client.hpp"
#include "host/relay/relay_link.hpp"
#include "net/quic/quic_types.hpp"
#include "net/relay/home_relay.hpp"
#include "net/relay/relay_client.hpp"
#include "net/relay/trial_budget.hpp"
#include "net/wire/addr.hpp"
#include "platform/loop/task.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

// Datagrams back to back, each `segment_bytes` long except the last, which may be shorter. 0 means a single datagram.
struct RelayedBatch {
    const wire::RelayUrl& relay;
    base::EndpointId peer;
    quic::Ecn ecn = quic::Ecn::not_ect;
    std::size_t segment_bytes = 0;
    base::ByteView payload;
};

class RelayListener {
public:
    virtual ~RelayListener() = default;
    virtual void on_relayed(const RelayedBatch& batch) = 0;
    // Called when the relays through which this node is reachable change: the home relay, if any, and then the spare.
    virtual void on_reached_at(const std::vector<wire::RelayUrl>& relays) = 0;
    // A relay has connected, and may serve QUIC address discovery at one of these addresses. Not called for relays on
    // loopback or behind a proxy. While there is a home relay, called only for that one.
    virtual void on_discovery_at(const std::vector<base::SocketAddr>& /*addrs*/) {}
    // A peer that had sent us datagrams through this relay is not connected to it any more.
    virtual void on_peer_gone(const wire::RelayUrl& relay, const base::EndpointId& peer) = 0;
};

struct RelayRow {
    wire::RelayUrl url;
    RelayLinkState state = RelayLinkState::idle;
    bool home = false;
    bool spare = false;  // Kept connected besides the home.
    std::optional<base::Duration> latency;
    base::TimePoint since;  // Time of the last state change.
    relay::RelayClientCounters counters;
    std::string error;        // The last error, or empty.
    std::string proxy;        // Proxy::text() of the proxy in use, if any.
    std::string certificate;  // CertificateValidity::problem().
};

struct RelayLinksCounters {
    relay::RelayClientCounters traffic;  // Totals over all relays, including past ones.
    std::uint64_t dropped_links_full = 0;
    std::uint64_t dropped_refused = 0;
    std::uint64_t tries_refused = 0;  // Refused attempts to connect or to measure latency.
    std::uint64_t home_changes = 0;
    std::uint64_t candidates_ignored = 0;  // Beyond kCandidatesMax, or not allowed.
};

class RelayLinks final : public RelayLinkOwner {
public:
    static constexpr std::size_t kLinksMax = 24;
    static constexpr std::size_t kCandidatesMax = 16;

    // All references outlive this object.
    RelayLinks(io::Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger, RelayLinksConfig config,
               RelayTrust trust, RelayListener& listener);
    RelayLinks(const RelayLinks&) = delete;
    RelayLinks& operator=(const RelayLinks&) = delete;

    // Sets the home relay candidates, in order of preference until latencies are measured.
    void set_candidates(std::vector<wire::RelayUrl> urls);
    // Sends a copy of the batch to batch.peer through batch.relay, which need not be a candidate.
    void send(const RelayedBatch& batch);
    // Probes open connections, and retries waiting ones immediately.
    void on_network_changed();

    [[nodiscard]] const std::optional<wire::RelayUrl>& home() const { return home_; }
    [[nodiscard]] base::Duration queueing() const;  // RelayLink::queueing() of the home; zero without one.
    [[nodiscard]] std::vector<RelayRow> rows() const;
    [[nodiscard]] RelayLinksCounters counters() const;

    // Implements RelayLinkOwner.
    void on_link_datagrams(RelayLink& link, const wire::RelayDatagrams& datagrams) override;
    void on_link_peer_gone(RelayLink& link, const base::EndpointId& peer) override;
    void on_link_changed(RelayLink& link) override;
    [[nodiscard]] bool may_connect(const wire::RelayUrl& relay) override;
    void on_link_works(RelayLink& link) override;

private:
    using Links = std::map<wire::RelayUrl, std::unique_ptr<RelayLink>>;
    struct Candidate {
        wire::RelayUrl url;
        bool kept = false;
        bool measured = false;
        std::optional<base::Duration> latency = std::nullopt;
        std::unique_ptr<HttpClient> probe = nullptr;  // While it is being measured.
        base::TimePoint probe_began = {};
    };

    RelayLink* find(const wire::RelayUrl& url) const;
    RelayLink* find_or_make(const wire::RelayUrl& url);
    void make_room();
    Links::iterator drop_link(Links::iterator it);
    Candidate* candidate(const wire::RelayUrl& url);
    void update_later();
    void update();
    void choose();
    void announce(const relay::HomeChoice& choice);
    void note_home(std::optional<wire::RelayUrl> home);
    void drop_links();
    void arm();
    void on_timer();
    void measure_all();
    void measure(Candidate& candidate);
    void on_measured(const wire::RelayUrl& url, const HttpResult& result);
    [[nodiscard]] relay::RelayCandidate view_of(const Candidate& candidate) const;

    io::Runtime& runtime_;
    const base::SecretKey& key_;
    telemetry::Ledger& ledger_;
    const RelayLinksConfig config_;
    const RelayTrust trust_;
    RelayListener& listener_;
    base::Rng rng_;
    std::vector<Candidate> candidates_;
    Links links_;
    relay::TrialBudget trials_;
    std::vector<RelayLink*> written_;  // Links with data to flush in this turn.
    std::optional<wire::RelayUrl> home_;
    std::vector<wire::RelayUrl> reached_at_;
    std::optional<base::TimePoint> measure_next_;
    bool crowded_ = false;          // A link must be evicted.
    bool network_changed_ = false;  // update() handles this and crowded_ later, because a link may be mid-call.
    io::Task update_task_;
    io::Task flush_task_;
    io::Task timer_;
    base::TimePoint timer_when_;
    RelayLinksCounters counters_;  // Excludes the counters of links_.
};

}  // namespace grapevine::host
