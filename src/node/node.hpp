#pragma once

// One node at the level of messages: gossip topics, the directory of its mesh, seeds, addresses and the failure
// detector put together. Sans-IO: inputs take `now` and append effects; one deadline is pulled.
//
// Rules
//  1. A mesh node takes part in the topic BLAKE3(mesh name), whose content is signed statements (wire/digest.hpp).
//     Without a mesh it is a plain endpoint that only takes part in the application's topics.
//  2. When the mesh gains a neighbour, one of the two opens a directory exchange (directory_exchanges.hpp): newcomers
//     and healed partitions synchronise by difference. A node that knows nobody yet opens one in any case: where it
//     restarted before its neighbour had missed it, the neighbour gains nobody. Nor does a neighbour that sends to
//     another node with our key, and no more to us: then we ask it what it has heard from us, once it has heard the
//     other. And to a neighbour that says less of itself than another life of it did, that other word is sent.
//  3. A neighbour that the link monitor calls silent is accused in public; it is abandoned when the directory buries
//     it. A neighbour that has no entry there (an iroh endpoint, say) is abandoned when kSilenceMax more has passed.
//  4. A link that ends without a goodbye is an accusation too (connection_lost).
//  5. Seeds are tried for ever; so are remembered peers; the topics of the application have seeds of their own (their
//     bootstrap).
//  6. A mesh neighbour that was lost, or fell silent, is replaced by a random member from the directory, if fewer than
//     kNeighborsWanted others are there. Passive views alone are thin where nodes restart often (they are filled once a
//     minute), and a small mesh would then fall into parts that know of each other but have no link.
//  7. A Join is always answered, also from a neighbour: it has restarted before it was missed, and knows nobody.
//  8. A newcomer gets one neighbour by its join, as a rule, and no random walk evicts anybody for it. A node that is
//     short of neighbours asks members whose digests show room, until it has kNeighborsWanted (neighbor_refill.hpp).
//  9. A node whose places were taken by a flood of newcomers from one network (membership/eviction.hpp) asks members of
//     other networks to be its neighbours.
// 10. Gossip passes a statement on only if the directory finds some merit in it. Else a flood of junk would use up the
//     limits that honest neighbours have with each other, and refutations would be lost with it.
// 11. Gossip does not pass on what it has carried lately. So if an exchange brings back a digest that the mesh has seen
//     and forgotten, as after a short partition, this node begins an exchange with each of its neighbours.
// 12. A member that was cut off and answers a probe (directory/probes.hpp) is asked to be a neighbour; one a second.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admission/rate_limits.hpp"
#include "base/bounded.hpp"
#include "base/change_noting.hpp"
#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "directory/twin.hpp"
#include "fabric/fabric_types.hpp"
#include "node/known_relays.hpp"
#include "node/neighbor_refill.hpp"
#include "node/node_types.hpp"
#include "paths/address_book.hpp"
#include "paths/observed_addresses.hpp"
#include "paths/seeds.hpp"
#include "telemetry/clock_offset.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/metrics.hpp"
#include "telemetry/recorder.hpp"
#include "wire/admission.hpp"

