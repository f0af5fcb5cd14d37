#pragma once

/// A mesh node: an Endpoint that belongs to exactly one mesh, finds the others, and keeps a signed directory of them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <map>
#include "grapevine/endpoint.hpp"
#include "grapevine/events.hpp"
#include "grapevine/stream.hpp"

namespace grapevine {

/// TCP and Unix connections of unchanged programs, carried through the mesh (docs/concepts/forwarding.md). An address
/// is "PORT" (at 127.0.0.1), "HOST:PORT" or "/PATH". Each connection takes one file descriptor, and the library does
/// not raise the limit of its process.
struct ForwardingOptions {
    std::vector<std::string> expose{};  ///< "pg=127.0.0.1:5432": offers the service `pg`, with this backend.
    /// "pg=mesh1.app": allows a host name, an id, a "mesh.type" or a "mesh" to use the service. All others are denied.
    std::vector<std::string> allow{};
    /// "pg": sends the caller's identity to the backend (PROXY protocol v2).
    std::vector<std::string> proxy_protocol{};
    std::vector<std::string> forward{};  ///< "15432=mesh1.db/pg": listens there, and connects clients to the service.
    /// "1080": listens there as a SOCKS5 and HTTP proxy, which leads to "SERVICE.NAME.MESH.internal".
    std::vector<std::string> proxy{};
};

struct NodeOptions {
    /// Both are [a-z0-9][a-z0-9-]{0,62}, and a `token` gives both. With no type, token, data directory, seeds or
    /// tickets, the node is a leaf of this host's node, with its rights (docs/concepts/leaves.md); `mesh` chooses among
    /// several. Node::start() waits for that node's answer, and fails with not_found if none runs.
    std::string mesh{}, type{};
    /// Tickets, "<64 hex>@<ip:port>", "<64 hex>@<host:port>", or only "<64 hex>" if there is a way to find it, such as
    /// `mdns`. Tried for ever.
    std::vector<std::string> seeds{};
    /// The meshes of one fabric know each other through their gateways (nodes of type "gateway").
    /// [a-z0-9][a-z0-9-]{0,62}
    std::string fabric{"default"};
    std::vector<std::string>
        fabric_seeds{};               ///< Gateways of any mesh of the fabric, as `seeds`; only gateways use them.
    std::vector<std::string> bind{};  ///< As EndpointOptions::bind.
    /// Addresses to advertise instead of this machine's: "<ip:port>", or "<ip>" to use the bound port. Useful with port
    /// forwarding, or to choose among many addresses. One entry may be a DNS name, "<host>" or "<host:port>". It is
    /// announced beside the addresses, and members of a closed mesh find an issuer by it after that has moved.
    std::vector<std::string> advertise{};
    /// Relay URLs ("https://relay.example/"). The node stays connected to the nearest, so that peers without a direct
    /// path can reach it. If empty, the node picks a relay that the mesh uses, if any.
    std::vector<std::string> relays{};
    std::filesystem::path relay_ca{};  ///< As EndpointOptions::relay_ca.
    /// Runs a relay for other nodes, on the TCP port with the same number. Use it on a node that everybody can reach.
    /// Each client takes one file descriptor, and the library does not raise the limit of its process.
    bool serve_relay = false;
    /// Holds the identity, control socket and lock, and the ports and peers needed to rejoin after a restart. Created
    /// with mode 0700. If empty, nothing is persisted.
    std::filesystem::path data_dir{};
    /// Finds nodes of the mesh on the local network by multicast DNS, and lets them and iroh endpoints find this one
    /// (docs/reference/finding.md).
    bool mdns = false;
    /// The DNS domain in which to look up seeds that are given only by id, such as "dns.iroh.link".
    std::string dns_origin{};
    /// A pkarr server where this node publishes its addresses, and finds seeds that are only an id:
    /// "https://dns.iroh.link/pkarr".
    std::string pkarr{};
    /// Nodes of the BitTorrent DHT ("<host:port>"), where this node publishes its addresses, and finds seeds that are
    /// only an id.
    std::vector<std::string> dht_bootstrap{};
    std::vector<std::string> alpns{};  ///< Own protocols served besides the mesh's.
    /// Closes the mesh: the public id of its authority (64 hex characters). Everybody in it needs a ticket.
    std::string authority{};
    /// During a rotation of the mesh's authority: the public id of the other authority, whose tickets are accepted too.
    std::string second_authority{};
    /// Admission tickets, as printed by `grapevine mesh admit`: one for this node's mesh (required if it is closed),
    /// and those for other meshes that it visits.
    std::vector<std::string> tickets{};
    std::chrono::milliseconds gossip_interval{2000};  ///< Least time between change-driven digests.
    /// How long to keep a member that is unreachable but not accused, e.g. behind a partition. A member that stops
    /// answering is dropped sooner: see `probe_interval`.
    std::chrono::milliseconds staleness{30000};
    std::uint32_t cpu_budget_millicores = 0;  ///< Stated in the digest; 0 states none.
    std::uint32_t memory_budget_kib = 0;
    /// For tests: an offset added to the wall clock, visible in telemetry and digests. The only behaviour it affects is
    /// ticket expiry.
    std::chrono::milliseconds clock_offset{0};
    /// For tests: programs of the same user may inject faults into this node through its control socket, such as lost
    /// packets, a wrong clock or a full disk (docs/reference/control-socket.md).
    bool allow_faults = false;
    /// How often a quiet neighbour is probed: 1 to 15 s, and at most a third of `staleness`. An idle node's cost falls
    /// in proportion.
    ///
    /// A member that stops answering is dropped by all within 1.5 intervals + M * (3.5 s + 2 lag), plus the time that
    /// gossip takes. `lag` is how late the nodes' timers run, and M = min(8, 1 + lag / 50 ms). So with the default and
    /// without overload that is 5 s. This holds if one of its neighbours survives and still hears others, and round
    /// trips take less than 160 ms. docs/concepts/failure-detection.md has the other cases.
    ///
    /// Swarms look for spare peers every 60 intervals, the mesh every 600. A connection on which nothing is heard ends
    /// after 30 intervals, or after the peer's timeout if that is shorter.
    std::chrono::milliseconds probe_interval{1000};
    /// The `alpns` and gossip swarms (64 lower-case hex characters) that stay open to everybody in a closed mesh. Other
    /// swarms are for members only. Other protocols are for members, and for visitors that have sent a message within
    /// the last ten seconds.
    std::vector<std::string> open{};
    /// How long an open stream waits for an unresponsive peer, even one declared dead: 0 to 24 h. The shorter setting
    /// of the two ends applies.
    std::chrono::milliseconds stream_outage{60000};
    /// Memory limit for unread and unacknowledged data across all streams, in MiB; at least 1. Windows shrink as it
    /// fills (docs/concepts/delivery.md).
    std::uint32_t stream_memory_mib = 512;
    /// Speak the protocol of n0's dumbpipe, too, also in a closed mesh. Rules of `forwarding` may then allow
    /// "dumbpipe:ID", and forward to the ticket of a dumbpipe (docs/concepts/forwarding.md). It counts as one of
    /// `alpns`.
    bool dumbpipe = false;
    ForwardingOptions forwarding{};
    /// How long forwarded connections may go on after shutdown() was called: 0 to 1 h.
    std::chrono::milliseconds drain{5000};
    /// Lets the users in the group of `data_dir` use the control socket, with all the rights of its owner.
    bool group_access = false;
    /// Makes the node a leaf, for metered links and large fleets. It does not gossip, and keeps one connection to one
    /// full member, its parent. directory() then lists only the hubs. Tokens of `grapevine invite --leaf` imply it.
    /// A leaf cannot be a gateway, keep the events of others, or serve a relay. If absent, a node with a `token` and no
    /// `data_dir` is a leaf, unless it does one of these.
    std::optional<bool> leaf{};
    /// How long a leaf's connection may be silent: 1 s to 1 h, and less than its NAT remembers an idle mapping. A
    /// parent notices a dead leaf 20 s after that, and a leaf a dead parent after 10 s. WireGuard advises 25 s.
    std::chrono::milliseconds keep_alive{25'000};
    /// How many leaves may attach to this node, at most 16384. If absent, that many, or 256 in an open mesh.
    std::optional<std::uint32_t> max_leaves{};
    /// The ids of nodes that may run this node's operations from afar, besides those whose tickets allow it
    /// (docs/guides/remote.md). Observers may read its status, logs and telemetry; managers may also make changes.
    std::vector<std::string> observers{}, managers{};
    /// Lets nodes that may manage this one change what it exposes and forwards, and so reach into its host's network.
    bool remote_rules = false;
    EventLogOptions events{};
    /// Joins a closed mesh, as `grapevine invite` prints it (docs/concepts/closed-meshes.md). It gives mesh, type,
    /// authority and a seed. Unless the node of `data_dir` has used this token already, Node::start() waits for the
    /// issuer's answer, and no other node on its loop runs meanwhile. Without `data_dir`, each start uses the token
    /// again. It is a secret, and is never logged.
    ///
    /// Errors of Node::start(): invalid (cut short, mistyped, or for another mesh or type), denied (used up, expired or
    /// withdrawn), failed (no answer), busy (another node uses `data_dir`).
    std::string token{};
    std::chrono::milliseconds join_timeout{30000};
    /// The settings of services that were added to this build (HACKING.md), by key, as in the configuration file.
    std::map<std::string, std::vector<std::string>, std::less<>> service_settings{};
};

/// One row of the directory: a node as this node knows it.
struct DirectoryEntry {
    std::string name;  ///< "<mesh>.<type>.<6 hex or more>"
    std::string id;
    std::string mesh;
    std::string type;
    std::vector<std::string> addresses;
    std::vector<std::string> neighbors;  ///< Ids of its overlay neighbours.
    std::uint32_t cpu_millicores = 0;
    std::uint32_t memory_kib = 0;
    std::uint64_t sequence = 0;
    std::uint64_t started_unix_ms = 0;      ///< By its own clock; for display.
    std::chrono::milliseconds age{0};       ///< Since its newest digest came in. Idle nodes send none.
    std::string known_via;                  ///< "self", "gossip" or "sync"; "watch" for a member of another mesh.
    std::vector<std::string> suspected_by;  ///< Names or ids of its accusers, while it is under suspicion.
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_budget_kib = 0;
    std::uint64_t messages_sent = 0;  ///< On its mesh's swarm.
    std::uint64_t messages_received = 0;
    std::string version;                ///< Its grapevine version: "0.2.0".
    std::vector<std::string> services;  ///< The services it offers: "pg".
};

struct NodeEvent {
    enum class Kind {
        joined,
        updated,
        left,
        died,
        stale,
        suspected,
        refuted,
        neighbor_up,
        neighbor_down,
        seed_retry,
        expelled  ///< From a closed mesh: its ticket is revoked, has expired, or is not good any more.
    };
    Kind kind = Kind::joined;
    std::string id;
    std::string name;    ///< Also set for a departed node. For an unknown node, a prefix of its id.
    std::string detail;  ///< Accusers by name, reason, delay: one line for people.
};

/// An ongoing health problem of a node. docs/reference/health.md lists the codes and remedies.
struct Issue {
    std::string code;       ///< "no_neighbor": for programs; never renamed.
    std::string subject;    ///< What it is about: an id, an address, a file. May be empty.
    std::string text;       ///< One sentence for people.
    bool critical = false;  ///< The node does not do what it was started for. Otherwise something needs attention.
    std::chrono::milliseconds age{0};
};
struct IssueEvent {
    enum class Kind { began, ended };
    Kind kind = Kind::began;
    Issue issue;  ///< If the issue has ended, its age is how long it lasted.
};

/// The source of updates for a watched mesh: one of its gateways at a time. Without a source, known entries are kept
/// and their age grows.
struct MeshSource {
    enum class State {
        seeking,  ///< Looking for a gateway.
        up,       ///< A gateway has sent its full state and is sending updates.
        down      ///< No gateway that was found serves the watch. Retried at most every 30 s.
    };
    std::string mesh;
    State state = State::seeking;
    std::string gateway_id;              ///< The current or last source; may be empty.
    std::string text;                    ///< Why it is not up, for people.
    std::chrono::milliseconds since{0};  ///< How long it has been in this state.
};

/// A change in a watched mesh's members, in the source of a watch, or in the list of meshes.
struct WatchEvent {
    enum class Kind {
        joined,
        updated,
        left,
        died,      ///< By the signed accusations of other members.
        stale,     ///< Not heard of for too long.
        unlisted,  ///< Its gateway no longer lists it, and no signed message gives a reason.
        suspected,
        refuted,
        withdrawn,      ///< Suspicion dropped: the source is gone, so a refutation could not arrive.
        source,         ///< The state of the watch changed.
        gateway_lied,   ///< A gateway (id) broke a rule (detail), and is not listened to for 10 min.
        mesh_appeared,  ///< In the fabric.
        mesh_gone
    };
    Kind kind = Kind::joined;
    std::string mesh;
    std::string id;
    std::string name;
    std::vector<std::string> accusers;  ///< Ids of the accusers, if the member is dead or suspected.
    std::string detail;                 ///< One line for people.
};

/// How a message is to be delivered.
struct DeliveryOptions {
    std::chrono::milliseconds deadline{10000};  ///< 1 ms to 60 s. Delivery succeeds or fails within this time.
    enum class Repetition {
        unsafe,     ///< Never handled twice. If it may have been handled, it is not retried.
        idempotent  ///< May be handled again, and is tried at other instances until one answers.
    };
    Repetition repetition = Repetition::unsafe;
    enum class Ordering {
        none,
        lane  ///< In order with the other ordered messages of this node to the same name.
    };
    Ordering ordering = Ordering::none;
    /// A W3C trace context, "00-<32 hex>-<16 hex>-01", whose trace the message continues. Empty: it may begin one.
    std::string traceparent{};
};

/// Together with the sender's id, uniquely identifies a message.
struct MessageId {
    std::uint64_t incarnation = 0;  ///< Identifies one run of the sender's process; random.
    std::uint64_t sequence = 0;     ///< Counts from 1 in each incarnation.
    friend auto operator<=>(const MessageId&, const MessageId&) = default;
};

/// How a message ended; docs/concepts/delivery.md says what each ending promises.
struct Delivery {
    enum class Ending {
        acknowledged,
        unknown_mesh,
        no_such_node,
        ambiguous,
        unreachable,
        refused,
        handler_failed,
        too_large,
        peer_busy,
        deadline,
        in_doubt,
        cancelled
    };
    /// Whether a handler saw the message. Check this before resending.
    enum class Handled { no, maybe, yes };
    Ending ending = Ending::acknowledged;
    Handled handled = Handled::no;
    std::string peer_id{};                ///< The last peer it was sent to; empty if never sent.
    std::uint32_t attempts = 0;           ///< The number of times it was sent.
    std::vector<std::uint8_t> payload{};  ///< The reply to a request, or the receiver's text.
    MessageId message{};
};
/// The name of an ending, as docs/concepts/delivery.md has it: "acknowledged", "unknown_mesh", ...
[[nodiscard]] std::string_view to_text(Delivery::Ending ending);

/// A message for this node.
struct Incoming {
    std::string from_id;
    std::string name;  ///< The name to which the sender addressed it.
    bool is_request = false;
    std::vector<std::uint8_t> payload;
    std::chrono::nanoseconds time_left{0};
    MessageId message{};  ///< The same id as in the sender's Delivery.
    Caller caller{};
    std::string traceparent{};  ///< The W3C trace context that came with it; may be empty.
};
/// A handler's result. With `done` it carries the reply to a request; otherwise a text for the sender.
struct Answer {
    enum class Disposition { done, failed, refused };
    Disposition verdict = Disposition::done;
    std::vector<std::uint8_t> payload{};
};
/// Answers an Incoming. Call it once, now or later, from any thread. The answer is dropped if the message's deadline
/// has passed or the node is gone. It may be copied.
using Answerer = std::function<void(Answer)>;
using Handler = std::function<void(const Incoming&, Answerer)>;
/// Limits for one served name. Excess messages are answered as busy and retried at other instances. An oversized
/// payload fails as `too_large` before it is sent.
struct ServiceOptions {
    std::size_t payload_max = std::size_t{16} << 20U;
    std::uint32_t concurrency = 64;  ///< Messages that the handler has not answered yet; at least 1.
    std::uint32_t queue_max = 1024;  ///< Messages waiting for the handler.
    /// Who may call the handler, as in ForwardingOptions::allow; "*" is everybody who can reach the node. If empty:
    /// everybody in an open mesh, and only this node itself in a closed one.
    std::vector<std::string> allow{};
};
/// Answers a request with its own payload and acknowledges everything else: for trying things.
Handler echo_handler();

class Node;
class NodeGate;
class NodeStart;

/// A thread-safe handle to a node. It is cheap to copy and may outlive the node.
///
/// Each call posts work to the loop and returns immediately. Errors, after which no callback runs: not_found (the node
/// is gone) and exhausted (4096 calls are already queued; retry later). `done` is called once, on the loop's thread. If
/// the node or its loop is destroyed first, `done` is destroyed without being called, so a promise in it breaks instead
/// of hanging.
class NodeHandle {
public:
    /// Like Node::send() and Node::request(), but their errors are passed to `done`.
    Status send(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                std::function<void(Result<Delivery>)> done) const;
    Status request(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                   std::function<void(Result<Delivery>)> done) const;
    /// As Node::publish(); `done` is called when the event is stored, or with any error, also `busy`.
    Status publish(std::string_view topic, std::span<const std::uint8_t> payload, const PublishOptions& options,
                   std::function<void(Result<Position>)> done) const;
    /// For everything else: runs `work` on the loop's thread, where it may use the node as it likes.
    Status post(std::function<void(Node&)> work) const;

private:
    friend class Node;
    // style: allow shared_ptr, because the node and its handles own the gate, and any of them may go last.
    explicit NodeHandle(std::shared_ptr<NodeGate> gate) : gate_(std::move(gate)) {}
    // style: allow shared_ptr, because the node and its handles share the gate.
    std::shared_ptr<NodeGate> gate_;
};

class Node : public Endpoint {
public:
    /// Locks the data directory, loads or creates the identity, binds, and starts looking for the mesh.
    static Result<std::unique_ptr<Node>> start(Loop& loop, const NodeOptions& options);
    ~Node() override;

