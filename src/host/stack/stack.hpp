#pragma once

// One whole node, sans-IO: a mesh node (or a plain endpoint) on its QUIC endpoint. Datagrams, time and commands in;
// datagrams and events out. The simulator and the event loop drive this same class.
//
// Use: after every batch of inputs call flush() once, then poll_event() until empty, then arm one timer for
// next_deadline(). Not thread-safe; many stacks may live on one loop.

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bounded.hpp"
#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "host/stack/seed_row.hpp"
#include "host/stack/stack_types.hpp"
#include "host/stack/why.hpp"
#include "kernel/directory/duplicate_key.hpp"
#include "kernel/node/node.hpp"
#include "kernel/transport/streams.hpp"
#include "net/quic/quic_types.hpp"
#include "net/wire/dns_addr.hpp"
#include "services/common/connections.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {
class Components;
}

namespace grapevine::stack {

struct Services;

class Stack final : public services::Connections {
public:
    // `rng` and `ledger` outlive the stack.
    Stack(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Stack();
    Stack(const Stack&) = delete;
    Stack& operator=(const Stack&) = delete;

    // Starts the node. `addrs` are its direct addresses, which set_addrs() can change later.
    void start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    void set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // Sets the local listening addresses, including loopback. They are not announced. Call before start() and on every
    // change. Neighbours that were reached through a removed address are redialled immediately.
    void set_local_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // Sets the relays through which this node is reachable, best first. The first node::kRelaysAnnouncedMax are
    // announced.
    void set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now);
    void set_dns_name(const wire::DnsAddr& name, base::TimePoint now);
    // Call when a relay connection comes up. Peers that did not answer are retried immediately.
    void on_relay_up(base::TimePoint now);
    // Reports the queueing delay to and from the home relay. Call every few seconds while the delay lasts.
    void on_relay_queueing(base::Duration delay, base::TimePoint now);
    // Sets a relay's addresses for QUIC address discovery. The relay is asked only while no peer reports our public
    // address.
    void discover_address(std::vector<base::SocketAddr> relay, base::TimePoint now);
    // These convert between a relayed peer and its synthetic address (net/paths/relay_addrs.hpp). relayed_peer()
    // returns null for an unknown address.
    base::SocketAddr relayed_addr(const wire::RelayUrl& relay, const base::EndpointId& peer);
    [[nodiscard]] const paths::RelayedPeer* relayed_peer(const base::SocketAddr& addr) const;
    // The extra UDP ports ("side ports") that the caller should keep open (net/paths/birthday_traversal.hpp). If an
    // outgoing datagram has a side port as its local port, the caller must send it from there. It must drop datagrams
    // that arrive on a side port that is no longer listed. Failure to open a port is not an error.
    [[nodiscard]] const std::set<std::uint16_t>& side_ports() const;
    // These carry out AddressLookup's effects for a discovered peer (net/paths/address_lookup.hpp). end_attempt()
    // returns whether the peer answered; if not, nothing more is sent to it.
    void try_found(const wire::EndpointAddr& peer, base::TimePoint now);
    [[nodiscard]] bool end_attempt(const base::EndpointId& peer, base::TimePoint now);
    // Updates a seed whose addresses have been resolved or have changed.
    void set_seed(const wire::EndpointAddr& seed, base::TimePoint now);
    // Sets the process's load, which the host samples about once per gossip interval.
    void set_load(const wire::Load& load, base::TimePoint now);

