#pragma once

// What the connections of one endpoint share. The endpoint owns it; connections refer to it.

#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "net/quic/cid_table.hpp"
#include "net/quic/dial_budget.hpp"
#include "net/quic/event_queue.hpp"
#include "net/quic/flow_control.hpp"
#include "net/quic/quic_types.hpp"
#include "net/quic/secrets.hpp"
#include "net/quic/tls.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::quic {

struct Shared {
    Shared(const Config& config_in, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger_in)
        : config(config_in),
          self(key.id()),
          secrets(key, rng),
          tls(key, config.alpns, config.zero_rtt ? Resumption::on : Resumption::off, config.certificate),
          events(config.limits.events_max),
          budget(config.limits.stream_memory_bytes, counters.stream_memory_bytes),
          ledger(ledger_in) {}

    [[nodiscard]] std::size_t connections_of(const base::EndpointId& peer) const {
        const auto it = per_peer.find(peer);
        return it == per_peer.end() ? 0 : it->second.size();
    }
    [[nodiscard]] base::SocketAddr source_of(const base::SocketAddr& remote) const {
        return config.source_of ? config.source_of(remote) : remote;
    }

    Config config;
    base::EndpointId self;
    Secrets secrets;
    TlsContext tls;
    RememberedTickets remembered;  // As client.
    IssuedTickets issued;          // As server.
    CidTable cids;
    EventQueue events;
    Counters counters;
    StreamBudget budget;
    DialBudget dial_budget;
    std::size_t peer_heap_bytes = 0;  // See PeerHeap.
    base::Duration recent_rtt{};  // Across all connections. Drops to a shorter sample; moves halfway to a longer one.
    telemetry::Ledger& ledger;
    std::vector<base::SocketAddr> own_addresses;  // Sent to iroh endpoints for NAT traversal.
    std::optional<base::SocketAddr> observed;     // The latest address from a relay, until take_observed().
    // Dialled or authenticated connections, oldest first. No list is empty.
    std::map<base::EndpointId, std::vector<ConnectionRef>> per_peer;
};

}  // namespace grapevine::quic
