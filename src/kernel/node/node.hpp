#pragma once

// The kernel of a node at the level of messages: gossip swarms, the directory of its mesh, seeds, addresses and the
// failure detector, with one queue of work (work.hpp). Everything else is a service (service.hpp).
//
// It does no input or output. Inputs take `now` and append effects to the vector that the constructor was given. The
// owner polls next_deadline(). A node without a mesh is a plain endpoint that only takes part in the application's
// swarms.
//
// Rules
//  1. The mesh's swarm is BLAKE3(mesh name). It carries signed digests and accusations (kernel/wire/digest.hpp). A
//     message is passed on only if it passes validation, so junk cannot use up the rate limits between honest
//     neighbours.
//  2. A neighbour that the link monitor reports, or whose link ends without a goodbye, is accused. Its link is closed
//     when the directory removes it, or kSilenceMax later. It is replaced by a random member of the directory, because
//     HyParView's passive view is thin where nodes restart often.
//  3. A join gives a newcomer one neighbour. It asks members for more (neighbor_refill.hpp). It also asks a member that
//     was cut off and answers a probe, and members of other networks if one network holds all its neighbour slots.
//  4. Seeds and remembered peers are tried for ever.
//  5. Gossip suppresses recently seen messages. So if anti-entropy restores a recently gossiped digest, as after a
//     short partition, this node syncs with all its neighbours.
//  6. A leaf is not in the mesh's swarm. Where a full member would join through a peer, it tries that as its parent.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/token_bucket.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/node/directory_exchanges.hpp"
#include "kernel/node/gossip.hpp"
#include "kernel/node/hole_punching.hpp"
#include "kernel/node/kernel.hpp"
#include "kernel/node/known_relays.hpp"
#include "kernel/node/local_health.hpp"
#include "kernel/node/neighbor_refill.hpp"
#include "kernel/node/pings.hpp"
#include "kernel/node/rate_limits.hpp"
#include "net/paths/address_book.hpp"
#include "net/paths/link_monitor.hpp"
#include "net/paths/observed_addresses.hpp"
#include "net/paths/remembered.hpp"
#include "net/paths/seeds.hpp"
#include "net/wire/dns_addr.hpp"
#include "telemetry/metrics.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::node {

inline constexpr base::Duration kSilenceMax = std::chrono::seconds(3);
inline constexpr std::size_t kIntroducersMax = 2;
inline constexpr std::size_t kWitnessesMax = 3;
// The most steps run for one input. The rest run after a pause, so that the event loop is not blocked.
inline constexpr std::size_t kWorkAtOnce = 4096;
inline constexpr base::Duration kWorkPause = std::chrono::milliseconds(1);

// The functions may be empty.
struct Config {
    std::optional<MeshConfig> mesh;
    telemetry::Recorder* recorder = nullptr;  // Must outlive the node. If null, nothing is recorded.
    // The round-trip time of the link to a peer, if there is one.
    std::function<std::optional<base::Duration>(const base::EndpointId&)> rtt_of{};
    // The address from which the peer sends gossip, if there is a link.
    std::function<std::optional<base::SocketAddr>(const base::EndpointId&)> source_of{};
    // Whether this node is ready for birthday-paradox traversal to the peer (net/paths/birthday_traversal.hpp).
    std::function<wire::OuterPorts(const base::EndpointId&)> ports_for{};
};

// How a link ended, as far as it matters here.
enum class LinkEnd : std::uint8_t {
    closed,       // Closed gracefully, by either side.
    lost,         // Reset, timed out, or violated the protocol.
    dial_failed,  // It was never established.
};