    [[nodiscard]] std::string name() const;
    [[nodiscard]] std::vector<DirectoryEntry> directory() const;
    /// Resolves a name in this mesh, or 64 hex characters, to an id.
    [[nodiscard]] Result<std::string> resolve(std::string_view name) const;
    /// Explains in readable text why messages to a name do not arrive: its owner left or died, or what was tried and
    /// what would help. Empty if no reason is known. It costs as much as directory().
    [[nodiscard]] std::string why_not(std::string_view name) const;
    void on_event(std::function<void(const NodeEvent&)> listener);
    /// This node's current health issues, oldest first. Empty if it is healthy.
    [[nodiscard]] std::vector<Issue> issues() const;
    /// Called once when an issue begins and once when it has ended; the node logs both in any case.
    void on_issue(std::function<void(const IssueEvent&)> listener);
    /// Watches the directory of another mesh in the fabric through one of its gateways (docs/concepts/delivery.md). The
    /// gateway forwards signed digests, so it can withhold them but not forge them. The node switches gateways if one
    /// stops, goes silent or violates the protocol. A closed mesh requires a visitor ticket. Idempotent. Errors:
    /// invalid (not a mesh name, or this node's mesh) and exhausted (already watching 16).
    Status watch_mesh(std::string_view mesh);
    void unwatch_mesh(std::string_view mesh);
    /// Members of a watched mesh, by name. Each age is the age the gateway reported plus the time since.
    [[nodiscard]] std::vector<DirectoryEntry> watched(std::string_view mesh) const;
    /// Watches the fabric's list of meshes through a gateway of this mesh, since only gateways learn it directly.
    /// Errors: exhausted.
    Status watch_meshes();
    void unwatch_meshes();
    /// Other meshes that are known.
    [[nodiscard]] std::vector<std::string> meshes() const;
    /// The source of each watched mesh. The entry for this node's mesh is the source of the list of meshes.
    [[nodiscard]] std::vector<MeshSource> mesh_sources() const;
    void on_watch(std::function<void(const WatchEvent&)> listener);
    /// Runs an operation of docs/reference/operations.md, such as "status", "invite" or "remove". `arguments` is a JSON
    /// object, or empty. `done` is called once, in a later turn, with the result as a JSON object or with the error
    /// that the command line would print. It is not called if the node is destroyed first.
    void call(std::string_view operation, std::string_view arguments, std::function<void(Result<std::string>)> done);

