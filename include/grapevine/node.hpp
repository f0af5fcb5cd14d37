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
#include "grapevine/node_options.hpp"
#include "grapevine/stream.hpp"

namespace grapevine {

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
        stale,  ///< Not heard of for too long. On a leaf: the parent no longer lists it, or the parent is lost.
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
