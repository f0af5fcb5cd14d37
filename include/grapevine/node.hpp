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

#include "grapevine/endpoint.hpp"
#include "grapevine/events.hpp"
#include "grapevine/stream.hpp"

namespace grapevine {

/// TCP and Unix connections of unchanged programs, carried through the mesh (docs/concepts/forwarding.md). An address
/// is "PORT" (at 127.0.0.1), "HOST:PORT" or "/PATH". Each connection takes one file descriptor, and the library does
/// not raise the limit of its process.
struct ForwardingOptions {
    std::vector<std::string> expose{};  ///< "pg=127.0.0.1:5432": offers the service `pg`, with this backend.
    /// "pg=mesh1.app": who may use it, as an id, "mesh.type" or "mesh". Nobody else may.
    std::vector<std::string> allow{};
    std::vector<std::string> proxy_protocol{};  ///< "pg": its backend is told who calls, by PROXY protocol v2.
    std::vector<std::string> forward{};  ///< "15432=mesh1.db/pg": listens there, and connects clients to the service.
};

struct NodeOptions {
    std::string mesh{};  ///< Mandatory, unless there is a `token`. [a-z0-9][a-z0-9-]{0,62}
    std::string type{};  ///< Likewise.
    /// Tickets, "<64 hex>@<ip:port>", "<64 hex>@<host:port>", or only "<64 hex>" if there is a way to find it, such as
    /// `mdns`. Tried for ever.
    std::vector<std::string> seeds{};
    /// The meshes of one fabric know each other through their gateways (nodes of type "gateway").
    /// [a-z0-9][a-z0-9-]{0,62}
    std::string fabric{"default"};
    std::vector<std::string>
        fabric_seeds{};               ///< Gateways of any mesh of the fabric, as `seeds`; only gateways use them.
    std::vector<std::string> bind{};  ///< As EndpointOptions::bind.
    /// What others are told of where this node is, in place of the addresses of this machine: "<ip:port>" or "<ip>",
    /// which stands for the bound port. For a forwarded port, or a choice among many addresses.
    std::vector<std::string> advertise{};
    /// Relays ("https://relay.example/"), of which the nearest is kept connected: others reach this node through it
    /// where no direct path leads to it. None: one that the mesh uses, if there is any.
    std::vector<std::string> relays{};
    std::filesystem::path relay_ca{};  ///< As EndpointOptions::relay_ca.
    /// Be a relay for others, over TCP at the same port; for a node that everybody reaches. Each client takes one file
    /// descriptor, and the library does not raise the limit of its process.
    bool serve_relay = false;
    /// Identity, control socket, lock, and what finds the mesh again after a restart: ports and peers. Made 0700.
    /// Empty: nothing is kept.
    std::filesystem::path data_dir{};
    /// Finds nodes of the mesh on the local network by multicast DNS, and lets them and iroh endpoints find this one
    /// (docs/reference/finding.md).
    bool mdns = false;
    /// Finds seeds that are only an id in the DNS, where iroh's name servers have them: "dns.iroh.link".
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
    /// While the mesh changes its authority: the public id of the other one, whose tickets count as well.
    std::string second_authority{};
    /// As `grapevine mesh admit` prints them: this node's own, which a closed mesh requires, and those for other meshes
    /// that it visits.
    std::vector<std::string> tickets{};
    std::chrono::milliseconds gossip_interval{2000};  ///< Least time between change-driven digests.
    /// For how long a member is kept that is out of reach, and that nobody has accused, as behind a partition. A member
    /// that stops answering is dropped sooner: see `probe_interval`.
    std::chrono::milliseconds staleness{30000};
    std::uint32_t cpu_budget_millicores = 0;  ///< Stated in the digest; 0 states none.
    std::uint32_t memory_budget_kib = 0;
    /// For tests: this node's wall clock, as its telemetry and its digests show it, is so far ahead. Of what a node
    /// does, the expiry of tickets alone depends on it.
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
    /// Topics look for spare peers every 60 intervals, the mesh every 600. A connection on which nothing is heard ends
    /// after 30 intervals, or after the peer's timeout if that is shorter.
    std::chrono::milliseconds probe_interval{1000};
    /// What everybody may use although the mesh is closed: any of `alpns`, and gossip topics (64 hex characters, lower
    /// case). All other topics are for members; all other protocols for members, and for visitors that have sent a
    /// message within the last ten seconds.
    std::vector<std::string> open{};
    /// For so long an open stream waits for a peer that does not answer, also if the mesh has declared it dead: 0 to 24
    /// h. The shorter setting of its two ends counts.
    std::chrono::milliseconds stream_outage{60000};
    /// What all open streams may hold of unread and unacknowledged data, in MiB; at least 1. Windows shrink as it fills
    /// (docs/concepts/delivery.md).
    std::uint32_t stream_memory_mib = 512;
    /// Speak the protocol of n0's dumbpipe, too, also in a closed mesh. Rules of `forwarding` may then allow
    /// "dumbpipe:ID", and forward to the ticket of a dumbpipe (docs/concepts/forwarding.md). It counts as one of
    /// `alpns`.
    bool dumbpipe = false;
    ForwardingOptions forwarding{};
    EventLogOptions events{};
    /// Joins a closed mesh, as `grapevine invite` prints it (docs/concepts/closed-meshes.md). It gives mesh, type,
    /// authority and a seed. Unless `data_dir` has a ticket already, Node::start() waits for the issuer's answer, and
    /// no other node on its loop runs meanwhile. Without `data_dir`, each start uses the token again. It is a secret,
    /// and is never logged.
    ///
    /// Errors of Node::start(): invalid (cut short, mistyped, or for another mesh or type), denied (used up, expired or
    /// withdrawn), failed (no answer), busy (another node lives in `data_dir`).
    std::string token{};
    std::chrono::milliseconds join_timeout{30000};
    /// With `token`: the mesh forgets this node when it leaves, and does not renew its ticket once it has expired. That
    /// is so without `data_dir`, too.
    bool ephemeral = false;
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
    std::string known_via;                  ///< "self", "gossip" or "sync"; "watch" of another mesh.
    std::vector<std::string> suspected_by;  ///< Names or ids of its accusers, while it is under suspicion.
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_budget_kib = 0;
    std::uint64_t messages_sent = 0;  ///< On its mesh's topic.
    std::uint64_t messages_received = 0;
    std::string version;                ///< Of grapevine that it runs, "0.2.0".
    std::vector<std::string> services;  ///< That it offers: "pg".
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
    std::string name;    ///< Also of one that is gone; of a stranger the beginning of its id.
    std::string detail;  ///< Accusers by name, reason, delay: one line for people.
};

/// Something that is wrong with a node while it lasts; docs/reference/health.md has the codes, and what to do.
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
    Issue issue;  ///< Of one that has ended, the age is how long it lasted.
};

