#pragma once

// Decides when a gateway on duty broadcasts the summary of its mesh. The gateways of one mesh (*siblings*) take turns
// without any coordination.
//
//  1. A gateway that hears a sibling send what it would send itself counts that as sent, as in Trickle (RFC 6206).
//     Member counts are ignored in this comparison, because the directories of a large mesh rarely agree on them. Only
//     siblings on duty count, so a stranger cannot silence a mesh.
//  2. A gateway waits one `turn` for each sibling before it in the order of duty, so usually only the first sends.
//  3. A change is sent change_interval after this node's last summary at the earliest. A change of counts alone waits
//     for the next refresh, because in a large mesh counts change all the time. If a type's count has moved by more
//     than count_change, it is sent count_interval after anybody's last summary.
//  4. If this gateway's own last summary names other gateways than it would now, it sends a new one itself, because a
//     sibling's summary does not replace it.
//  5. When a newcomer joins the backbone, the summary is broadcast again at a random time within introduction_spread,
//     unless a sibling sends one first. introduction_interval and introductions_burst limit these greetings for the
//     whole mesh.
//  6. An unchanged summary is repeated after 0.9 to 1.0 times `refresh` since any sibling sent it.

#include <cstddef>
#include <optional>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/wire/summary.hpp"

namespace grapevine::fabric {

class Announcer {
public:
    Announcer(const BackboneConfig& config, const base::SecretKey& key, base::Rng& rng);

    void set_facts(const OwnFacts& facts, base::TimePoint now);
    // Handles a summary of this mesh from another gateway on duty. Returns true if it matches our own.
    bool on_sibling(const wire::Summary& summary, base::TimePoint now);
    void want_introduction(base::TimePoint now);
    // Raises the next sequence number above `heard`. Returns false if that would risk an overflow.
    bool jump_above(wire::Sequence heard, base::TimePoint now);

    // Returns the reason to send a summary now, if there is one.
    [[nodiscard]] std::optional<Occasion> due(base::TimePoint now) const;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    wire::SignedSummary speak(Occasion occasion, const base::TraceContext& context, base::TimePoint now);

    [[nodiscard]] bool on_duty() const { return rank_.has_value(); }
    [[nodiscard]] bool is_sibling(const base::EndpointId& id) const;
    [[nodiscard]] const wire::Summary& current() const { return current_; }
    [[nodiscard]] wire::Sequence sequence() const { return wire::Sequence{next_sequence_ - 1}; }

private:
    struct Plan {
        Occasion occasion = Occasion::refresh;
        base::TimePoint at;
    };

    [[nodiscard]] std::optional<Plan> plan() const;
    [[nodiscard]] bool changed(base::TimePoint now) const;
    [[nodiscard]] base::Duration wait_for_turn() const;
    [[nodiscard]] bool is_greeting(const wire::Summary& summary, base::TimePoint now) const;
    void count_greeting(base::TimePoint now);
    void settle(base::TimePoint now);
    void reconsider(base::TimePoint now);

    const BackboneConfig& config_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    std::uint64_t next_sequence_;
    wire::Summary current_;                 // Normalized, without sequence and context.
    std::optional<std::size_t> rank_;       // Position in the duty order; absent when off duty.
    std::optional<wire::Summary> settled_;  // Our summary when we or a sibling last announced it.
    std::optional<wire::Summary> said_;     // The last summary this node sent.
    base::TimePoint settled_at_;
    base::TimePoint said_at_;
    std::optional<base::TimePoint> correct_at_;
    std::optional<base::TimePoint> change_at_;
    std::optional<base::TimePoint> counts_at_;
    std::optional<base::TimePoint> introduce_at_;
    base::TimePoint refresh_at_;
    base::TimePoint greetings_full_at_;  // When the greeting allowance is full again (generic cell rate algorithm).
};

}  // namespace grapevine::fabric
