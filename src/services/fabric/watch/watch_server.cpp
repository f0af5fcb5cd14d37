#include "services/fabric/watch/watch_server.hpp"

#include <algorithm>
#include <limits>
#include <string>

namespace grapevine::services {

namespace {

wire::OutcomeCode code_of(WatchRefusal refusal) {
    switch (refusal) {
        case WatchRefusal::too_often:
        case WatchRefusal::full: return wire::OutcomeCode::busy;
        default: return wire::OutcomeCode::refused;
    }
}

std::string_view text_of(WatchRefusal refusal) {
    switch (refusal) {
        case WatchRefusal::bad_name: return "there is nothing of that name to watch";
        case WatchRefusal::not_admitted: return "not admitted";
        case WatchRefusal::not_gateway: return "only a gateway can be watched";
        case WatchRefusal::off_duty: return "not on duty";
        case WatchRefusal::too_often: return "watched too often";
        case WatchRefusal::full: return "too many watch";
        case WatchRefusal::count_: break;
    }
    return "refused";
}

wire::WatchGoneCause gone_cause(directory::RemovalCause cause) {
    switch (cause) {
        case directory::RemovalCause::left: return wire::WatchGoneCause::left;
        case directory::RemovalCause::died: return wire::WatchGoneCause::died;
        case directory::RemovalCause::stale:
        case directory::RemovalCause::unlisted: return wire::WatchGoneCause::stale;
        case directory::RemovalCause::displaced: return wire::WatchGoneCause::displaced;
        case directory::RemovalCause::expelled: break;
    }
    return wire::WatchGoneCause::expelled;
}

std::uint32_t age_ms(base::Duration age) {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(age).count();
    return static_cast<std::uint32_t>(std::clamp<std::int64_t>(ms, 0, std::numeric_limits<std::uint32_t>::max()));
}

void append(base::Bytes& chunk, const wire::WatchFrame& frame) {
    const base::Bytes bytes = wire::encode(frame);
    chunk.insert(chunk.end(), bytes.begin(), bytes.end());
}

constexpr std::size_t kWordOverhead = 64;

std::size_t cost_of(const wire::WatchFrame& frame) {
    const auto* told = std::get_if<wire::WatchEntry>(&frame);
    return kWordOverhead + (told != nullptr ? told->signed_message.size() : 0);
}

}  // namespace

// Admission comes first, so that an outsider learns nothing else.
std::optional<WatchRefusal> WatchServer::judge(const base::EndpointId& peer,
                                               const std::optional<wire::WatchTarget>& target,
                                               const fabric::Backbone& backbone) const {
    if (!admission_.is_guest(peer)) return WatchRefusal::not_admitted;
    if (!target || target->gateway != directory_.self()) return WatchRefusal::bad_name;
    if (config_.type != node::kGatewayType) return WatchRefusal::not_gateway;
    if (target->subject == wire::WatchSubject::meshes) {
        if (!admission_.is_member(peer) || directory_.find(peer) == nullptr) return WatchRefusal::not_admitted;
        if (!backbone.on_duty()) return WatchRefusal::off_duty;
    }
    const bool full = watchers_.size() >= kWatchersMax && !watches(peer, target->subject);
    return full ? std::optional(WatchRefusal::full) : std::nullopt;
}

std::optional<OwnStream> WatchServer::watches(const base::EndpointId& peer, wire::WatchSubject subject) const {
    for (const auto& [stream, watcher] : watchers_)
        if (watcher.peer == peer && watcher.subject == subject) return stream;
    return std::nullopt;
}

void WatchServer::refuse(const base::EndpointId& peer, const wire::OpenStream& asked, WatchRefusal refusal,
                         ServerEffects& out) {
    ++counters_.refused[static_cast<std::size_t>(refusal)];
    wire::Outcome outcome;
    outcome.sequence = asked.sequence;
    outcome.code = code_of(refusal);
    outcome.payload = base::to_bytes(text_of(refusal));
    out.push_back(delivery::SendOutcome{peer, std::move(outcome)});
}

void WatchServer::on_open(const base::EndpointId& peer, const wire::OpenStream& asked, const fabric::Backbone& backbone,
                          base::TimePoint now, ServerEffects& out) {
    const auto target = wire::parse_watch_target(asked.name);
    if (const auto refusal = judge(peer, target, backbone)) return refuse(peer, asked, *refusal, out);
    if (const auto older = watches(peer, target->subject)) {
        ++counters_.replaced;
        drop(watchers_.find(*older), kWatchReplaced, out);
    }
    ++counters_.taken;
    const OwnStream stream{StreamOpener::them, next_++};
    Watcher& watcher = watchers_[stream];
    watcher.peer = peer;
    watcher.subject = target->subject;
    if (target->subject == wire::WatchSubject::meshes) {
        for (const auto& [mesh, known] : backbone.table().meshes())
            add_word(watcher, {now, wire::WatchMesh{mesh, wire::WatchMeshChange::appeared}});
        add_word(watcher, {now, wire::WatchWhole{}});
    }
    out.push_back(TakeStream{peer, asked.sequence, stream});
    pump(stream, watcher, now, out);
}

directory::Observers WatchServer::observers() const {
    using enum directory::Observers;
    directory::Observers found = config_.type == node::kConsoleType ? some : none;
    for (const auto& [stream, watcher] : watchers_)
        if (watcher.subject == wire::WatchSubject::directory) found = some;
    return found;
}

void WatchServer::add_word(Watcher& watcher, Update word) {
    watcher.words_bytes += cost_of(word.frame);
    watcher.words.push_back(std::move(word));
    if (watcher.words_bytes <= kWatchBehindMax) return;
    watcher.dropped = true;
    watcher.words.clear();
    watcher.words_bytes = 0;
}

// Entries that the snapshot has not reached need no update: it will send their latest state.
void WatchServer::accepted(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) {
    for (auto& [stream, watcher] : watchers_) {
        if (watcher.subject != wire::WatchSubject::directory || watcher.dropped) continue;
        const bool told = watcher.stage == Stage::whole || (watcher.told && about <= *watcher.told);
        if (!told) continue;
        add_word(watcher, {now, wire::WatchEntry{0, base::Bytes(envelope.begin(), envelope.end())}});
    }
}

void WatchServer::on_removed(const base::EndpointId& id, directory::RemovalCause cause, base::TimePoint now) {
    for (auto& [stream, watcher] : watchers_) {
        if (watcher.subject != wire::WatchSubject::directory || watcher.dropped) continue;
        const bool told = watcher.stage == Stage::whole || (watcher.told && id <= *watcher.told);
        if (told) add_word(watcher, {now, wire::WatchGone{id, gone_cause(cause)}});
    }
}

void WatchServer::on_mesh(std::string_view mesh, wire::WatchMeshChange change, base::TimePoint now) {
    for (auto& [stream, watcher] : watchers_)
        if (watcher.subject == wire::WatchSubject::meshes && !watcher.dropped)
            add_word(watcher, {now, wire::WatchMesh{std::string(mesh), change}});
}

void WatchServer::on_off_duty(ServerEffects& out) {
    for (auto it = watchers_.begin(); it != watchers_.end();) {
        const auto next = std::next(it);
        if (it->second.subject == wire::WatchSubject::meshes) drop(it, kWatchOffDuty, out);
        it = next;
    }
}

void WatchServer::pump(base::TimePoint now, ServerEffects& out) {
    for (auto it = watchers_.begin(); it != watchers_.end();) {
        const auto next = std::next(it);
        if (it->second.dropped) {
            ++counters_.slow;
            drop(it, kWatchSlow, out);
        } else {
            pump(it->first, it->second, now, out);
        }
        it = next;
    }
}

void WatchServer::pump(const OwnStream& stream, Watcher& watcher, base::TimePoint now, ServerEffects& out) {
    if (watcher.said || watcher.blocked_since) return;
    base::Bytes chunk = std::move(watcher.rest);
    watcher.rest.clear();
    fill(watcher, now, chunk);
    if (chunk.empty()) return;
    counters_.bytes += chunk.size();
    watcher.said = true;
    watcher.said_at = now;
    out.push_back(SayOnStream{stream, std::move(chunk)});
}

void WatchServer::fill(Watcher& watcher, base::TimePoint now, base::Bytes& chunk) {
    if (watcher.stage == Stage::begin) {
        append(chunk, wire::WatchBegin{wire::kWatchVersion, config_.mesh, age_ms(config_.staleness)});
        const bool of_members = watcher.subject == wire::WatchSubject::directory;
        watcher.stage = of_members ? Stage::telling : Stage::whole;
    }
    if (watcher.stage == Stage::telling) tell_directory(watcher, now, chunk);
    while (watcher.stage == Stage::whole && !watcher.words.empty() && chunk.size() < kWatchChunk) {
        Update word = std::move(watcher.words.front());
        watcher.words.pop_front();
        watcher.words_bytes -= cost_of(word.frame);
        if (auto* told = std::get_if<wire::WatchEntry>(&word.frame)) {
            told->age_ms = age_ms(now - word.heard);
            ++counters_.signed_messages;
        }
        append(chunk, word.frame);
    }
    if (chunk.empty() && now - watcher.said_at >= kWatchBeat) append(chunk, wire::WatchBeat{});
}

void WatchServer::tell_directory(Watcher& watcher, base::TimePoint now, base::Bytes& chunk) {
    const auto& entries = directory_.entries();
    auto it = watcher.told ? entries.upper_bound(*watcher.told) : entries.begin();
    for (; it != entries.end() && chunk.size() < kWatchChunk; ++it) {
        const directory::Entry& entry = it->second;
        const bool own = entry.source == directory::Source::self;
        const base::Duration age = own ? base::Duration{} : now - entry.heard_at;
        append(chunk, wire::WatchEntry{age_ms(age), entry.envelope()});
        ++counters_.signed_messages;
        watcher.told = it->first;
    }
    if (it != entries.end()) return;
    append(chunk, wire::WatchWhole{});
    watcher.stage = Stage::whole;
}

void WatchServer::drop(Watchers::iterator it, std::uint32_t code, ServerEffects& out) {
    out.push_back(ResetStream{it->first, code});
    watchers_.erase(it);
}

void WatchServer::on_taken(const OwnStream& stream, base::Bytes untaken, base::TimePoint now, ServerEffects& out) {
    const auto it = watchers_.find(stream);
    if (it == watchers_.end()) return;
    Watcher& watcher = it->second;
    watcher.said = false;
    watcher.rest = std::move(untaken);
    if (!watcher.rest.empty()) watcher.blocked_since = now;
    pump(stream, watcher, now, out);
}

void WatchServer::on_room(const OwnStream& stream, base::TimePoint now, ServerEffects& out) {
    const auto it = watchers_.find(stream);
    if (it == watchers_.end()) return;
    it->second.blocked_since.reset();
    pump(stream, it->second, now, out);
}

void WatchServer::on_bytes(const OwnStream& stream, ServerEffects& out) {
    const auto it = watchers_.find(stream);
    if (it == watchers_.end()) return;
    ++counters_.rubbish;
    drop(it, kWatchRubbish, out);
}

void WatchServer::on_over(const OwnStream& stream) {
    watchers_.erase(stream);
}

void WatchServer::on_deadline(base::TimePoint now, ServerEffects& out) {
    for (auto& [stream, watcher] : watchers_)
        if (watcher.blocked_since && now - *watcher.blocked_since >= kWatchStalled) watcher.dropped = true;
    pump(now, out);
}

std::optional<base::TimePoint> WatchServer::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const auto& [stream, watcher] : watchers_) {
        const auto due = watcher.blocked_since ? *watcher.blocked_since + kWatchStalled : watcher.said_at + kWatchBeat;
        if (!watcher.said) next = base::earliest(next, due);
    }
    return next;
}

std::size_t WatchServer::waiting_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [stream, watcher] : watchers_)
        bytes += watcher.words_bytes + watcher.rest.size();
    return bytes;
}

}  // namespace grapevine::services
