#pragma once

// This node's own digest, and when it is broadcast.
//
//  1. A refutation, new addresses and the first neighbour are urgent. They wait only for urgent_interval since the last
//     urgent digest, so that nobody can make this node flood the mesh.
//  2. Other changes of neighbours are coalesced for change_interval(). In a large mesh, a node that has only gained
//     neighbours waits for up to gain_wait(), so that a mass join costs one digest for each node.
//  3. A change of load waits for a random time that grows with the mesh, so that a node gets at most
//     kLoadDigestsPerSecond such digests a second from its whole mesh.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::directory {

enum class Occasion : std::uint8_t { first, change, refresh, urgent, leaving };

inline constexpr std::int64_t kLoadDigestsPerSecond = 2;

enum class Reporting : std::uint8_t { on_change, regular };  // When load and counters are reported.

class OwnDigest {
public:
    OwnDigest(const Config& config, const base::SecretKey& key, base::Rng& rng);

    void start(base::TimePoint now);
    // These update the digest. Any change of addresses or neighbours triggers a broadcast; counters never do. The load
    // triggers one if it moved by load_change of the budget since the last broadcast, or if CPU use doubled or halved.
    // Below 10 millicores, only a fall to a third counts.
    void set_addrs(std::vector<wire::TransportAddr> addrs);
    void set_neighbors(std::vector<base::EndpointId> neighbors, base::TimePoint now);
    void set_load(const wire::Load& load, base::TimePoint now);
    // For half the staleness window, new neighbours are announced without the usual delay.
    void begin_repairs(base::TimePoint now) { repairs_until_ = now + config_.staleness / 2; }
    void set_observers(Observers observers);
    void set_reporting(Reporting reporting, base::TimePoint now);
    void set_members(std::size_t members) { members_ = static_cast<std::int64_t>(members); }
    // The change is announced with the next refresh. If it is reverted before then, nothing is sent.
    void set_upkeep(wire::Upkeep upkeep, base::TimePoint now);
    void set_counters(std::uint64_t messages_sent, std::uint64_t messages_received);
    // Triggers an urgent digest, because peers without the new ticket may expel this node.
    void set_ticket(base::Bytes ticket);  // Also takes the type from the configuration.
    void set_services(std::vector<std::string> services);
    void set_holdings(const wire::Holdings& holdings);
    void set_leaf_types(wire::TenantSet types);
    // Whether a change waits for its turn to be announced.
    [[nodiscard]] bool is_outdated() const { return urgent_ || changed_; }

    void want_urgent() { urgent_ = true; }
    // Raises the next sequence number above `heard`. Returns false if that would risk an overflow.
    bool jump_above(wire::Sequence heard);

    // Returns the reason to broadcast the digest now, if there is one.
    [[nodiscard]] std::optional<Occasion> due(base::TimePoint now) const;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Signs the digest with a new sequence. No digests follow Occasion::leaving.
    wire::SignedMessage speak(Occasion occasion, const base::TraceContext& context, base::TimePoint now);

    [[nodiscard]] wire::Sequence sequence() const { return wire::Sequence{next_sequence_ - 1}; }
    [[nodiscard]] const std::vector<base::EndpointId>& neighbors() const { return digest_.neighbors; }
    [[nodiscard]] const wire::Digest& digest() const { return digest_; }
    [[nodiscard]] base::Duration change_interval() const;
    [[nodiscard]] base::Duration gain_wait() const;  // Zero in a small mesh, else 40 % of the staleness, 12 s at most.
    [[nodiscard]] bool speaks() const { return phase_ == Phase::speaking; }

private:
    enum class Phase : std::uint8_t { before, speaking, left };

    [[nodiscard]] std::optional<base::TimePoint> change_at() const;
    [[nodiscard]] std::optional<base::TimePoint> again_at() const;
    [[nodiscard]] bool load_moved(const wire::Load& load) const;
    [[nodiscard]] base::Duration refresh_interval();

    const Config& config_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    Phase phase_ = Phase::before;
    wire::Digest digest_;
    wire::Load said_load_;
    std::uint64_t next_sequence_;
    bool first_ = true;
    bool changed_ = false;
    bool urgent_ = false;
    base::TimePoint started_;
    base::TimePoint change_after_;
    base::TimePoint urgent_after_;
    std::optional<base::TimePoint> gained_at_;  // When the first unannounced neighbour was added.
    double gain_share_ = 1.0;                   // The fraction of gain_wait() to wait.
    base::TimePoint repairs_until_ = base::TimePoint::min();
    std::optional<base::TimePoint> refresh_at_;
    std::optional<base::TimePoint> load_at_;
    // When to repeat the digest that announced the end of refreshes. A peer that missed it would drop us as stale.
    std::optional<base::TimePoint> repeat_at_;
    std::optional<base::TimePoint> report_at_;  // When the next load report is due, if reporting is regular.
    wire::Upkeep upkeep_;                       // The value for the next digest.
    std::int64_t members_ = 1;
};

}  // namespace grapevine::directory
