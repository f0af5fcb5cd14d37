// Resolves a name to a peer, and collects what this node knows about it.

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "host/stack/stack_impl.hpp"
#include "kernel/wire/names.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kDigitsMin = 4;  // The shortest id prefix that is accepted.
// How long to wait before an address counts as unanswered. Longer than any round trip.
constexpr base::Duration kAnswerMax = std::chrono::seconds(1);
constexpr base::Duration kQuietMax = std::chrono::seconds(2);  // A live link is never silent for this long.
constexpr base::Duration kTriedLately = std::chrono::minutes(10);
// A failed dial shows that a member is cut off only if its age is between these two. By kCutOffAfter, the mesh would
// have detected that the peer is dead.
constexpr base::Duration kCutOffAfter = std::chrono::seconds(10);
constexpr base::Duration kCutOffFor = std::chrono::minutes(10);

bool is_start_of_id(std::string_view text) {
    return text.size() >= kDigitsMin && text.size() <= 64 && std::all_of(text.begin(), text.end(), [](char c) {
               return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
           });
}

std::optional<fabric::CacheRow> row_called(const std::vector<fabric::CacheRow>& rows, std::string_view name) {
    const auto found = std::find_if(rows.begin(), rows.end(), [&](const fabric::CacheRow& row) {
        return (row.id && (row.member == name || row.id->hex() == name)) || row.asked == name;
    });
    return found == rows.end() ? std::nullopt : std::optional(*found);
}

void add_once(std::vector<base::EndpointId>& ids, const base::EndpointId& id) {
    if (std::find(ids.begin(), ids.end(), id) == ids.end()) ids.push_back(id);
}

// Leaves have no history, since they are in no directory.
std::optional<base::EndpointId> last_seen_of(const admission::Roster& roster, const wire::NameParts& name) {
    std::optional<std::pair<std::uint64_t, base::EndpointId>> last;
    for (const auto& [id, entry] : roster.members())
        if (entry.type == name.type && (!last || entry.last_seen_unix_s > last->first) &&
            (name.digits.empty() || id.hex().starts_with(name.digits)))
            last.emplace(entry.last_seen_unix_s, id);
    return last ? std::optional(last->second) : std::nullopt;
}

// Whether the address has not answered lately. If a dial has only just begun, the previous dial's result counts.
bool is_unanswered(const TriedAddress& tried, base::TimePoint now) {
    if (tried.fate == AddressFate::trying && now - tried.at >= kAnswerMax) return true;
    const bool has_just_begun = tried.fate == AddressFate::trying;
    if (has_just_begun && now - tried.settled_at > kTriedLately) return false;
    const AddressFate fate = has_just_begun ? tried.settled : tried.fate;
    return fate == AddressFate::no_answer || fate == AddressFate::no_route || fate == AddressFate::nobody_listens;
}

std::vector<std::string> unanswered(const Why& why, const paths::RelayAddrs& relays, base::TimePoint now) {
    std::vector<std::string> texts;
    if (!why.history) return texts;
    base::TimePoint since = now - kTriedLately;  // A connection supersedes the failures before it.
    for (const HistoryEvent& event : why.history->events)
        if (event.kind == HistoryKind::connected) since = std::max(since, event.last);
    for (const TriedAddress& tried : why.history->tried)
        if (tried.at >= since && is_unanswered(tried, now)) texts.push_back(relays.text(tried.addr));
    return texts;
}

bool was_refused(const History& history) {
    return std::ranges::count(history.tried, AddressFate::nobody_listens, &TriedAddress::fate) > 0;
}

bool has_relay(const std::vector<WhyAddress>& addresses) {
    return std::any_of(addresses.begin(), addresses.end(), [](const WhyAddress& address) {
        return std::holds_alternative<wire::RelayUrl>(address.candidate.addr);
    });
}

Obstacle obstacle_to_former_member(const Why& why) {
    const HistoryEvent* end = last_end(*why.history);
    const bool was_silent = end != nullptr && (end->kind == HistoryKind::died || end->kind == HistoryKind::stale);
    if (!was_silent || was_refused(*why.history)) return {};
    return {has_relay(why.addresses) ? ObstacleKind::relay_silent : ObstacleKind::fell_silent, {}};
}

