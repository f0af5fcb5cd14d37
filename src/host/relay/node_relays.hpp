#pragma once

// Connects a node's stack to relays, so that relayed datagrams are sent and received like any other.
//
// host/stack/relay_plan.hpp chooses the relays, and decides who may use the one that the node serves. That one listens
// on TCP at the addresses and ports of the node's UDP sockets. If no peer reports this node's public address, a relay
// is asked for it (host/stack/stack_discovery.cpp).

#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "base/ed25519.hpp"
#include "host/relay/relay_host.hpp"
#include "host/relay/relay_links.hpp"
#include "host/stack/relay_plan.hpp"
#include "host/stack/stack.hpp"
#include "net/quic/quic_types.hpp"
#include "net/wire/addr.hpp"
#include "platform/loop/runtime.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

class NodeRelays final : public RelayListener {
public:
    struct RelayedPath {
        std::function<void(const quic::ReceivedDatagram&)> received;  // Passes a datagram to the stack.
        std::function<void()> came;                                   // Called after input was passed to the stack.
    };
    // Runtime, ledger and stack outlive this object.
    NodeRelays(io::Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger, stack::Stack& stack,
               std::vector<wire::RelayUrl> configured, RelayLinksConfig config, RelayTrust::Loopback loopback,
               RelayedPath relayed);

    // Starts this node's relay. `bound` has the addresses of the node's sockets. Errors: as RelayHost::start.
    base::Status serve(const std::vector<base::SocketAddr>& bound);
    // Sets the node's announced addresses, best first.
    void set_addrs(const std::vector<base::SocketAddr>& announced);
    // Call refresh() every few seconds, and on_directory_changed() when members join or move. The latter has an
    // immediate effect only on a node without a relay.
    void refresh();
    void on_directory_changed();
    // Sends a batch whose address represents a relayed peer.
    void send(const quic::Transmit& batch);
    void on_network_changed();
    [[nodiscard]] bool serves() const { return served_ != nullptr; }
    // Injects a fault into the relay that this node serves.
    void set_fault(RelayFault fault) {
        if (served_) served_->set_fault(fault);
    }
    [[nodiscard]] std::vector<RelayRow> rows() const;
    // Returns the "relay.*" counters of the relay client and of this node's relay server.
    [[nodiscard]] std::vector<stack::NamedCounter> named_counters() const;

    void on_relayed(const RelayedBatch& batch) override;
    void on_reached_at(const std::vector<wire::RelayUrl>& relays) override;
    void on_discovery_at(const std::vector<base::SocketAddr>& addrs) override;
    void on_peer_gone(const wire::RelayUrl& relay, const base::EndpointId& peer) override;

private:
    RelayLinks& links();
    void review_access();

    io::Runtime& runtime_;
    const base::SecretKey key_;
    telemetry::Ledger& ledger_;
    stack::Stack& stack_;
    stack::RelayPlan plan_;
    RelayTrust trust_;
    std::vector<wire::RelayUrl> candidates_;
    RelayLinksConfig config_;
    RelayedPath relayed_;
    std::unique_ptr<RelayLinks> links_;
    std::unique_ptr<RelayHost> served_;
    std::vector<wire::RelayUrl> served_urls_;
    // The inputs of the last access review: the authority, the version of its records, and the minute.
    std::tuple<std::optional<base::EndpointId>, std::uint64_t, std::int64_t> judged_by_;
    std::uint64_t bytes_offered_ = 0;  // Bytes passed to send(), including those queued or dropped.
    std::uint64_t unknown_ = 0;        // Batches for an address that no longer maps to a peer.
    std::uint64_t unvouched_ = 0;      // Batches for a relay that the plan does not allow.
};

}  // namespace grapevine::host
