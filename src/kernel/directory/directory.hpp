#pragma once

// The members of a mesh: a table of digests, which are signed node records with a sequence number. Gossip and
// anti-entropy (reconcile.hpp) keep it up to date. Suspicion and refutation are those of SWIM (Das, Gupta, Motivala
// 2002), with signatures. docs/concepts/failure-detection.md describes the whole, and gives the time to a verdict.
//
// Accepting messages
//  1. A digest or an accusation counts only if its signature holds, it is for this mesh, its author is admitted and
//     within its rate limit, and it is newer than what is known. Only sequence numbers decide that, never a clock.
//     Everything else is refused and counted by cause.
//  2. A node's first sequence number is the wall time of its start. If it sees its own signature on a higher one, it
//     jumps above that and announces itself at once. If this goes on, another node has its key (duplicate_key.hpp).
//  3. Messages learned by anti-entropy are rebroadcast unchanged, unless this node has only just joined.
//
// Suspicion
//  4. A node accuses a neighbour that its link monitor reports, and a member that does not answer a probe
//     (probes.hpp). The accused refutes with a newer digest. Otherwise it is removed after a timeout (suspicion.hpp).
//  5. Only the neighbours that a member's digest names can shorten that timeout. During a grace period after a
//     refutation their accusations count half, and all others not at all. Otherwise a liar could outpace the
//     refutations.
//
// Removal
//  6. There is no heartbeat. A member stays while a chain of links leads to it (overlay.hpp), and goes stale when it
//     was cut off for too long. A node repeats its digest only while it has a neighbour without one, such as an iroh
//     endpoint, or to report its load in a small mesh that somebody observes.
//  7. A removal leaves a tombstone for twice the staleness, so that old digests do not bring the entry back. If no
//     neighbour has witnessed the death, the tombstone is provisional: after a partition the same digest is accepted.
//  8. While the overlay's graph is inconsistent or has lost members, this node syncs with a random neighbour once in
//     each sync_period. It also does so after refusing a member's newer digest as not admitted. The peer's tombstones
//     remove members that are lost here.
//
// A directory that was never started has no entry of its own. It can mirror another node's (backdate, unlist,
// withdraw_suspicions).
//
// Bounds are in Config; each has a counter. `from` is the neighbour that passed a message on. The key, the Rng and the
// ledger outlive the directory. Call on_deadline at next_deadline.

#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bounded.hpp"
#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/timeout.hpp"
#include "base/token_bucket.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/directory/duplicate_key.hpp"
#include "kernel/directory/orphans.hpp"
#include "kernel/directory/own_digest.hpp"
#include "kernel/directory/probes.hpp"
#include "kernel/directory/signed_message_pool.hpp"
#include "kernel/directory/suspicion.hpp"
#include "kernel/directory/table.hpp"
#include "kernel/wire/peek.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::directory {

