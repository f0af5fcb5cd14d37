#pragma once

// The types of the resolver: queries, their outcomes, and its effects.

#include <array>
#include <compare>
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
#include "base/verification_memo.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"
#include "net/wire/addr.hpp"
#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/wire/resolve.hpp"

namespace grapevine::fabric {

// Identifies a local query. The caller chooses it.
struct QueryId {
    std::uint64_t value = 0;
    friend auto operator<=>(const QueryId&, const QueryId&) = default;
};
// Identifies a peer's query, uniquely per peer. The owner of its stream chooses it.
struct AskRef {
    std::uint64_t value = 0;
    friend auto operator<=>(const AskRef&, const AskRef&) = default;
};
// Identifies one request to one gateway. Never reused.
struct TryId {
    std::uint64_t value = 0;
    friend auto operator<=>(const TryId&, const TryId&) = default;
};

// How a query ended. The first seven are wire::ResolveCode's.
enum class LookupStatus : std::uint8_t {
    found,
    unknown_mesh,
    no_such_node,
    ambiguous,
    refused,
    busy,
    unreachable,  // The mesh is known, but no gateway gave a valid answer.
    deadline,     // The query timed out. Local queries only.
};
std::string_view name(LookupStatus verdict);
// Whether the lookup was inconclusive, so that the node may still exist.
[[nodiscard]] constexpr bool is_inconclusive(LookupStatus verdict) {
    return verdict != LookupStatus::found && verdict != LookupStatus::no_such_node &&
           verdict != LookupStatus::ambiguous;
}

// A node that fits a name.
struct Candidate {
    base::EndpointId id;
    wire::Digest digest;
    base::Bytes envelope;
    base::Duration age{};  // The digest's age when the query ended.
    base::EndpointId via;  // The gateway that returned it; this node for its own mesh.
    friend bool operator==(const Candidate&, const Candidate&) = default;
};

GRAPEVINE_NAMED_ENUM(Origin, own_mesh, cache, asked, nowhere);

// How a request to a gateway ended. passed_over means that another answer sufficed, or the query timed out.
GRAPEVINE_NAMED_ENUM(StepEnd, answered, lied, failed, overdue, passed_over);

// One request to a gateway. Times are relative to the start of the query.
struct Step {
    base::EndpointId gateway;
    std::uint8_t hops = 0;
    base::Duration asked{};
    base::Duration ended{};
    StepEnd end = StepEnd::passed_over;
    LookupStatus verdict = LookupStatus::deadline;  // The gateway's answer, if any.
    friend bool operator==(const Step&, const Step&) = default;
};

struct Outcome {
    LookupStatus verdict = LookupStatus::deadline;
    std::vector<Candidate> candidates;  // At most wire::kResolvedDigestsMax; of found and ambiguous only.
    std::string text;                   // Human-readable explanation.
    Origin origin = Origin::nowhere;
    base::Duration as_of{};     // How long ago the answer was given.
    std::vector<Step> steps{};  // Only for Origin::asked; at most sides_max * tries_per_side.
    friend bool operator==(const Outcome&, const Outcome&) = default;
};

// The result of looking up a name in the local directory.
struct Lookup {
    LookupStatus verdict = LookupStatus::no_such_node;  // found, no_such_node or ambiguous.
    std::vector<Candidate> candidates;
};
class Members {
public:
    virtual ~Members() = default;
    virtual Lookup lookup(const wire::NameParts& name, base::TimePoint now) = 0;
};

// What is wrong with an answer.
GRAPEVINE_NAMED_ENUM(Lie,
                     bad_signed_message,  // Not the form of a signed message, or not a digest.
                     bad_signature, other_mesh, other_type, other_digits,
                     left,          // A node that has left its mesh.
                     too_old,       // A digest is too old, by the age stated in the answer.
                     not_admitted,  // A node that is not admitted to its closed mesh.
                     nothing_found, count_);
inline constexpr std::size_t kLies = static_cast<std::size_t>(Lie::count_);

struct ResolverConfig {
    std::string mesh;

    base::Duration digest_age_max = std::chrono::seconds(30);  // directory::Config::staleness.
    base::Duration positive = std::chrono::seconds(30);        // How long answers are cached.
    base::Duration negative = std::chrono::seconds(2);
    base::Duration shared = std::chrono::milliseconds(500);  // Maximum age of a cached answer given to peers.
    // How long an old answer is kept as a fallback, and how long a query waits for a fresh one before using it. The
    // latter is from RFC 8767, section 5. The RFC keeps answers for days, but nodes move more often than hosts.
    base::Duration stale = std::chrono::minutes(5);
    base::Duration stale_patience = std::chrono::milliseconds(1800);