// Returns the likely reason why a running peer answers at none of these addresses.
ObstacleKind cause_of_silence(const std::vector<WhyAddress>& addresses, const paths::OwnAddresses& own) {
    std::vector<paths::Candidate> direct;
    for (const WhyAddress& address : addresses)
        if (std::holds_alternative<base::SocketAddr>(address.candidate.addr)) direct.push_back(address.candidate);
    if (obstacle_of(direct, nullptr, own) == ObstacleKind::other_version) return ObstacleKind::other_version;
    return has_relay(addresses) ? ObstacleKind::relay_silent : ObstacleKind::filtered;
}

// Whether the path looks like a predicted NAT port (net/paths/observed_addresses.hpp). Peers do not mark these in a
// hole punch, so they are recognized by being slightly above a known port.
bool is_predicted(const paths::PathRow& path, const Why& why) {
    const auto is_known = [&](const WhyAddress& address) {
        return address.path && address.path->remote == path.remote;
    };
    const bool is_unverified = !path.is_active && !path.answered_at && !paths::is_relayed(path.remote);
    if (!is_unverified || std::any_of(why.addresses.begin(), why.addresses.end(), is_known)) return false;
    constexpr int kAboveMax = paths::kPredictedPorts * paths::kCountedStepMax;
    return std::any_of(why.paths.begin(), why.paths.end(), [&](const WhyPath& other) {
        const base::SocketAddr& below = other.row.remote;
        const int above = path.remote.port - below.port;
        return below.family == path.remote.family && below.ip == path.remote.ip && above > 0 && above <= kAboveMax;
    });
}

}  // namespace

// Resolves the name from the directory first, then from gateways' answers, then from the local history, and
// last from the roster.
void Stack::Impl::identify(Why& why, base::TimePoint now) const {
    const auto member = node_.resolve(why.asked);
    if (member) {
        why.id = *member;
        return;
    }
    const std::string full = node_.full_name(why.asked).value_or(why.asked);
    const auto parts = wire::split_name(full);
    if (const auto away = base::EndpointId::parse(parts ? parts->digits : "");
        away && (peer_history_.of(*away) != nullptr || (services_ && services_->issuing.roster().find(*away)))) {
        why.id = *away;
        return;
    }
    const auto cached = services_ ? services_->lookup.cache(now) : std::vector<fabric::CacheRow>{};
    why.cache = row_called(cached, why.asked);
    const bool is_start = is_start_of_id(why.asked);
    for (const DirectoryRow& row : node_.directory(now))
        if (row.name.starts_with(why.asked + ".") || row.name.starts_with(full + ".") ||
            (is_start && row.id.hex().starts_with(why.asked)))
            why.fits.push_back(row.id);
    for (const fabric::CacheRow& row : cached)
        if (row.id && (row.asked == why.asked || row.member == why.asked)) add_once(why.fits, *row.id);
    if (why.fits.empty()) why.fits = peer_history_.called(full);
    if (why.fits.empty() && is_start) why.fits = peer_history_.beginning_with(why.asked);
    if (why.fits.empty())
        if (const auto last = peer_history_.last_gone_of(full)) why.fits.push_back(*last);
    if (why.fits.empty() && parts && services_ && parts->mesh == config_.mesh->mesh)
        if (const auto last = last_seen_of(services_->issuing.roster(), *parts)) why.fits.push_back(*last);
    if (why.fits.size() > 1) {
        why.acquaintance = Acquaintance::several;
    } else if (!why.fits.empty()) {
        why.id = why.fits.front();
        why.fits.clear();
    }
}