    /// Installs a ticket at run time, for this node's mesh or one that it visits. On error nothing changes.
    Status admit(std::string_view ticket);
    /// Called when somebody asks the node to stop through its control socket. Without a handler the process gets
    /// SIGTERM.
    void on_stop_request(std::function<void()> handler);
    /// One round trip to the mesh service of a node; `done` gets the time or the error, once.
    void ping(std::string_view name, std::function<void(Result<std::chrono::nanoseconds>)> done);

    /// Delivers up to 16 MiB (over 60 KiB on a separate stream) to a node ("mesh1.broker.239dc9"), any node of a type
    /// ("mesh1.broker"), a host name ("nas"), or an id. `done` is called exactly once with the outcome, unless an error
    /// is returned: exhausted (too much is pending; retry after a message completes) or invalid (name, size, deadline).
    Result<MessageId> send(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                           std::function<void(const Delivery&)> done);
    /// The same with a reply of up to 60 KiB.
    Result<MessageId> request(std::string_view name, std::span<const std::uint8_t> payload,
                              const DeliveryOptions& options, std::function<void(const Delivery&)> done);
    /// Cancels a pending message or the opening of a stream, which then ends as `cancelled`. It is not sent again, but
    /// a handler may still see it: check Delivery::handled.
    void cancel(const MessageId& message);
    /// Handles messages addressed to exactly this name. The empty name matches all other messages. Messages without a
    /// handler are refused. If a handler throws, its message fails, and only this node's log says why. An empty handler
    /// removes the present one.
    ///
    /// A name such as "/pg" offers the service `pg` ([a-z0-9][a-z0-9-]{0,62}; 256 characters for all of a node's). The
    /// directory shows it, and others reach it as "mesh1.db/pg" or "mesh1.db.239dc9/pg". Such names go to no other
    /// handler.
    Status serve(std::string_view name, Handler handler, const ServiceOptions& options = {});

