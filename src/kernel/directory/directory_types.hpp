#pragma once

// The types of the directory: its settings, its entries and its effects.

#include <array>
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
#include "telemetry/counters.hpp"

namespace grapevine::directory {

enum class Cause : std::uint8_t;
class SignedMessagePool;

// Supplies the trace context for a message just before it is signed. `about` is the accused, or this node. The context
// never affects the directory's behaviour.
class Contexts {
public:
    virtual ~Contexts() = default;
    virtual base::TraceContext signed_message(Cause cause, const base::EndpointId& about) = 0;
};

// Decides whether a digest's author is admitted to this mesh. Called last, after the signature check. When an admission
// ends later, the owner calls Directory::expel().
class Admission {
public:
    virtual ~Admission() = default;
    virtual bool admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) = 0;
};

// Observes the signed bytes of each message that the directory accepts or creates. It never affects the directory.
class Witness {
public:
    virtual ~Witness() = default;
    // `about` is the author of a digest, or the accused of an accusation.
    virtual void accepted(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) = 0;
};

using base::RateLimit;  // For limits on signed messages.

struct Config {
    std::string mesh;
    std::string type;
    // The wall time at startup. It makes a restarted node's messages newer than its previous incarnation's, without any
    // state on disk. If the clock went back, the node jumps above its old sequence number.
    base::WallTime started;
    wire::Release release{};  // The program's version, as reported in digests.

    base::Duration gossip_interval = std::chrono::seconds(2);  // MESH_GOSSIP_INTERVAL_MS; at least 200 ms.
    base::Duration staleness = std::chrono::seconds(30);       // MESH_STALENESS_MS.
    // With by_links, this node refreshes its digest only when necessary. With refresh, it does so periodically.
    wire::Upkeep upkeep = wire::Upkeep::by_links;
    // A leaf holds only the members that its parent names. It does not judge whether they are alive.
    bool is_leaf = false;
    // The interval between probes of random members (probes.hpp). Each costs a handshake, which at this rate adds a
    // tenth to the traffic of probing the neighbours.
    base::Duration probe_interval = std::chrono::seconds(60);
    // The interval between syncs with a neighbour while the directory is inconsistent. Our own choice.
    base::Duration sync_period = std::chrono::seconds(2);
    // The refresh interval is 0.9 to 1.0 times staleness / refreshes. Three refreshes plus transit time fit in the
    // staleness window. More would be costly, since each wakes the whole mesh.
    double refreshes = 3.15;
    double load_change = 0.05;  // The load change that triggers a digest, as a fraction of the budget.
    base::Duration urgent_interval = std::chrono::milliseconds(500);  // Least time between refutations.

    // How long a suspected member has to refute. The timeout falls from max to min with the logarithm of the number of
    // independent accusers, and reaches min at `suspicion_accusers` (Lifeguard: Dadgar, Phillips, Currey 2018, section
    // IV-B). The 2.5 s are our own choice, and leave a wrongly accused node several round trips over lossy links.
    base::Duration suspicion_max = std::chrono::milliseconds(2500);
    base::Duration suspicion_min = std::chrono::seconds(1);
    std::size_t suspicion_accusers = 3;
    // The timeout if every neighbour of the accused accuses it, and there are at least suspicion_accusers of them.
    base::Duration suspicion_unanimous = std::chrono::milliseconds(500);
    std::size_t suspicions_max = 4096;
    // Accusers count half for this long after a refutation. Our choice.
    base::Duration grace = std::chrono::seconds(5);

    // A signature cache that the nodes of a process share. It must outlive them. If null, every signature is verified.
    base::VerificationMemo* verified = nullptr;
    SignedMessagePool* signed_messages = nullptr;  // Shared like `verified`; null for a private pool.
    Contexts* contexts = nullptr;                  // Must outlive the directory; null disables trace contexts.
    Admission* admission = nullptr;                // Must outlive the directory; null admits everyone.
    Witness* witness = nullptr;                    // Must outlive the directory; may be null.

    std::size_t entries_max = 16384;
    std::size_t tombstones_max = 16384;
    std::size_t deaths_max = 256;     // History kept for display.
    std::size_t forwards_max = 4096;  // Limit on signed messages, learned by sync, that wait to be broadcast.
    std::size_t forwards_per_batch = 32;
    base::Duration forward_interval = std::chrono::milliseconds(50);
    RateLimit digests_per_signer{10, 20};
    RateLimit accusations_per_signer{8, 64};
    RateLimit contests{8, 32};  // Limits replies to sync peers that offer removed members.
};

