#pragma once

// The relays of one node: what its stack sends to peers behind relays goes there, and what comes from them comes to the
// stack like any datagram.
//
// Rules
//  1. A home relay, at which others reach this node, is kept where somebody named relays (HostConfig::relays), or where
//     peers see this node behind a NAT. In the latter case it is one that members of the own mesh say they use.
//     A port that the router forwards since does not replace it: the router's connection tracking may still turn away
//     whom it turned away before.
//     It is told to others as soon as it is named, so that the ticket which a node prints at its start has it. So is
//     the spare one while it is connected: clients of a relay that falls silent notice that only after up to 20 s.
//     A gateway whose mesh serves no relay is reached through one of another mesh, so that the nodes of its own learn
//     of that: one relay is enough for a fabric.
//  2. A node that needs none has no connection, no timer and no memory for it.
//  3. A relay is also asked at which address it sees this node, if no peer tells that (stack/stack_discovery.cpp).
//  4. A node can serve a relay itself, over TCP at the addresses and ports of its UDP sockets. It is its own home then,
//     so that the mesh learns of it: one flag on one node that everybody reaches is enough. It has a URL for each IP
//     version, since some have one of them only. Of a closed mesh, members alone may use it. The relay is told its
//     URLs, because nodes that learned of it from the mesh speak version 3 only (relay_links.hpp, rule 5).

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/ed25519.hpp"
#include "io/loop/runtime.hpp"
#include "io/relay/relay_host.hpp"
#include "io/relay/relay_links.hpp"
#include "quic/quic_types.hpp"
#include "stack/stack.hpp"
#include "telemetry/ledger.hpp"
#include "wire/addr.hpp"

namespace grapevine::io {

class NodeRelays final : public RelayListener {
public:
    struct Way {
        std::function<void(const quic::ReceivedDatagram&)> received;  // Gives it to the stack.
        std::function<void()> came;                                   // Something was given to the stack.
    };
    // Runtime, ledger and stack outlive this object.
    NodeRelays(Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger, stack::Stack& stack,
               std::vector<wire::RelayUrl> configured, RelayLinksConfig config, RelayTrust::Loopback loopback, Way way);

    // Rule 4. `bound`: where the node's sockets are. Errors: as RelayHost::start.
    base::Status serve(const std::vector<base::SocketAddr>& bound);
    // Where the node is announced, best first.
    void set_addrs(const std::vector<base::SocketAddr>& announced);
    // Members came, moved or went, or peers see this node elsewhere: rule 1 is judged anew.
    void refresh();
    // A batch for an address that stands for a peer behind a relay.
    void send(const quic::Transmit& batch);
    void on_network_changed();
    [[nodiscard]] bool serves() const { return served_ != nullptr; }
    // Of the relay that it serves.
    void set_fault(RelayFault fault) {
        if (served_) served_->set_fault(fault);
    }
    [[nodiscard]] std::vector<RelayRow> rows() const;
    // "relay.*": as a client, and of the relay that it serves.
    [[nodiscard]] std::vector<stack::Figure> figures() const;

    void on_relayed(const RelayedBatch& batch) override;
    void on_reached_at(const std::vector<wire::RelayUrl>& relays) override;
    void on_discovery_at(const std::vector<base::SocketAddr>& addrs) override;
    void on_peer_gone(const wire::RelayUrl& relay, const base::EndpointId& peer) override;

private:
    RelayLinks& links();
    [[nodiscard]] bool needs_relay() const;
    void admit_members();
    void announce();

    Runtime& runtime_;
    const base::SecretKey key_;
    telemetry::Ledger& ledger_;
    stack::Stack& stack_;
    std::vector<wire::RelayUrl> configured_;
    std::vector<wire::RelayUrl> candidates_;
    RelayLinksConfig config_;
    RelayTrust::Loopback loopback_;
    Way way_;
    std::unique_ptr<RelayLinks> links_;
    std::unique_ptr<RelayHost> served_;
    std::vector<wire::RelayUrl> served_at_;  // All are the same relay.
    std::vector<base::EndpointId> admitted_;
    std::optional<std::uint64_t> admitted_at_;  // The directory's version.
    std::vector<wire::RelayUrl> reached_at_;
    std::uint64_t unknown_ = 0;  // Batches for an address that stands for nobody any more.
};

}  // namespace grapevine::io