// Fills in `why` for an identified peer.
void Stack::Impl::tell_of(Why& why, const base::EndpointId& id, base::TimePoint now) const {
    const History* history = peer_history_.of(id);
    if (history != nullptr) why.history = *history;
    for (DirectoryRow& row : node_.directory(now))
        if (row.id == id) why.row = std::move(row);
    if (const node::Contact* contact = why.row ? nullptr : node_.contact(id)) why.contact = *contact;
    const admission::RosterEntry* admitted = services_ ? services_->issuing.roster().find(id) : nullptr;
    if (admitted != nullptr && !why.row && !why.contact && !services_->admission.is_removed(id))
        why.admitted_seen = {admitted->last_seen_unix_s * 1000};
    if (id == endpoint_.id())
        why.acquaintance = Acquaintance::self;
    else if (why.row)
        why.acquaintance = Acquaintance::member;
    else if (why.contact)
        why.acquaintance = Acquaintance::contact;
    else if (why.cache && why.cache->id == id)
        why.acquaintance = Acquaintance::elsewhere;
    else
        why.acquaintance = history != nullptr && !history->name.empty() ? Acquaintance::gone : Acquaintance::met;
    why.name = why.row                                        ? why.row->name
               : why.cache                                    ? why.cache->member
               : history != nullptr && !history->name.empty() ? history->name
                                                              : id.short_hex();
    if (why.acquaintance == Acquaintance::met && history != nullptr && !history->name_elsewhere.empty())
        why.name = history->name_elsewhere;
    if (why.contact) why.name = node_.name_of(id);
    if (why.acquaintance == Acquaintance::met && why.admitted_seen) why.name = services_->issuing.name_of(id);
    const auto neighbors = node_.mesh_neighbors();
    why.is_neighbor = std::find(neighbors.begin(), neighbors.end(), id) != neighbors.end();
    why.is_eager = why.is_neighbor && node_.is_eager(id);
    for (const HistoryConnection& seen : peer_history_.connections_with(id)) {
        WhyConnection row{seen, {}, {}, {}};
        if (const auto stats = endpoint_.stats(seen.connection)) {
            row.remote = stats->remote;
            row.remote_text = node_.relay_addrs().text(stats->remote);
            row.rtt = stats->smoothed_rtt;
            row.silence = seen.up ? now - stats->last_received : base::Duration{};
            row.bytes_sent = stats->bytes_sent;
            row.bytes_received = stats->bytes_received;
            row.packets_lost = stats->packets_lost;
        }
        why.connections.push_back(std::move(row));
    }
    tell_of_paths(why, id, now);
}

void Stack::Impl::tell_of_paths(Why& why, const base::EndpointId& id, base::TimePoint now) const {
    for (const paths::PathRow& path : peer_paths_.rows(id))
        why.paths.push_back({path, node_.relay_addrs().text(path.remote)});
    why.guess = guessing_.row(id);
    for (const paths::Candidate& candidate : node_.addresses(id, now)) {
        WhyAddress row{candidate, {}, {}};
        const auto is_it = [&](const base::SocketAddr& addr) {
            return node_.relay_addrs().transport_addr(addr) == candidate.addr;
        };
        if (why.history)
            for (const TriedAddress& tried : why.history->tried)
                if (is_it(tried.addr)) row.tried = tried;
        for (const WhyPath& path : why.paths)
            if (is_it(path.row.remote)) row.path = path.row;
        why.addresses.push_back(std::move(row));
    }
    for (WhyPath& path : why.paths)
        path.is_predicted = is_predicted(path.row, why);
    why.obstacle = obstacle_to(why, id, now);
}

bool Stack::Impl::knows_relay() const {
    const auto announced = node_.announced();
    return !node_.known_relays().relays.empty() ||
           std::any_of(announced.begin(), announced.end(),
                       [](const auto& addr) { return std::holds_alternative<wire::RelayUrl>(addr); });
}

Obstacle Stack::Impl::obstacle_to_dials(const Why& why, base::TimePoint now) const {
    const auto addrs = node_.addresses(*why.id, now);
    Obstacle out{obstacle_of(addrs, why.history ? &*why.history : nullptr, node_.address_book().own()),
                 unanswered(why, node_.relay_addrs(), now)};
    if (out.tried.empty()) return {};
    const bool is_elsewhere = !why.history->name_elsewhere.empty() && !was_refused(*why.history);
    const bool is_alive = why.row ? why.row->suspected_by.empty() : is_elsewhere;
    const bool is_vague = out.kind == ObstacleKind::silent || out.kind == ObstacleKind::other_network;
    if (!is_alive || !is_vague) return out;
    if (const auto cause = cause_of_silence(why.addresses, node_.address_book().own()); cause != ObstacleKind::filtered)
        out.kind = cause;
    else if (why.row && node_.observed().is_behind_nat() && !knows_relay())
        out.kind = ObstacleKind::no_relay;
    else if (!was_refused(*why.history))
        out.kind = ObstacleKind::filtered;
    return out;
}

