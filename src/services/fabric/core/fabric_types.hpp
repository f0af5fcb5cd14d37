#pragma once

// The types of the backbone (backbone.hpp): its settings, the state of the own mesh, and its effects.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "base/trace_context.hpp"
#include "base/verification_memo.hpp"
#include "kernel/wire/digest.hpp"
#include "net/wire/addr.hpp"
#include "services/fabric/wire/summary.hpp"

namespace grapevine::fabric {

// Why a summary is sent.
GRAPEVINE_NAMED_ENUM(Occasion,
                     first,         // This gateway came on duty.
                     change,        // The gateways, authority, ticket, types or counts changed.
                     introduction,  // A new gateway on the backbone needs our summary.
                     refresh,
                     correction);  // An earlier incarnation had a higher sequence.

// Supplies the trace context for a summary just before it is signed. It never affects the backbone's behaviour.
class Contexts {
public:
    virtual ~Contexts() = default;
    virtual base::TraceContext summary(Occasion occasion) = 0;
};

// The result of an admission check for a closed mesh. It can change over time, so each signed message is checked.
// `ended`: the ticket is genuine, but has expired by this node's clock or was revoked. Its sender may not know that.
enum class Admission : std::uint8_t { admitted, refused, ended };
class Admits {
public:
    virtual ~Admits() = default;
    // Whether `ticket` from a summary proves that `signer` is a member of `mesh` under `authority`.
    virtual Admission originator(const base::EndpointId& signer, std::string_view mesh,
                                 const base::EndpointId& authority, base::ByteView ticket) = 0;
    // Whether a digest's author is a member of the digest's mesh under `authority`.
    virtual Admission member(const wire::SignedMessage& digest, const base::EndpointId& authority) = 0;
};

// Fixes the authority of a closed mesh, regardless of what its summaries claim.
struct Pin {
    std::string mesh;
    base::EndpointId authority;
    std::vector<wire::EndpointAddr> gateways{};  // That mesh's gateways, used as seeds.
    friend bool operator==(const Pin&, const Pin&) = default;
};

// Whether a summary may be passed on.
enum class Validity : std::uint8_t { verified, of_later_release, false_ };

struct BackboneConfig {
    std::string fabric = "default";
    std::string mesh;
    // The start time, used as the first sequence number, like directory::Config::started.
    base::WallTime started;
    std::vector<wire::EndpointAddr> seeds;  // Gateways through which to join the fabric.
    std::vector<Pin> pins;

    // Values from docs/design/0002-fabric.md. Summaries are refreshed less often than digests, because they reach all
    // meshes and only tell where to send lookups.
    base::Duration refresh = std::chrono::seconds(60);
    double refreshes = 3.15;  // Staleness window in refresh intervals: three, plus transit time.
    base::Duration change_interval = std::chrono::seconds(2);  // Least time between two summaries of this node.
    // A change of counts alone waits for the refresh, or for count_interval if a type's count moved by more than the
    // fraction count_change (see announcer.hpp). The values are our own choice.
    base::Duration count_interval = std::chrono::seconds(10);
    double count_change = 0.5;
    // The delay per gateway ahead of this one in the duty order; a few round trips of gossip.
    base::Duration turn = std::chrono::seconds(1);
    // Greetings for newcomers are limited to a burst and then one per interval, so that fake gateways cannot make every
    // mesh flood the backbone. A newcomer waits at most one interval.
    base::Duration introduction_spread = std::chrono::milliseconds(500);
    base::Duration introduction_interval = std::chrono::seconds(10);
    std::uint32_t introductions_burst = 3;
    // Exponential backoff for retrying a fabric seed that no summary lists, as for mesh seeds (net/paths/seeds.hpp).
    // The values are our own choice.
    base::Duration seed_retry_min = std::chrono::seconds(5);
    base::Duration seed_retry_max = std::chrono::seconds(60);

    // Policy of a full table (mesh_table.hpp); our own choices.
    base::Duration probation = std::chrono::minutes(2);
    base::Duration used_for = std::chrono::minutes(10);
    // How long a removed gateway's old summaries are refused. Long enough to make replaying one of little use, but
    // short enough not to lock out a gateway that restarts with a slow clock.
    base::Duration tombstone_life = std::chrono::minutes(10);
    std::size_t meshes_max = 1024;
    std::size_t originators_max = 6;  // Per mesh; enough for both sides of a partition.
    std::size_t tombstones_max = 4096;
    base::RateLimit summaries_per_signer{1, 8};
    base::RateLimit new_originators{50, 2048};  // Global limit; the burst lets a whole fabric greet a newcomer.