    /// Appends an event of up to 16 MiB to this node's log for the event's tenant (events.hpp). Once a position is
    /// returned, the event is accepted and subscribers may receive it. `stored`, if given, is called once, when the
    /// event is synced to this node's disk (if it has a data directory) and by `options.copies` keepers. There is no
    /// timeout. If `stored` gets an error, e.g. a full disk, the event may still be delivered.
    ///
    /// Errors, after which `stored` is not called: invalid (topic, size, headers), denied (not granted by the admission
    /// ticket), exhausted (quota, full disk), failed (other disk errors, or the node is leaving), and busy (8 MiB are
    /// waiting for the disk, or 65,536 events for the disk or keepers). After busy, on_publish_room() signals when to
    /// retry.
    Result<Position> publish(std::string_view topic, std::span<const std::uint8_t> payload,
                             const PublishOptions& options = {}, std::function<void(const Status&)> stored = {});
    void on_publish_room(std::function<void()> listener);
    /// Subscribes to all topics that match, of all publishers in this mesh and in others, also of those that appear
    /// later. `readable` is called when Subscription::next() first has something to return, and again each time after
    /// it has returned nullopt. Errors: invalid (pattern; a cursor that is damaged or of another pattern; a time in the
    /// future), denied, exhausted (256 subscriptions).
    Result<std::unique_ptr<Subscription>> subscribe(std::string_view pattern, const SubscribeOptions& options,
                                                    std::function<void(Subscription&)> readable);
    /// As subscribe(), but shares the events with the other members of a consumer group, at least once. A keeper
    /// remembers what the group has acknowledged, and its refusal comes as a HolderNote. `group` is a name of a-z, 0-9
    /// and "-". Errors: invalid (name, pattern, options), denied, exhausted (256 subscriptions).
    Result<std::unique_ptr<Subscription>> consume(std::string_view pattern, std::string_view group,
                                                  const GroupOptions& options,
                                                  std::function<void(Subscription&)> readable);