// The largest mesh that counts as small: one in which a digest from every member every ten seconds is negligible.
inline constexpr std::size_t kSmallMeshMax = 32;
// Whether anyone, such as a console, watches the mesh through this node.
enum class Observers : std::uint8_t { none, some };

inline constexpr std::size_t kAccusersMax = 8;  // Accusers stored per suspicion.
// Limit on accusations against one digest from non-neighbours. Each accuser sends two: suspected and confirmed.
inline constexpr std::size_t kUnverifiedAccusationsMax = 2 * kAccusersMax;
inline constexpr std::size_t kProofBytesMax = 1280;  // Largest leaving message, with ticket, kept in a tombstone.
// How far an accusation's sequence may exceed ours: ten years in milliseconds. This keeps an attacker from exhausting
// the sequence numbers.
inline constexpr std::uint64_t kSequenceLeadMax = 315'360'000'000;

// How a signed message arrived, and so how its entry became known.
GRAPEVINE_NAMED_ENUM(Source, self, gossip,
                     sync,        // From a sync peer: new to this part of the mesh, so it is broadcast on.
                     bootstrap);  // From a sync peer while this node was a newcomer: the mesh knows it already.

GRAPEVINE_NAMED_ENUM(RemovalCause, left, died, stale, displaced, expelled, unlisted);

// refreshed: only routine fields such as sequence, counters and load changed. restarted: the start time changed.
enum class Change : std::uint8_t { refreshed, changed, restarted };

// Why a signed message was refused. The first six mirror wire::SignedMessageFault.
GRAPEVINE_NAMED_ENUM(
    Refusal, malformed, oversized, unknown_version, unknown_kind, bad_signature, bad_name, other_mesh,
    duplicate,          // Identical to a signed message that is already known.
    not_newer,          // A digest at or below the known sequence.
    other_incarnation,  // Like not_newer, but sent by its author, and we know another incarnation of it.
    after_removal,      // A digest at or below the sequence with which the entry was removed.
    own_echo,           // This node's own message, echoed back.
    self_accusation,    // Somebody accuses itself.
    unknown_accuser, unknown_accused,
    stale_accusation,  // The accused has a newer sequence number by now.
    implausible,       // Claims a sequence of ours that we cannot have used.
    rate_limited, directory_full, suspicions_full,
    not_admitted,  // The author may not be in this mesh, or not any more.
    no_standing,   // An accusation by a non-neighbour of the accused, soon after a refutation.
    count_);
inline constexpr std::size_t kRefusals = static_cast<std::size_t>(Refusal::count_);

// Whether gossip should pass a signed message on.
enum class ValidationResult : std::uint8_t {
    good,
    doubtful,    // Unusable, but possibly honest: about an unknown or removed member, or from a later release.
    superseded,  // A newer digest is known. Forwarding these would delay current ones in an overloaded mesh.
    junk,        // Forged, for another mesh, or beyond its author's limit.
};

struct Accuser {
    base::EndpointId id;
    wire::AccusationReason reason = wire::AccusationReason::silent;
    wire::AccusationPhase phase = wire::AccusationPhase::suspected;
    friend bool operator==(const Accuser&, const Accuser&) = default;
};

// One line of `ls`.
struct Row {
    std::string name;
    base::EndpointId id;
    std::string mesh;
    std::string type;
    std::vector<wire::TransportAddr> addrs;
    std::vector<base::EndpointId> neighbors;
    wire::Load load;
    wire::Sequence sequence;
    std::uint64_t started_unix_ms = 0;
    std::uint64_t messages_sent = 0;
    std::uint64_t messages_received = 0;
    wire::Release release{};
    std::vector<std::string> services{};
    base::Duration age{};  // Since the last digest, by this node's monotonic clock; zero for this node itself.
    Source known_by = Source::gossip;
    std::vector<Accuser> suspected_by;
    bool is_cut_off = false;  // No chain of links leads to it (overlay.hpp).
    friend bool operator==(const Row&, const Row&) = default;
};

// A removal that was not a graceful leave, kept for display.
struct Death {
    base::EndpointId id;
    std::string name;
    RemovalCause cause = RemovalCause::died;
    base::TimePoint at;
    std::vector<Accuser> accusers;
    friend bool operator==(const Death&, const Death&) = default;
};

