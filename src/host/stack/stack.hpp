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
#include "telemetry/ledger.hpp"

namespace grapevine::stack {

struct Services;

class Stack {
public:
    // `rng` and `ledger` outlive the stack.
    Stack(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Stack();
    Stack(const Stack&) = delete;
    Stack& operator=(const Stack&) = delete;

    // Begins: `addrs` are the direct addresses at which this node can be reached (may change later by set_addrs).
    void start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    void set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // Where this node listens on this machine, with loopback if it does there; not said to anybody. Before start(), and
    // whenever it changes: neighbours that were reached over an address that is gone are dialled anew at once.
    void set_local_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // By which relays this node is reached, best first. The first node::kRelaysAnnouncedMax are told to others.
    void set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now);
    // A connection to a relay has come up: whoever did not answer is tried again without further waiting.
    void on_relay_up(base::TimePoint now);
    // How long packets wait in queues to and from the home relay. To be repeated every few seconds while it lasts.
    void on_relay_queueing(base::Duration delay, base::TimePoint now);
    // Where a relay may tell this node its public address (QUIC address discovery). It is asked while no peer does.
    void discover_address(std::vector<base::SocketAddr> relay, base::TimePoint now);
    // What comes through a relay has this address as its remote one; and the reverse, for what is sent there (null:
    // sent to nobody who is known). See net/paths/relay_addrs.hpp.
    base::SocketAddr relayed_addr(const wire::RelayUrl& relay, const base::EndpointId& peer);
    [[nodiscard]] const paths::RelayedPeer* relayed_peer(const base::SocketAddr& addr) const;
    // UDP ports that are to be open now beside those at which this node listens (net/paths/birthday_traversal.hpp).
    // What names one as its local port leaves from there. What comes in at another one is to be dropped. One that
    // cannot be opened is no error.
    [[nodiscard]] const std::set<std::uint16_t>& side_ports() const;
    // What AddressLookup wants done with a peer that was found (net/paths/address_lookup.hpp). end_attempt tells
    // whether the peer answered; if not, nothing more is sent to it.
    void try_found(const wire::EndpointAddr& peer, base::TimePoint now);
    [[nodiscard]] bool end_attempt(const base::EndpointId& peer, base::TimePoint now);
    // A seed of the mesh whose addresses became known, or changed.
    void set_seed(const wire::EndpointAddr& seed, base::TimePoint now);
    // The process's own load, sampled by the edge about once per gossip interval.
    void set_load(const wire::Load& load, base::TimePoint now);

