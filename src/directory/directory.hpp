#pragma once

// Who is in the mesh, and where: a table of signed, sequenced digests, kept up by gossip and by reconciliation.
//
// Rules, with their reasons:
//  1. A statement counts only if its signature holds, it is for this mesh, and it is newer than what is known of its
//     author. All else is refused and counted by cause. What is cheap to check comes before the signature.
//  2. The larger sequence wins, whatever any clock says. Staleness is judged by the receiver's monotonic time alone.
//  3. An entry is removed (stale) if for the staleness window nobody whom this node can hear has vouched for it:
//     neither a neighbour of its author (rule 18), nor its author by a new digest.
//  4. A leaving digest removes the entry at once. Each removal leaves a tombstone for twice the window, so that old
//     digests on their way do not bring the entry back; a newer digest does. So does any digest of another life, once
//     the buried one was not heard for a window: its author restarted with its clock behind, and nobody told it.
//  5. This node's first sequence is the wall time of its start, so that a restart is newer than the life before.
//  6. Hearing its own signature on a sequence not below its own (a restart with a clock behind), this node jumps above
//     it and speaks at once. If that goes on, another node has its key (twin.hpp).
//  7. Hearing itself accused, this node refutes at once with a higher sequence, also while it knows nothing of the
//     accuser. An accusation about an older sequence is refuted already.
//  8. Suspicion (suspicion.hpp): a member accused by members dies when the timeout passes without a newer digest from
//     it. A confirmed accusation shortens that, but never kills by itself. Accusers confirm in public what they had
//     accused.
//  9. This node accuses only neighbours of which its failure detector says so, and holds back while its own
//     connectivity is in doubt (local_health.hpp); verdicts that fall meanwhile are postponed.
// 10. At most digests_per_signer and accusations_per_signer are accepted of one author; the excess is refused unread.
// 11. What was learned by sync is new to this part of the mesh and is broadcast on, byte for byte (so copies collapse
//     by message id), in batches; not by a newcomer, who learns what the mesh knows already. Nor is an
//     accusation without standing (rule 17) of a member that is suspected already.
// 12. A sync peer that offers an entry removed here as left or died is sent the proof: the leaving statement, or a
//     confirmed accusation, which a live member refutes. So zombies die and the falsely dead come back.
// 13. An accusation by or about somebody unknown is refused, but judged again when that digest arrives soon after
//     (orphans.hpp).
// 14. With Config::admission, a digest counts only if its author is admitted, whoever handed it on; so does a leaving
//     one. Accusations need no such look: their authors have entries. expel() ends an entry at once, with a tombstone.
// 15. A directory that was never started speaks of nobody and has no entry of its own: it can be kept up by the words
//     of one other node (backdate, unlist, withdraw_suspicions). What such a one says without proof leaves no
//     tombstone, so that the next one can say otherwise.
// 16. After a member has refuted a suspicion, it has a time of grace, in which accusers count half. It may refute only
//     once in urgent_interval, so that a liar could otherwise let the shortest timeout pass. The same holds for that
//     long after each of its digests.
// 17. The neighbours that a member's digest names have *standing* to accuse it; if it names none, everybody has.
//     Others may be neighbours that it had no time to name. So their accusations count too, but never shorten the
//     timeout, not at all during the grace, only kHearsayAccusationsMax times against one digest, and any newer digest
//     refutes them.
// 18. There is no heartbeat. A member stays while it is linked (overlay.hpp). One that is cut off is probed
//     (probes.hpp), and is not passed on in exchanges. If no neighbour has testified to its death, its tombstone is
//     provisional: after a partition, the digest that it had before brings it back.
// 19. This node does repeat its digest while a member needs that, as one of release 0.1.0 does, or while one of its
//     neighbours has no entry, as an iroh endpoint has not: no link would lead to it through that neighbour.
// 20. While this node is late (set_late), digests and answers may wait unread. So it passes no verdict, lets nobody go
//     stale, probes nobody, passes nothing on by rule 11, and says nothing of its load. A verdict waits for two thirds
//     of the staleness window at most, and a stale entry for one more window.
// 21. While somebody observes a small mesh, as a console does, each member says its load and counters as often as it
//     would refresh its digest. Nobody goes stale for want of these words.
// 22. A node that had no neighbour during a mass failure has missed more deaths than rules 10 and 12 let it learn in
//     time. So it asks its sync peers for the members that are *lost*: once linked, and cut off for long. A peer
//     that has buried one answers with a *notice*, an accusation without a signature. The member then goes stale at
//     once. A notice does nothing to a member that is not lost or was not asked for, and makes this node tell nobody.
//
// Bounds are in Config; each has a counter. `from` is the neighbour that handed a statement on. The key, the Rng and
// the ledger outlive the directory. Nothing here allocates a timer: call on_deadline at next_deadline.

