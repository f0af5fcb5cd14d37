#include "services/fabric/core/backbone.hpp"

#include <algorithm>
#include <utility>

#include "services/fabric/core/duty.hpp"

namespace grapevine::fabric {

namespace {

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

}  // namespace

Backbone::Backbone(BackboneConfig config, const base::SecretKey& key, base::Rng& rng)
    : config_(std::move(config)),
      self_(key.id()),
      announcer_(config_, key, rng),
      table_(config_, counters_),
      swarm_(backbone_swarm(config_.fabric)) {}

void Backbone::set_own(const OwnFacts& facts, base::TimePoint now, Effects& out) {
    const bool was_on_duty = on_duty();
    announcer_.set_facts(facts, now);
    if (was_on_duty && !on_duty()) {
        out.emplace_back(LeaveBackbone{swarm_});
        seeds_at_.reset();
    }
    if (!on_duty()) return;
    if (!was_on_duty && !seeds().empty()) {
        seeds_wait_ = config_.seed_retry_min;
        seeds_at_ = now + seeds_wait_;
    }
    const auto others = siblings();
    std::vector<base::EndpointId> ids;
    ids.reserve(others.size());
    for (const auto& sibling : others)
        ids.push_back(sibling.id);
    std::sort(ids.begin(), ids.end());
    if (!was_on_duty || ids != joined_with_) out.emplace_back(JoinBackbone{swarm_, bootstrap()});
    joined_with_ = std::move(ids);
    emit_due(now, out);
}

bool Backbone::set_pins(std::vector<Pin> pins, base::TimePoint now, Effects& out) {
    std::ranges::copy_if(config_.pins, std::back_inserter(pins),
                         [&](const Pin& pin) { return pin.mesh == config_.mesh; });
    if (std::exchange(config_.pins, pins) == pins) return false;
    for (const Pin& pin : config_.pins) {
        if (pin.mesh == config_.mesh || !table_.remove_contradicting(pin, now)) continue;
        table_.meshes().contains(pin.mesh) ? void(out.emplace_back(MeshChanged{pin.mesh}))
                                           : tell_gone(pin.mesh, GoneCause::displaced, out);
        // Until now we refused this mesh's real gateways. A sequence jump looks like a restart, which makes them resend
        // their summaries.
        if (on_duty()) announcer_.jump_above(wire::Sequence{announcer_.sequence().value + kSummariesMissedMax}, now);
    }
    seeds_wait_ = config_.seed_retry_min / 2;
    if (on_duty()) seeds_at_ = now;
    retry_seeds(now, out);
    return true;
}

std::vector<wire::EndpointAddr> Backbone::seeds() const {
    std::vector<wire::EndpointAddr> all = config_.seeds;
    for (const Pin& pin : config_.pins)
        all.insert(all.end(), pin.gateways.begin(), pin.gateways.end());
    return all;
}

Validity Backbone::validate(base::ByteView envelope) {
    const auto heard = wire::open_summary(envelope, memo());
    const std::optional<Refusal> refusal = !heard                                    ? refusal_of(heard.error().fault)
                                           : heard->summary.fabric != config_.fabric ? Refusal::other_fabric
                                           : heard->signer == self_                  ? std::nullopt
                                                                                     : verify(*heard);
    if (!refusal) return Validity::verified;
    if (refusal == Refusal::unknown_version || refusal == Refusal::unknown_kind) return Validity::of_later_release;
    ++counters_.refused[static_cast<std::size_t>(*refusal)];
    return Validity::false_;
}

void Backbone::on_summary(const base::EndpointId& from, base::ByteView envelope, base::TimePoint now, Effects& out) {
    if (envelope.size() > wire::kSummaryMax) return refuse(from, Refusal::oversized, out);
    const auto seen = wire::peek_summary(envelope);
    if (seen) {
        const auto refusal = screen(envelope, *seen, now);
        const bool is_outdated = refusal == Refusal::not_newer || refusal == Refusal::after_removal;
        if (is_outdated && from == seen->signer) remind(from, now, out);
        if (refusal) return refuse(from, *refusal, out);
    }
    const auto heard = wire::open_summary(envelope, memo());
    if (!heard) return refuse(from, refusal_of(heard.error().fault), out);
    if (!seen) return refuse(from, Refusal::malformed, out);  // Never accept a summary that skipped screen().
    if (heard->signer == self_) return accept_own(from, heard->summary, now, out);
    if (const auto refusal = judge(*heard)) return refuse(from, *refusal, out);
    accept(*heard, now, out);
}

void Backbone::on_neighbor_up(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!announcer_.is_sibling(peer) && !table_.names(peer)) announcer_.want_introduction(now);
    if (!std::exchange(has_met_, true)) greeted_by_ = now + config_.introduction_interval + config_.change_interval;
    emit_due(now, out);
}

