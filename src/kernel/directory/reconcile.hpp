#pragma once

// Anti-entropy between two directories over one stream, by range-based set reconciliation (Meyer, "Range-Based Set
// Reconciliation", SRDS 2023, section 3). The peers compare fingerprints of ranges of ids, split the ranges that
// differ, list the small ones, and send only the signed messages that differ. The traffic is proportional to the
// difference times the logarithm of the directory's size.
//
// Rules
//  1. The initiator sends start(). Each turn is answered by at most one turn. A turn without ranges and wanted ids ends
//     the sync (kernel/wire/mesh.hpp).
//  2. A range with equal fingerprints is done. A differing one is answered with its entries if there are at most
//     kListMax, or else with kBranches fingerprints. A list is answered with the signed messages that the peer lacks
//     and the ids that we want. The first branches are the octants of table.hpp, whose sums are cached, so comparing
//     equal directories takes constant time.
//  3. What does not fit into a turn waits for the next. An empty last range that starts at the largest id means "more
//     follows", and the peer must answer. If it has nothing to send, it answers with an empty range from the smallest
//     id.
//  4. Signed messages go through Directory::on_signed_message. If the peer offers members that have left or died, we
//     contest them. The initiator also asks for the members that it has lost, and gets the peer's tombstones.
//  5. A malformed turn ends the sync with an error that names the rule: ranges or items out of order, items outside
//     their range, oversized lists, signed messages that no honest peer would forward, or more than kTurnsMax turns.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/wire/mesh.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::directory {

inline constexpr std::size_t kBranches = 8;
inline constexpr std::size_t kListMax = 16;
inline constexpr std::size_t kTurnsMax = 1024;
// Limits on one outgoing turn, which together keep it within wire::kMeshFrameMax.
inline constexpr std::size_t kTurnRangesMax = 160;
inline constexpr std::size_t kTurnItemsMax = 320;
inline constexpr std::size_t kTurnWantedMax = 256;
inline constexpr std::size_t kTurnSignedMessageBytes = 24U * 1024U;
inline constexpr std::size_t kPendingRangesMax = 4096;
inline constexpr std::size_t kLostAskedMax = 1024;

struct SyncStep {
    std::optional<wire::SyncTurn> reply;
    bool done = false;  // The sync ends once the reply, if any, has been sent.
};

struct SyncTally {
    std::uint64_t turns = 0;  // Sent and received.
    std::uint64_t signed_messages_sent = 0;
    std::uint64_t signed_messages_received = 0;
    std::uint64_t contested = 0;
    friend bool operator==(const SyncTally&, const SyncTally&) = default;
};

// One side of a sync with `peer`. The directory must outlive this object, and may change between turns.
class SyncSession {
public:
    SyncSession(Directory& directory, const base::EndpointId& peer, telemetry::Ledger& ledger);

    // Continues an interrupted bootstrap, so that the entries learned are not rebroadcast.
    void resume_bootstrap() { source_ = Source::bootstrap; }
    // Digests that we received by gossip after `since` also reached the peer, so they are sent only on request.
    void set_neighbor_since(base::TimePoint since) { neighbor_since_ = since; }

    // about_us also requests the peer's digest of this node, even if it is not newer (duplicate_key.hpp).
    enum class Purpose : std::uint8_t { what_differs, about_us };
    // The initiator's first turn.
    wire::SyncTurn start(Purpose purpose = Purpose::what_differs);
    // After an error the session is over; the error names the rule that the peer broke.
    base::Result<SyncStep> on_turn(const wire::SyncTurn& turn, base::TimePoint now, Effects& out);

    [[nodiscard]] const SyncTally& tally() const { return tally_; }
    // Source::bootstrap if this node had only just joined when the session began.
    [[nodiscard]] Source source() const { return source_; }

private:
    using End = std::optional<base::EndpointId>;  // Exclusive; absent: after the largest id.
    struct OpenRange {
        base::EndpointId from;
        End to;
    };
    using Entries = std::map<base::EndpointId, Entry>;
    using Slice = std::pair<Entries::const_iterator, Entries::const_iterator>;

    base::Status take_signed_messages(const wire::SyncTurn& turn, base::TimePoint now, Effects& out);
    base::Status take_ranges(const wire::SyncTurn& turn, base::TimePoint now);
    void take_summary(const wire::Fingerprint& summary, const OpenRange& range);
    base::Status take_list(const std::vector<wire::KnownEntry>& items, const OpenRange& range, base::TimePoint now);
    void take_item(const wire::KnownEntry& item, base::TimePoint now);
    void contest(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now);
    void broadcast_proofs(Effects& out);
    void owe(const base::EndpointId& id, base::TimePoint now);

    wire::SyncTurn compose();
    void fill_ranges(wire::SyncTurn& turn);
    void fill_wanted(wire::SyncTurn& turn);
    void fill_signed_messages(wire::SyncTurn& turn);
    [[nodiscard]] std::vector<wire::SyncRange> answer(const OpenRange& range) const;
    [[nodiscard]] Slice slice(const OpenRange& range) const;
    [[nodiscard]] bool has_more() const;

    Directory& directory_;
    base::EndpointId peer_;
    Source source_;
    base::TimePoint neighbor_since_ = base::TimePoint::max();
    std::deque<OpenRange> pending_;  // Differing ranges not answered yet, in order.
    std::deque<base::EndpointId> wanted_;
    std::deque<base::EndpointId> owed_;         // Ids whose signed messages the peer lacks.
    std::set<base::EndpointId> ever_owed_;      // Ensures that each id is queued at most once per session.
    std::deque<base::Bytes> proofs_;            // Answers to contested entries.
    std::vector<wire::KnownEntry> tombstones_;  // Our tombstones for ids that the peer's last turn asked for.
    bool peer_has_more_ = false;
    bool over_ = false;
    SyncTally tally_;
    telemetry::LedgerEntry ledger_entry_;
};

}  // namespace grapevine::directory