/// Who tells this node of a mesh that it watches: one gateway of that mesh at a time. What was told stays known while
/// nobody tells, and its age grows.
struct MeshSource {
    enum class State {
        seeking,  ///< A gateway is looked for.
        up,       ///< A gateway has told all that it knows, and tells what changes.
        down      ///< No gateway that was found does; it is tried again, at most every 30 s.
    };
    std::string mesh;
    State state = State::seeking;
    std::string gateway_id;              ///< Who tells, or told last; may be empty.
    std::string text;                    ///< Why it is not up, for people.
    std::chrono::milliseconds since{0};  ///< How long it has been in this state.
};

/// What is heard of other meshes: of members of those that are watched, of who tells, and of which meshes there are.
struct WatchEvent {
    enum class Kind {
        joined,
        updated,
        left,
        died,      ///< By the signed accusations of other members.
        stale,     ///< Not heard of for too long.
        unlisted,  ///< Its gateway does not list it any more, and no signature says why.
        suspected,
        refuted,
        withdrawn,      ///< Not suspected any more, since its answer would not be heard: who told is gone.
        source,         ///< The state of the watch is another one.
        gateway_lied,   ///< A gateway (id) broke a rule (detail), and is not listened to for 10 min.
        mesh_appeared,  ///< In the fabric.
        mesh_gone
    };
    Kind kind = Kind::joined;
    std::string mesh;
    std::string id;
    std::string name;
    std::vector<std::string> accusers;  ///< Ids, of the dead and the suspected.
    std::string detail;                 ///< One line for people.
};