void Backbone::ask_for_greetings(base::TimePoint now) {
    if (!greeted_by_ || *greeted_by_ > now) return;
    greeted_by_.reset();
    const bool heard = std::any_of(table_.meshes().begin(), table_.meshes().end(),
                                   [&](const auto& mesh) { return mesh.first != config_.mesh; });
    if (on_duty() && !heard)
        announcer_.jump_above(wire::Sequence{announcer_.sequence().value + kSummariesMissedMax}, now);
}

void Backbone::on_deadline(base::TimePoint now, Effects& out) {
    const Expired expired = table_.expire(now);
    for (const std::string& mesh : expired.gone)
        tell_gone(mesh, GoneCause::stale, out);
    for (const std::string& mesh : expired.changed) {
        const bool still_there = mesh != config_.mesh && table_.meshes().contains(mesh);
        if (still_there) out.emplace_back(MeshChanged{mesh});
    }
    retry_seeds(now, out);
    ask_for_greetings(now);
    emit_due(now, out);
}

void Backbone::retry_seeds(base::TimePoint now, Effects& out) {
    if (!seeds_at_ || *seeds_at_ > now) return;
    std::vector<wire::EndpointAddr> missing;
    for (const auto& seed : seeds()) {
        const bool is_there = seed.id == self_ || announcer_.is_sibling(seed.id) || table_.names(seed.id);
        if (!is_there && missing.size() < kBootstrapMax) missing.push_back(seed);
    }
    seeds_wait_ = missing.empty() ? config_.seed_retry_max : std::min(2 * seeds_wait_, config_.seed_retry_max);
    seeds_at_ = now + seeds_wait_;
    if (!missing.empty()) out.emplace_back(JoinBackbone{swarm_, std::move(missing)});
}

std::optional<base::TimePoint> Backbone::next_deadline() const {
    return base::earliest(base::earliest(seeds_at_, greeted_by_),
                          base::earliest(announcer_.next_deadline(), table_.next_deadline()));
}

std::vector<wire::EndpointAddr> Backbone::siblings() const {
    std::vector<wire::EndpointAddr> others = announcer_.current().gateways;
    std::erase_if(others, [&](const auto& gateway) { return gateway.id == self_; });
    return others;
}

std::vector<Side> Backbone::route(std::string_view mesh, base::TimePoint now) {
    table_.note_used(mesh, now);
    return table_.sides(mesh);
}

Authorities Backbone::authorities(std::string_view mesh) const {
    for (const Pin& pin : config_.pins)
        if (pin.mesh == mesh) return {pin.authority};
    return table_.authorities_of(mesh);
}

std::vector<wire::EndpointAddr> Backbone::bootstrap() const {
    std::vector<wire::EndpointAddr> peers;
    const auto add = [&](const wire::EndpointAddr& peer) {
        const auto same = [&](const auto& other) { return other.id == peer.id; };
        if (peers.size() >= kBootstrapMax || peer.id == self_ || std::any_of(peers.begin(), peers.end(), same)) return;
        peers.push_back(peer);
    };
    std::ranges::for_each(seeds(), add);
    const auto others = siblings();
    std::for_each(others.begin(), others.end(), add);
    for (const auto& [name, mesh] : table_.meshes()) {
        if (peers.size() >= kBootstrapMax) break;
        for (const auto& [id, originator] : mesh.originators)
            std::for_each(originator.summary.gateways.begin(), originator.summary.gateways.end(), add);
    }
    return peers;
}

std::vector<MeshRow> Backbone::snapshot(base::TimePoint now) const {
    std::vector<MeshRow> rows;
    for (const auto& [name, mesh] : table_.meshes()) {
        if (name == config_.mesh) continue;
        MeshRow row{name, table_.sides(name), {}, mesh.authority, base::Duration::max()};
        for (const auto& [id, originator] : mesh.originators) {
            if (now - originator.heard_at >= row.age) continue;
            row.age = now - originator.heard_at;
            row.members = originator.summary.members;
        }
        rows.push_back(std::move(row));
    }
    return rows;
}

void Backbone::refuse(const base::EndpointId& from, Refusal refusal, Effects& out) {
    ++counters_.refused[static_cast<std::size_t>(refusal)];
    out.emplace_back(Refused{from, refusal});
}

void Backbone::remind(const base::EndpointId& neighbor, base::TimePoint now, Effects& out) {
    const base::ByteView words = table_.take_reminder(neighbor, now);
    if (!words.empty()) out.emplace_back(Remind{neighbor, {words.begin(), words.end()}});
}

void Backbone::emit_due(base::TimePoint now, Effects& out) {
    const auto occasion = announcer_.due(now);
    if (!occasion) return;
    ++counters_.said[static_cast<std::size_t>(*occasion)];
    const auto context = config_.contexts == nullptr ? base::TraceContext{} : config_.contexts->summary(*occasion);
    said_ = announcer_.speak(*occasion, context, now).envelope;
    out.emplace_back(Broadcast{said_, *occasion, context});
}

