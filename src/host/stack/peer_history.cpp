#include "host/stack/peer_history.hpp"

#include <algorithm>
#include <chrono>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kTextMax = 256;  // The maximum length of an event's text, in bytes.
constexpr std::size_t kJoinsKeptMax = 128;

std::string purpose_of(std::string_view alpn) {
    if (alpn == wire::kGossipAlpn) return "gossip link";
    if (alpn == wire::kMeshAlpn) return "session";
    return "connection for '" + base::printable(alpn) + "'";
}

std::string text_of(const quic::CloseReason& reason) {
    std::string text(quic::name(reason.cause));
    std::replace(text.begin(), text.end(), '_', ' ');
    if (!reason.text.empty()) text += ": " + base::printable(reason.text);
    return text;
}

std::string text_of(base::Duration duration) {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
    if (ms < 10'000) return std::to_string(ms) + " ms";
    return std::to_string(ms / 1000) + " s";
}

std::string text_of(const std::vector<base::SocketAddr>& addrs) {
    return base::joined(addrs, ", ", [](const base::SocketAddr& addr) { return paths::text_of(addr); });
}

HistoryKind kind_of(EntryChange change) {
    switch (change) {
        case EntryChange::joined:
        case EntryChange::updated: return HistoryKind::joined;
        case EntryChange::left: return HistoryKind::left;
        case EntryChange::died: return HistoryKind::died;
        case EntryChange::stale: return HistoryKind::stale;
        case EntryChange::expelled: return HistoryKind::expelled;
    }
    return HistoryKind::stale;
}

std::string_view words_of(EntryChange change) {
    switch (change) {
        case EntryChange::joined: return "became a member";
        case EntryChange::updated: return "said something new";
        case EntryChange::left: return "said goodbye";
        case EntryChange::died: return "declared dead: suspected, and not refuted in time";
        case EntryChange::stale: return "forgotten: this node no longer hears of it";
        case EntryChange::expelled: return "expelled: no longer admitted";
    }
    return "";
}

bool is_dial(const HistoryConnection& seen) {
    return seen.origin == quic::Origin::outgoing && !seen.up;
}

}  // namespace

const HistoryEvent* last_end(const History& history) {
    const auto found = std::find_if(history.events.rbegin(), history.events.rend(), [](const HistoryEvent& event) {
        return event.kind == HistoryKind::left || event.kind == HistoryKind::died || event.kind == HistoryKind::stale ||
               event.kind == HistoryKind::expelled;
    });
    return found == history.events.rend() ? nullptr : &*found;
}

History& PeerHistory::history_of_peer(const base::EndpointId& peer) {
    counters_.subjects_forgotten += peers_.make_room(peer, config_.subjects_max) ? 1U : 0U;
    return peers_.touch(peer);
}

History& PeerHistory::history_of_peer(const std::string& name) {
    counters_.subjects_forgotten += names_.make_room(name, config_.subjects_max) ? 1U : 0U;
    return names_.touch(name);
}

void PeerHistory::tell(History& history, HistoryKind kind, std::string text, std::vector<base::EndpointId> who,
                       base::TimePoint now) {
    if (kind == HistoryKind::dial_failed) dial_failed_at_ = now;
    ++counters_.events;
    if (text.size() > kTextMax) text.resize(kTextMax);
    if (!history.events.empty()) {
        HistoryEvent& last = history.events.back();
        if (last.kind == kind && last.text == text && last.who == who) {
            ++last.times;
            last.last = now;
            return;
        }
    }
    history.events.push_back({now, now, 1, kind, std::move(text), std::move(who)});
    if (history.events.size() <= config_.events_max) return;
    forget_one(history);
    ++history.forgotten;
    ++counters_.events_forgotten;
}

void PeerHistory::forget_one(History& history) {
    std::map<HistoryKind, std::size_t> counts;
    for (const HistoryEvent& event : history.events)
        ++counts[event.kind];
    const auto most = std::max_element(counts.begin(), counts.end(),
                                       [](const auto& a, const auto& b) { return a.second < b.second; });
    history.events.erase(std::find_if(history.events.begin(), history.events.end(),
                                      [&](const HistoryEvent& event) { return event.kind == most->first; }));
}

