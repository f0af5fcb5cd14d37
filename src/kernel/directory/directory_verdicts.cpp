// Accusations, verdicts and removals, and the forwarding of messages learned by sync.

#include <algorithm>
#include <utility>

#include "kernel/directory/directory.hpp"

namespace grapevine::directory {

base::Bytes Directory::accusation(const base::EndpointId& accused, wire::Sequence sequence, wire::AccusationPhase phase,
                                  wire::AccusationReason reason, const base::TraceContext& context) const {
    return wire::sign(key_,
                      wire::Accusation{wire::kDigestVersion, config_.mesh, accused, sequence, phase, reason, context})
        .envelope;
}

void Directory::accuse(const base::EndpointId& accused, wire::AccusationReason reason, Weight weight,
                       base::TimePoint now, Effects& out) {
    if (suspicions_.accused_by(accused, self_)) return;
    const Entry* entry = table_.find(accused);
    const wire::Sequence sequence = entry->digest().sequence;
    const Accuser accuser{self_, reason, wire::AccusationPhase::suspected};
    const Accepted accepted = suspicions_.accuse(accused, sequence, accuser, now, weight);
    if (entry->names(self_)) suspicions_.check_unanimity(accused, entry->digest().neighbors);
    want_survey(now);
    if (accepted == Accepted::full) {
        ++counters_.accusations_dropped;
        return;
    }
    if (accepted != Accepted::known) out.emplace_back(Suspected{accused, accuser});
    if (!own_digest_.speaks()) return;
    ++counters_.accusations_made;
    const base::TraceContext context = context_for(Cause::accusation, accused);
    base::Bytes envelope = accusation(accused, sequence, wire::AccusationPhase::suspected, reason, context);
    witness(accused, envelope, now);
    out.emplace_back(BroadcastSignedMessage{std::move(envelope), Cause::accusation, context});
}

void Directory::pass_verdicts(base::Now now, Effects& out) {
    for (const base::EndpointId& id : suspicions_.expire(now))
        die(id, now, out);
}

void Directory::die(const base::EndpointId& id, base::TimePoint now, Effects& out) {
    const Suspicion* suspicion = suspicions_.find(id);
    std::vector<Accuser> accusers = suspicion->accusers;
    const wire::Sequence sequence = suspicion->sequence;
    const auto own = std::find_if(accusers.begin(), accusers.end(), [&](const Accuser& a) { return a.id == self_; });
    if (own != accusers.end() && own_digest_.speaks()) {
        ++counters_.confirmations_made;
        const base::TraceContext context = context_for(Cause::confirmation, id);
        base::Bytes envelope = accusation(id, sequence, wire::AccusationPhase::confirmed, own->reason, context);
        witness(id, envelope, now);
        out.emplace_back(BroadcastSignedMessage{std::move(envelope), Cause::confirmation, context});
    }
    remove(id, RemovalCause::died, std::move(accusers), now, out);
}

void Directory::expel(const base::EndpointId& id, base::TimePoint now, Effects& out) {
    if (id == self_ || table_.find(id) == nullptr) return;
    remove(id, RemovalCause::expelled, {}, now, out);
    // Admission keeps its old digests out. One that is admitted must count, even with a lower number than a clone's.
    if (Tombstone* tombstone = table_.tombstone(id)) tombstone->sequence = {};
}

void Directory::remove(const base::EndpointId& id, RemovalCause cause, std::vector<Accuser> accusers,
                       base::TimePoint now, Effects& out) {
    std::string name = name_of(id);
    auto entry = table_.remove(id, cause, now);
    if (!entry) return;
    if (config_.is_leaf) table_.remove_tombstone(id);  // The next parent may send the same digest.
    if (entry->cut_off_at && unheard_ > 0) --unheard_;
    const bool has_witness = std::ranges::any_of(accusers, [&](const Accuser& a) { return entry->names(a.id); });
    const bool is_guess =
        cause == RemovalCause::stale || cause == RemovalCause::displaced ||
        (cause == RemovalCause::died && (!own_digest_.speaks() || (entry->cut_off_at && !has_witness)));
    if (Tombstone* tombstone = table_.tombstone(id))
        tombstone->is_provisional = is_guess && entry->digest().upkeep == wire::Upkeep::by_links;
    want_survey(now);
    suspicions_.erase(id);
    counters_.tombstones_displaced = table_.tombstones_displaced();
    switch (cause) {
        case RemovalCause::left: ++counters_.left; break;
        case RemovalCause::died: ++counters_.died; break;
        case RemovalCause::stale: ++counters_.stale; break;
        case RemovalCause::displaced: ++counters_.displaced; break;
        case RemovalCause::expelled: ++counters_.expelled; break;
        case RemovalCause::unlisted: ++counters_.unlisted; break;
    }
    if (cause != RemovalCause::left) {
        if (deaths_.size() >= config_.deaths_max && !deaths_.empty()) deaths_.pop_front();
        if (config_.deaths_max > 0) deaths_.push_back(Death{id, name, cause, now, accusers});
    }
    out.emplace_back(EntryRemoved{id, cause, std::move(accusers), entry->digest().addrs, std::move(name)});
}

void Directory::queue_forward(const wire::SignedMessage& signed_message, Source source, base::TimePoint now) {
    if (source != Source::sync) return;
    if (forwards_.empty()) forward_at_ = std::max(forward_at_, now);
    Forward forward{signed_message.signer, std::nullopt, signed_message.envelope};
    if (const auto* digest = std::get_if<wire::Digest>(&signed_message.claim)) forward.sequence = digest->sequence;
    if (forwards_.push(std::move(forward)) == base::Admitted::no) ++counters_.forwards_dropped;
}

void Directory::forward_batch(base::TimePoint now, Effects& out) {
    if (forwards_.empty() || forward_at_ > now) return;
    std::size_t sent = 0;
    while (sent < config_.forwards_per_batch) {
        auto forward = forwards_.pop();
        if (!forward) break;
        if (!still_worth(*forward)) {
            ++counters_.forwards_spared;
            continue;
        }
        ++sent;
        ++counters_.forwarded;
        out.emplace_back(BroadcastSignedMessage{std::move(forward->envelope)});
    }
    forward_at_ = now + config_.forward_interval;
}

// A digest is not worth forwarding if a newer one is known, or if gossip has delivered it meanwhile.
bool Directory::still_worth(const Forward& forward) const {
    if (!forward.sequence) return true;
    const Entry* entry = table_.find(forward.signer);
    if (entry != nullptr) return entry->digest().sequence == *forward.sequence && entry->source != Source::gossip;
    const Tombstone* tombstone = table_.tombstone(forward.signer);
    return tombstone != nullptr && tombstone->sequence == *forward.sequence && tombstone->cause == RemovalCause::left;
}

}  // namespace grapevine::directory
