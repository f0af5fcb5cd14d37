#pragma once

// The types of a node: its configuration, its effects for the transport, and its events for the application.

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/overloaded.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/node/exchange.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/paths/known_peers.hpp"
#include "net/wire/addr.hpp"
#include "telemetry/metric_catalogue.hpp"

namespace grapevine::node {

using wire::kGatewayType;
// The type of nodes that only observe their mesh.
inline constexpr std::string_view kConsoleType = "console";

// Converts a monotonic time to wall time.
using WallClock = std::function<base::WallTime(base::TimePoint)>;

// Peers to contact after a restart. They still need admission to a closed mesh.
struct KnownPeers {
    std::vector<paths::KnownPeer> members{};   // Members of this node's mesh.
    std::vector<paths::KnownPeer> gateways{};  // Gateways of other meshes. Empty unless this node is a gateway.
    std::vector<base::SocketAddr> machine{};   // This machine's current and former addresses, without ports.
    friend bool operator==(const KnownPeers&, const KnownPeers&) = default;
};

// The mesh's authorities and this node's credentials (services/admission/core/gatekeeper.hpp).
struct AdmissionConfig {
    std::optional<base::EndpointId> authority{};  // Absent: the mesh is open.
    // During a rotation: the other authority, whose tickets are accepted too.
    std::optional<base::EndpointId> second_authority{};
    base::Bytes ticket{};                         // This node's signed ticket; closed meshes only.
    std::map<std::string, base::Bytes> visits{};  // Tickets for other closed meshes, by their names.
    WallClock wall{};                             // If empty, wall time is started_unix_ms plus elapsed time.
    // The application's ALPNs, and its swarms in hex, that everybody may use although the mesh is closed.
    std::vector<std::string> open{};
    // A request for this node's first ticket, presented in place of a ticket (services/admission/wire/join_token.hpp).
    base::Bytes application{};
    // Small persistent values, by name (services/admission/store.hpp). `kept` holds those of the previous run. `keep`
    // must write one durably before it returns; if it is empty, nothing is saved.
    std::map<std::string, base::Bytes, std::less<>> kept{};
    std::function<base::Status(std::string_view name, base::ByteView value)> keep{};
};

// The longest probe interval. QUIC's keep-alive is 1.6 times the interval, and must stay below the 30 s idle timeout.
inline constexpr base::Duration kProbeIntervalMax = std::chrono::seconds(15);
// Random member probes and (before scaling) shuffles happen once per this many neighbour probes.
inline constexpr int kProbesPerRandomProbe = 60;

// The default of MeshConfig::keep_alive. Many NATs of mobile networks forget an idle UDP mapping after 30 s. WireGuard
// recommends the same interval.
inline constexpr base::Duration kLeafKeepAlive = std::chrono::seconds(25);
inline constexpr base::Duration kLeafKeepAliveMin = std::chrono::seconds(1);
inline constexpr base::Duration kLeafKeepAliveMax = std::chrono::hours(1);
// The most leaves of one parent. In an open mesh anybody can attach, so it takes only as many as it takes visitors.
inline constexpr std::size_t kLeavesMax = 16384;
inline constexpr std::size_t kLeavesOfOpenMesh = 256;

struct MeshConfig {
    std::string mesh;  // Checked by wire::parse_name before it gets here.
    std::string type;
    std::vector<wire::EndpointAddr> seeds;
    std::string fabric = "default";                // The group of meshes to join (services/fabric/core/backbone.hpp).
    std::vector<wire::EndpointAddr> fabric_seeds;  // Gateways of any mesh in the fabric.
    base::Duration gossip_interval = std::chrono::milliseconds(2000);
    base::Duration staleness = std::chrono::milliseconds(30000);
    std::uint64_t started_unix_ms = 0;  // Wall clock at start: first sequence number, and display.
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_budget_kib = 0;
    // A signature cache that the nodes of a process share. It must outlive them. If null, every signature is verified.
    base::VerificationMemo* verified = nullptr;
    AdmissionConfig admission{};
    wire::Release release{};  // The program's version, announced to peers.
    KnownPeers known{};       // The result of known_peers() in the previous run.
    directory::SignedMessagePool* signed_messages =
        nullptr;  // Shared like `verified`. If null, each node stores every digest itself.
    base::Duration probe_interval = std::chrono::seconds(1);  // For neighbours. At most kProbeIntervalMax.
    // A leaf does not gossip. It attaches to one full member, its parent (docs/concepts/leaves.md).
    bool is_leaf = false;
    base::Duration keep_alive = kLeafKeepAlive;  // How long a leaf's connection to its parent may be silent.
    std::optional<std::size_t> leaves_max{};     // At most kLeavesMax. Absent: that, or kLeavesOfOpenMesh.
};

struct Judgement {
    PeerRole standing = PeerRole::outsider;
    std::string why{};         // The reason for a refusal, for the local log.
    std::string words{};       // The reason that is sent to the outsider.
    bool is_busy = false;      // The peer exceeded its hello rate and was not checked.
    base::Bytes detail{};      // Sent to the outsider as wire::Refused::detail.
    bool got_ticket = false;   // `detail` grants the outsider a ticket.
    bool is_narrowed = false;  // The peer has lost a right since its other sessions began, so these must end.
};
enum class Caller : std::uint8_t { us, them };  // Who dialled.

// Effects for the transport.
struct SendMessage {
    std::vector<base::EndpointId> to;
    base::SwarmId swarm;
    wire::SwarmMessage message;
};
struct FinishSwarm {  // End our stream for this swarm. Follows our Disconnect message.
    base::EndpointId peer;
    base::SwarmId swarm;
};
struct DropPeer {  // No swarm needs the link any more.
    base::EndpointId peer;
};
enum class Abandonment : std::uint8_t { gone, not_admitted };
struct AbandonPeer {  // Close the link at once: the peer is dead, unresponsive or not admitted.
    base::EndpointId peer;
    Abandonment why = Abandonment::gone;
};
struct ProbePeer {  // Send an ack-eliciting packet over the link.
    base::EndpointId peer;
};
struct ProbeSession {  // Check the session: it may be with a former incarnation, or dialling an old address.
    base::EndpointId peer;
    bool another_incarnation = false;  // The peer restarted: use the connection on which it was last heard.
};
struct CloseSessions {  // Close the sessions of a peer that is not admitted, or all sessions if `peer` is absent.
    std::optional<base::EndpointId> peer;
};
// Keep a session open for services' streams (kernel/transport/streams.hpp), until FreeSession.
struct HoldSession {
    base::EndpointId peer;
};
struct FreeSession {
    base::EndpointId peer;
};
// Addresses at which a connected peer expects our hole-punching packets (hole_punching.hpp).
struct SuggestPaths {
    base::EndpointId peer;
    std::vector<base::SocketAddr> addresses;
    wire::OuterPorts ports = wire::OuterPorts::untold;
    std::optional<base::SocketAddr> fresh{};
};
// A peer asks at which address this node sees some node. Answer with wire::Located.
struct TellWhere {
    ExchangeId exchange;
    base::EndpointId asker;
    base::EndpointId who;
};
// A peer answered our wire::Locate.
struct WasLocated {
    base::EndpointId by;
    base::EndpointId who;
    std::optional<base::SocketAddr> address;
    std::uint16_t other_port = 0;
};
// An unconnected peer wants to reach us: send a datagram to each of its addresses to open our NAT. If that cannot work,
// because it has no UDP connectivity or our NAT is symmetric, we must dial it instead.
struct OpenNats {
    std::vector<base::SocketAddr> addresses;
    base::EndpointId who;
    base::EndpointId via{};  // The node that forwarded the request.
};

// Events for the application.
GRAPEVINE_NAMED_ENUM(EntryChange, joined, updated, left, died, stale, expelled);
struct DirectoryChanged {
    EntryChange change = EntryChange::joined;
    base::EndpointId id;
    std::string name;
    std::vector<base::EndpointId> accusers;  // For died: who accused it.
    std::string known_via{};                 // For joined: "gossip" or "sync".
    // For joined: the gossip neighbour or sync peer that reported it; absent for this node itself.
    std::optional<base::EndpointId> told_by{};
};
enum class SuspicionStep : std::uint8_t { suspected, refuted };
struct SuspicionChanged {
    SuspicionStep step = SuspicionStep::suspected;
    base::EndpointId accused;
    std::string name;
    base::EndpointId accuser;
    wire::AccusationReason reason = wire::AccusationReason::silent;
};
struct SeedRetry {
    base::EndpointId seed;
    std::uint32_t attempt = 0;
    base::Duration delay{};
    std::string reason;
};
enum class NeighborChange : std::uint8_t { up, down };
struct SwarmNeighborChanged {  // The application's swarms.
    base::SwarmId swarm;
    NeighborChange change = NeighborChange::up;
    base::EndpointId peer;
};
struct MeshNeighborChanged {  // The mesh's own swarm.
    NeighborChange change = NeighborChange::up;
    base::EndpointId peer;
};
struct SwarmReceived {
    base::SwarmId swarm;
    base::EndpointId from;  // The previous hop, not the author: iroh-gossip signs nothing.
    base::Bytes content;
    std::uint16_t hops = 0;
};

// Identifies a ping. The PingDone that reports its result has the same id.
struct RequestId {
    std::uint64_t value = 0;
    friend auto operator<=>(const RequestId&, const RequestId&) = default;
};
struct PingDone {
    RequestId request;
    base::EndpointId peer;
    std::optional<base::Duration> rtt;  // Absent: failed, and `error` says why.
    std::string error;
    std::optional<base::Duration> clock_ahead{};  // The peer's clock minus ours; absent unless both record traces.
};

using Event = std::variant<PingDone, DirectoryChanged, SuspicionChanged, SeedRetry, SwarmNeighborChanged,
                           MeshNeighborChanged, SwarmReceived>;

using Effect = std::variant<Event, SendMessage, FinishSwarm, DropPeer, AbandonPeer, ProbePeer, ProbeSession,
                            CloseSessions, HoldSession, FreeSession, BeginExchange, SendFrame, EndExchange,
                            SuggestPaths, OpenNats, TellWhere, WasLocated>;
using Effects = std::vector<Effect>;

// Returns the effect, or the event inside it, if it has type T. Otherwise returns null.
template <typename T>
const T* effect_of(const Effect& effect) {
    if constexpr (base::kIsAlternative<T, Effect>) return std::get_if<T>(&effect);
    if constexpr (base::kIsAlternative<T, Event>) {
        const auto* event = std::get_if<Event>(&effect);
        return event == nullptr ? nullptr : std::get_if<T>(event);
    }
}

// One row of the directory.
struct DirectoryRow {
    std::string name;
    base::EndpointId id;
    std::string mesh;
    std::string type;
    std::vector<wire::TransportAddr> addrs;
    std::vector<base::EndpointId> neighbors;
    wire::Load load;
    std::uint64_t sequence = 0;
    std::uint64_t started_unix_ms = 0;
    std::uint64_t messages_sent = 0;
    std::uint64_t messages_received = 0;
    wire::Release release{};
    base::Duration age{};   // Since its newest digest came in, on our monotonic clock.
    std::string known_via;  // "self", "gossip" or "sync"; "watch" for a member of another mesh.
    std::vector<base::EndpointId> suspected_by;
    bool is_cut_off = false;  // No chain of neighbours leads to it: it may be dead.
    std::vector<std::string> services{};
};

// How a member is known, as users read it: "self", "gossip" or "sync".
std::string text_of(directory::Source source);
DirectoryRow to_row(directory::Row& row);

// A named counter ("gossip.duplicates"); telemetry/metric_catalogue.hpp says what each is exported as.
using telemetry::append;
using telemetry::NamedCounter;

}  // namespace grapevine::node