    void on_datagram(const quic::ReceivedDatagram& datagram, base::TimePoint now);
    // Nearly all that an idle node gets are echoes, which need no flush() (quic::Endpoint::take_echo). They may put off
    // next_deadline(). False: the datagram is for on_datagram().
    [[nodiscard]] bool take_echo(const quic::ReceivedDatagram& datagram, base::TimePoint now,
                                 const std::function<void(const quic::Transmit&)>& sink);
    void on_unreachable(const base::SocketAddr& remote, quic::Unreachable what, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    void flush(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink);
    // Only what carries data: messages travel on before acknowledgements are written. flush() must follow within a
    // millisecond or so.
    void flush_data(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink);
    [[nodiscard]] std::optional<Event> poll_event();

    // Graceful leave: says so to the mesh and to every topic, closes everything, then reports Left. That takes 1.5 s at
    // most, after its own events are handed over (services/topics/hand_over.hpp).
    void leave(base::TimePoint now);

    // What the kernel knows: names, the directory, addresses. Its inputs go through this class.
    [[nodiscard]] const node::Node& node() const;
    // Delivery, lookups, admission and the others (services.hpp). Null without a mesh.
    [[nodiscard]] Services* services();
    [[nodiscard]] const Services* services() const;
    // Adds a further service to a mesh node, and returns it. The stack owns it. Its constructor takes a node::Context
    // and a transport::StreamTable&, then `more`. If the stack has started, Service::on_start() is not called.
    template <typename S, typename... More>
    S& add_service(More&&... more) {
        const auto [context, table] = ports();
        return static_cast<S&>(adopt(std::make_unique<S>(context, table, std::forward<More>(more)...)));
    }
    // Whom to look for after a restart (MeshConfig::known).
    [[nodiscard]] KnownPeers known_peers(base::TimePoint now) const;

    // Mesh. Ping measures a round trip of a frame to the peer's mesh service, not only to its transport; 5 s deadline.
    RequestId ping(const base::EndpointId& peer, base::TimePoint now);
    [[nodiscard]] std::vector<NeighborRow> neighbors(base::TimePoint now) const;

    // In its mesh. Without one it hears and tells nothing.
    [[nodiscard]] bool has_neighbor() const;
    // Connections so far that were refused or closed because of the limits for strangers (base/strangers.hpp).
    [[nodiscard]] std::uint64_t turned_away() const;
    // How this node stands with the seeds of its mesh.
    [[nodiscard]] std::vector<SeedRow> seeds(base::TimePoint now) const;
    // The same with those of its fabric, while it is a gateway on duty that reaches no other mesh.
    [[nodiscard]] std::vector<SeedRow> missed_fabric_seeds(base::TimePoint now) const;
    // Another running node that has this node's key, while it was heard of lately (duplicate_key_silence.hpp).
    [[nodiscard]] std::optional<directory::DuplicateKey> duplicate_key(base::TimePoint now) const;

    // What this node can tell of a name, an id or the beginning of one (why.hpp).
    [[nodiscard]] Why why(std::string_view name, base::TimePoint now) const;
    // Members that this node tried to reach lately, in vain, because both are behind NATs and no relay is known.
    [[nodiscard]] std::vector<base::EndpointId> cut_off(base::TimePoint now) const;

    // Gossip topics of the application. Joining twice adds peers. Bootstrap peers are retried for ever, with backoff.
    base::Status join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap,
                            base::TimePoint now);
    void leave_topic(const base::TopicId& topic, base::TimePoint now);
    // Errors: unknown topic, content over 4057 bytes, the same content seen within 90 s; `exhausted` while a neighbour
    // has to take what was broadcast before, and then TopicRoom follows.
    base::Status broadcast(const base::TopicId& topic, base::ByteView content, base::TimePoint now);

    // Application connections; semantics as quic::Endpoint's.
    base::Result<quic::ConnectionRef> connect(const wire::EndpointAddr& peer, std::string_view alpn,
                                              base::TimePoint now);
    base::Result<quic::StreamRef> open_stream(quic::ConnectionRef connection, quic::Direction direction);
    base::Result<std::size_t> write(quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data,
                                    bool fin);
    void consume(quic::ConnectionRef connection, quic::StreamRef stream, std::size_t bytes);
    [[nodiscard]] quic::SendState send_state(quic::ConnectionRef connection, quic::StreamRef stream) const;
    void reset_stream(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code);
    void stop_sending(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code);
    base::Status send_datagram(quic::ConnectionRef connection, base::ByteView data);
    void close(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now);
    // Closes an incoming connection of a stranger. It counts against its host as one that has proven nothing.
    void refuse(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now);
    [[nodiscard]] std::optional<quic::ConnectionStats> connection_stats(quic::ConnectionRef connection) const;

    [[nodiscard]] const base::EndpointId& id() const;
    // Own id and current direct addresses: what a ticket holds.
    [[nodiscard]] wire::EndpointAddr addr() const;
    // What this node has spent so far, by purpose; and how often a member has come or gone.
    [[nodiscard]] quic::Traffic traffic() const;
    [[nodiscard]] std::uint64_t member_changes() const;
    [[nodiscard]] UdpState udp() const;
    [[nodiscard]] std::vector<NamedCounter> named_counters() const;
    // The counters as metrics, and with them what only a metric can show: round trips, hops, each neighbour.
    [[nodiscard]] std::vector<telemetry::Metric> metrics(base::TimePoint now) const;
    [[nodiscard]] const telemetry::Ledger& ledger() const;
    // What the invariants allow at this moment to each kind that the stack makes; and how they were kept.
    [[nodiscard]] telemetry::Allowances allowances() const;
    [[nodiscard]] const telemetry::LeakLimits& leak_limits() const;

private:
    class Impl;
    [[nodiscard]] std::pair<node::Context, transport::StreamTable&> ports();
    transport::StreamService& adopt(std::unique_ptr<transport::StreamService> service);

    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::stack