/// How a message is to be delivered.
struct DeliveryOptions {
    std::chrono::milliseconds deadline{10000};  ///< 1 ms to 60 s; it has ended by then, one way or the other.
    enum class Repetition {
        unsafe,     ///< Never handled twice: where that cannot be known, it ends in doubt.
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

/// With its sender's id, it names a message for ever.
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
    /// Whether a handler saw it: what to reckon with before sending it again.
    enum class Handled { no, maybe, yes };
    Ending ending = Ending::acknowledged;
    Handled handled = Handled::no;
    std::string peer_id{};                ///< To whom it was written last; empty: to nobody.
    std::uint32_t attempts = 0;           ///< How often it was written.
    std::vector<std::uint8_t> payload{};  ///< The reply to a request, or the receiver's text.
    MessageId message{};
};
/// The name of an ending, as docs/concepts/delivery.md has it: "acknowledged", "unknown_mesh", ...
[[nodiscard]] std::string_view to_text(Delivery::Ending ending);

/// A message for this node.
struct Incoming {
    std::string from_id;
    std::string name;  ///< As its sender addressed it.
    bool is_request = false;
    std::vector<std::uint8_t> payload;
    std::chrono::nanoseconds time_left{0};
    MessageId message{};  ///< As its sender's Delivery names it.
    Caller caller{};
    std::string traceparent{};  ///< The W3C trace context that came with it; may be empty.
};
/// What a handler says of a message; `done` carries the reply to a request, the others a text for the sender.
struct Answer {
    enum class Disposition { done, failed, refused };
    Disposition verdict = Disposition::done;
    std::vector<std::uint8_t> payload{};
};
/// Answers an Incoming: once, at once or later, from any thread. What comes after the message's time, or after the node
/// has gone, is dropped. Copies are as good as the original.
using Answerer = std::function<void(Answer)>;
using Handler = std::function<void(const Incoming&, Answerer)>;
/// What a node takes for one name. What comes beyond it is answered as busy, and tried at other instances; a payload
/// over its limit ends `too_large` before it is sent.
struct ServiceOptions {
    std::size_t payload_max = std::size_t{16} << 20U;
    std::uint32_t concurrency = 64;  ///< Messages that the handler has not answered yet; at least 1.
    std::uint32_t queue_max = 1024;  ///< Those that wait for it.
};
/// Answers a request with its own payload and acknowledges everything else: for trying things.
Handler echo_handler();

class Node;
class NodeGate;
class NodeStart;

/// A node for other threads: a cheap value that may be copied, used from any thread, and kept longer than the node.
///
/// Each call hands something over to the loop and returns at once. Errors, of which nothing else comes: not_found (the
/// node has gone) and exhausted (4096 calls wait for the loop already: try again later). `done` is called on the loop's
/// thread, once, while the node lives; it is destroyed uncalled if the node or its loop goes first, so that a promise
/// in it breaks instead of hanging.
class NodeHandle {
public:
    /// As Node::send() and Node::request(); what they would refuse comes as the error.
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
    // style: allow shared_ptr, because of the same.
    std::shared_ptr<NodeGate> gate_;
};

class Node : public Endpoint {
public:
    /// Locks the data directory, loads or mints the identity, binds, and starts looking for the mesh.
    static Result<std::unique_ptr<Node>> start(Loop& loop, const NodeOptions& options);
    ~Node() override;