    /// Leaves the mesh. Forwarded connections get NodeOptions::drain to finish. Then it hands over its own events, for
    /// up to 7 s: to the reachable keepers, or else to its subscribers. The goodbye takes up to 2 s more. `done` gets
    /// an error if events were not handed over; it says whether they stay on this node's disk. The node must stay alive
    /// until then.
    void shutdown(std::function<void(const Status&)> done);
    using Endpoint::shutdown;  ///< The same, but only logs the error.

    /// The loop on which it was started.
    [[nodiscard]] Loop& loop() const { return loop_; }
    /// Returns a handle for using this node from other threads.
    [[nodiscard]] NodeHandle handle() const;

    /// Opens a byte stream to the named node. `done` is called exactly once. On `acknowledged`, the listener receives
    /// the stream's events until it ends; on failure, the listener is destroyed. The deadline applies only to opening;
    /// an open stream has no timeout but NodeOptions::stream_outage. A node allows 8,192 open streams per peer and
    /// 16,384 in total; further ones wait until their deadline.
    Result<MessageId> open_stream(std::string_view name, std::chrono::milliseconds deadline,
                                  std::unique_ptr<StreamListener> listener, std::function<void(const Delivery&)> done);
    /// Accepts streams addressed to exactly this name. The empty name matches all other streams. "/pg" and an empty
    /// handler work as in serve(), and `allow` as ServiceOptions::allow.
    Status serve_streams(std::string_view name, StreamHandler handler, const std::vector<std::string>& allow = {});
    /// Replaces NodeOptions::forwarding. Open connections continue if the new rules permit them. If a rule is invalid,
    /// nothing changes. If listening on an address fails, all other rules still take effect, and that one is tried
    /// again.
    Status set_forwarding(const ForwardingOptions& options);

private:
    friend class NodeStart;
    Node(Loop& loop, std::unique_ptr<Impl> impl);
    Loop& loop_;
};

/// The main function of a node type: flags, environment (MESH_*) and file as in `--help`, signals, the `ready` line on
/// stdout, graceful leave on SIGTERM. Returns the exit code.
struct NodePreset {
    std::string type;
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_budget_kib = 0;
    /// Called once, when the node has started: the place to serve(). An error ends the program.
    std::function<Status(Node&)> on_start{};
};
int node_main(const NodePreset& preset, int argc, char** argv);

}  // namespace grapevine