#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bounded.hpp"
#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "directory/directory_types.hpp"
#include "directory/local_health.hpp"
#include "directory/orphans.hpp"
#include "directory/own_digest.hpp"
#include "directory/probes.hpp"
#include "directory/statement_pool.hpp"
#include "directory/suspicion.hpp"
#include "directory/table.hpp"
#include "directory/twin.hpp"
#include "telemetry/ledger.hpp"
#include "wire/glance.hpp"

namespace grapevine::directory {

class Directory {
public:
    // Mesh and type are valid names.
    Directory(Config config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;

    // Makes the own entry and says it for the first time.
    void start(base::TimePoint now, Effects& out);
    // Says goodbye; afterwards this node only listens.
    void leave(base::TimePoint now, Effects& out);

    // Own facts. Emission follows by itself: at once if due, else at a deadline.
    void set_addrs(std::vector<wire::TransportAddr> addrs, base::TimePoint now, Effects& out);
    void set_neighbors(std::vector<base::EndpointId> neighbors, base::TimePoint now, Effects& out);
    // The peer, about to be named in set_neighbors(), may have no other link. If it had one before, that is said soon.
    void on_urgent_neighbor(const base::EndpointId& peer, base::TimePoint now);
    void set_load(const wire::Load& load, base::TimePoint now, Effects& out);
    void set_counters(std::uint64_t messages_sent, std::uint64_t messages_received);
    // What this node shows to be admitted; the envelope, or empty.
    void set_ticket(base::Bytes ticket, base::TimePoint now, Effects& out);
    // The member is not admitted any more. Nothing happens to this node itself.
    void expel(const base::EndpointId& id, base::TimePoint now, Effects& out);

    // Rules 19 and 21.
    void set_observers(Observers observers, base::TimePoint now);
    // Rule 20. An earlier time than before changes nothing.
    void set_late(base::TimePoint until);
    // Others get so much more time to say a change or to refute, and gossip to bring what an exchange has
    // (base/slowness.hpp).
    void set_slowness(base::Duration slowness) { slowness_ = slowness; }

    // Rule 15. The entry was heard of earlier than when its statement came here.
    void backdate(const base::EndpointId& id, base::TimePoint heard_at);
    // The entry is gone, by somebody's word.
    void unlist(const base::EndpointId& id, base::TimePoint now, Effects& out);
    // Nobody would hear a refutation: who is under suspicion is so no more.
    void withdraw_suspicions(Effects& out);

    // To be asked before gossip passes a statement on. Junk is counted as refused; nothing else changes.
    [[nodiscard]] Merit merit(base::ByteView envelope, base::TimePoint now);
    // The statement claims to be a newer digest of a suspected member. Its signature is not looked at.
    [[nodiscard]] bool may_refute(base::ByteView envelope) const;
    // `source` is gossip, sync or bootstrap.
    void on_statement(const base::EndpointId& from, base::ByteView envelope, Source source, base::TimePoint now,
                      Effects& out);
    // The failure detector's verdict on a neighbour. Judged at the next deadline, which is now.
    void on_neighbor_silent(const base::EndpointId& peer, wire::AccusationReason reason, base::TimePoint now);
    // A packet from the peer came at `at`. To be told for each link as often as the failure detector is.
    void on_neighbor_heard(const base::EndpointId& peer, base::TimePoint at, Effects& out);
    // The member itself has answered, on any session. True if it was probed because it is cut off.
    bool on_member_answered(const base::EndpointId& id);

    void on_deadline(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // For reconcile.hpp. True if a statement of `id` with this sequence would be news.
    [[nodiscard]] bool wants(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now) const;
    // The answer to a peer that offers what was removed here (rule 12), if there is one.
    std::optional<base::Bytes> contest(const base::EndpointId& id, wire::Sequence offered, base::TimePoint now);
    // Rule 22: whom to ask for; the answer about one that was buried here; and what such an answer does.
    [[nodiscard]] const std::vector<base::EndpointId>& lost() const { return probes_.lost(); }
    [[nodiscard]] std::optional<base::Bytes> notice(const base::EndpointId& id, base::TimePoint now) const;
    void on_notice(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now, Effects& out);
    // Rule 18: whether a peer is given the entry.
    [[nodiscard]] bool vouches_for(const Entry& entry, base::TimePoint now) const;
    // bootstrap if nobody is known but this node and `peer`, else sync.
    [[nodiscard]] Source sync_source(const base::EndpointId& peer) const;

    [[nodiscard]] const base::EndpointId& self() const { return self_; }
    [[nodiscard]] wire::Sequence sequence() const { return own_digest_.sequence(); }
    [[nodiscard]] std::size_t size() const { return table_.entries().size(); }
    [[nodiscard]] const std::map<base::EndpointId, Entry>& entries() const { return table_.entries(); }
    [[nodiscard]] const FingerprintSum& octant_sum(std::size_t octant) const { return table_.octant_sum(octant); }
    [[nodiscard]] std::uint64_t version() const { return table_.version(); }
    [[nodiscard]] const Entry* find(const base::EndpointId& id) const { return table_.find(id); }
    // Rule 3: for how long nobody has vouched for the member. Zero while it is linked.
    [[nodiscard]] base::Duration unheard_for(const Entry& entry, base::TimePoint now) const;
    [[nodiscard]] std::size_t cut_off() const { return cut_off_; }  // Members, by the last survey.
    // Those of them that have had the time to name new neighbours. None while this node is late or slow.
    [[nodiscard]] std::size_t unheard() const { return unheard_; }
    // Also of who was removed, for as long as its tombstone or its death is remembered. Empty when unknown.
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;
    // "mesh.type.digits" or an id in full. Only of this mesh.
    [[nodiscard]] Resolution resolve(std::string_view name) const;
    // Present members of a type, in order of ids.
    [[nodiscard]] std::vector<base::EndpointId> of_type(std::string_view type) const {
        return table_.names().of_type(type);
    }
    // All members, this node included, sorted by name.
    [[nodiscard]] std::vector<Row> snapshot(base::TimePoint now) const;
    [[nodiscard]] const std::deque<Death>& deaths() const { return deaths_; }
    // Another running node that has this node's key.
    [[nodiscard]] const std::optional<Twin>& twin() const { return twins_.twin(); }
    // Newer words in this node's name that it did not say.
    [[nodiscard]] std::uint64_t contests() const { return twins_.contests(); }
    [[nodiscard]] std::size_t suspicions() const { return suspicions_.size(); }
    [[nodiscard]] bool is_suspected(const base::EndpointId& id) const { return suspicions_.find(id) != nullptr; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const Config& config() const { return config_; }

private:
    struct Forward {
        base::EndpointId signer;
        std::optional<wire::Sequence> sequence;  // Of a digest; absent for an accusation.
        base::Bytes envelope;
    };

    [[nodiscard]] base::TraceContext context_for(Cause cause, const base::EndpointId& about) const;
    void emit(Occasion occasion, base::TimePoint now, Effects& out);
    void emit_due(base::TimePoint now, Effects& out);
    void refuse(const base::EndpointId& from, Refusal refusal, Effects& out);
    void witness(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) const;
    [[nodiscard]] bool admits(const wire::Statement& statement, base::TimePoint now) const;

    [[nodiscard]] std::optional<Refusal> screen(base::ByteView envelope, const wire::Glance& glance,
                                                base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_digest(base::ByteView envelope, const wire::Glance& glance,
                                                       base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_own(base::ByteView envelope, const wire::Glance& glance,
                                                    base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_accusation(const wire::Glance& glance, base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> screen_self_accusation(const wire::Glance& glance) const;

    void judge(const base::EndpointId& from, base::ByteView envelope, Source source, base::TimePoint now, Effects& out);
    void keep_orphan(const base::EndpointId& from, base::ByteView envelope, const base::EndpointId& missing,
                     Source source, base::TimePoint now);
    [[nodiscard]] bool is_of_other_life(base::ByteView envelope, const base::EndpointId& signer, base::TimePoint now);
    void accept_own(const base::EndpointId& from, const wire::Statement& statement, base::TimePoint now, Effects& out);
    void accept_digest(const StatementRef& pooled, Source source, base::TimePoint now, Effects& out);
    void accept_leaving(const wire::Statement& statement, Source source, base::TimePoint now, Effects& out);
    void accept_accusation(const base::EndpointId& from, const wire::Statement& statement, Source source,
                           base::TimePoint now, Effects& out);
    void end_suspicion(const base::EndpointId& id, Refutation by, base::TimePoint now, Effects& out);
    [[nodiscard]] StatementPool& pool() { return config_.statements != nullptr ? *config_.statements : own_pool_; }
    void refute(const wire::Statement& statement, base::TimePoint now, Effects& out);
    void note_known_by_mesh(const base::EndpointId& signer, Source source);

    void accuse(const HeldAccusation& held, Weight weight, base::TimePoint now, Effects& out);
    [[nodiscard]] base::Bytes accusation(const base::EndpointId& accused, wire::Sequence sequence,
                                         wire::AccusationPhase phase, wire::AccusationReason reason,
                                         const base::TraceContext& context) const;
    void decide_held(base::TimePoint now, Effects& out);
    void pass_verdicts(base::TimePoint now, Effects& out);
    void die(const base::EndpointId& id, base::TimePoint now, Effects& out);
    void remove(const base::EndpointId& id, RemovalCause cause, std::vector<Accuser> accusers, base::TimePoint now,
                Effects& out);

    [[nodiscard]] base::Duration patience() const;            // For a member to say that its neighbours have changed,
    [[nodiscard]] base::Duration patience_for_gains() const;  // or only that it has more.
    enum class Haste : std::uint8_t { none, some };           // None: nobody can have been cut off.
    void want_survey(base::TimePoint now, Haste haste = Haste::some);
    [[nodiscard]] std::optional<base::TimePoint> survey_due() const;
    [[nodiscard]] std::optional<base::TimePoint> stale_due() const;
    [[nodiscard]] std::optional<base::EndpointId> next_stale(base::TimePoint now) const;
    void survey(base::TimePoint now, Effects& out);
    void choose_upkeep(base::TimePoint now);
    void keep_up(base::TimePoint now, Effects& out);

    void queue_forward(const wire::Statement& statement, Source source, base::TimePoint now);
    void forward_batch(base::TimePoint now, Effects& out);
    [[nodiscard]] bool still_worth(const Forward& forward) const;
    [[nodiscard]] Row row_of(const base::EndpointId& id, const Entry& entry, base::TimePoint now) const;

    Config config_;
    base::EndpointId self_;
    const base::SecretKey& key_;
    OwnDigest own_digest_;
    StatementPool own_pool_;
    Table table_;
    Suspicions suspicions_;
    LocalHealth health_;
    Probes probes_;
    std::optional<base::TimePoint> survey_at_;
    std::size_t cut_off_ = 0;
    std::size_t unheard_ = 0;
    bool needs_refresh_ = false;                         // Rule 19, by the last survey.
    std::optional<base::TimePoint> unlisted_counts_at_;  // From then on a neighbour without an entry is a reason.
    Observers observers_ = Observers::none;
    base::TimePoint late_until_ = base::TimePoint::min();
    base::Duration slowness_{};
    TwinWatch twins_;
    Orphans orphans_;
    base::BoundedQueue<Forward> forwards_;
    base::TimePoint forward_at_;
    base::TokenBucket contests_;
    base::TokenBucket echoes_;  // Words under our key that count lower than ours, read all the same.
    std::deque<Death> deaths_;
    Counters counters_;
};

}  // namespace grapevine::directory