    [[nodiscard]] std::string name() const;
    [[nodiscard]] std::vector<DirectoryEntry> directory() const;
    /// A name of this mesh or 64 hex characters, to an id.
    [[nodiscard]] Result<std::string> resolve(std::string_view name) const;
    /// Why messages to a name do not arrive, for people: its owner left or died, or what was tried to reach it, and
    /// what would help. Empty: this node knows of nothing. It costs as much as directory().
    [[nodiscard]] std::string why_not(std::string_view name) const;
    void on_event(std::function<void(const NodeEvent&)> listener);
    /// What is wrong with this node now, in the order in which it began. Empty: it is healthy.
    [[nodiscard]] std::vector<Issue> issues() const;
    /// Called once when an issue begins and once when it has ended; the node logs both in any case.
    void on_issue(std::function<void(const IssueEvent&)> listener);
    /// Watches the directory of another mesh of the fabric through one gateway of it (docs/concepts/delivery.md): it
    /// tells what it knows, each member's digest as it was signed, so that it can withhold but not forge. Another
    /// gateway follows when one ends, falls silent or breaks a rule. Of a closed mesh a ticket to visit it is needed.
    /// Errors: invalid (no name of a mesh, or the own one) and exhausted (16 watched already). Watching twice is
    /// watching.
    Status watch_mesh(std::string_view mesh);
    void unwatch_mesh(std::string_view mesh);
    /// Members of a watched mesh, by name; their age is what the gateway said, and the time since.
    [[nodiscard]] std::vector<DirectoryEntry> watched(std::string_view mesh) const;
    /// Asks a gateway of the own mesh which meshes the fabric has, and goes on asking: only gateways hear it
    /// themselves. Errors: exhausted.
    Status watch_meshes();
    void unwatch_meshes();
    /// Other meshes that are known.
    [[nodiscard]] std::vector<std::string> meshes() const;
    /// Of each watched mesh; the own mesh stands for the list of meshes.
    [[nodiscard]] std::vector<MeshSource> mesh_sources() const;
    void on_watch(std::function<void(const WatchEvent&)> listener);
    /// Gives this node another ticket while it runs: of its own mesh, or of one that it visits. With an authority the
    /// own mesh is closed by that one alone, and whom it does not admit is put out. Errors leave everything as it was.
    Status admit(std::string_view ticket, std::string_view authority = {});
    /// For a change of the mesh's authority (docs/concepts/closed-meshes.md): tickets of this one count as well, or not
    /// any more.
    Status trust(std::string_view authority);
    Status distrust(std::string_view authority);
    /// Tells the mesh a record that `grapevine mesh revoke` has printed. Its tickets are void at once. Errors: it is
    /// malformed, or not of this mesh's authority.
    Status revoke(std::string_view record);
    /// Called when somebody asks the node to stop through its control socket. Without a handler the process gets
    /// SIGTERM.
    void on_stop_request(std::function<void()> handler);
    /// One round trip to the mesh service of a node; `done` gets the time or the error, once.
    void ping(std::string_view name, std::function<void(Result<std::chrono::nanoseconds>)> done);

