#include "net/paths/address_lookup.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::paths {

namespace {

// Removes the entry that expires first.
template <typename Map>
void displace_first_to_end(Map& map) {
    map.erase(std::min_element(map.begin(), map.end(),
                               [](const auto& a, const auto& b) { return a.second.until < b.second.until; }));
}

bool is_relay(const wire::TransportAddr& addr) {
    return std::holds_alternative<wire::RelayUrl>(addr);
}

bool can_be_tried(const wire::TransportAddr& addr) {
    const auto* direct = std::get_if<base::SocketAddr>(&addr);
    return is_relay(addr) || (direct != nullptr && direct->port != 0 && !direct->is_unspecified());
}

}  // namespace

void AddressLookup::on_hint(const Hint& hint, base::TimePoint now) {
    ++counters_.hints;
    std::vector<wire::TransportAddr> addrs;
    for (const wire::TransportAddr& addr : hint.addr.addrs)
        if (can_be_tried(addr) && addrs.size() < config_.addrs_max) addrs.push_back(addr);
    if (hint.addr.id == self_ || addrs.empty()) return;
    forget_old(now);
    const auto known = hints_.find(hint.addr.id);
    if (known == hints_.end() && !has_room_for(hint)) return;
    Known& entry = known == hints_.end() ? hints_[hint.addr.id] : known->second;
    if (known == hints_.end()) entry.heard = now;
    // Keep an earlier claim of membership, because some discovery mechanisms do not report the mesh.
    const MeshClaim claim = hint.mesh == MeshClaim::ours ? hint.mesh : entry.hint.mesh;
    entry.hint = hint;
    entry.hint.mesh = claim;
    entry.hint.addr.addrs = std::move(addrs);
    entry.until = std::max(entry.until, now + hint.lifetime);
}

void AddressLookup::forget_old(base::TimePoint now) {
    std::erase_if(hints_, [&](const auto& entry) { return entry.second.until <= now; });
}

bool AddressLookup::has_room_for(const Hint& hint) {
    const auto of_sender = std::count_if(hints_.begin(), hints_.end(), [&](const auto& entry) {
        return hint.sender && entry.second.hint.sender == hint.sender;
    });
    if (static_cast<std::size_t>(of_sender) >= config_.hints_of_sender_max) {
        ++counters_.refused_sender;
        return false;
    }
    if (hints_.size() >= config_.hints_max) {
        displace_first_to_end(hints_);
        ++counters_.displaced;
    }
    return true;
}

void AddressLookup::want(const base::EndpointId& id, base::TimePoint now) {
    if (id == self_ || wanted_.size() >= config_.wanted_max) return;
    wanted_.try_emplace(id, Wanted{now, config_.ask_first});
}

void AddressLookup::set_connectivity(Connectivity connectivity, base::TimePoint now) {
    if (connectivity != connectivity_) lonely_since_ = now;
    connectivity_ = connectivity;
}

// Returns the earliest time at which one of the hint's addresses may be tried.
std::optional<base::TimePoint> AddressLookup::awake_at(const Known& known) const {
    std::optional<base::TimePoint> first;
    for (const wire::TransportAddr& addr : known.hint.addr.addrs) {
        const auto silent = silent_.find(addr);
        first = base::earliest(first, silent == silent_.end() ? known.heard : silent->second.until);
    }
    return first;
}

// Returns when the hint should be tried, or nullopt if no attempt is needed or possible before it expires.
std::optional<base::TimePoint> AddressLookup::due(const Known& known) const {
    const auto awake = awake_at(known);
    if (!awake) return std::nullopt;
    std::optional<base::TimePoint> due;
    if (wanted_.contains(known.hint.addr.id))
        due = known.heard;
    else if (known.hint.mesh == MeshClaim::ours)
        due = connectivity_ == Connectivity::isolated ? std::max(known.heard, lonely_since_) + config_.gather
                                                      : known.heard + config_.settle;
    if (due) due = std::max(*due, *awake);
    return due && *due < known.until ? due : std::nullopt;
}

const AddressLookup::Known* AddressLookup::choose(base::TimePoint now) {
    const Known* chosen = nullptr;
    const bool is_lonely = connectivity_ == Connectivity::isolated;
    for (auto entry = hints_.begin(); entry != hints_.end();) {
        const auto& [id, known] = *entry;
        const auto at = due(known);
        const bool is_ripe = at && *at <= now;
        const bool is_wanted = wanted_.contains(id);
        if (is_ripe && !is_wanted && !is_lonely && (mesh_.is_member(id) || !mesh_.speaks())) {
            entry = hints_.erase(entry);  // Not needed. A hint that is still valid will be received again.
            continue;
        }
        if (is_ripe && (chosen == nullptr || (is_wanted && !wanted_.contains(chosen->hint.addr.id)))) chosen = &known;
        ++entry;
    }
    return chosen;
}

void AddressLookup::begin(const Known& known, base::TimePoint now, LookupEffects& out) {
    wire::EndpointAddr peer{known.hint.addr.id, {}};
    for (const wire::TransportAddr& addr : known.hint.addr.addrs) {
        const auto silent = silent_.find(addr);
        if (silent == silent_.end() || silent->second.until <= now) peer.addrs.push_back(addr);
    }
    ++counters_.tried;
    const bool by_relay = std::any_of(peer.addrs.begin(), peer.addrs.end(), is_relay);
    attempt_ = Attempt{peer, now + (by_relay ? config_.attempt_by_relay : config_.attempt)};
    out.emplace_back(TryFound{std::move(peer)});
}

void AddressLookup::on_attempt_over(const base::EndpointId& id, Answer answer, base::TimePoint now) {
    if (!attempt_ || attempt_->peer.id != id) return;
    const Attempt over = *std::exchange(attempt_, std::nullopt);
    if (answer == Answer::came) {
        ++counters_.answered;
        hints_.erase(id);  // The address book tracks the peer from now on.
    }
    for (const wire::TransportAddr& addr : over.peer.addrs) {
        if (answer == Answer::came) {
            silent_.erase(addr);
            continue;
        }
        if (silent_.size() >= config_.silent_max && !silent_.contains(addr)) {
            displace_first_to_end(silent_);
            ++counters_.displaced;
        }
        Silent& silent = silent_[addr];
        silent.rest = std::clamp(silent.rest * 2, config_.retry_first, config_.retry_max);
        silent.until = now + silent.rest;
    }
}

void AddressLookup::ask(base::TimePoint now, LookupEffects& out) {
    for (auto& [id, wanted] : wanted_) {
        if (wanted.ask_at > now) continue;
        out.emplace_back(LookUp{id});
        wanted.ask_at = now + wanted.pause;
        wanted.pause = std::min(wanted.pause * 2, config_.ask_max);
    }
}

void AddressLookup::on_deadline(base::TimePoint now, LookupEffects& out) {
    ask(now, out);
    if (attempt_ && !attempt_->is_ended && attempt_->until <= now) {
        attempt_->is_ended = true;
        out.emplace_back(EndAttempt{attempt_->peer.id});
    }
    if (attempt_) return;
    forget_old(now);
    if (const Known* known = choose(now)) begin(*known, now, out);
}

std::optional<base::TimePoint> AddressLookup::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const auto& [id, wanted] : wanted_)
        next = base::earliest(next, wanted.ask_at);
    if (attempt_) return attempt_->is_ended ? next : base::earliest(next, attempt_->until);
    for (const auto& [id, known] : hints_)
        next = base::earliest(next, due(known));
    return next;
}

}  // namespace grapevine::paths