// Why a signed message is broadcast.
GRAPEVINE_NAMED_ENUM(Cause,
                     passed_on,  // Another node's message, or a repetition of our own.
                     first,      // This and the next four: our own digest; see own_digest.hpp.
                     change, refresh, urgent, leaving,
                     accusation,  // This node accuses a neighbour.
                     confirmation);

// Broadcast these bytes to the mesh, exactly as they are.
struct BroadcastSignedMessage {
    base::Bytes envelope;
    Cause cause = Cause::passed_on;
    base::TraceContext context{};  // Supplied by Contexts.
    friend bool operator==(const BroadcastSignedMessage&, const BroadcastSignedMessage&) = default;
};
struct EntryAdded {
    base::EndpointId id;
    Source source = Source::gossip;
    friend bool operator==(const EntryAdded&, const EntryAdded&) = default;
};
struct EntryUpdated {
    base::EndpointId id;
    Source source = Source::gossip;
    Change change = Change::refreshed;
    friend bool operator==(const EntryUpdated&, const EntryUpdated&) = default;
};
struct EntryRemoved {
    base::EndpointId id;
    RemovalCause cause = RemovalCause::stale;
    std::vector<Accuser> accusers;           // Set only if the member died.
    std::vector<wire::TransportAddr> addrs;  // Its last known addresses.
    std::string name;                        // Its name before the removal.
    friend bool operator==(const EntryRemoved&, const EntryRemoved&) = default;
};
struct Suspected {
    base::EndpointId accused;
    Accuser accuser;
    friend bool operator==(const Suspected&, const Suspected&) = default;
};
enum class Refutation : std::uint8_t { newer_digest, heard_directly, withdrawn };
// A suspicion ended without the member being removed.
struct Refuted {
    base::EndpointId accused;
    Refutation by = Refutation::newer_digest;
    friend bool operator==(const Refuted&, const Refuted&) = default;
};
// Somebody has accused this node of being dead. The refutation has been sent, or is about to be.
struct SelfAccused {
    Accuser accuser;
    friend bool operator==(const SelfAccused&, const SelfAccused&) = default;
};
// A signed message was refused. `from` is the neighbour that handed it on, not necessarily its author.
struct Refused {
    base::EndpointId from;
    Refusal refusal = Refusal::malformed;
    friend bool operator==(const Refused&, const Refused&) = default;
};

// Start a sync with the member, and call Directory::on_member_answered() when it responds.
struct ProbeMember {
    base::EndpointId id;
    friend bool operator==(const ProbeMember&, const ProbeMember&) = default;
};
// Sync with the neighbour, because this node seems to have missed an update.
struct CompareWith {
    base::EndpointId neighbor;
    friend bool operator==(const CompareWith&, const CompareWith&) = default;
};

using Effect = std::variant<BroadcastSignedMessage, EntryAdded, EntryUpdated, EntryRemoved, Suspected, Refuted,
                            SelfAccused, Refused, ProbeMember, CompareWith>;
using Effects = std::vector<Effect>;

struct Counters {
    GRAPEVINE_COUNTERS(accepted, emitted_first, emitted_change, emitted_refresh,
                       emitted_urgent,  // Digests sent urgently, as for a refutation or a sequence jump.
                       refutations,     // Accusations against this node that were answered.
                       accusations_made, confirmations_made, died, left, stale, displaced, expelled,
                       returned,  // Members that returned after being declared dead.
                       forwarded,
                       probes,        // Probes of cut-off members and of random ones.
                       comparisons);  // Syncs with neighbours because the directory was inconsistent.
    std::array<std::uint64_t, kRefusals> refused{};
    std::uint64_t sequence_jumps = 0;
    std::uint64_t accusations_dropped = 0;  // suspicions_max reached.
    std::uint64_t contests_made = 0;
    std::uint64_t unlisted = 0;
    std::uint64_t forwards_spared = 0;   // Not forwarded, because the mesh already had the message.
    std::uint64_t forwards_dropped = 0;  // forwards_max reached.
    std::uint64_t tombstones_displaced = 0;
    std::uint64_t orphans_displaced = 0;
    std::uint64_t surveys = 0;

    [[nodiscard]] std::uint64_t operator[](Refusal refusal) const { return refused[static_cast<std::size_t>(refusal)]; }
    friend bool operator==(const Counters&, const Counters&) = default;
};

}  // namespace grapevine::directory