    /// Delivers up to 16 MiB (over 60 KiB on a stream of its own) to a node ("mesh1.broker.239dc9"), to any of a type
    /// ("mesh1.broker"), or to an id. `done` is called exactly once, with how it ended. Errors, of which nothing else
    /// comes: exhausted (too much waits; try again when something has ended) and invalid (name, size, deadline).
    Result<MessageId> send(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                           std::function<void(const Delivery&)> done);
    /// The same with a reply of up to 60 KiB.
    Result<MessageId> request(std::string_view name, std::span<const std::uint8_t> payload,
                              const DeliveryOptions& options, std::function<void(const Delivery&)> done);
    /// Ends a message, or the opening of a stream, as `cancelled`, unless it has ended. It is not sent or repeated any
    /// more; Delivery::handled says whether a handler may see it all the same.
    void cancel(const MessageId& message);
    /// Handles what is addressed by this very name; with the empty name, everything else. Without any handler messages
    /// are refused. A handler that throws has failed the message. An empty handler removes the present one.
    ///
    /// A name such as "/pg" offers the service `pg` ([a-z0-9][a-z0-9-]{0,62}; 256 characters for all of a node's). The
    /// directory shows it, and others reach it as "mesh1.db/pg" or "mesh1.db.239dc9/pg". Such names go to no other
    /// handler. Everybody who can send to this node can call it: check Incoming::caller.
    Status serve(std::string_view name, Handler handler, const ServiceOptions& options = {});

    /// Appends an event of up to 16 MiB to this node's log of its tenant (events.hpp). The position says that it
    /// is accepted, and subscribers may get it at once. `stored`, if given, is called once: when the event is synced to
    /// this node's disk, if it has a data directory, and to those of `options.copies` keepers, however long that takes.
    /// If it has an error, as on a full disk, the event may be delivered all the same.
    ///
    /// Errors, of which nothing else comes: invalid (topic, size, headers), denied (not granted by the admission
    /// ticket), exhausted (quota, full disk), failed (other errors of the disk; the node is leaving), and busy (8 MiB
    /// wait for the disk, or 65,536 events for it or keepers). After busy, on_publish_room() tells when to go on.
    Result<Position> publish(std::string_view topic, std::span<const std::uint8_t> payload,
                             const PublishOptions& options = {}, std::function<void(const Status&)> stored = {});
    void on_publish_room(std::function<void()> listener);
    /// Subscribes to all topics that match, of all publishers in this mesh and in others, also of those that appear
    /// later. `readable` is called when Subscription::next() has something, at first and after it has returned nothing.
    /// Errors: invalid (pattern; a cursor that is damaged or of another pattern; a time in the future),
    /// denied, exhausted (256 subscriptions).
    Result<std::unique_ptr<Subscription>> subscribe(std::string_view pattern, const SubscribeOptions& options,
                                                    std::function<void(Subscription&)> readable);

    /// Leaves the mesh. First it hands over its own events, for up to 7 s: to the keepers that are there, or else to
    /// its subscribers. The goodbye takes up to 2 s more. `done` gets an error if events were not handed over; it says
    /// whether they stay on this node's disk. The node must stay alive until then.
    void shutdown(std::function<void(const Status&)> done);
    using Endpoint::shutdown;  ///< The same; the error is only in the log.

    /// The loop on which it was started.
    [[nodiscard]] Loop& loop() const { return loop_; }
    /// What other threads use this node by.
    [[nodiscard]] NodeHandle handle() const;

    /// Opens a stream of bytes to whoever the name means. `done` is called exactly once: with `acknowledged`, and then
    /// the listener hears of the stream until it ends, or with how it failed, and then the listener is gone. The
    /// deadline is that of opening; an open stream has no timeout but NodeOptions::stream_outage. At most 8,192
    /// streams of one node, and 16,384 of all, are open at a node; further ones wait until their deadline.
    Result<MessageId> open_stream(std::string_view name, std::chrono::milliseconds deadline,
                                  std::unique_ptr<StreamListener> listener, std::function<void(const Delivery&)> done);
    /// Takes streams that are addressed by this very name; with the empty name, all others. "/pg" and an empty
    /// handler are as for serve().
    Status serve_streams(std::string_view name, StreamHandler handler);
    /// Replaces NodeOptions::forwarding. Open connections go on if the new rules permit them. After an invalid rule,
    /// nothing has changed. After the error of an address that cannot be listened at, all other rules hold.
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