std::optional<Refusal> Backbone::screen(base::ByteView envelope, const wire::SummaryPeek& seen,
                                        base::TimePoint now) const {
    if (seen.fabric != config_.fabric) return Refusal::other_fabric;
    if (seen.signer != self_) return table_.screen(seen.signer, seen.mesh, seen.sequence, now);
    if (seen.sequence < announcer_.sequence()) return Refusal::own_echo;
    const bool echo = std::equal(envelope.begin(), envelope.end(), said_.begin(), said_.end());
    return echo ? std::optional(Refusal::own_echo) : std::nullopt;
}

std::optional<Refusal> Backbone::judge(const wire::SignedSummary& heard) const {
    if (names(heard.summary, heard.signer) && !may_name_its_authority(heard)) return Refusal::other_authority;
    return verify(heard);
}

bool Backbone::contradicts_pin(const wire::Summary& summary) const {
    return summary.mesh != config_.mesh && std::ranges::any_of(config_.pins, [&](const Pin& pin) {
               return pin.mesh == summary.mesh && summary.authority != pin.authority;
           });
}

// Runs the checks that do not depend on the order in which summaries arrived.
std::optional<Refusal> Backbone::verify(const wire::SignedSummary& heard) const {
    const wire::Summary& summary = heard.summary;
    if (!names(summary, heard.signer)) return Refusal::not_a_gateway;
    if (contradicts_pin(summary)) return Refusal::other_authority;
    if (!summary.authority) return std::nullopt;
    const bool admitted = config_.admits != nullptr &&
                          config_.admits->originator(heard.signer, summary.mesh, *summary.authority, summary.ticket) ==
                              Admission::admitted;
    return admitted ? std::nullopt : std::optional(Refusal::not_admitted);
}

// For our own mesh, the admission policy decides which authorities are trusted.
bool Backbone::may_name_its_authority(const wire::SignedSummary& heard) const {
    const wire::Summary& summary = heard.summary;
    if (summary.mesh == config_.mesh)
        return summary.authority.has_value() == announcer_.current().authority.has_value();
    for (const Pin& pin : config_.pins)
        if (pin.mesh == summary.mesh) return summary.authority == pin.authority;
    if (!table_.meshes().contains(summary.mesh)) return true;
    const Authorities known = table_.authorities_of(summary.mesh);
    if (known.empty() || !summary.authority) return known.empty() == !summary.authority;
    return std::find(known.begin(), known.end(), *summary.authority) != known.end() ||
           table_.is_vouched(heard.signer, summary.mesh);
}

void Backbone::accept_own(const base::EndpointId& from, const wire::Summary& summary, base::TimePoint now,
                          Effects& out) {
    if (!announcer_.jump_above(summary.sequence, now)) return refuse(from, Refusal::implausible, out);
    // Jump far enough that other gateways detect a new incarnation.
    announcer_.jump_above(wire::Sequence{summary.sequence.value + kSummariesMissedMax}, now);
    ++counters_.sequence_jumps;
    emit_due(now, out);
}

void Backbone::accept(const wire::SignedSummary& heard, base::TimePoint now, Effects& out) {
    ++counters_.accepted;
    const std::string& mesh = heard.summary.mesh;
    const Placed placed = table_.put(heard, now);
    for (const auto& [gone, cause] : placed.gone)
        tell_gone(gone, cause, out);
    if (mesh == config_.mesh) return accept_sibling(heard, now, out);
    if (placed.kind == Placed::Kind::appeared) {
        ++counters_.appeared;
        out.emplace_back(MeshAppeared{mesh});
    } else if (placed.kind == Placed::Kind::changed) {
        out.emplace_back(MeshChanged{mesh});
    }
    if (placed.has_newcomer) announcer_.want_introduction(now);
    emit_due(now, out);
}

void Backbone::accept_sibling(const wire::SignedSummary& heard, base::TimePoint now, Effects& out) {
    if (!announcer_.is_sibling(heard.signer)) {
        std::vector<wire::EndpointAddr> others = heard.summary.gateways;
        std::erase_if(others, [&](const auto& gateway) { return announcer_.is_sibling(gateway.id); });
        out.emplace_back(OwnMeshElsewhere{std::move(others)});
    } else if (announcer_.on_sibling(heard.summary, now)) {
        ++counters_.siblings_heard;
    }
    emit_due(now, out);
}

void Backbone::tell_gone(const std::string& mesh, GoneCause cause, Effects& out) {
    switch (cause) {
        case GoneCause::stale: ++counters_.gone_stale; break;
        case GoneCause::displaced: ++counters_.gone_displaced; break;
        case GoneCause::moved: ++counters_.gone_moved; break;
    }
    if (mesh != config_.mesh) out.emplace_back(MeshGone{mesh, cause});
}

}  // namespace grapevine::fabric