void PeerHistory::on(const Event& event, base::TimePoint now) {
    if (const auto* lied = report_in<fabric::Lied, FabricReport>(event)) return on(*lied, now);
    std::visit(base::Overloaded{[&](const DirectoryChanged& e) { on(e, now); },
                                [&](const SuspicionChanged& e) { on(e, now); }, [&](const SeedRetry& e) { on(e, now); },
                                [&](const AdmissionNews& e) { on(e, now); }, [](const auto&) {}},
               event);
}

void PeerHistory::on(const DirectoryChanged& changed, base::TimePoint now) {
    if (changed.change == EntryChange::updated) return;
    const bool is_full = peers_.size() >= std::min(config_.subjects_max, kJoinsKeptMax);
    if (is_full && changed.change == EntryChange::joined && peers_.find(changed.id) == nullptr) {
        ++counters_.subjects_forgotten;
        return;
    }
    History& history = history_of_peer(changed.id);
    if (!changed.name.empty()) history.name = changed.name;
    history.known.reset();
    std::string text(words_of(changed.change));
    std::vector<base::EndpointId> who = changed.accusers;
    if (changed.change == EntryChange::joined) {
        history.known = KnownSince{now, changed.known_via, changed.told_by};
        text += ", known by " + (changed.known_via.empty() ? "itself" : changed.known_via);
        if (changed.told_by) who.push_back(*changed.told_by);
    }
    tell(history, kind_of(changed.change), std::move(text), std::move(who), now);
}

void PeerHistory::on(const SuspicionChanged& changed, base::TimePoint now) {
    History& history = history_of_peer(changed.accused);
    if (!changed.name.empty()) history.name = changed.name;
    if (changed.step == SuspicionStep::suspected)
        return tell(history, HistoryKind::suspected, std::string(wire::reason_text(changed.reason)), {changed.accuser},
                    now);
    tell(history, HistoryKind::refuted, "the suspicion was refuted", {}, now);
}

void PeerHistory::on(const SeedRetry& retry, base::TimePoint now) {
    tell(history_of_peer(retry.seed), HistoryKind::seed_retry,
         "a seed, to be tried again: " + base::printable(retry.reason, kTextMax), {}, now);
}

void PeerHistory::on(const AdmissionNews& news, base::TimePoint now) {
    const bool of_peer = news.event == AdmissionEvent::denied || news.event == AdmissionEvent::put_out;
    if (!of_peer && news.event != AdmissionEvent::refused) return;
    const std::string text = of_peer ? news.text : "does not admit this node: " + news.text;
    tell(history_of_peer(news.peer), of_peer ? HistoryKind::not_admitted : HistoryKind::refused,
         base::printable(text, kTextMax), {}, now);
}

void PeerHistory::on(const fabric::Lied& lied, base::TimePoint now) {
    tell(history_of_peer(lied.gateway), HistoryKind::lied,
         "its answer to a query is invalid: " + std::string(fabric::name(lied.lie)), {}, now);
}

// If the message was not addressed to the peer's own name or id, the failure is also recorded under the name used,
// because that name may resolve to another peer next time.
void PeerHistory::on(const delivery::Finished& finished, base::TimePoint now) {
    if (finished.ending == delivery::Ending::acknowledged || finished.ending == delivery::Ending::cancelled) return;
    const std::string target = base::printable(finished.name);
    std::string ending(delivery::name(finished.ending));
    std::replace(ending.begin(), ending.end(), '_', ' ');
    std::string text = "a message to '" + target + "' ended: " + ending;
    if (finished.handled != delivery::Handled::no)
        text += finished.handled == delivery::Handled::yes ? ", handled" : ", perhaps handled";
    if (!finished.payload.empty()) text += ": " + base::printable(base::as_text(finished.payload));
    if (finished.peer) tell(history_of_peer(*finished.peer), HistoryKind::send_failed, text, {}, now);
    const History* peer = finished.peer ? of(*finished.peer) : nullptr;
    if (peer != nullptr && (peer->name == finished.name || finished.peer->hex() == finished.name)) return;
    std::vector<base::EndpointId> who;
    if (finished.peer) who.push_back(*finished.peer);
    tell(history_of_peer(target), HistoryKind::send_failed, std::move(text), std::move(who), now);
}

