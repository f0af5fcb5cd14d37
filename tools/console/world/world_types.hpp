#pragma once

// The types of the console's state: rows of nodes, links, meshes, sources and alerts, events, and samples of messages.
// docs/design/0003-console.md describes each member.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"

namespace grapevine::console {

// Monotonic and wall time, read together. The first measures ages; the second is for display.
struct Moment {
    base::TimePoint now;
    base::WallTime wall;
};

GRAPEVINE_NAMED_ENUM(NodeState, member, suspected, dead, away, unknown);
// The state of a local node's process; `none` if remote or unknown.
enum class ProcessState : std::uint8_t { none, starting, ready, stopping, wedged, ended };
GRAPEVINE_NAMED_ENUM(KnownVia, self, gossip, sync, watch);
enum class SourceState : std::uint8_t { up, down };
GRAPEVINE_NAMED_ENUM(Severity, info, warning, critical, unknown);
enum class LinkKind : std::uint8_t { overlay, delivery };
// Selects the ends of a link, such as those that report it.
GRAPEVINE_NAMED_ENUM(Ends, none, a, b, both);
// Which ends of a link are eager; `unknown` if the reporting end is not queried.
GRAPEVINE_NAMED_ENUM(Eager, neither, a, b, both, unknown);

std::string_view name(ProcessState state);  // Empty for none.
std::string_view name(SourceState state);
std::string_view name(LinkKind kind);

struct Load {
    std::uint32_t cpu_millicores = 0;
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_kib = 0;
    std::uint32_t memory_budget_kib = 0;
    friend bool operator==(const Load&, const Load&) = default;
};

// The contents of a node's newest digest, and when it arrived.
struct Digest {
    std::string name;
    std::string mesh;
    std::string type;
    std::vector<std::string> addrs;
    std::vector<base::EndpointId> neighbors;
    Load load;
    std::uint64_t sequence = 0;
    std::uint64_t started_unix_ms = 0;
    std::uint64_t messages_sent = 0;
    std::uint64_t messages_received = 0;
    base::TimePoint heard{};  // On the console's clock.
    KnownVia via = KnownVia::gossip;
    base::EndpointId source{};  // Who reported it.
    std::string host{}, version{};
    std::vector<std::string> services{};
    friend bool operator==(const Digest&, const Digest&) = default;
};

// What a node says about itself when it is asked.
struct Profile {
    std::vector<std::string> keeps{};  // Patterns of events.
    std::optional<bool> has_udp{};
    std::size_t direct = 0, relayed = 0;  // Its neighbours, by path.
    friend bool operator==(const Profile&, const Profile&) = default;
};

// Whether a node's absence is a problem.
GRAPEVINE_NAMED_ENUM(Presence,
                     unstated,   // It is if the node has died, but not if it has left.
                     expected,   // A server of a closed mesh: it is, however the node has gone.
                     optional);  // A laptop or a sensor: it never is.

struct NodeRow {
    Digest digest;
    NodeState state = NodeState::unknown;
    ProcessState process = ProcessState::none;
    bool here = false;               // Its process is known to run on this machine.
    std::optional<Profile> profile;  // Set while it answers.
    std::string why_silent;          // Why it does not, if it was asked.
    Presence presence = Presence::unstated;
    bool health_known = false;                   // Its health issues, if any, are visible as alerts.
    bool supervised = false;                     // The supervisor can stop and restart it.
    std::string ended;                           // How its process ended; empty while it runs, or where nobody knows.
    bool end_was_asked = false;                  // An operator requested the end.
    std::vector<base::EndpointId> suspected_by;  // For a dead node: the nodes that declared it dead.
    std::size_t peers = 0;
    std::uint64_t since_unix_ms = 0;  // When it entered this state.
    friend bool operator==(const NodeRow&, const NodeRow&) = default;
};

// "nas (home.nas.239dc9)", or only the name.
std::string label_of(const NodeRow& node);
// Whether the mesh has declared the node dead, its process has ended unexpectedly, or it is expected and has left.
bool is_down(const NodeRow& node);

// One sample of a node's reported load.
struct LoadPoint {
    std::uint64_t unix_ms = 0;
    std::uint32_t cpu_millicores = 0;
    std::uint32_t memory_kib = 0;
    std::uint64_t messages = 0;  // Total sent and received in this incarnation.
    std::uint64_t sent = 0;      // Total sent.
};

// Identifies a link by its ends, with a < b.
struct LinkId {
    base::EndpointId a, b;
    LinkKind kind = LinkKind::overlay;
    friend auto operator<=>(const LinkId&, const LinkId&) = default;
};
inline LinkId link_of(const base::EndpointId& one, const base::EndpointId& other, LinkKind kind) {
    return one < other ? LinkId{one, other, kind} : LinkId{other, one, kind};
}
// A link's path, as reported by one of its ends.
struct LinkPath {
    std::string relay;  // The relay's URL; empty for a direct path.
    std::uint64_t rtt_us = 0;
    friend bool operator==(const LinkPath&, const LinkPath&) = default;
};
struct LinkRow {
    std::string mesh;  // For a link between meshes, the mesh of `a`.
    Ends said_by = Ends::none;
    Eager eager = Eager::unknown;
    double rate = 0;  // Deliveries per second, in both directions.
    double rate_from_a = 0;
    double failed_from_a = 0;  // Failed deliveries per second, by sender.
    double failed_from_b = 0;
    std::optional<LinkPath> path{};  // Unknown unless an end can be asked.
    friend bool operator==(const LinkRow&, const LinkRow&) = default;
};

struct MeshRow {
    std::size_t members = 0;
    std::size_t suspected = 0;
    std::size_t viewers = 0;  // Nodes whose directory of this mesh is known.
    bool known = false;       // If false, no directory of this mesh is available.
    bool over = false;        // Its last node has left, so no data is expected.
    bool split = false;       // The directories have disagreed for a while.
    std::uint64_t since_unix_ms = 0;
    friend bool operator==(const MeshRow&, const MeshRow&) = default;
};

struct SourceRow {
    SourceState state = SourceState::down;
    std::uint64_t since_unix_ms = 0;
    std::string text;
    friend bool operator==(const SourceRow&, const SourceRow&) = default;
};

struct AlertRow {
    Severity severity = Severity::warning;
    std::string kind;
    std::string subject;
    std::string text;
    std::uint64_t since_unix_ms = 0;
    std::uint64_t seen_unix_ms = 0;  // When an operator acknowledged it; 0 if never.
    friend bool operator==(const AlertRow&, const AlertRow&) = default;
};

// Returns the node that an alert is about. An alert's subject begins with the node's id; for a health issue, a space
// and the issue's own subject follow.
std::optional<base::EndpointId> node_of(const AlertRow& alert);

struct TimelineEvent {
    std::uint64_t seq = 0;
    std::uint64_t unix_ms = 0;
    std::string kind;
    std::string node;  // An id, or a name where there is none yet; may be empty.
    std::string mesh;
    std::string text;
    std::vector<std::string> who;  // Ids.
    friend bool operator==(const TimelineEvent&, const TimelineEvent&) = default;
};

struct MessageSample {
    std::uint64_t seq = 0;
    std::uint64_t unix_ms = 0;
    std::string from;  // Node ids. `to` is the last node that the message was sent to, or empty if none.
    std::string to;
    std::string name;  // The destination name, as the sender gave it.
    std::optional<std::uint64_t> bytes;
    std::string path;
    std::uint64_t latency_us = 0;
    std::string outcome;
    std::string trace_id;
    friend bool operator==(const MessageSample&, const MessageSample&) = default;
};

}  // namespace grapevine::console