class Node final : public Kernel,
                   private Overlay,
                   private Attachments,
                   private directory::Admission,
                   private directory::Witness {
public:
    // `rng`, `ledger` and `out` outlive the node.
    Node(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger, Effects& out);
    ~Node() override;
    Node(const Node&) = delete;
    Node& operator=(const Node&) = delete;

    // For services, which only a mesh node has. They must be added before start(), and live as long as the node runs.
    [[nodiscard]] Context context();
    [[nodiscard]] Overlay& overlay() { return *this; }
    [[nodiscard]] Attachments& attachments() { return *this; }
    void add(Service& service) { mesh_->services.push_back(&service); }

    // The work queue, for the transport's own Outputs. run_pending() carries out the effects added between inputs.
    [[nodiscard]] Work& work() { return work_; }
    void run_pending(base::TimePoint now);

    void start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    void on_deadline(base::TimePoint now);
    // If the next input comes much later than this deadline, the node considers itself overloaded.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Leaving has two steps: services finish their work, then the node says goodbye. Afterwards it is silent.
    void drain(base::TimePoint now);
    [[nodiscard]] bool is_busy() const;
    [[nodiscard]] bool is_handing_over() const;
    void leave(base::TimePoint now);
    void set_load(const wire::Load& load, base::TimePoint now);

    // Sets the addresses at which this node can be reached (node_paths.cpp).
    void set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // Sets the local listening addresses, best first, including any loopback address. They are not announced.
    void set_local_addrs(const std::vector<base::SocketAddr>& addrs);
    // Sets this node's relays, best first. Only the first kRelaysAnnouncedMax are announced.
    void set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now);
    // Announces a DNS name beside the addresses.
    void set_dns_name(const wire::DnsAddr& name, base::TimePoint now);
    // Called when this machine gains an address or a relay.
    void on_new_address(base::TimePoint now);
    // Records the address at which a peer sees this node (net/paths/observed_addresses.hpp).
    void observe(const base::EndpointId& by, const base::SocketAddr& address, base::TimePoint now,
                 paths::Vantage vantage = paths::Vantage::node_port);
    void forget_observer(const base::EndpointId& peer) { observed_.forget(peer); }  // Call when it disconnects.
    void forget_observers() { observed_.clear(); }  // Call when this machine changes networks.

    // NAT traversal (hole_punching.hpp). Asks an unresponsive member's neighbours to tell it that we want to connect.
    void introduce_to(const base::EndpointId& peer, std::size_t introducers_max, base::TimePoint now);
    void dial_back(const OpenNats& waiting, base::TimePoint now);
    // Peers that persistently exceed their budget for hole-punching requests (assistance.hpp).
    [[nodiscard]] std::vector<base::EndpointId> excessive_askers(base::TimePoint now) const;
    // Whether the swarm belongs to the application rather than to the mesh or a service.
    [[nodiscard]] bool is_application_swarm(const base::SwarmId& swarm) const {
        return !is_mesh_swarm(swarm) && !is_reserved(swarm);
    }
    // Agrees with a connected peer on a better path. SuggestPaths follows.
    void seek_paths(const base::EndpointId& peer, SessionChoice session, base::TimePoint now,
                    const std::optional<base::SocketAddr>& fresh = std::nullopt);
    // Asks neighbours and gateways where they see a peer, or this node itself. WasLocated follows for each answer.
    void locate(const base::EndpointId& who, base::TimePoint now);
    // Asks gateways of the peer's mesh for its address.
    void locate_through(const std::vector<base::EndpointId>& gateways, const base::EndpointId& who,
                        base::TimePoint now);

    // Requests from AddressLookup: try or abandon a discovered peer, and add a seed or update its addresses.
    void try_found(const wire::EndpointAddr& peer, base::TimePoint now);
    void give_up_found(const base::EndpointId& peer, base::TimePoint now);
    void set_seed(const wire::EndpointAddr& seed, base::TimePoint now);

    // Gossip links.
    void on_gossip(const base::EndpointId& from, const base::SwarmId& swarm, wire::SwarmMessage message,
                   base::TimePoint now);
    // `remote` is present if we dialled the peer. It is remembered as an address that works.
    void on_link_up(const base::EndpointId& peer, std::optional<base::SocketAddr> remote, base::TimePoint now);
    void on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason, base::TimePoint now);
    // Call when a neighbour keeps its link open but stops sending on it. It may be talking to a node with our key.
    void on_peer_elsewhere(const base::EndpointId& peer, base::TimePoint now);
    // Call when a link goes back to an older connection, which may lead to another node with the peer's key.
    void on_link_went_back(const base::EndpointId& peer, base::TimePoint now);
    // Reports an ICMP unreachable error for the peer. Such errors can be forged.
    void on_unreachable(const base::EndpointId& peer, base::TimePoint now);
    // Reports when the peer's last packet arrived. Call it for each peer in monitored() before on_deadline().
    void heard(const base::EndpointId& peer, base::TimePoint at, base::TimePoint now);
    [[nodiscard]] std::vector<base::EndpointId> monitored() const;

    // Events of mesh protocol sessions, for a mesh node only (node_exchanges.cpp). Service documents them.
    [[nodiscard]] Judgement greet(const base::EndpointId& peer, const wire::Hello& hello, Caller caller,
                                  base::TimePoint now);
    void on_session_began(const Peer& peer, base::TimePoint now);
    void on_session_ended(const base::EndpointId& peer, PeerRole standing, base::TimePoint now);
    void on_refused(const base::EndpointId& peer, const wire::Refused& refusal, base::TimePoint now);
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame frame, base::TimePoint now);
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                          base::TimePoint now);
    // Pings the peer. The result is reported as PingDone within kPingMax.
    RequestId ping(const base::EndpointId& peer, base::TimePoint now);

    // The application's swarms.
    base::Status join_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap,
                            base::TimePoint now);
    void leave_swarm(const base::SwarmId& swarm, base::TimePoint now);
    base::Status broadcast(const base::SwarmId& swarm, base::ByteView content, base::TimePoint now);

    // Implements Kernel.
    [[nodiscard]] base::Now now() const override { return now_; }
    [[nodiscard]] bool has_left() const override { return left_; }
    void run_queued() override { run(Bound::none); }
    [[nodiscard]] bool is_within_rate(const base::EndpointId& peer, FrameClass frames) override {
        return limits_.take(peer, frames, now_) == base::Admitted::yes;
    }
    void learn_address(const wire::EndpointAddr& addr, paths::AddressSource source) override {
        book_.learn(addr.id, addr.addrs, source, now_);
    }
    [[nodiscard]] const std::vector<base::EndpointId>& mesh_neighbors() const override;
    [[nodiscard]] const wire::Digest* digest_of(const base::EndpointId& id) const override;
    [[nodiscard]] bool is_joining() const override;
    void offer(std::vector<std::string> services) override {
        mesh_->directory.set_services(std::move(services), now_, work_.directory);
    }
    void offer(const wire::Holdings& holdings) override {
        mesh_->directory.set_holdings(holdings, now_, work_.directory);
    }

    // A peer's dial addresses, best first. addresses() also gives the source of each.
    [[nodiscard]] std::vector<base::SocketAddr> candidates(const base::EndpointId& peer, base::TimePoint now) const;
    [[nodiscard]] std::vector<paths::Candidate> addresses(const base::EndpointId& peer, base::TimePoint now) const;
    [[nodiscard]] const paths::AddressBook& address_book() const { return book_; }
    // Relays that members name in their digests. Valid until the next input.
    [[nodiscard]] const KnownRelays& known_relays() const;
    // The members to look for after a restart (MeshConfig::known).
    [[nodiscard]] KnownPeers known_peers(base::TimePoint now) const;
    // The placeholder addresses for peers reached through relays.
    [[nodiscard]] paths::RelayAddrs& relay_addrs() { return book_.relays(); }
    [[nodiscard]] const paths::RelayAddrs& relay_addrs() const { return book_.relays(); }
    // The addresses that this node announces, and those at which peers observe it.
    [[nodiscard]] std::vector<wire::TransportAddr> announced() const;
    [[nodiscard]] const paths::ObservedAddresses& observed() const { return observed_; }

    // The directory (node_views.cpp). Without a mesh it is empty.
    [[nodiscard]] const std::string& type() const { return mesh_->config.type; }  // Mesh nodes only.
    [[nodiscard]] base::Result<std::string> full_name(std::string_view name) const override;
    [[nodiscard]] std::string own_name() const;
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;  // Short hex for strangers.
    // Resolves a name (`mesh1.broker.239dc9`) or a hex id. Fails with not_found, or invalid if several nodes match.
    [[nodiscard]] base::Result<base::EndpointId> resolve(std::string_view name) const;
    [[nodiscard]] std::vector<DirectoryRow> directory(base::TimePoint now) const;
    [[nodiscard]] std::size_t members_of_type(std::string_view type) const;
    [[nodiscard]] std::size_t directory_size() const;
    [[nodiscard]] bool is_member(const base::EndpointId& id) const;
    [[nodiscard]] bool is_leaf() const { return mesh_ && mesh_->config.is_leaf; }
    [[nodiscard]] const Contact* contact(const base::EndpointId& id) const {
        return mesh_ ? mesh_->contacts.find(id) : nullptr;
    }
    // Whether this node has the smallest id of all members.
    [[nodiscard]] bool is_first_member() const;
    [[nodiscard]] std::vector<paths::SeedProgress> seeds() const;
    // Whether `id` is a seed of the mesh or of the fabric.
    [[nodiscard]] bool is_seed(const base::EndpointId& id) const;
    // Members that were lost without a goodbye, or were known before a restart, and that are still sought.
    [[nodiscard]] std::size_t lost_members(base::TimePoint now) const;
    // The number of members that have been cut off for some seconds, and the total.
    struct Reach {
        std::size_t unheard = 0, members = 0;
    };
    [[nodiscard]] Reach reach() const;
    // Another running node with this node's key.
    [[nodiscard]] std::optional<directory::DuplicateKey> duplicate_key() const;

    // Whether any swarm needs a connection to the peer.
    [[nodiscard]] bool wants(const base::EndpointId& peer) const { return gossip_.wants(peer); }
    [[nodiscard]] bool is_neighbor(const base::EndpointId& peer) const;  // In any swarm.
    [[nodiscard]] bool is_eager(const base::EndpointId& peer) const;
    [[nodiscard]] const LocalHealth& health() const { return health_; }
    [[nodiscard]] LocalHealth& health() { return health_; }
    [[nodiscard]] static base::SwarmId swarm_of_mesh(std::string_view mesh);

    // Telemetry.
    [[nodiscard]] std::vector<NamedCounter> named_counters() const;
    [[nodiscard]] Tracer& tracer() { return tracer_; }
    [[nodiscard]] const Tracer& tracer() const { return tracer_; }
    [[nodiscard]] const Pings* pings() const { return mesh_ ? &mesh_->pings : nullptr; }
    // The hop counts of deliveries on the mesh's swarm. Their maximum is Plumtree's last delivery hop.
    [[nodiscard]] const telemetry::Histogram& delivery_hops() const { return delivery_hops_; }