    // How long to wait before asking the next gateway. A gateway of the target mesh answers from memory, so allow a
    // handshake with one lost packet (1 s, RFC 9002, section 6.2.2) plus a round trip. A sibling needs longer, because
    // it forwards the query. Late answers are accepted until `patience` has passed.
    base::Duration per_try = std::chrono::milliseconds(1500);
    base::Duration per_try_by_sibling = std::chrono::milliseconds(3500);
    base::Duration patience = std::chrono::milliseconds(3000);
    base::Duration patience_by_sibling = std::chrono::milliseconds(5000);
    base::Duration serving_deadline = std::chrono::milliseconds(3200);
    // How long the other side of a split mesh is waited for once one has answered.
    base::Duration gathering = std::chrono::milliseconds(250);
    std::size_t tries_per_side = 2;
    std::size_t sides_max = 2;

    // A gateway that lied or did not answer is asked last for a while.
    base::Duration doubt_of_liars = std::chrono::minutes(5);
    base::Duration doubt_of_silent = std::chrono::seconds(30);

    std::size_t flights_max = 1024;
    std::size_t waiters_max = 64;  // Callers that may wait for one lookup in flight.
    std::size_t cache_max = 1024;
    std::size_t doubted_max = 256;
    std::size_t askers_max = 1024;  // Peers whose rate is remembered.
    base::RateLimit per_asker{20, 40};
    base::RateLimit all_askers{500, 1000};

    base::VerificationMemo* verified = nullptr;  // As in BackboneConfig.
    Admits* admits = nullptr;
};

// The most gateways that a query may pass through: one in the asker's mesh, and one in the target's.
inline constexpr std::uint8_t kHopsMax = 2;

// Send a Resolve to this gateway, and report the result with on_answer or on_failed.
struct SendQuery {
    TryId id;
    wire::EndpointAddr to;
    std::string name;
    std::uint8_t hops = 0;
    base::TraceContext context{};  // Filled in by the code that sends the query.
    friend bool operator==(const SendQuery&, const SendQuery&) = default;
};
// The answer is not awaited any more.
struct DropQuery {
    TryId id;
    friend bool operator==(const DropQuery&, const DropQuery&) = default;
};
struct Answer {
    base::EndpointId peer;
    AskRef ref;
    wire::Resolved resolved;
    friend bool operator==(const Answer&, const Answer&) = default;
};
struct Done {
    QueryId query;
    Outcome outcome;
    friend bool operator==(const Done&, const Done&) = default;
};
// A gateway gave an invalid answer.
struct Lied {
    base::EndpointId gateway;
    Lie lie = Lie::bad_signed_message;
    friend bool operator==(const Lied&, const Lied&) = default;
};

using ResolverEffect = std::variant<SendQuery, DropQuery, Answer, Done, Lied>;
using ResolverEffects = std::vector<ResolverEffect>;

// One line of `grapevine debug cache`.
struct CacheRow {
    std::string asked;                           // The name in question.
    LookupStatus verdict = LookupStatus::found;  // If none was found, only `asked` and `as_of` are also set.
    std::string member;                          // <mesh>.<type>.<six digits>
    std::string mesh;
    std::string type;
    std::optional<base::EndpointId> id;
    std::vector<wire::TransportAddr> addrs;
    base::Duration age{};  // The digest's current age.
    std::optional<base::EndpointId> via;
    base::Duration as_of{};  // Time since the answer arrived.
    friend bool operator==(const CacheRow&, const CacheRow&) = default;
};

struct ResolverCounters {
    std::uint64_t asked = 0;                  // Local queries.
    std::uint64_t served = 0;                 // Queries from peers.
    std::array<std::uint64_t, 8> outcomes{};  // By LookupStatus, of this node's queries.
    std::uint64_t cache_hits = 0;
    std::uint64_t stale = 0;   // Queries answered from a stale cache entry.
    std::uint64_t joined = 0;  // Queries that joined a lookup already in flight.
    std::uint64_t sent = 0;
    std::uint64_t answers = 0;
    std::uint64_t failed = 0;
    std::uint64_t overdue = 0;
    std::uint64_t late = 0;  // Answers that nobody awaits.
    std::array<std::uint64_t, kLies> lies{};
    std::uint64_t bad_names = 0;
    std::uint64_t refused_off_duty = 0;
    std::uint64_t refused_hops = 0;
    std::uint64_t busy_rate = 0;
    std::uint64_t busy_flights = 0;
    std::uint64_t busy_waiters = 0;
    std::uint64_t cache_displaced = 0;

    [[nodiscard]] std::uint64_t operator[](Lie lie) const { return lies[static_cast<std::size_t>(lie)]; }
    [[nodiscard]] std::uint64_t operator[](LookupStatus verdict) const {
        return outcomes[static_cast<std::size_t>(verdict)];
    }
    friend bool operator==(const ResolverCounters&, const ResolverCounters&) = default;
};

}  // namespace grapevine::fabric