TriedAddress& PeerHistory::tried(History& history, const base::SocketAddr& addr) {
    std::vector<TriedAddress>& all = history.tried;
    const auto known = std::find_if(all.begin(), all.end(), [&](const TriedAddress& one) { return one.addr == addr; });
    if (known != all.end()) return *known;
    if (all.size() >= config_.addresses_max) all.erase(all.begin());
    all.push_back({addr, {}});
    return all.back();
}

void PeerHistory::dialled(quic::ConnectionRef connection, const base::EndpointId& peer, std::string_view alpn,
                          const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    if (watched_.size() >= config_.dials_max) {
        ++counters_.dials_unwatched;
        return;
    }
    watched_[connection] = {{connection, peer, std::string(alpn), quic::Origin::outgoing, now, false}, addrs};
    History& history = history_of_peer(peer);
    for (const base::SocketAddr& addr : addrs) {
        TriedAddress& one = tried(history, addr);
        one.at = now;
        one.fate = AddressFate::trying;
    }
}

void PeerHistory::no_session(const base::EndpointId& peer, transport::SessionEnd end, std::string_view why,
                             base::TimePoint now) {
    History& history = history_of_peer(peer);
    const bool told =
        !history.events.empty() && history.events.back().last == now &&
        (history.events.back().kind == HistoryKind::dial_failed || history.events.back().kind == HistoryKind::closed);
    if (told && end != transport::SessionEnd::refused) return;
    const bool made = end != transport::SessionEnd::refused && end != transport::SessionEnd::unreachable;
    const HistoryKind kind = made ? HistoryKind::closed : HistoryKind::dial_failed;
    tell(history, kind, "no session: " + base::printable(why, kTextMax), {}, now);
}

void PeerHistory::settle(const Watched& dial, AddressFate answered, AddressFate others, const base::SocketAddr* winner,
                         base::TimePoint now) {
    History& history = history_of_peer(dial.seen.peer);
    for (const base::SocketAddr& addr : dial.addrs) {
        TriedAddress& one = tried(history, addr);
        if (winner != nullptr && addr == *winner)
            one.fate = answered;
        else if (one.fate == AddressFate::trying)
            one.fate = others;
        if (winner != nullptr || one.fate != AddressFate::no_answer) one.answered_knock = false;
        one.settled = one.fate;
        one.settled_at = now;
    }
}

void PeerHistory::on_connected(const quic::Connected& event, base::TimePoint now) {
    const auto it = watched_.find(event.connection);
    std::string text = purpose_of(event.alpn);
    if (it != watched_.end()) {
        settle(it->second, AddressFate::answered, AddressFate::passed_over, &event.remote, now);
        text += ": " + paths::text_of(event.remote) + " answered after " + text_of(now - it->second.seen.since);
        it->second.seen.since = now;
        it->second.seen.up = true;
    } else if (event.origin == quic::Origin::outgoing || watched_.size() >= config_.dials_max) {
        ++counters_.dials_unwatched;
        return;
    } else {
        text += ": it dialled, from " + paths::text_of(event.remote);
        watched_[event.connection] = {{event.connection, event.peer, event.alpn, event.origin, now, true}, {}};
    }
    tell(history_of_peer(event.peer), HistoryKind::connected, std::move(text), {}, now);
}

void PeerHistory::on_closed(const quic::Closed& event, base::TimePoint now) {
    const auto it = watched_.find(event.connection);
    if (it == watched_.end()) return;
    const Watched ended = std::move(it->second);
    watched_.erase(it);
    const std::string purpose = purpose_of(ended.seen.alpn);
    if (is_dial(ended.seen)) {
        const bool wrong = event.reason.cause == quic::CloseCause::wrong_peer;
        settle(ended, {}, wrong ? AddressFate::wrong_peer : AddressFate::no_answer, nullptr, now);
        return tell(history_of_peer(ended.seen.peer), HistoryKind::dial_failed,
                    purpose + ": " + text_of(event.reason) + ", tried " + text_of(ended.addrs), {}, now);
    }
    tell(history_of_peer(ended.seen.peer), HistoryKind::closed,
         purpose + " after " + text_of(now - ended.seen.since) + ": " + text_of(event.reason), {}, now);
}