class Directory {
public:
    // The mesh and type in `config` must be valid names.
    Directory(Config config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;

    // Creates this node's entry and broadcasts its first digest.
    void start(base::TimePoint now, Effects& out);
    // Announces that this node is leaving. Afterwards the directory only listens.
    void leave(base::TimePoint now, Effects& out);

    // Update this node's digest. It is broadcast automatically, at once if due or else at a later deadline.
    void set_addrs(std::vector<wire::TransportAddr> addrs, base::TimePoint now, Effects& out);
    void set_neighbors(std::vector<base::EndpointId> neighbors, base::TimePoint now, Effects& out);
    // Call before set_neighbors() adds a peer that may have no other link. If the peer was linked before, the new link
    // is announced soon.
    void on_urgent_neighbor(const base::EndpointId& peer, base::TimePoint now);
    void set_load(const wire::Load& load, base::TimePoint now, Effects& out);
    void set_counters(std::uint64_t messages_sent, std::uint64_t messages_received);
    // Sets the admission ticket in this node's digest; empty for none.
    void set_ticket(base::Bytes ticket, base::TimePoint now, Effects& out);
    // Changes this node's type. It is announced with the next ticket.
    void set_type(std::string type) { config_.type = std::move(type); }
    void set_services(std::vector<std::string> services, base::TimePoint now, Effects& out);
    void set_holdings(const wire::Holdings& holdings, base::TimePoint now, Effects& out);
    void set_leaf_types(wire::TenantSet types, base::TimePoint now, Effects& out);
    // For a leaf: signs a digest that names this parent, unless the present one does.
    void set_parent(const base::EndpointId& parent, base::TimePoint now, Effects& out);
    // Removes a member that is no longer admitted. Does nothing for this node's own id.
    void expel(const base::EndpointId& id, base::TimePoint now, Effects& out);

    // Sets whether somebody, such as a console, watches the mesh through this node.
    void set_observers(Observers observers, base::TimePoint now);

    // Moves the entry's last-heard time back to `heard_at`. Used when mirroring another mesh's directory.
    void backdate(const base::EndpointId& id, base::TimePoint heard_at);
    // Removes an entry that another node reports as gone.
    void unlist(const base::EndpointId& id, base::TimePoint now, Effects& out);
    // Drops all suspicions, for when refutations can no longer be received.
    void withdraw_suspicions(Effects& out);

    // Call before gossip forwards a signed message. Its only side effect is to count junk as refused.
    [[nodiscard]] ValidationResult validate(base::ByteView envelope, base::TimePoint now);
    // Whether the message claims to be a newer digest of a suspected member. Does not verify its signature.
    [[nodiscard]] bool may_refute(base::ByteView envelope) const;
    // `source` is gossip, sync or bootstrap.
    void on_signed_message(const base::EndpointId& from, base::ByteView envelope, Source source, base::TimePoint now,
                           Effects& out);
    // Call when the link monitor finds that a neighbour has gone silent.
    void on_neighbor_silent(const base::EndpointId& peer, wire::AccusationReason reason, base::TimePoint now,
                            Effects& out);
    // Reports a packet from the peer at `at`. Call it whenever the link's failure detector is updated.
    void on_neighbor_heard(const base::EndpointId& peer, base::TimePoint at, Effects& out);
    // Call when a member answers on any session. Returns true if it was being probed because it is cut off.
    bool on_member_answered(const base::EndpointId& id);

    void on_deadline(base::Now now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Whether a signed message from `id` with this sequence number would be new to us. Used by reconcile.hpp.
    [[nodiscard]] bool wants(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now) const;
    // Call when a peer offers a member that we have removed. Returns the evidence to send back: the member's leaving
    // digest, or a confirmed accusation. If the member is still alive, it will refute that and rejoin.
    std::optional<base::Bytes> contest(const base::EndpointId& id, wire::Sequence offered, base::TimePoint now);
    // The members that the last survey found cut off, although they had time to announce new neighbours. Sorted.
    [[nodiscard]] const std::vector<base::EndpointId>& lost() const { return lost_; }
    // Returns the sequence number in the member's tombstone, unless the removal was based only on a peer's tombstone or
    // on lack of room.
    [[nodiscard]] std::optional<wire::Sequence> tombstone(const base::EndpointId& id, base::TimePoint now) const;
    // Handles a peer's tombstone. It affects only a lost() member and is not forwarded, which limits abuse.
    void on_tombstone(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now, Effects& out);
    // Whether the entry may be sent to peers in a sync. It may not once its member has been cut off for a while.
    [[nodiscard]] bool vouches_for(const Entry& entry, base::TimePoint now) const;
    // Returns `bootstrap` if only this node and `peer` are known, and otherwise `sync`.
    [[nodiscard]] Source sync_source(const base::EndpointId& peer) const;

    [[nodiscard]] const base::EndpointId& self() const { return self_; }
    [[nodiscard]] wire::Sequence sequence() const { return own_digest_.sequence(); }
    [[nodiscard]] std::size_t size() const { return table_.entries().size(); }
    [[nodiscard]] const std::map<base::EndpointId, Entry>& entries() const { return table_.entries(); }
    [[nodiscard]] const FingerprintSum& octant_sum(std::size_t octant) const { return table_.octant_sum(octant); }
    [[nodiscard]] std::uint64_t version() const { return table_.version(); }
    [[nodiscard]] const Entry* find(const base::EndpointId& id) const { return table_.find(id); }
    // How long the member has gone without evidence that it is alive. Zero while it is linked.
    [[nodiscard]] base::Duration unheard_for(const Entry& entry, base::TimePoint now) const;
    [[nodiscard]] std::size_t cut_off() const { return cut_off_; }  // Cut-off members at the last survey.
    // The number of cut-off members that have had time to announce new neighbours.
    [[nodiscard]] std::size_t unheard() const { return unheard_; }
    // Also works for a removed member while its tombstone or death is remembered. Empty if unknown.
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;
    // Resolves "mesh.type.digits" or a full id. Finds only members of this mesh.
    [[nodiscard]] Resolution resolve(std::string_view name) const;
    // Present members of a type, in order of ids.
    [[nodiscard]] std::vector<base::EndpointId> of_type(std::string_view type) const {
        return table_.names().of_type(type);
    }
    // All members, this node included, sorted by name.
    [[nodiscard]] std::vector<Row> snapshot(base::TimePoint now) const;
    [[nodiscard]] const std::deque<Death>& deaths() const { return deaths_; }
    // Another running node that has this node's key.
    [[nodiscard]] const std::optional<DuplicateKey>& duplicate_key() const { return duplicates_.duplicate_key(); }
    // The number of newer digests seen with this node's key that it did not write.
    [[nodiscard]] std::uint64_t contests() const { return duplicates_.contests(); }
    [[nodiscard]] std::size_t suspicions() const { return suspicions_.size(); }
    [[nodiscard]] bool is_suspected(const base::EndpointId& id) const { return suspicions_.find(id) != nullptr; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const Config& config() const { return config_; }

private:
    struct Forward {
        base::EndpointId signer;
        std::optional<wire::Sequence> sequence;  // Set for a digest; absent for an accusation.
        base::Bytes envelope;
    };

    [[nodiscard]] base::TraceContext context_for(Cause cause, const base::EndpointId& about) const;
    void emit(Occasion occasion, base::TimePoint now, Effects& out);
    void emit_due(base::TimePoint now, Effects& out);
    void refuse(const base::EndpointId& from, Refusal refusal, Effects& out);
    void witness(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) const;
    [[nodiscard]] bool admits(const wire::SignedMessage& signed_message, base::TimePoint now) const;

    [[nodiscard]] std::optional<Refusal> screen(base::ByteView envelope, const wire::HeaderPeek& header,
                                                base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_digest(base::ByteView envelope, const wire::HeaderPeek& header,
                                                       base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_own(base::ByteView envelope, const wire::HeaderPeek& header,
                                                    base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_accusation(const wire::HeaderPeek& header, base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_self_accusation(const wire::HeaderPeek& header) const;

    void judge(const base::EndpointId& from, base::ByteView envelope, Source source, base::TimePoint now, Effects& out);
    void keep_orphan(const base::EndpointId& from, base::ByteView envelope, const base::EndpointId& missing,
                     Source source, base::TimePoint now);
    [[nodiscard]] bool is_of_other_incarnation(base::ByteView envelope, const base::EndpointId& signer,
                                               base::TimePoint now);
    void accept_own(const base::EndpointId& from, const wire::SignedMessage& signed_message, base::TimePoint now,
                    Effects& out);
    void accept_digest(const SignedMessageRef& pooled, Source source, base::TimePoint now, Effects& out);
    void accept_leaving(const wire::SignedMessage& signed_message, Source source, base::TimePoint now, Effects& out);
    void accept_accusation(const base::EndpointId& from, const wire::SignedMessage& signed_message, Source source,
                           base::TimePoint now, Effects& out);
    void end_suspicion(const base::EndpointId& id, Refutation by, base::TimePoint now, Effects& out);
    [[nodiscard]] SignedMessagePool& pool() {
        return config_.signed_messages != nullptr ? *config_.signed_messages : own_pool_;
    }
    void refute(const wire::SignedMessage& signed_message, base::TimePoint now, Effects& out);
    void note_known_by_mesh(const base::EndpointId& signer, Source source);

    void accuse(const base::EndpointId& accused, wire::AccusationReason reason, Weight weight, base::TimePoint now,
                Effects& out);
    [[nodiscard]] base::Bytes accusation(const base::EndpointId& accused, wire::Sequence sequence,
                                         wire::AccusationPhase phase, wire::AccusationReason reason,
                                         const base::TraceContext& context) const;
    void pass_verdicts(base::Now now, Effects& out);
    void die(const base::EndpointId& id, base::TimePoint now, Effects& out);
    void remove(const base::EndpointId& id, RemovalCause cause, std::vector<Accuser> accusers, base::TimePoint now,
                Effects& out);

    [[nodiscard]] base::Duration patience() const;            // Time for a member to announce changed neighbours.
    [[nodiscard]] base::Duration patience_for_gains() const;  // Time to announce added neighbours only.
    enum class Haste : std::uint8_t { none, some };           // `none` if the change cannot have cut off any member.
    void want_survey(base::TimePoint now, Haste haste = Haste::some);
    void remove_stale(base::Now now, Effects& out);
    void choose_upkeep(const Survey& found, base::Now now, Effects& out);
    void survey(base::Now now, Effects& out);
    void keep_up(base::Now now, Effects& out);

    void queue_forward(const wire::SignedMessage& signed_message, Source source, base::TimePoint now);
    void forward_batch(base::TimePoint now, Effects& out);
    [[nodiscard]] bool still_worth(const Forward& forward) const;
    [[nodiscard]] Row row_of(const base::EndpointId& id, const Entry& entry, base::TimePoint now) const;

    Config config_;
    base::EndpointId self_;
    const base::SecretKey& key_;
    base::Rng& rng_;
    OwnDigest own_digest_;
    SignedMessagePool own_pool_;
    Table table_;
    Suspicions suspicions_;
    Probes probes_;
    std::optional<base::TimePoint> survey_at_;
    std::size_t cut_off_ = 0;
    std::size_t unheard_ = 0;
    std::vector<base::EndpointId> lost_;
    base::TimePoint sync_after_ = base::TimePoint::min();
    std::map<base::EndpointId, base::TimePoint> missed_;  // Members whose newer digest was not admitted, and when.
    std::optional<base::Timeout> stale_wait_;             // Set while stale entries await removal.
    // If a neighbour still has no entry at this time, we start to refresh our digest.
    std::optional<base::TimePoint> unlisted_counts_at_;
    bool has_unlisted_neighbor_ = false;  // Since that time.
    Observers observers_ = Observers::none;
    DuplicateKeyWatch duplicates_;
    Orphans orphans_;
    base::BoundedQueue<Forward> forwards_;
    base::TimePoint forward_at_;
    base::TokenBucket contests_;
    base::TokenBucket echoes_;  // Rate limit on examining older digests that were signed with our key.
    std::deque<Death> deaths_;
    Counters counters_;
};

}  // namespace grapevine::directory