    void on_datagram(const quic::ReceivedDatagram& datagram, base::TimePoint now);
    // A fast path for echoes, which are most of an idle node's traffic and need no flush() (quic::Endpoint::take_echo).
    // It may postpone next_deadline(). If it returns false, pass the datagram to on_datagram().
    [[nodiscard]] bool take_echo(const quic::ReceivedDatagram& datagram, base::TimePoint now,
                                 const std::function<void(const quic::Transmit&)>& sink);
    void on_unreachable(const base::SocketAddr& remote, quic::Unreachable what, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    void flush(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink);
    // Flushes only connections with data, so that messages are forwarded before acknowledgements are written. flush()
    // must follow within about a millisecond.
    void flush_data(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink);
    [[nodiscard]] std::optional<Event> poll_event();

    // Leaves gracefully: notifies the mesh and every swarm, closes everything, and reports Left. After this node's
    // events have been handed over (services/topics/hand_over.hpp), that takes at most 1.5 s.
    void leave(base::TimePoint now);

    // Read-only access to the kernel: names, the directory, addresses.
    [[nodiscard]] const node::Node& node() const;
    // Delivery, lookups, admission and the others (services.hpp). Null without a mesh.
    [[nodiscard]] Services* services();
    [[nodiscard]] const Services* services() const;
    // Adds a service to a mesh node, and returns it. The stack owns it. S is constructed from a node::Context, a
    // transport::StreamTable& and `more`. If the stack has already started, Service::on_start() is not called.
    template <typename S, typename... More>
    S& add_service(More&&... more) {
        const auto [context, table] = ports();
        return static_cast<S&>(adopt(std::make_unique<S>(context, table, std::forward<More>(more)...)));
    }
    // Makes all services available to the handlers of operations.
    void add_components(services::Components& components);
    // Lets the services from add_service() raise and clear their health issues.
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const;

    // Returns the peers to redial after a restart (MeshConfig::known).
    [[nodiscard]] KnownPeers known_peers(base::TimePoint now) const;

    // Measures the round trip to the peer's mesh service, not just to its transport. Times out after 5 s.
    RequestId ping(const base::EndpointId& peer, base::TimePoint now);
    [[nodiscard]] std::vector<NeighborRow> neighbors(base::TimePoint now) const;

    // Whether this node has a neighbour in its mesh. Without one it neither receives nor sends the mesh's gossip.
    [[nodiscard]] bool has_neighbor() const;
    // The number of connections refused or closed so far because of the limits in base/strangers.hpp.
    [[nodiscard]] std::uint64_t turned_away() const;
    // Returns the status of the mesh's seeds.
    [[nodiscard]] std::vector<SeedRow> seeds(base::TimePoint now) const;
    // Returns the status of the fabric's seeds, while this node is an active gateway that reaches no other mesh.
    [[nodiscard]] std::vector<SeedRow> missed_fabric_seeds(base::TimePoint now) const;
    // Returns another running node with this node's key, if one was seen recently (duplicate_key_silence.hpp).
    [[nodiscard]] std::optional<directory::DuplicateKey> duplicate_key(base::TimePoint now) const;

    // Returns what this node knows about a name, an id or an id prefix (why.hpp).
    [[nodiscard]] Why why(std::string_view name, base::TimePoint now) const;
    // Returns the members that this node recently failed to reach because both are behind NATs and no relay is known.
    [[nodiscard]] std::vector<base::EndpointId> cut_off(base::TimePoint now) const;

    // Gossip swarms of the application. Joining twice adds peers. Bootstrap peers are retried for ever, with backoff.
    base::Status join_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap,
                            base::TimePoint now);
    void leave_swarm(const base::SwarmId& swarm, base::TimePoint now);
    // Fails for an unknown swarm, content over 4057 bytes, or content already seen within 90 s. Also fails, with
    // `exhausted`, while a neighbour is behind on earlier broadcasts; SwarmRoom is reported when there is room again.
    base::Status broadcast(const base::SwarmId& swarm, base::ByteView content, base::TimePoint now);

    // Application connections; semantics as quic::Endpoint's.
    base::Result<quic::ConnectionRef> connect(const wire::EndpointAddr& peer, std::string_view alpn,
                                              base::TimePoint now) override;
    base::Result<quic::StreamRef> open_stream(quic::ConnectionRef connection, quic::Direction direction) override;
    base::Result<std::size_t> write(quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data,
                                    bool fin) override;
    void consume(quic::ConnectionRef connection, quic::StreamRef stream, std::size_t bytes) override;
    [[nodiscard]] quic::SendState send_state(quic::ConnectionRef connection, quic::StreamRef stream) const override;
    void reset_stream(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) override;
    void stop_sending(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) override;
    base::Status send_datagram(quic::ConnectionRef connection, base::ByteView data);
    void close(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason,
               base::TimePoint now) override;
    // Closes a stranger's incoming connection, and charges its host as for an unproven connection.
    void refuse(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason,
                base::TimePoint now) override;
    [[nodiscard]] std::optional<quic::ConnectionStats> connection_stats(quic::ConnectionRef connection) const;

    [[nodiscard]] const base::EndpointId& id() const;
    // Returns this node's id and current direct addresses, as in its ticket.
    [[nodiscard]] wire::EndpointAddr addr() const;
    // This node's traffic so far by purpose, and the number of times that a member has joined or gone.
    [[nodiscard]] quic::Traffic traffic() const;
    [[nodiscard]] std::uint64_t member_changes() const;
    [[nodiscard]] UdpState udp() const;
    [[nodiscard]] std::vector<NamedCounter> named_counters() const;
    // Returns the counters as metrics, plus round-trip times, hop counts and per-neighbour metrics.
    [[nodiscard]] std::vector<telemetry::Metric> metrics(base::TimePoint now) const;
    [[nodiscard]] const telemetry::Ledger& ledger() const;
    // The current leak limits for each kind of object in the stack, and the results of checking them.
    [[nodiscard]] telemetry::Allowances allowances() const;
    [[nodiscard]] const telemetry::LeakLimits& leak_limits() const;

private:
    class Impl;
    [[nodiscard]] std::pair<node::Context, transport::StreamTable&> ports();
    transport::StreamService& adopt(std::unique_ptr<transport::StreamService> service);

    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::stack
