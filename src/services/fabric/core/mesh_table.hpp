#pragma once

// Stores the newest summary of each *originator*, a gateway that has sent one, and tombstones of those
// that are gone.
//
// Rules
//  1. A key speaks for one mesh. A newer summary for another mesh moves its entry.
//  2. An entry goes stale when it is not refreshed, by this node's monotonic clock. Its tombstone keeps the sequence
//     number for tombstone_life, so that a replayed summary does not bring the mesh back.
//  3. The authorities of a mesh are those that its originators name. backbone.hpp says who may name which.
//  4. Anybody may speak for an open mesh. Its first originator is *vouched for*, and so is every gateway that a vouched
//     originator names. At originators_max, only a vouched originator is accepted, in place of the newest unvouched
//     one. So strangers who name each other cannot displace the first gateways.
//  5. If originator A names B as a gateway but B's summary no longer names A, then A has gone off duty and is removed.
//  6. At meshes_max, a new mesh displaces the newest one, if that is younger than `probation` and was not looked up
//     within used_for. Otherwise it is refused. So invented names never displace a mesh that is in use or has been
//     known for long. The own mesh and pinned meshes are never displaced, and a pinned mesh displaces any unused one.
//
// The bounds are meshes_max, originators_max and tombstones_max, where the oldest is dropped. Each has a counter.

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/core/routes.hpp"
#include "services/fabric/wire/summary.hpp"

namespace grapevine::fabric {

struct Originator {
    wire::Summary summary;
    base::Bytes envelope;  // Of the summary.
    base::TimePoint first_heard;
    base::TimePoint heard_at;
    base::TokenBucket bucket;
    bool vouched = false;
};

struct Mesh {
    std::map<base::EndpointId, Originator> originators;  // Never empty.
    std::optional<base::EndpointId> authority;           // From the latest summary.
    base::TimePoint appeared;
    std::optional<base::TimePoint> used;
};

// The result of MeshTable::put().
struct Placed {
    enum class Kind : std::uint8_t { appeared, changed, refreshed };
    Kind kind = Kind::refreshed;
    bool has_newcomer = false;  // The summary shows a new or restarted gateway.
    std::vector<std::pair<std::string, GoneCause>> gone;
};

struct Expired {
    std::vector<std::string> gone;
    std::vector<std::string> changed;  // Meshes that lost some but not all originators.
};

// The largest sequence gap expected within one incarnation. A larger gap means that the originator restarted.
inline constexpr std::uint64_t kSummariesMissedMax = 100;

class MeshTable {
public:
    MeshTable(const BackboneConfig& config, Counters& counters) : config_(config), counters_(counters) {}

    // Runs the checks that can precede signature verification.
    [[nodiscard]] std::optional<Refusal> screen(const base::EndpointId& signer, std::string_view mesh,
                                                wire::Sequence sequence, base::TimePoint now) const;
    // Returns the distinct authorities that the mesh's originators name.
    [[nodiscard]] Authorities authorities_of(std::string_view mesh) const;
    // Whether `signer` is a vouched originator of this mesh, or is named by one.
    [[nodiscard]] bool is_vouched(const base::EndpointId& signer, std::string_view mesh) const;
    // Stores a summary, which must have passed screen() and the admission check.
    Placed put(const wire::SignedSummary& heard, base::TimePoint now);
    // Returns the envelope of an originator's newest summary, even if the originator was removed. Each call counts
    // against summaries_per_signer. Empty if that limit is reached, or if there is no summary.
    [[nodiscard]] base::ByteView take_reminder(const base::EndpointId& signer, base::TimePoint now);
    // Removes the pinned mesh's originators that name another authority or none. Returns false if it removed nothing.
    bool remove_contradicting(const Pin& pin, base::TimePoint now);
    // Removes what is stale.
    Expired expire(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    void note_used(std::string_view mesh, base::TimePoint now);
    [[nodiscard]] std::vector<Side> sides(std::string_view mesh) const;
    // Whether any stored summary lists this gateway.
    [[nodiscard]] bool names(const base::EndpointId& gateway) const;
    [[nodiscard]] const std::map<std::string, Mesh, std::less<>>& meshes() const { return meshes_; }
    [[nodiscard]] std::size_t tombstones() const { return tombstones_.size(); }
    [[nodiscard]] base::Duration staleness() const;

private:
    struct Tombstone {
        wire::Sequence sequence;
        base::TimePoint until;
        base::TokenBucket bucket;  // Kept so that removal does not reset the rate limit.
        base::Bytes envelope;
    };

    [[nodiscard]] bool is_protected(std::string_view mesh) const;
    [[nodiscard]] bool is_in_use(const Mesh& mesh, base::TimePoint now) const;
    [[nodiscard]] std::optional<std::string> displaceable(std::string_view newcomer, base::TimePoint now) const;
    [[nodiscard]] std::optional<base::EndpointId> displaceable_originator(const Mesh& mesh,
                                                                          const base::EndpointId& newcomer) const;
    [[nodiscard]] const Originator* find(const base::EndpointId& signer) const;

    void make_room(const base::EndpointId& signer, const std::string& mesh, base::TimePoint now, Placed& placed);
    Originator& originator(Mesh& mesh, const base::EndpointId& signer, const wire::Summary& summary,
                           base::TimePoint now);
    void vouch(Mesh& mesh);
    void supersede(Mesh& mesh, const base::EndpointId& signer, base::TimePoint now);
    void remove_mesh(const std::string& mesh, base::TimePoint now);
    // Returns true if this was the last originator, so that the mesh was removed too.
    bool remove_originator(const base::EndpointId& signer, base::TimePoint now);
    void add_tombstone(const base::EndpointId& signer, const Originator& originator, base::TimePoint now);

    const BackboneConfig& config_;
    Counters& counters_;
    std::map<std::string, Mesh, std::less<>> meshes_;
    std::map<base::EndpointId, std::string> mesh_of_;  // The mesh of each originator.
    std::map<base::EndpointId, Tombstone> tombstones_;
    std::set<std::pair<base::TimePoint, base::EndpointId>> stale_;
    std::set<std::pair<base::TimePoint, base::EndpointId>> tombstone_ends_;
    std::set<std::pair<base::TimePoint, std::string>> by_age_;
    base::TokenBucket new_originators_;
};

[[nodiscard]] bool names(const wire::Summary& summary, const base::EndpointId& gateway);

}  // namespace grapevine::fabric