namespace grapevine::node {

inline constexpr base::Duration kSilenceMax = std::chrono::seconds(3);
inline constexpr std::size_t kIntroducersMax = 2;
inline constexpr std::size_t kWitnessesMax = 3;
// Steps that one input may set off (work.hpp). What is more follows after a pause, so that nothing keeps the loop.
inline constexpr std::size_t kWorkAtOnce = 4096;
inline constexpr base::Duration kWorkPause = std::chrono::milliseconds(1);

struct Config {
    std::optional<MeshConfig> mesh;
    delivery::Incarnation incarnation;        // Of this life, as its hellos say it.
    telemetry::Recorder* recorder = nullptr;  // Outlives the node; null: nothing is recorded.
    // The round-trip time of the link to a peer, if there is one; may be empty. Asked to judge the clocks of peers.
    std::function<std::optional<base::Duration>(const base::EndpointId&)> rtt_of{};
    // The address at which messages reach the peer now, if there is a session; may be empty. Told of messages.
    std::function<std::optional<base::SocketAddr>(const base::EndpointId&)> address_of{};
    // From where the peer sends gossip, if there is a link; may be empty.
    std::function<std::optional<base::SocketAddr>(const base::EndpointId&)> source_of{};
    // Whether ports may be guessed now to reach the peer (paths/port_guessing.hpp); may be empty.
    std::function<wire::OuterPorts(const base::EndpointId&)> ports_for{};
};

// How a link ended, as far as it matters here.
enum class LinkEnd : std::uint8_t {
    closed,       // The peer closed it in order, or we did.
    lost,         // Reset, timed out, or violated the protocol.
    dial_failed,  // It never came to be.
};

class Node {
public:
    // `rng` and `ledger` outlive the node.
    Node(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    ~Node();
    Node(const Node&) = delete;
    Node& operator=(const Node&) = delete;

    void start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now, Effects& out);
    void set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now, Effects& out);
    // Where this node listens on this machine, best first, with loopback if it does there; not said to anybody
    // (address_book.hpp).
    void set_local_addrs(const std::vector<base::SocketAddr>& addrs);
    // By which relays this node is reached, best first; those beyond kRelaysAnnouncedMax are not told to others.
    void set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now, Effects& out);
    // A peer sees this node there (paths/observed_addresses.hpp).
    void observe(const base::EndpointId& by, const base::SocketAddr& address, base::TimePoint now, Effects& out,
                 paths::Vantage vantage = paths::Vantage::node_port);
    // A peer of the own mesh does not answer: its neighbours are asked to tell it that we want in.
    void introduce_to(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    // A peer of another mesh does not answer where gateways said that it is: they are asked again, and if they answer,
    // FoundAgain follows. False: nobody was asked.
    bool look_again(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    void forget_observer(const base::EndpointId& peer);  // It is not connected any more.
    void forget_observers();                             // This machine is in another network than before.
    // Agrees with a connected peer on a better way than the one there is (hole_punching.hpp): SuggestPaths follows.
    void seek_paths(const base::EndpointId& peer, base::TimePoint now, Effects& out,
                    const std::optional<base::SocketAddr>& fresh = std::nullopt);
    // Asks where a peer, or this node itself, is seen: neighbours that this node dialled, and gateways that it picks;
    // about a peer of another mesh also gateways of that mesh, which the peer asks in turn, and so is seen by.
    // WasLocated follows for each that answers.
    void locate(const base::EndpointId& who, base::TimePoint now, Effects& out);
    // This machine has an address, or a relay, that it did not have before.
    void on_new_address(base::TimePoint now, Effects& out);
    // What AddressLookup wants done with a peer that was found. And a seed whose addresses became known, or changed.
    void try_found(const wire::EndpointAddr& peer, base::TimePoint now, Effects& out);
    void give_up_found(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    void set_seed(const wire::EndpointAddr& seed, base::TimePoint now, Effects& out);
    void set_load(const wire::Load& load, base::TimePoint now, Effects& out);
    // The time with the multiplier for timeouts (local_health.hpp).
    [[nodiscard]] base::Now at(base::TimePoint now) const;

    void on_gossip(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message,
                   base::TimePoint now, Effects& out);
    // `remote` worked: it is remembered as an address of the peer, if we dialled it.
    void on_link_up(const base::EndpointId& peer, std::optional<base::SocketAddr> remote, base::TimePoint now);
    // Rule 2: the neighbour keeps its link with us, and sends elsewhere.
    void on_peer_elsewhere(const base::EndpointId& peer, base::TimePoint now);
    void on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason, base::TimePoint now,
                      Effects& out);
    // The kernel says that nobody listens there (a hint, it can be forged).
    void on_unreachable(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    // When a packet of the peer last came: report for each of monitored() before on_deadline.
    void heard(const base::EndpointId& peer, base::TimePoint at, base::TimePoint now, Effects& out);
    [[nodiscard]] std::vector<base::EndpointId> monitored() const;

    // Exchanges of the mesh service (exchange.hpp): a frame came, from a peer that has said hello; or an exchange
    // ended, whoever began it, `error` empty where both sides had said all. BeginExchange, SendFrame and EndExchange
    // follow.
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame frame, base::TimePoint now, Effects& out);
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                          base::TimePoint now, Effects& out);
    // Whether the peer may still say so many frames (admission/rate_limits.hpp): for what the layer below reads itself.
    [[nodiscard]] base::Admitted admits(const base::EndpointId& peer, admission::FrameClass frames,
                                        base::TimePoint now);
    // Does the peer's service answer, and how fast? PingDone follows, within kPingMax.
    RequestId ping(const base::EndpointId& peer, base::TimePoint now, Effects& out);

    // Where is "mesh.type" or "mesh.type.digits", of any mesh of the fabric, or an id of the own mesh? Ends with one
    // fabric::Done, by the deadline (fabric/resolver.hpp).
    fabric::QuestionId ask(std::string_view name, base::TimePoint deadline, base::TimePoint now, Effects& out);
    // Other meshes, and what was found out of their members.
    [[nodiscard]] std::vector<fabric::MeshRow> meshes(base::TimePoint now) const;
    [[nodiscard]] std::vector<fabric::CacheRow> cache(base::TimePoint now) const;

    // Delivery (delivery/outbox.hpp, inbox.hpp). Names are those of any mesh of the fabric, any of a type
    // ("mesh1.broker"), and ids in full; the own one is delivered to without a session. Without a mesh everything is
    // refused.
    tl::expected<delivery::MessageId, delivery::SubmitRefusal> submit(delivery::Submission submission,
                                                                      base::TimePoint now, Effects& out);
    void cancel(delivery::MessageSequence message, base::TimePoint now, Effects& out);
    [[nodiscard]] base::Admitted serve(const std::string& name, const delivery::Service& service, base::TimePoint now,
                                       Effects& out);
    void stop_serving(const std::string& name, base::TimePoint now, Effects& out);
    delivery::Answered answer(delivery::HandleId handle, delivery::Answer answer, base::TimePoint now, Effects& out);
    // A session that we wanted; `window` holds until the peer says another.
    void on_session_up(const base::EndpointId& peer, delivery::Incarnation incarnation, const wire::Window& window,
                       base::TimePoint now, Effects& out);
    void on_session_down(const base::EndpointId& peer, delivery::SessionEnd end, base::TimePoint now, Effects& out);
    // A session on which the peer delivers to us.
    void on_sender_up(const base::EndpointId& peer, delivery::Incarnation incarnation, base::TimePoint now,
                      Effects& out);
    void on_sender_down(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    void on_delivery(const base::EndpointId& peer, wire::DeliveryFrame frame, base::TimePoint now, Effects& out);
    // Of a message of ours that has no outcome yet, until the next input; and one that TakePayload asked for.
    [[nodiscard]] base::ByteView payload(delivery::MessageSequence message) const;
    void on_payload(const base::EndpointId& peer, delivery::MessageSequence message, base::Bytes payload,
                    base::TimePoint now, Effects& out);
    // All that was sent to the peer is on its way.
    void on_writable(const base::EndpointId& peer, base::TimePoint now, Effects& out);

    // Content for every node of the mesh, up to 1 MiB (delivery/publications.hpp, mesh_publications.hpp): each that
    // hears of it reports delivery::Published or delivery::Missed, once; this node itself does not.
    tl::expected<delivery::Announcement, delivery::PublishRefusal> publish(base::Bytes content, base::TimePoint now,
                                                                           Effects& out);

    // Before leave(): takes no more messages; what handlers work on, and what was written, may still end well. Then the
    // end of what did not. And how many there are of both.
    void leave_delivery(base::TimePoint now, Effects& out);
    void end_delivery(base::TimePoint now, Effects& out);
    [[nodiscard]] std::size_t deliveries_in_hand() const;

    // Admission (mesh_admission.hpp). What a peer is that says hello; the caller tells when its session began and
    // ended.
    [[nodiscard]] Judgement greet(const base::EndpointId& peer, const wire::Hello& hello, Caller caller,
                                  base::TimePoint now);
    // What our hello to the peer shows; empty: nothing.
    [[nodiscard]] base::Bytes ticket_for(const base::EndpointId& peer) const;
    void on_session_began(const Peer& peer, base::TimePoint now, Effects& out);
    void on_session_ended(const base::EndpointId& peer, Standing standing);
    void on_denied(const base::EndpointId& peer, std::string_view why, base::TimePoint now, Effects& out);
    // A list that was given here.
    void take_revocations(base::ByteView envelope, base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<base::EndpointId> authority() const;  // Absent: the mesh is open.
    // Of the list of the first authority; 0: none.
    [[nodiscard]] std::uint64_t revocations_version() const;
    [[nodiscard]] AdmissionView admission() const;
    // Whether the peer may connect to a protocol of the application.
    [[nodiscard]] bool admits_to_protocol(const base::EndpointId& peer, std::string_view alpn) const;
    // Whether it may use the relay that this node serves, as a member or by one of these tickets. The error is for it.
    [[nodiscard]] base::Status admits_to_relay(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                               base::TimePoint now) const;
    // Replaces authority and own ticket while the mesh runs; whom the new policy does not admit is put out. Errors: an
    // own ticket that is unusable, after which everything is as before.
    base::Status set_admission(const std::optional<base::EndpointId>& authority, base::Bytes ticket,
                               base::TimePoint now, Effects& out);
    // A ticket for this node: of an authority that counts in its own mesh, or for a mesh to visit. Errors: it does not
    // hold, or the own mesh is open.
    base::Status take_ticket(const wire::SignedTicket& ticket, base::TimePoint now, Effects& out);
    // For a change of the mesh's authority (mesh_admission.hpp, rule 10). Errors: an open mesh, a third authority; to
    // distrust the one that signed the own ticket.
    base::Status trust(const base::EndpointId& authority, base::TimePoint now, Effects& out);
    base::Status distrust(const base::EndpointId& authority, base::TimePoint now, Effects& out);
    // The members that distrust() would put out.
    [[nodiscard]] std::vector<base::EndpointId> members_by(const base::EndpointId& authority) const;
    // A peer closed a link or a session because it does not admit this node. The text is the peer's.
    void on_refused(const base::EndpointId& peer, std::string_view text, base::TimePoint now, Effects& out);

    // Watching another mesh through a gateway of it (mesh_watches.hpp): WatchedChanged and WatchSourceChanged follow.
    // Errors: no mesh's name, the own mesh, or as many as kWatchesMax already.
    base::Status watch(std::string_view mesh, base::TimePoint now, Effects& out);
    void unwatch(std::string_view mesh, base::TimePoint now, Effects& out);
    // The same of the list of meshes, of a gateway of the own mesh: MeshAppeared and MeshGone follow, as they do where
    // this node is on the backbone itself.
    base::Status watch_meshes(base::TimePoint now, Effects& out);
    void unwatch_meshes(base::TimePoint now, Effects& out);
    [[nodiscard]] std::vector<DirectoryRow> watched(std::string_view mesh, base::TimePoint now) const;
    [[nodiscard]] std::vector<WatchSource> watch_sources() const;
    // Other meshes of the fabric that are known here, by whichever way.
    [[nodiscard]] std::vector<std::string> known_meshes() const;
    [[nodiscard]] std::size_t watched_size() const;  // Members of all watched meshes.
    [[nodiscard]] std::size_t watches() const;

    // Streams of the node itself (watch_types.hpp). Of those that it says something on, on_stream_taken() gives the end
    // that there was no room for.
    void on_stream_bytes(const OwnStream& stream, base::ByteView data, Last last, base::TimePoint now, Effects& out);
    void on_stream_taken(const OwnStream& stream, base::Bytes untaken, base::TimePoint now, Effects& out);
    void on_stream_room(const OwnStream& stream, base::TimePoint now, Effects& out);
    void on_stream_over(const OwnStream& stream, std::string_view why, base::TimePoint now, Effects& out);

    void on_deadline(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Says goodbye to the mesh and to every topic. Afterwards the node is silent.
    void leave(base::TimePoint now, Effects& out);

    base::Status join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap,
                            base::TimePoint now, Effects& out);
    void leave_topic(const base::TopicId& topic, base::TimePoint now, Effects& out);
    base::Status broadcast(const base::TopicId& topic, base::ByteView content, base::TimePoint now, Effects& out);

    // Where to dial a peer, best first.
    [[nodiscard]] std::vector<base::SocketAddr> candidates(const base::EndpointId& peer, base::TimePoint now) const;
    // The same with where each is known from.
    [[nodiscard]] std::vector<paths::Candidate> addresses(const base::EndpointId& peer, base::TimePoint now) const;
    // Relays by which members of the own mesh say that they are reached. Valid until the next input.
    [[nodiscard]] const KnownRelays& known_relays() const;
    // Of a gateway: the same of gateways of other meshes, without those of closed meshes that it may not visit.
    [[nodiscard]] std::vector<KnownRelay> relays_of_others() const;
    // What to keep for the next life of this node (MeshConfig::known).
    [[nodiscard]] KnownPeers known_peers(base::TimePoint now) const;
    // What stands for peers behind relays among addresses.
    [[nodiscard]] paths::RelayAddrs& relay_addrs();
    [[nodiscard]] const paths::RelayAddrs& relay_addrs() const;
    // Where others are told that this node can be reached, and where they see it.
    [[nodiscard]] std::vector<wire::TransportAddr> announced() const;
    [[nodiscard]] const paths::ObservedAddresses& observed() const;
    // An address that an application gave with an id.
    void learn_address(const wire::EndpointAddr& addr, base::TimePoint now);

    [[nodiscard]] std::string own_name() const;
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;  // Short hex for strangers.
    // A name (`mesh1.broker.239dc9`), or 64 hex characters. Errors: not_found, or invalid when it fits several nodes.
    [[nodiscard]] base::Result<base::EndpointId> resolve(std::string_view name) const;
    [[nodiscard]] std::vector<DirectoryRow> directory(base::TimePoint now) const;
    // How late its timers run, while that is bad enough to tell the operator.
    [[nodiscard]] std::optional<base::Duration> overload(base::TimePoint now) const;
    // Grows whenever a member comes, goes or moves.
    [[nodiscard]] std::uint64_t directory_version() const;
    [[nodiscard]] std::size_t members_of_type(std::string_view type) const;
    [[nodiscard]] std::size_t directory_size() const;
    [[nodiscard]] bool is_member(const base::EndpointId& id) const;
    // Of replies that the application gave or may yet give, until their senders say that they have them.
    [[nodiscard]] std::size_t reply_bytes() const;
    // Whether this node has the smallest id of all members.
    [[nodiscard]] bool is_first_member() const;
    [[nodiscard]] std::vector<base::EndpointId> mesh_neighbors() const;
    // Through which this node enters its mesh.
    [[nodiscard]] std::vector<paths::SeedStanding> seeds() const;
    // Through which a gateway on duty enters its fabric; none while it has a neighbour of another mesh there.
    [[nodiscard]] std::vector<paths::SeedStanding> missed_fabric_seeds() const;
    // Of the mesh or of the fabric.
    [[nodiscard]] bool is_seed(const base::EndpointId& id) const;
    // Members that were lost without a goodbye, or that a former life of this node knew, and that are still sought.
    [[nodiscard]] std::size_t lost_members(base::TimePoint now) const;
    // Members that are still listed, but to which no chain of neighbours has led for some seconds; and all that are.
    struct Reach {
        std::size_t unheard = 0, members = 0;
    };
    [[nodiscard]] Reach reach() const;
    // Another running node with this node's key.
    [[nodiscard]] std::optional<directory::Twin> twin() const;
    // True while any topic has a use for a connection to the peer.
    [[nodiscard]] bool wants(const base::EndpointId& peer) const;
    [[nodiscard]] bool is_neighbor(const base::EndpointId& peer) const;  // In any topic.
    [[nodiscard]] const paths::AddressBook& address_book() const;
    [[nodiscard]] bool is_eager(const base::EndpointId& peer) const;
    [[nodiscard]] std::vector<Figure> figures() const;
    [[nodiscard]] static base::TopicId topic_of_mesh(std::string_view mesh);

    // For whoever drives the node and records spans itself (tracer.hpp): the span within which the inputs that follow
    // are handled, null for none; the span of a join through this peer; peer_id, peer_name and peer_node_type on a
    // span.
    void within(const telemetry::OpenSpan* span);
    [[nodiscard]] const telemetry::OpenSpan* joining(const base::EndpointId& peer) const;
    // The same of a ping to it.
    [[nodiscard]] const telemetry::OpenSpan* pinging(const base::EndpointId& peer) const;
    void describe(telemetry::OpenSpan& span, const base::EndpointId& peer) const;
    [[nodiscard]] telemetry::ClockOffsets& clocks();
    // Hops of the deliveries on the mesh's topic (the papers' last delivery hop is their largest).
    [[nodiscard]] const telemetry::Histogram& delivery_hops() const;
    // Round trips of pings, in milliseconds; null without a mesh.
    [[nodiscard]] const telemetry::Histogram* ping_rtt_ms() const;

private:
    class Impl;
    // The deadline is asked for after each packet, and most packets do not get here.
    base::ChangeNoting<Impl> impl_;
    mutable std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::node