void PeerHistory::path_changed(const paths::PathChanged& changed, const std::string& remote, base::TimePoint now) {
    const bool lost = changed.cause == paths::PathCause::lost;
    std::string text = "now by " + remote + ", before by " + paths::text_of(changed.from);
    if (lost)
        text += ", which was silent for " + text_of(changed.silence);
    else if (changed.cause == paths::PathCause::narrow)
        text += ", which drops large packets";
    else if (!paths::is_relayed(changed.from))
        text += ", which was slower";
    tell(history_of_peer(changed.peer), HistoryKind::path_changed, std::move(text), {}, now);
}

void PeerHistory::on_knock_answered(const base::SocketAddr& remote) {
    for (const auto& [connection, watched] : watched_)
        if (is_dial(watched.seen) && std::ranges::count(watched.addrs, remote) > 0)
            tried(history_of_peer(watched.seen.peer), remote).answered_knock = true;
}

void PeerHistory::on_peer_dial_unanswered(const base::EndpointId& peer, base::TimePoint now) {
    tell(history_of_peer(peer), HistoryKind::dial_failed, "it dials this node, and has had no answer so far", {}, now);
}

void PeerHistory::on_unreachable(const base::SocketAddr& remote, quic::Unreachable what) {
    const AddressFate fate = what == quic::Unreachable::port ? AddressFate::nobody_listens : AddressFate::no_route;
    for (const auto& [connection, watched] : watched_) {
        const bool asked = std::find(watched.addrs.begin(), watched.addrs.end(), remote) != watched.addrs.end();
        if (asked && is_dial(watched.seen)) tried(history_of_peer(watched.seen.peer), remote).fate = fate;
    }
}

std::vector<base::EndpointId> PeerHistory::called(std::string_view name) const {
    std::vector<base::EndpointId> out;
    for (const auto& [id, entry] : peers_.all())
        if (entry.first.name == name || entry.first.name_elsewhere == name ||
            entry.first.name_elsewhere.starts_with(std::string(name) + '.'))
            out.push_back(id);
    return out;
}

std::optional<base::EndpointId> PeerHistory::last_gone_of(std::string_view type) const {
    std::optional<base::EndpointId> gone;
    base::TimePoint gone_at;
    const std::string prefix = std::string(type) + '.';
    for (const auto& [id, entry] : peers_.all()) {
        if (entry.first.known || !entry.first.name.starts_with(prefix)) continue;
        const HistoryEvent* end = last_end(entry.first);
        if (end == nullptr || (gone && end->last < gone_at)) continue;
        gone = id;
        gone_at = end->last;
    }
    return gone;
}

std::vector<base::EndpointId> PeerHistory::beginning_with(std::string_view digits) const {
    std::vector<base::EndpointId> out;
    for (const auto& [id, entry] : peers_.all())
        if (id.hex().starts_with(digits)) out.push_back(id);
    return out;
}

std::vector<base::EndpointId> PeerHistory::unanswered(base::TimePoint from, base::TimePoint until) const {
    if (dial_failed_at_ < from) return {};
    std::vector<base::EndpointId> out;
    for (const auto& [id, entry] : peers_.all()) {
        const std::vector<HistoryEvent>& events = entry.first.events;
        const auto connected =
            std::ranges::find(events.rbegin(), events.rend(), HistoryKind::connected, &HistoryEvent::kind);
        const auto last = std::ranges::find(events.rbegin(), connected, HistoryKind::dial_failed, &HistoryEvent::kind);
        if (!entry.first.known || last == connected || last->last < from) continue;
        const auto first =
            std::ranges::find(connected.base(), events.end(), HistoryKind::dial_failed, &HistoryEvent::kind);
        if (first->first <= until) out.push_back(id);
    }
    return out;
}

std::vector<HistoryConnection> PeerHistory::connections_with(const base::EndpointId& peer) const {
    std::vector<HistoryConnection> out;
    for (const auto& [connection, watched] : watched_)
        if (watched.seen.peer == peer) out.push_back(watched.seen);
    return out;
}

}  // namespace grapevine::stack
