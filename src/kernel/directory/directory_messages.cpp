// Incoming signed messages: validating them, and applying those that are accepted.

#include <algorithm>
#include <utility>

#include "kernel/directory/directory.hpp"

namespace grapevine::directory {

namespace {

constexpr std::uint64_t kDigestsUnderWayMax = 2;

Refusal refusal_of(wire::SignedMessageFault fault) {
    switch (fault) {
        case wire::SignedMessageFault::oversized: return Refusal::oversized;
        case wire::SignedMessageFault::unknown_version: return Refusal::unknown_version;
        case wire::SignedMessageFault::unknown_kind: return Refusal::unknown_kind;
        case wire::SignedMessageFault::bad_signature: return Refusal::bad_signature;
        case wire::SignedMessageFault::bad_name: return Refusal::bad_name;
        case wire::SignedMessageFault::malformed: break;
    }
    return Refusal::malformed;
}

// Whether the digests differ by more than a routine refresh.
bool differs(const wire::Digest& a, const wire::Digest& b) {
    return a.type != b.type || a.presence != b.presence || a.addrs != b.addrs || a.neighbors != b.neighbors ||
           a.services != b.services || a.holdings != b.holdings || a.leaf_types != b.leaf_types;
}

bool is_same_to_survey(const wire::Digest& a, const wire::Digest& b) {
    return a.neighbors == b.neighbors && a.upkeep == b.upkeep && a.is_observed == b.is_observed;
}

Change change_of(const wire::Digest& before, const wire::Digest& after) {
    if (before.started_unix_ms != after.started_unix_ms) return Change::restarted;
    return differs(before, after) ? Change::changed : Change::refreshed;
}

// A member may be accused by the neighbours listed in its digest, or by anybody if it lists none.
bool may_accuse(const base::EndpointId& accuser, const Entry& accused) {
    return accused.digest().neighbors.empty() || accused.names(accuser);
}

bool is_accused_enough(const Entry& accused, const base::EndpointId& accuser) {
    return accused.unverified_accusations >= kUnverifiedAccusationsMax && !may_accuse(accuser, accused);
}

// A digest from another incarnation never counts as superseded. It must be forwarded to the key's other user: a node
// with a duplicate key, or one that restarted with a slow clock.
bool is_superseded(const wire::HeaderPeek& header, const wire::Digest& known) {
    return header.started_unix_ms == known.started_unix_ms && header.sequence < known.sequence;
}

ValidationResult validation_of(Refusal refusal) {
    switch (refusal) {
        case Refusal::duplicate: return ValidationResult::good;  // We got it by sync; others may still need it.
        case Refusal::bad_signature:
        case Refusal::bad_name:
        case Refusal::other_mesh:
        case Refusal::self_accusation:
        case Refusal::rate_limited: return ValidationResult::junk;
        default: return ValidationResult::doubtful;
    }
}

}  // namespace

ValidationResult Directory::validate(base::ByteView envelope, base::TimePoint now) {
    const auto seen = wire::peek_header(envelope);
    if (!seen) return ValidationResult::doubtful;
    std::optional<Refusal> refusal = screen(envelope, *seen, now);
    if (!refusal) {
        const auto signed_message = pool().open(envelope, config_.verified);
        if (signed_message) return ValidationResult::good;
        refusal = refusal_of(signed_message.error().fault);
    }
    const Entry* known = *refusal == Refusal::not_newer ? table_.find(seen->signer) : nullptr;
    const bool is_old = known != nullptr && is_superseded(*seen, known->digest());
    const ValidationResult validity = is_old ? ValidationResult::superseded : validation_of(*refusal);
    if (is_old || validity == ValidationResult::junk) ++counters_.refused[static_cast<std::size_t>(*refusal)];
    return validity;
}

bool Directory::may_refute(base::ByteView envelope) const {
    const auto seen = wire::peek_header(envelope);
    const Suspicion* suspicion = seen && !seen->accused ? suspicions_.find(seen->signer) : nullptr;
    return suspicion != nullptr && seen->sequence > suspicion->sequence;
}

void Directory::on_signed_message(const base::EndpointId& from, base::ByteView envelope, Source source,
                                  base::TimePoint now, Effects& out) {
    on_neighbor_heard(from, now, out);
    judge(from, envelope, source, now, out);
}

void Directory::judge(const base::EndpointId& from, base::ByteView envelope, Source source, base::TimePoint now,
                      Effects& out) {
    if (envelope.size() > wire::kSignedMessageMax) return refuse(from, Refusal::oversized, out);
    const auto seen = wire::peek_header(envelope);
    if (seen) {
        if (auto refusal = screen(envelope, *seen, now)) {
            if (*refusal == Refusal::not_newer && seen->signer == from && is_of_other_incarnation(envelope, from, now))
                refusal = Refusal::other_incarnation;
            if (*refusal == Refusal::duplicate) note_known_by_mesh(seen->signer, source);
            if (*refusal == Refusal::unknown_accuser) keep_orphan(from, envelope, seen->signer, source, now);
            if (*refusal == Refusal::unknown_accused) keep_orphan(from, envelope, *seen->accused, source, now);
            return refuse(from, *refusal, out);
        }
    }
    const auto opened = pool().open(envelope, config_.verified);
    if (!opened) return refuse(from, refusal_of(opened.error().fault), out);
    const SignedMessageRef& signed_message = *opened;
    if (!seen) return refuse(from, Refusal::malformed, out);  // Never accept a message that was not screened.
    if (!admits(*signed_message, now)) {
        // Our clock may be briefly wrong, and digests are not resent, so note the member for a later sync.
        if (table_.find(signed_message->signer) != nullptr && missed_.emplace(signed_message->signer, now).second)
            want_survey(now, Haste::none);
        return refuse(from, Refusal::not_admitted, out);
    }
    if (std::holds_alternative<wire::Accusation>(signed_message->claim))
        accept_accusation(from, *signed_message, source, now, out);
    else if (signed_message->signer == self_)
        accept_own(from, *signed_message, now, out);
    else if (std::get<wire::Digest>(signed_message->claim).presence == wire::Presence::leaving)
        accept_leaving(*signed_message, source, now, out);
    else
        accept_digest(signed_message, source, now, out);
}

bool Directory::is_of_other_incarnation(base::ByteView envelope, const base::EndpointId& signer, base::TimePoint now) {
    const Entry* known = table_.find(signer);
    if (known == nullptr || !echoes_.take(config_.digests_per_signer, now)) return false;
    const auto signed_message = wire::open_signed_message(envelope, config_.verified);
    const auto* digest = signed_message ? std::get_if<wire::Digest>(&signed_message->claim) : nullptr;
    return digest != nullptr && digest->started_unix_ms != known->digest().started_unix_ms;
}

bool Directory::admits(const wire::SignedMessage& signed_message, base::TimePoint now) const {
    const auto* digest = std::get_if<wire::Digest>(&signed_message.claim);
    if (digest != nullptr && digest->is_leaf) return false;
    if (config_.admission == nullptr || digest == nullptr || signed_message.signer == self_) return true;
    return config_.admission->admits(signed_message.signer, *digest, now);
}

void Directory::refuse(const base::EndpointId& from, Refusal refusal, Effects& out) {
    ++counters_.refused[static_cast<std::size_t>(refusal)];
    out.emplace_back(Refused{from, refusal});
}

// Holds an accusation until the missing digest arrives. This is pointless for a member with a tombstone: an old digest
// would be refused, and a newer one would refute the accusation.
void Directory::keep_orphan(const base::EndpointId& from, base::ByteView envelope, const base::EndpointId& missing,
                            Source source, base::TimePoint now) {
    if (table_.tombstone(missing) != nullptr) return;
    orphans_.keep({missing, from, base::Bytes(envelope.begin(), envelope.end()), source, now + kOrphanHold});
    counters_.orphans_displaced = orphans_.displaced();
}

std::optional<Refusal> Directory::screen(base::ByteView envelope, const wire::HeaderPeek& header,
                                         base::TimePoint now) const {
    if (header.mesh != config_.mesh) return Refusal::other_mesh;
    if (header.accused) return screen_accusation(header, now);
    return header.signer == self_ ? screen_own(envelope, header, now) : screen_digest(envelope, header, now);
}

std::optional<Refusal> Directory::screen_digest(base::ByteView envelope, const wire::HeaderPeek& header,
                                                base::TimePoint now) const {
    if (const Entry* entry = table_.find(header.signer)) {
        if (std::equal(envelope.begin(), envelope.end(), entry->envelope().begin(), entry->envelope().end()))
            return Refusal::duplicate;
        if (header.sequence <= entry->digest().sequence) return Refusal::not_newer;
        if (entry->digests.empty(config_.digests_per_signer, now)) return Refusal::rate_limited;
        return std::nullopt;
    }
    if (const Tombstone* tombstone = table_.tombstone(header.signer); tombstone != nullptr && tombstone->until > now) {
        // Accept a member that restarted with a slow clock, once no peer still has the old digest that would make it
        // raise its sequence number.
        const bool is_back =
            header.started_unix_ms != tombstone->started_unix_ms && now >= tombstone->heard_at + config_.staleness;
        if (tombstone->refuses(header.sequence) && !is_back) return Refusal::after_removal;
        if (tombstone->digests.empty(config_.digests_per_signer, now)) return Refusal::rate_limited;
    }
    if (table_.full() && !table_.displaceable(now)) return Refusal::directory_full;
    return std::nullopt;
}

std::optional<Refusal> Directory::screen_own(base::ByteView envelope, const wire::HeaderPeek& header,
                                             base::TimePoint now) const {
    const bool tells = header.sequence > duplicates_.newest() && header.sequence.value > config_.started.unix_ms &&
                       !echoes_.empty(config_.digests_per_signer, now);
    if (header.sequence < own_digest_.sequence() && !tells) return Refusal::own_echo;
    const Entry* own = table_.find(self_);
    const bool echo =
        own != nullptr && std::equal(envelope.begin(), envelope.end(), own->envelope().begin(), own->envelope().end());
    return echo ? std::optional(Refusal::own_echo) : std::nullopt;
}

std::optional<Refusal> Directory::screen_accusation(const wire::HeaderPeek& header, base::TimePoint now) const {
    const base::EndpointId& accused = *header.accused;
    if (header.signer == accused) return Refusal::self_accusation;
    if (header.signer == self_) return Refusal::own_echo;
    if (accused == self_) return screen_self_accusation(header);
    const Entry* accuser = table_.find(header.signer);
    if (accuser == nullptr) return Refusal::unknown_accuser;
    const Entry* entry = table_.find(accused);
    if (entry == nullptr) return Refusal::unknown_accused;
    if (header.sequence < entry->digest().sequence) return Refusal::stale_accusation;
    if (is_accused_enough(*entry, header.signer)) return Refusal::rate_limited;
    if (accuser->accusations.empty(config_.accusations_per_signer, now)) return Refusal::rate_limited;
    return std::nullopt;
}

// Rejects an accusation whose sequence is further ahead of ours than a restart with a slow clock could explain.
std::optional<Refusal> Directory::screen_self_accusation(const wire::HeaderPeek& header) const {
    const wire::Sequence own = own_digest_.sequence();
    if (header.sequence < own) return Refusal::stale_accusation;
    const Entry* entry = table_.find(self_);
    // Measure from our last broadcast digest, so that successive accusations cannot accumulate a larger lead.
    const wire::Sequence said = entry == nullptr ? own : entry->digest().sequence;
    if (header.sequence.value - said.value > kSequenceLeadMax) return Refusal::implausible;
    if (entry != nullptr && is_accused_enough(*entry, header.signer)) return Refusal::rate_limited;
    return std::nullopt;
}

void Directory::note_known_by_mesh(const base::EndpointId& signer, Source source) {
    Entry* entry = table_.find(signer);
    if (entry != nullptr && source == Source::gossip && signer != self_) entry->source = Source::gossip;
}

void Directory::accept_own(const base::EndpointId& from, const wire::SignedMessage& signed_message, base::TimePoint now,
                           Effects& out) {
    const auto& digest = std::get<wire::Digest>(signed_message.claim);
    if (digest.sequence < own_digest_.sequence()) {
        echoes_.take(config_.digests_per_signer, now);
        if (digest.started_unix_ms == config_.started.unix_ms) return refuse(from, Refusal::own_echo, out);
    }
    if (!own_digest_.jump_above(digest.sequence)) {
        ++counters_.refused[static_cast<std::size_t>(Refusal::implausible)];
        return;
    }
    ++counters_.sequence_jumps;
    duplicates_.on_contest(digest, own_digest_.digest(), now);
    own_digest_.want_urgent();
    emit_due(now, out);
}

void Directory::accept_digest(const SignedMessageRef& pooled, Source source, base::TimePoint now, Effects& out) {
    const wire::SignedMessage& signed_message = *pooled;
    ++counters_.accepted;
    missed_.erase(signed_message.signer);
    const auto& digest = std::get<wire::Digest>(signed_message.claim);
    const Entry* known = table_.find(signed_message.signer);
    const bool added = known == nullptr;
    const bool has_restarted = !added && known->digest().started_unix_ms != digest.started_unix_ms;
    const Tombstone* tombstone = added ? table_.tombstone(signed_message.signer) : nullptr;
    const bool is_tombstoned_digest = tombstone != nullptr && tombstone->sequence == digest.sequence;
    const base::TimePoint heard_at = is_tombstoned_digest ? tombstone->heard_at : now;
    if (added) {
        if (tombstone != nullptr) ++counters_.returned;
        if (table_.full()) remove(base::EndpointId(*table_.displaceable(now)), RemovalCause::displaced, {}, now, out);
        out.emplace_back(EntryAdded{signed_message.signer, source});
    } else {
        out.emplace_back(EntryUpdated{signed_message.signer, source, change_of(known->digest(), digest)});
    }
    const bool is_same_overlay = !added && is_same_to_survey(known->digest(), digest);
    const bool has_lost = !added && !std::ranges::includes(digest.neighbors, known->digest().neighbors);
    Entry& entry = table_.put(pooled, source, now);
    // A digest that we had already removed is no evidence that the member is alive, so the member stays cut off until a
    // survey finds it linked. Otherwise two nodes could keep reviving a dead member for each other.
    if (is_tombstoned_digest) {
        entry.cut_off_at = now;
        table_.backdate(signed_message.signer, heard_at);
    }
    if (!is_same_overlay) want_survey(now, has_lost || is_tombstoned_digest ? Haste::some : Haste::none);
    entry.digests.take(config_.digests_per_signer, now);
    entry.is_update = !added && source == Source::gossip;
    witness(signed_message.signer, signed_message.envelope, now);
    const Suspicion* suspicion = suspicions_.find(signed_message.signer);
    if (suspicion != nullptr && digest.sequence > suspicion->sequence)
        end_suspicion(signed_message.signer, Refutation::newer_digest, now, out);
    // No grace period after a restart: the accusers were right, and with few neighbours another crash could go
    // unnoticed.
    if (has_restarted) entry.grace_until = base::TimePoint::min();
    queue_forward(signed_message, source, now);
    if (!added) return;
    for (const Orphan& orphan : orphans_.take(signed_message.signer, now))
        judge(orphan.from, orphan.envelope, orphan.source, now, out);
}

void Directory::accept_leaving(const wire::SignedMessage& signed_message, Source source, base::TimePoint now,
                               Effects& out) {
    ++counters_.accepted;
    const auto& digest = std::get<wire::Digest>(signed_message.claim);
    if (table_.find(signed_message.signer) != nullptr) remove(signed_message.signer, RemovalCause::left, {}, now, out);
    witness(signed_message.signer, signed_message.envelope, now);
    Tombstone tombstone{digest.sequence, RemovalCause::left, digest.type, {}, now + config_.staleness * 2, {}, {}};
    tombstone.started_unix_ms = digest.started_unix_ms;
    tombstone.heard_at = now;
    tombstone.declared_dead_at = now;
    if (const Tombstone* earlier = table_.tombstone(signed_message.signer)) {
        tombstone.digests = earlier->digests;
        tombstone.accusations = earlier->accusations;
    }
    tombstone.digests.take(config_.digests_per_signer, now);
    if (signed_message.envelope.size() <= kProofBytesMax) tombstone.proof = signed_message.envelope;
    table_.add_tombstone(signed_message.signer, std::move(tombstone));
    counters_.tombstones_displaced = table_.tombstones_displaced();
    queue_forward(signed_message, source, now);
}

void Directory::accept_accusation(const base::EndpointId& from, const wire::SignedMessage& signed_message,
                                  Source source, base::TimePoint now, Effects& out) {
    const auto& claim = std::get<wire::Accusation>(signed_message.claim);
    Entry* author = table_.find(signed_message.signer);
    Entry* accused = table_.find(claim.accused);  // Either may be null only if this node itself is accused.
    const bool is_unverified = accused != nullptr && !may_accuse(signed_message.signer, *accused);
    // Only forwarded accusations count against the limits. Otherwise an attacker could exhaust the limits near the
    // accused alone, and its next accusation would reach everyone except the node that can refute it.
    const auto count = [&] {
        if (author != nullptr) author->accusations.take(config_.accusations_per_signer, now);
        if (is_unverified) ++accused->unverified_accusations;
    };
    if (source == Source::gossip) count();
    if (claim.accused == self_) return refute(signed_message, now, out);
    const bool has_grace = now < accused->grace_until;
    if (is_unverified && has_grace) return refuse(from, Refusal::no_standing, out);
    const Accuser accuser{signed_message.signer, claim.reason, claim.phase};
    // If the accuser knows a slightly newer digest than we do, use its sequence number, so that this digest does not
    // count as a refutation when it arrives. Ignore a larger lead: if the accusation never reached the accused, none of
    // its digests would be new enough to refute it.
    wire::Sequence sequence = accused->digest().sequence;
    if (!is_unverified && claim.sequence.value - sequence.value <= kDigestsUnderWayMax) sequence = claim.sequence;
    const bool has_just_spoken = accused->is_update && now - accused->heard_at < config_.urgent_interval;
    const Weight weight = is_unverified ? Weight::none : has_grace || has_just_spoken ? Weight::half : Weight::full;
    const Accepted accepted = suspicions_.accuse(claim.accused, sequence, accuser, now, weight);
    switch (accepted) {
        case Accepted::full: return refuse(from, Refusal::suspicions_full, out);
        case Accepted::known: return refuse(from, Refusal::duplicate, out);
        case Accepted::begun:
        case Accepted::joined: break;
    }
    // Every sync peer with a tombstone for the member signs its own accusation. One is enough to trigger a refutation.
    const bool adds_nothing = is_unverified && accepted == Accepted::joined;
    if (source != Source::gossip && !adds_nothing) count();
    suspicions_.check_unanimity(claim.accused, accused->digest().neighbors);
    if (weight != Weight::none) want_survey(now);
    ++counters_.accepted;
    witness(claim.accused, signed_message.envelope, now);
    out.emplace_back(Suspected{claim.accused, accuser});
    if (!adds_nothing) queue_forward(signed_message, source, now);
}

void Directory::refute(const wire::SignedMessage& signed_message, base::TimePoint now, Effects& out) {
    const auto& claim = std::get<wire::Accusation>(signed_message.claim);
    ++counters_.accepted;
    ++counters_.refutations;
    out.emplace_back(SelfAccused{Accuser{signed_message.signer, claim.reason, claim.phase}});
    own_digest_.jump_above(claim.sequence);
    own_digest_.want_urgent();
    emit_due(now, out);
}

}  // namespace grapevine::directory