private:
    // State that only a mesh node has.
    struct MeshPart {
        MeshPart(const MeshConfig& config, const base::SecretKey& key, Node& node);
        MeshConfig config;
        base::SecretKey key;
        base::SwarmId swarm;
        directory::Directory directory;
        Contacts contacts;
        std::vector<base::EndpointId> parent;  // A leaf's parent, while it has one.
        wire::TenantSet leaf_types;
        paths::SeedDialer seeds;
        paths::RememberedPeers remembered;
        Pings pings;
        HolePunching punching;
        DirectoryExchanges exchanges;
        std::vector<Service*> services;
        NeighborRefill refill;
        base::TimePoint resist_at;     // Earliest time for the next resist_eclipse() attempt.
        base::TimePoint ask_found_at;  // Earliest time to act on the next MemberFound.
    };
    struct Reservation {
        std::string name;
        Service* owner = nullptr;
    };
    struct Refusals {
        std::uint64_t rate = 0, visitor = 0, host = 0;
        std::uint64_t stray = 0;  // Broadcasts refused for coming from a non-neighbour or lacking swarm scope.
    };
    // A scope guard that attributes the work queued during its lifetime to a span.
    class Within {
    public:
        Within(Node& node, Tracer::Step step) : node_(node), step_(std::move(step)) {}
        Within(const Within&) = delete;
        Within& operator=(const Within&) = delete;
        ~Within() { node_.work_.post(node_.tracer_.cause()); }

    private:
        Node& node_;
        Tracer::Step step_;
    };
    enum class Bound : std::uint8_t { at_once, none };

    // node.cpp: the queue, deadlines and links.
    void begin_input(base::TimePoint now) override;
    void end_input() override;
    void run(Bound bound);
    [[nodiscard]] std::optional<base::TimePoint> find_deadline() const;
    void carry_out(Lane* lane) { lane->run_step(); }
    void carry_out(paths::LinkEffects& effects);
    void on_silent(const paths::Silent& silent);
    void abandon(const base::EndpointId& peer);
    void let_go(const base::EndpointId& peer);

    // node_swarms.cpp
    [[nodiscard]] const Gossip& gossip() const override { return gossip_; }
    [[nodiscard]] const base::SwarmId& mesh_swarm() const override { return mesh_->swarm; }
    void reserve_swarm(const ReservedSwarm& swarm, Service& owner) override;
    [[nodiscard]] bool is_reserved(const base::SwarmId& swarm) const override { return reserved_.contains(swarm); }
    base::Status enter_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap) override;
    void join_via(const base::SwarmId& swarm, const wire::EndpointAddr& peer, paths::AddressSource source) override;
    void exit_swarm(const base::SwarmId& swarm) override;
    [[nodiscard]] std::vector<paths::SeedProgress> seeds_of(const base::SwarmId& swarm) const override;
    void broadcast_on(const base::SwarmId& swarm, base::Bytes content) override;
    void send_whole(const base::EndpointId& peer, const base::SwarmId& swarm, const base::Bytes& content,
                    wire::ScopeKind scope) override;
    void fail_joins(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer,
                    const std::string& reason) override;
    void expel(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer) override;
    [[nodiscard]] bool is_mesh_swarm(const base::SwarmId& swarm) const { return mesh_ && mesh_->swarm == swarm; }
    [[nodiscard]] bool is_own_swarm(const base::SwarmId& swarm) const {
        return is_mesh_swarm(swarm) || is_reserved(swarm);
    }
    void send_gossip(std::vector<base::EndpointId> to, const base::SwarmId& swarm, wire::SwarmMessage message);
    void carry_out(GossipEffects& effects);
    void carry_out(SeedWork& work);
    void post_seeds(const base::SwarmId& swarm, paths::SeedEffects& effects);
    void retry_seed(const base::SwarmId& swarm, const base::EndpointId& peer, const std::string& reason);
    void on_effect(const base::SwarmId& swarm, SwarmEffect& effect);
    void on_neighbor_up(const base::SwarmId& swarm, const base::EndpointId& peer);
    void on_neighbor_down(const base::SwarmId& swarm, const base::EndpointId& peer, membership::DownReason reason);
    void on_peer_data(const base::EndpointId& peer, const wire::PeerData& data);
    void set_connectivity(const base::SwarmId& swarm, paths::Connectivity connectivity);

    // node_strangers.cpp
    [[nodiscard]] bool takes_gossip(const base::EndpointId& from, const base::SwarmId& swarm,
                                    const wire::SwarmMessage& message);
    [[nodiscard]] bool is_valid_gossip(const base::EndpointId& from, const base::SwarmId& swarm,
                                       const wire::SwarmMessage& message);
    void resist_eclipse();

    // node_exchanges.cpp
    void set_gate(Gate& gate) override { gate_ = &gate; }
    void introduce(const base::EndpointId& peer) override { mesh_->pings.introduce(peer, now_, work_); }
    void remember(const wire::EndpointAddr& peer) override { mesh_->remembered.remember(peer, now_); }
    void carry_out(Introduced& introduced) { gate_->on_introduced(introduced.peer, introduced.error); }

    // node_mesh.cpp
    void start_mesh();
    void mesh_deadline();
    void set_ticket(base::Bytes ticket, const std::string& type) override;
    void drop_seed(const base::EndpointId& seed) override { mesh_->seeds.remove_seed(seed); }
    bool admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) override;
    void accepted(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) override;
    // Returns the service for a message on the mesh's swarm, or null if the message is for the directory.
    [[nodiscard]] Service* service_for(base::ByteView content) const;
    [[nodiscard]] Tracer::Label label_of(const base::EndpointId& id) const;
    [[nodiscard]] bool is_mesh_neighbor(const base::EndpointId& peer) const;
    void carry_out(DirectoryWork& work);
    void carry_out(MemberFound& found);
    void on_signed_message(const broadcast::Deliver& delivery);
    void on_directory_effect(const directory::Effect& effect, const std::optional<base::EndpointId>& told_by);
    void on_known(const base::EndpointId& id);
    void on_removed(const directory::EntryRemoved& removed);
    // Sends a member our stored copy of its own digest.
    void echo_digest(const base::EndpointId& member);
    void broadcast_signed_message(const directory::BroadcastSignedMessage& signed_message);
    void on_seed_doubted(const base::EndpointId& id);
    void note_live_seeds();
    void accuse(const base::EndpointId& peer, wire::AccusationReason reason);
    void update_neighbors();
    void replace_neighbor(const base::EndpointId& lost);
    void refill_neighbors();
    // Returns a random member that has an address, is not a neighbour, and satisfies `fits`.
    std::optional<wire::EndpointAddr> pick_member(
        const std::function<bool(const base::EndpointId&, const wire::Digest&)>& fits);
    void say_to_lazy(const directory::Effects& effects);

    // node_leaves.cpp
    base::Result<base::EndpointId> add_contact(const base::EndpointId& from, base::ByteView envelope,
                                               ContactSource source) override;
    void remove_contact(const base::EndpointId& id, ContactSource source) override;
    void name_parent(const base::EndpointId& peer) override {
        mesh_->directory.set_parent(peer, now_, work_.directory);
    }
    void on_attached(const base::EndpointId& parent) override;
    void on_detached(const base::EndpointId& peer, const std::string& reason) override;
    void take_from_parent(const base::EndpointId& parent, base::ByteView message) override;
    void unlist(const base::EndpointId& member) override { mesh_->directory.unlist(member, now_, work_.directory); }
    void carry_out(ContactChanged& change);
    void carry_out(JoinWanted& wanted);

    // node_paths.cpp
    void announce_addrs();
    void carry_out(AddressObserved&) { announce_addrs(); }
    // Falls back to the directory, since the address book has only the members that this node has contacted.
    void look_up(const base::EndpointId& peer, base::TimePoint now) const;
    [[nodiscard]] std::vector<base::EndpointId> introducers_to(const base::EndpointId& peer);
    [[nodiscard]] std::vector<base::EndpointId> nearest_of(const std::vector<base::EndpointId>& wanted,
                                                           const base::EndpointId& avoided) const;
    [[nodiscard]] std::vector<base::EndpointId> witnesses_of(const base::EndpointId& peer);
    void choose_witness_gateways();

    base::EndpointId self_;
    Tracer tracer_;
    telemetry::Histogram delivery_hops_;
    telemetry::Recorder* recorder_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    RateLimits limits_;
    Gossip gossip_;
    mutable paths::AddressBook book_;
    paths::LinkMonitor monitor_;
    LocalHealth health_;
    Gate* gate_ = nullptr;
    std::vector<base::SocketAddr> addrs_;  // This machine's addresses, as they are announced.
    std::vector<wire::RelayUrl> relays_;   // This node's relays, best first.
    std::optional<wire::CustomAddr> dns_name_;
    paths::ObservedAddresses observed_{
        [this](const auto& id) { return mesh_ && (gate_ == nullptr || gate_->is_member(id)); }};
    std::set<base::EndpointId> dialled_;              // Peers with a link that this node dialled.
    std::vector<base::EndpointId> witness_gateways_;  // Chosen at random.
    std::function<wire::OuterPorts(const base::EndpointId&)> ports_for_;
    std::optional<std::vector<wire::TransportAddr>> announced_;
    std::unique_ptr<MeshPart> mesh_;
    std::map<base::SwarmId, Reservation> reserved_;
    std::map<base::SwarmId, paths::SeedDialer> swarm_seeds_;    // For every swarm except the mesh's.
    std::map<base::EndpointId, base::TimePoint> silent_until_;  // When to close each silent link.
    std::uint64_t swarm_seed_attempts_ = 0;                     // For the swarms of the application.
    bool left_ = false;
    // Cached until the directory changes, because even an idle node asks for the relays regularly.
    mutable KnownRelays known_relays_;
    mutable std::optional<std::uint64_t>
        known_relays_version_;  // The directory's version. Absent until a member names a relay.
    ExchangeId newest_theirs_{};
    base::TokenBucket strays_;
    Refusals refusals_;

    Work work_;
    std::optional<base::TimePoint> work_at_;  // When to resume work beyond kWorkAtOnce.
    base::Now now_;
    int inputs_ = 0;  // Nesting depth of Input guards.
    std::optional<Tracer::Moment> moment_;
    // Cached, because the deadline is queried after every packet, and most packets do not reach the node.
    mutable bool is_deadline_known_ = false;
    mutable std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::node
