#include "kernel/directory/directory.hpp"

#include <algorithm>
#include <utility>

#include "kernel/wire/names.hpp"

namespace grapevine::directory {

namespace {

Cause cause_of(Occasion occasion) {
    switch (occasion) {
        case Occasion::first: return Cause::first;
        case Occasion::change: return Cause::change;
        case Occasion::refresh: return Cause::refresh;
        case Occasion::urgent: return Cause::urgent;
        case Occasion::leaving: break;
    }
    return Cause::leaving;
}

}  // namespace

Directory::Directory(Config config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : config_(std::move(config)),
      self_(key.id()),
      key_(key),
      rng_(rng),
      own_digest_(config_, key, rng),
      table_(config_, ledger),
      suspicions_(config_, ledger),
      probes_(config_, rng),
      forwards_(config_.forwards_max) {}

void Directory::start(base::TimePoint now, Effects& out) {
    own_digest_.start(now);
    if (config_.upkeep == wire::Upkeep::by_links && !config_.is_leaf) probes_.start(now);
    emit_due(now, out);
}

void Directory::leave(base::TimePoint now, Effects& out) {
    if (own_digest_.speaks()) emit(Occasion::leaving, now, out);
}

void Directory::set_addrs(std::vector<wire::TransportAddr> addrs, base::TimePoint now, Effects& out) {
    own_digest_.set_addrs(std::move(addrs));
    emit_due(now, out);
}

void Directory::set_neighbors(std::vector<base::EndpointId> neighbors, base::TimePoint now, Effects& out) {
    own_digest_.set_neighbors(std::move(neighbors), now);
    want_survey(now);
    emit_due(now, out);
}

void Directory::on_urgent_neighbor(const base::EndpointId& peer, base::TimePoint now) {
    if (const Entry* entry = table_.find(peer); entry != nullptr && entry->was_linked) own_digest_.begin_repairs(now);
}

void Directory::set_load(const wire::Load& load, base::TimePoint now, Effects& out) {
    own_digest_.set_load(load, now);
    emit_due(now, out);
}

void Directory::set_counters(std::uint64_t messages_sent, std::uint64_t messages_received) {
    own_digest_.set_counters(messages_sent, messages_received);
}

void Directory::set_ticket(base::Bytes ticket, base::TimePoint now, Effects& out) {
    own_digest_.set_ticket(std::move(ticket));
    emit_due(now, out);
}

void Directory::set_services(std::vector<std::string> services, base::TimePoint now, Effects& out) {
    own_digest_.set_services(std::move(services));
    emit_due(now, out);
}

void Directory::set_holdings(const wire::Holdings& holdings, base::TimePoint now, Effects& out) {
    own_digest_.set_holdings(holdings);
    emit_due(now, out);
}

void Directory::set_leaf_types(wire::TenantSet types, base::TimePoint now, Effects& out) {
    own_digest_.set_leaf_types(types);
    emit_due(now, out);
}

void Directory::set_parent(const base::EndpointId& parent, base::TimePoint now, Effects& out) {
    own_digest_.set_neighbors({parent}, now);
    if (!table_.find(self_)->names(parent) || own_digest_.is_outdated()) emit(Occasion::change, now, out);
}

void Directory::emit_due(base::TimePoint now, Effects& out) {
    if (const auto occasion = own_digest_.due(now)) emit(*occasion, now, out);
}

base::TraceContext Directory::context_for(Cause cause, const base::EndpointId& about) const {
    return config_.contexts == nullptr ? base::TraceContext{} : config_.contexts->signed_message(cause, about);
}

void Directory::emit(Occasion occasion, base::TimePoint now, Effects& out) {
    switch (occasion) {
        case Occasion::first: ++counters_.emitted_first; break;
        case Occasion::urgent: ++counters_.emitted_urgent; break;
        case Occasion::change:
        case Occasion::leaving: ++counters_.emitted_change; break;
        case Occasion::refresh: ++counters_.emitted_refresh; break;
    }
    const Cause cause = cause_of(occasion);
    const base::TraceContext context = context_for(cause, self_);
    const SignedMessageRef signed_message = pool().add(own_digest_.speak(occasion, context, now));
    // Our own entry always fits, because it is the first one created.
    table_.put(signed_message, Source::self, now);
    witness(self_, signed_message->envelope, now);
    out.emplace_back(BroadcastSignedMessage{signed_message->envelope, cause, context});
}

void Directory::on_neighbor_silent(const base::EndpointId& peer, wire::AccusationReason reason, base::TimePoint now,
                                   Effects& out) {
    if (table_.find(peer) != nullptr && peer != self_) accuse(peer, reason, Weight::full, now, out);
}

void Directory::on_neighbor_heard(const base::EndpointId& peer, base::TimePoint at, Effects& out) {
    const Suspicion* suspicion = suspicions_.find(peer);
    if (suspicion == nullptr || at <= suspicion->since) return;
    end_suspicion(peer, Refutation::heard_directly, at, out);
}

void Directory::end_suspicion(const base::EndpointId& id, Refutation by, base::TimePoint now, Effects& out) {
    table_.find(id)->grace_until = now + config_.grace;
    suspicions_.erase(id);
    want_survey(now);
    out.emplace_back(Refuted{id, by});
}

void Directory::witness(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) const {
    if (config_.witness != nullptr) config_.witness->accepted(about, envelope, now);
}

void Directory::backdate(const base::EndpointId& id, base::TimePoint heard_at) {
    table_.backdate(id, heard_at);
}

void Directory::unlist(const base::EndpointId& id, base::TimePoint now, Effects& out) {
    if (id != self_) remove(id, RemovalCause::unlisted, {}, now, out);
}

void Directory::withdraw_suspicions(Effects& out) {
    for (const auto& [id, entry] : table_.entries())
        if (suspicions_.erase(id)) out.emplace_back(Refuted{id, Refutation::withdrawn});
}

void Directory::on_deadline(base::Now now, Effects& out) {
    if (config_.is_leaf) return emit_due(now, out);
    pass_verdicts(now, out);
    keep_up(now, out);
    remove_stale(now, out);
    table_.drop_old_tombstones(now);
    forward_batch(now, out);
    emit_due(now, out);
}

std::optional<base::TimePoint> Directory::next_deadline() const {
    if (config_.is_leaf) return own_digest_.next_deadline();
    auto next = base::earliest(own_digest_.next_deadline(), stale_wait_ ? stale_wait_->due() : table_.next_deadline());
    next = base::earliest(next, suspicions_.next_deadline());
    if (own_digest_.speaks()) {
        next = base::earliest(next, probes_.next_deadline());
        next = base::earliest(next, survey_at_);
    }
    return forwards_.empty() ? next : base::earliest(next, forward_at_);
}

// `id` may be this node's own: a sequence number that we did not use comes from an earlier incarnation.
bool Directory::wants(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now) const {
    if (const Entry* entry = table_.find(id)) return sequence > entry->digest().sequence;
    const Tombstone* tombstone = table_.tombstone(id);
    return tombstone == nullptr || tombstone->until <= now || !tombstone->refuses(sequence);
}

std::optional<base::Bytes> Directory::contest(const base::EndpointId& id, wire::Sequence offered, base::TimePoint now) {
    const Tombstone* tombstone = table_.tombstone(id);
    if (tombstone == nullptr || tombstone->until <= now || !tombstone->refuses(offered) || table_.find(id) != nullptr)
        return {};
    const bool died = tombstone->cause == RemovalCause::died || tombstone->is_provisional;
    if (tombstone->is_second_hand || (!died && tombstone->proof.empty())) return {};
    if (!contests_.take(config_.contests, now)) return {};
    ++counters_.contests_made;
    if (!died) return tombstone->proof;
    return accusation(id, tombstone->sequence, wire::AccusationPhase::confirmed, wire::AccusationReason::silent, {});
}

Source Directory::sync_source(const base::EndpointId& peer) const {
    const auto& entries = table_.entries();
    const bool newcomer = std::all_of(entries.begin(), entries.end(),
                                      [&](const auto& item) { return item.first == self_ || item.first == peer; });
    return newcomer ? Source::bootstrap : Source::sync;
}

std::string Directory::name_of(const base::EndpointId& id) const {
    const auto called = [&](const std::string& type) {
        if (id == self_ && config_.is_leaf)
            return config_.mesh + '.' + type + '.' + id.short_hex(wire::kLeafNameDigits);
        return table_.names().name_of(config_.mesh, type, id);
    };
    if (const Entry* entry = table_.find(id)) return called(entry->digest().type);
    if (const Tombstone* tombstone = table_.tombstone(id)) return called(tombstone->type);
    const auto death = std::find_if(deaths_.rbegin(), deaths_.rend(), [&](const Death& d) { return d.id == id; });
    return death == deaths_.rend() ? std::string() : death->name;
}

Resolution Directory::resolve(std::string_view name) const {
    if (name.find('.') == std::string_view::npos) {
        const auto id = base::EndpointId::parse(name);
        if (!id || table_.find(*id) == nullptr) return NoSuchName{};
        return *id;
    }
    const auto parts = wire::split_name(name);
    if (!parts || parts->mesh != config_.mesh || parts->digits.empty()) return NoSuchName{};
    auto fits = table_.names().matching(parts->type, parts->digits, kAmbiguousMax);
    if (fits.empty()) return NoSuchName{};
    if (fits.size() == 1 && !table_.recently_removed(parts->type, parts->digits)) return fits.front();
    return AmbiguousName{std::move(fits)};
}

std::vector<Row> Directory::snapshot(base::TimePoint now) const {
    std::vector<Row> rows;
    rows.reserve(size());
    for (const auto& [id, entry] : table_.entries())
        rows.push_back(row_of(id, entry, now));
    std::sort(rows.begin(), rows.end(), [](const Row& a, const Row& b) { return a.name < b.name; });
    return rows;
}

Row Directory::row_of(const base::EndpointId& id, const Entry& entry, base::TimePoint now) const {
    const wire::Digest& digest = entry.digest();
    Row row;
    row.name = name_of(id);
    row.id = id;
    row.mesh = digest.mesh;
    row.type = digest.type;
    row.addrs = digest.addrs;
    row.neighbors = digest.neighbors;
    row.load = digest.load;
    row.sequence = digest.sequence;
    row.started_unix_ms = digest.started_unix_ms;
    row.messages_sent = digest.messages_sent;
    row.messages_received = digest.messages_received;
    row.release = digest.release;
    row.services = digest.services;
    row.age = entry.source == Source::self ? base::Duration::zero() : now - entry.heard_at;
    row.known_by = entry.source;
    row.is_cut_off = !vouches_for(entry, now);
    if (const Suspicion* suspicion = suspicions_.find(id)) row.suspected_by = suspicion->accusers;
    return row;
}

}  // namespace grapevine::directory