    base::VerificationMemo* verified = nullptr;  // Optional shared signature cache; must outlive the backbone.
    Contexts* contexts = nullptr;                // Null: no summary carries a context.
    Admits* admits = nullptr;                    // Null: nobody is admitted to a closed mesh.
};

inline constexpr std::size_t kBootstrapMax = 16;  // Peers named in one JoinBackbone.

// The state of this node's mesh. `gateways` lists those on duty, in duty order, with their digests' addresses. Even
// this node's data comes from the directory, so that all gateways report the same.
struct OwnFacts {
    std::vector<wire::EndpointAddr> gateways;
    std::vector<wire::TypeCount> members;
    std::optional<base::EndpointId> authority;
    base::Bytes ticket;  // This node's admission ticket.
    wire::MeshHoldings holdings{};
    friend bool operator==(const OwnFacts&, const OwnFacts&) = default;
};

// Why a summary was refused. The first six mirror wire::SignedMessageFault.
GRAPEVINE_NAMED_ENUM(Refusal, malformed, oversized, unknown_version, unknown_kind, bad_signature, bad_name,
                     other_fabric,
                     duplicate,        // The sequence that is known already.
                     not_newer,        // Lower than the known sequence.
                     after_removal,    // Not above the sequence with which the signer's entry was removed.
                     own_echo,         // This node's own message, echoed back.
                     implausible,      // Our own summary, with a sequence number too high to exceed.
                     not_a_gateway,    // The signer does not name itself.
                     other_authority,  // Differs from the pinned or first-seen authority.
                     not_admitted, rate_limited, table_full, originators_full, count_);
inline constexpr std::size_t kRefusals = static_cast<std::size_t>(Refusal::count_);

GRAPEVINE_NAMED_ENUM(GoneCause, stale, displaced, moved);

// Broadcast these bytes on the backbone's swarm, exactly as they are.
struct Broadcast {
    base::Bytes envelope;
    Occasion occasion = Occasion::first;
    base::TraceContext context{};  // Supplied by Contexts.
    friend bool operator==(const Broadcast&, const Broadcast&) = default;
};
// Send the envelope to this neighbour only. It is not forwarded.
struct Remind {
    base::EndpointId neighbor;
    base::Bytes envelope;
    friend bool operator==(const Remind&, const Remind&) = default;
};
// Subscribe to the swarm through these peers. Emitted again with all peers when the siblings change, and periodically
// with any seeds that no summary lists.
struct JoinBackbone {
    base::SwarmId swarm;
    std::vector<wire::EndpointAddr> peers;  // At most kBootstrapMax.
    friend bool operator==(const JoinBackbone&, const JoinBackbone&) = default;
};
struct LeaveBackbone {
    base::SwarmId swarm;
    friend bool operator==(const LeaveBackbone&, const LeaveBackbone&) = default;
};
struct MeshAppeared {
    std::string mesh;
    friend bool operator==(const MeshAppeared&, const MeshAppeared&) = default;
};
// The mesh's gateways, members, holdings or authority changed.
struct MeshChanged {
    std::string mesh;
    friend bool operator==(const MeshChanged&, const MeshChanged&) = default;
};
struct MeshGone {
    std::string mesh;
    GoneCause cause = GoneCause::stale;
    friend bool operator==(const MeshGone&, const MeshGone&) = default;
};
// An unknown gateway sent a summary of our mesh, which may be partitioned. The other part can be rejoined through these
// gateways.
struct OwnMeshElsewhere {
    std::vector<wire::EndpointAddr> gateways;
    friend bool operator==(const OwnMeshElsewhere&, const OwnMeshElsewhere&) = default;
};
// A summary was refused. `from` is the neighbour that handed it on, not necessarily its author.
struct Refused {
    base::EndpointId from;
    Refusal refusal = Refusal::malformed;
    friend bool operator==(const Refused&, const Refused&) = default;
};

using Effect = std::variant<Broadcast, Remind, JoinBackbone, LeaveBackbone, MeshAppeared, MeshChanged, MeshGone,
                            OwnMeshElsewhere, Refused>;
using Effects = std::vector<Effect>;

// The gateways of one partition of a mesh, in order of preference. An unpartitioned mesh has one side.
struct Side {
    std::vector<wire::EndpointAddr> gateways;
    friend bool operator==(const Side&, const Side&) = default;
};

// One row in the list of known meshes.
struct MeshRow {
    std::string mesh;
    std::vector<Side> sides;
    std::vector<wire::TypeCount> members;  // From the first side's latest summary.
    std::optional<base::EndpointId> authority;
    base::Duration age{};  // Time since the mesh's last summary.
    friend bool operator==(const MeshRow&, const MeshRow&) = default;
};

struct Counters {
    std::array<std::uint64_t, kRefusals> refused{};
    std::array<std::uint64_t, 5> said{};  // By Occasion.
    std::uint64_t accepted = 0;
    std::uint64_t sequence_jumps = 0;
    std::uint64_t siblings_heard = 0;  // Summaries from siblings that matched our own.
    std::uint64_t appeared = 0;
    std::uint64_t gone_stale = 0;
    std::uint64_t gone_displaced = 0;
    std::uint64_t gone_moved = 0;
    std::uint64_t originators_displaced = 0;
    std::uint64_t originators_superseded = 0;
    std::uint64_t tombstones_displaced = 0;

    [[nodiscard]] std::uint64_t operator[](Refusal refusal) const { return refused[static_cast<std::size_t>(refusal)]; }
    [[nodiscard]] std::uint64_t operator[](Occasion occasion) const { return said[static_cast<std::size_t>(occasion)]; }
    friend bool operator==(const Counters&, const Counters&) = default;
};

}  // namespace grapevine::fabric