Obstacle Stack::Impl::obstacle_to(const Why& why, const base::EndpointId& id, base::TimePoint now) const {
    if (why.acquaintance == Acquaintance::self) return {};
    if (why.acquaintance == Acquaintance::gone) return obstacle_to_former_member(why);
    const auto active = peer_paths_.active(id);
    if (!active) return obstacle_to_dials(why, now);
    Obstacle silent{cause_of_silence(why.addresses, node_.address_book().own()), {}};
    bool is_silent = false;
    for (const WhyPath& path : why.paths) {
        if (path.row.is_narrow)
            return {paths::is_relayed(*active) ? ObstacleKind::narrow : ObstacleKind::too_narrow, {}};
        if (path.row.asked_at && !path.is_predicted) silent.tried.push_back(path.remote_text);
        is_silent = is_silent || path.row.is_doubted;
    }
    const auto is_heard = [](const WhyConnection& row) { return row.seen.up && row.silence < kQuietMax; };
    if (is_silent && std::ranges::none_of(why.connections, is_heard)) return silent;
    if (!paths::is_relayed(*active)) return {};
    if (peer_paths_.is_damped(id, now)) return {ObstacleKind::poor, {}};
    if (node_.observed().all().empty()) return {ObstacleKind::no_udp, {}};
    const paths::PathSearch& search = *peer_paths_.search(id);
    if (search.routers() == paths::RouterPair::both_symmetric) return {ObstacleKind::random_ports, {}};
    const bool is_idle = !search.due() && search.data_at() < now - kQuietMax;
    if (search.searches() == 0 && is_idle) return {ObstacleKind::idle, {}};
    if (!peer_paths_.speaks(id)) return {ObstacleKind::other_program, {}};
    if (why.guess && why.guess->state == paths::GuessState::hopeless) return {ObstacleKind::random_ports, {}};
    if (why.guess && why.guess->state == paths::GuessState::running) return {ObstacleKind::guessing, {}};
    if (why.guess && why.guess->state == paths::GuessState::missed) return {ObstacleKind::not_guessed, {}};
    // Peers may have seen this node before UDP was blocked, so check whether all neighbours are relayed now.
    const auto neighbors = node_.mesh_neighbors();
    const bool are_all_relayed = neighbors.size() > 1 && std::ranges::all_of(neighbors, [&](const auto& neighbor) {
                                     const auto in_use = peer_paths_.active(neighbor);
                                     return in_use && paths::is_relayed(*in_use);
                                 });
    if (are_all_relayed && udp() != UdpState::works) return {ObstacleKind::no_udp, {}};
    if (is_idle) return {ObstacleKind::idle, {}};
    Obstacle closed{ObstacleKind::closed, {}};
    for (const WhyPath& path : why.paths)
        if (path.row.asked_at && !path.row.answered_at && !path.is_predicted) closed.tried.push_back(path.remote_text);
    return closed;
}

// Health checks call this every second, so the cheap conditions that are rarely true come first.
std::vector<base::EndpointId> Stack::Impl::cut_off(base::TimePoint now) const {
    if (!node_.observed().is_behind_nat()) return {};
    auto peers = peer_history_.unanswered(now - kCutOffFor, now - kCutOffAfter);
    if (peers.empty() || knows_relay()) return {};
    std::erase_if(peers, [&](const auto& peer) { return peer_paths_.active(peer).has_value(); });
    return peers;
}

std::vector<NeighborRow> Stack::Impl::neighbors(base::TimePoint now) const {
    std::vector<NeighborRow> rows;
    for (const auto& peer : node_.mesh_neighbors()) {
        NeighborRow row;
        row.id = peer;
        row.name = node_.name_of(peer);
        row.eager = node_.is_eager(peer);
        const auto connection = node_.is_leaf() ? sessions_->attachment(peer) : links_.current(peer);
        if (const auto stats = connection ? endpoint_.stats(*connection) : std::nullopt) {
            row.remote = stats->remote;
            row.remote_text = node_.relay_addrs().text(stats->remote);
            row.rtt = stats->smoothed_rtt;
            row.origin = stats->origin;
            row.silence = now - (node_.is_leaf() ? stats->last_received : links_.last_heard(peer).value_or(now));
        }
        rows.push_back(std::move(row));
    }
    return rows;
}

Why Stack::Impl::why(std::string_view name, base::TimePoint now) const {
    Why why;
    why.asked = wire::split_service(name).node;
    why.name = why.asked;
    identify(why, now);
    if (why.id)
        tell_of(why, *why.id, now);
    else if (const History* history = peer_history_.of(base::printable(name)))
        why.history = *history;
    return why;
}

}  // namespace grapevine::stack
