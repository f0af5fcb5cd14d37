#include <algorithm>

#include "kernel/membership/hyparview.hpp"

// Moves between the views, refilling, and the timers.

namespace grapevine::membership {

// Section 4.3: "a node that receives a high priority request will always accept it, even if it has to drop a random
// member from its active view"; low priority needs a free slot.
HyParView::Taken HyParView::add_active(const EndpointId& peer, const std::optional<wire::PeerData>& data,
                                       wire::Priority priority, Reply reply, TimePoint now, Effects& out) {
    if (!is_active(peer)) {
        const bool invited = reply == Reply::no && (is_former(peer) || is_established(now));
        const bool is_welcome =
            config_.growth == Growth::by_owner && (reply == Reply::no || priority == wire::Priority::high);
        const std::size_t room = invited || is_welcome ? config_.active_view_max : config_.active_view_capacity;
        if (priority == wire::Priority::low && active().size() >= room) return Taken::no;
        const base::SocketAddr network = network_of(peer);
        if (priority == wire::Priority::high && active().size() >= room) evict_for(network, now, out);
        views_.add_active(peer);
        tenures_[peer] = {network, now};
        std::erase_if(former_, [&peer](const Former& f) { return f.peer == peer; });
        out.emplace_back(NeighborUp{peer, priority});
        if (!connected_) {
            connected_ = true;
            out.emplace_back(Rejoined{});
        }
    }
    learn(peer, data, out);
    if (reply == Reply::yes) send_neighbor(peer, priority, RequestKind::answer, now, out);
    return Taken::yes;
}

base::SocketAddr HyParView::network_of(const EndpointId& peer) const {
    const auto source = config_.source_of ? config_.source_of(peer) : std::nullopt;
    return base::network_of(source.value_or(base::SocketAddr{}));
}

std::optional<base::SocketAddr> HyParView::crowded_by(TimePoint now) const {
    const auto network = evictions_.flooded_by(now);
    if (!network || network->is_unspecified()) return std::nullopt;
    const auto is_other = [&](const auto& entry) { return entry.second.network != *network; };
    const auto others = static_cast<std::size_t>(std::ranges::count_if(tenures_, is_other));
    return others * 2 < config_.active_view_capacity ? network : std::nullopt;
}

void HyParView::evict_for(const base::SocketAddr& newcomers_network, TimePoint now, Effects& out) {
    std::vector<Tenure> neighbors;
    for (const EndpointId& peer : active())
        neighbors.push_back(tenures_.at(peer));
    const auto chosen = evictions_.choose(neighbors, config_.active_view_max, newcomers_network, now, rng_);
    if (!chosen) return;
    const EndpointId victim = active()[*chosen];
    ++counters_.evictions;
    out.emplace_back(NeighborDown{victim, DownReason::evicted});
    count(views_.demote(victim));
    send_disconnect(victim, Parting::alive, now, out);
    mark_closing(victim);
    remember_former(victim, config_.take_back_after, now);
    tenures_.erase(victim);
}

void HyParView::remember_former(const EndpointId& peer, Duration ask_after, TimePoint now) {
    if (now - tenures_.at(peer).since < config_.settled_after) return;
    if (former_.size() >= kFormerMax) former_.erase(former_.begin());
    former_.push_back({peer, now + ask_after, 0});
}

bool HyParView::is_former(const EndpointId& peer) const {
    return std::any_of(former_.begin(), former_.end(), [&peer](const Former& f) { return f.peer == peer; });
}

// Invites former neighbours back. One that has filled its view meanwhile refuses.
void HyParView::take_back(TimePoint now, Effects& out) {
    std::erase_if(former_, [&](const Former& former) {
        return former.ask_at <= now && (former.tries >= config_.take_back_tries || !views_.is_passive(former.peer));
    });
    for (Former& former : former_) {
        if (former.ask_at > now) continue;
        ++former.tries;
        former.ask_at = now + config_.take_back_interval;
        if (active().size() < config_.active_view_max) {
            ++counters_.take_backs;
            send_neighbor(former.peer, wire::Priority::low, RequestKind::ask, now, out);
        }
    }
}

// A peer that closed its connection after an orderly Disconnect is alive, so it is kept in the passive view.
void HyParView::lose_active(const EndpointId& peer, DownReason reason, TimePoint now, Effects& out) {
    out.emplace_back(NeighborDown{peer, reason});
    out.emplace_back(DisconnectPeer{peer});
    if (reason == DownReason::disconnected) remember_former(peer, config_.take_back_interval, now);
    tenures_.erase(peer);
    const bool was_closing = closing_.erase(peer);
    if (reason == DownReason::disconnected || (reason == DownReason::connection_closed && was_closing)) {
        count(views_.demote(peer));
        if (reason == DownReason::disconnected) mark_closing(peer);
    } else {
        views_.remove_active(peer);
    }
    refill_backoff_ = config_.refill_interval_min;
    refill_at_.reset();
    const bool few = active().size() < config_.refill_at_once_below ||
                     views_.passive().size() < config_.refill_at_once_passive_below;
    if (reason != DownReason::disconnected || few) refill(&peer, now, out);
    report_if_isolated(out);
}

void HyParView::report_if_isolated(Effects& out) {
    if (connected_ && active().empty()) {
        connected_ = false;
        ++counters_.isolations;
        out.emplace_back(Isolated{});
    }
}

void HyParView::mark_closing(const EndpointId& peer) {
    if (closing_.size() >= config_.active_view_capacity + config_.passive_view_capacity) closing_.erase(closing_[0]);
    closing_.insert(peer);
}

void HyParView::mark_parted(const EndpointId& peer, TimePoint now) {
    std::erase_if(parted_, [&](const Parted& parted) { return parted.peer == peer || parted.until <= now; });
    if (parted_.size() >= kPartedMax) parted_.erase(parted_.begin());
    parted_.push_back({peer, now + config_.parting_hold});
}

bool HyParView::parted_lately(const EndpointId& peer, TimePoint now) const {
    const auto lately = [&](const Parted& parted) { return parted.peer == peer && parted.until > now; };
    return std::any_of(parted_.begin(), parted_.end(), lately);
}

bool HyParView::is_established(TimePoint now) const {
    return started_at_ && now - *started_at_ >= config_.walk_end_after;
}

bool HyParView::below_capacity() const {
    const auto counts = [this](const Request& r) { return r.kind != RequestKind::answer && !is_active(r.peer); };
    const auto asked = static_cast<std::size_t>(std::count_if(requests_.begin(), requests_.end(), counts));
    return active().size() + asked < config_.active_view_capacity;
}

bool HyParView::has_request(const EndpointId& peer) const {
    return std::any_of(requests_.begin(), requests_.end(), [&peer](const Request& r) { return r.peer == peer; });
}

std::optional<HyParView::RequestKind> HyParView::take_request(const EndpointId& peer) {
    const auto names = [&peer](const Request& r) { return r.peer == peer; };
    const auto found = std::find_if(requests_.begin(), requests_.end(), names);
    if (found == requests_.end()) return std::nullopt;
    const RequestKind kind = found->kind;
    requests_.erase(found);
    return kind;
}

std::optional<EndpointId> HyParView::next_hop(const EndpointId& a, const EndpointId& b) {
    return views_.active().pick_if(rng_, [&](const EndpointId& peer) { return peer != a && peer != b; });
}

// Section 4.3: a random passive peer is asked; if it does not answer it is considered failed and another one is asked.
void HyParView::refill(const EndpointId* skip, TimePoint now, Effects& out) {
    if (!below_capacity()) return;
    const auto eligible = [&](const EndpointId& peer) {
        return (skip == nullptr || peer != *skip) && !has_request(peer);
    };
    const std::optional<EndpointId> candidate = views_.passive().pick_if(rng_, eligible);
    if (candidate) {
        const auto priority = active().empty() ? wire::Priority::high : wire::Priority::low;
        send_neighbor(*candidate, priority, RequestKind::refill, now, out);
    }
}

void HyParView::update_refill_timer(TimePoint now) {
    const std::size_t enough = config_.growth == Growth::by_owner ? 1 : config_.active_view_capacity;
    const bool useful = active().size() < enough && !views_.passive().empty();
    if (!useful) {
        refill_at_.reset();
        refill_backoff_ = config_.refill_interval_min;
    } else if (!refill_at_) {
        // After parting_hold, the peer that dropped our last link honours high-priority requests again.
        const Duration first = active().empty() ? config_.parting_hold : config_.refill_interval_min;
        refill_at_ = now + std::max(std::min(first, refill_backoff_), Duration(1));
    }
}

void HyParView::on_deadline(base::Now now, Effects& out) {
    expire_requests(now, out);
    if (shuffle_at_ && *shuffle_at_ <= now) {
        shuffle(out);
        shuffle_at_ = now + rng_.jitter(config_.shuffle_interval, config_.shuffle_jitter);
    }
    take_back(now, out);
    if (refill_at_ && *refill_at_ <= now) {
        refill_backoff_ = std::min(refill_backoff_ * 2, config_.refill_interval_max);
        refill_at_ = now + now.stretch(refill_backoff_);
        refill(nullptr, now, out);
    }
    update_refill_timer(now);
}

// A peer that does not answer a refill request is also removed from the passive view.
void HyParView::expire_requests(base::Now now, Effects& out) {
    bool any = false;
    for (std::size_t i = 0; i < requests_.size();) {
        if (!requests_[i].timeout.expires(now)) {
            ++i;
            continue;
        }
        if (requests_[i].kind != RequestKind::answer) {
            any = true;
            ++counters_.request_timeouts;
            if (overdue_.size() >= kOverdueMax) overdue_.erase(overdue_.begin());
            overdue_.push_back(requests_[i]);
        }
        if (requests_[i].kind == RequestKind::refill) views_.remove_passive(requests_[i].peer);
        requests_.erase(requests_.begin() + static_cast<std::ptrdiff_t>(i));
    }
    if (any) refill(nullptr, now, out);
}

// Adapts the timeout to twice the response time. It rises at once after a late answer, and falls by at most half.
void HyParView::time_answer(const EndpointId& from, TimePoint now) {
    const auto is_it = [&](const Request& r) {
        return r.peer == from && r.kind != RequestKind::answer && now - r.sent < config_.request_timeout_max;
    };
    if (const auto open = std::ranges::find_if(requests_, is_it); open != requests_.end()) {
        const Duration enough =
            std::max({(now - open->sent) * 2, request_timeout_ / 2, config_.neighbor_request_timeout});
        request_timeout_ = std::min(request_timeout_, enough);
    } else if (const auto late = std::ranges::find_if(overdue_, is_it); late != overdue_.end()) {
        request_timeout_ = std::max(request_timeout_, std::min((now - late->sent) * 2, config_.request_timeout_max));
    }
    std::erase_if(overdue_, [&](const Request& r) { return r.peer == from; });
}

// Section 4.4: a sample of both views and this node itself, sent on a random walk.
void HyParView::shuffle(Effects& out) {
    const std::optional<EndpointId> first = views_.active().pick(rng_);
    if (!first) return;
    wire::Shuffle message{self_, {}, config_.shuffle_random_walk_length};
    const auto add = [&](const base::IndexedSet<EndpointId>& view, std::size_t count) {
        for (const EndpointId& peer : view.sample(rng_, view.size())) {
            if (count > 0 && peer != *first) {
                message.nodes.push_back(views_.info(peer));
                --count;
            }
        }
    };
    add(views_.active(), config_.shuffle_active_view_count);
    add(views_.passive(), config_.shuffle_passive_view_count);
    message.nodes.push_back({self_, own_data_});
    send(*first, std::move(message), out);
}

void HyParView::start_shuffle_timer(TimePoint now) {
    if (!shuffle_at_) {
        started_at_ = now;
        shuffle_at_ = now + rng_.jitter(config_.shuffle_interval, config_.shuffle_jitter);
    }
}

std::optional<TimePoint> HyParView::next_deadline() const {
    std::optional<TimePoint> deadline = base::earliest(shuffle_at_, refill_at_);
    for (const Former& former : former_)
        deadline = base::earliest(deadline, former.ask_at);
    for (const Request& request : requests_)
        if (request.kind != RequestKind::answer) deadline = base::earliest(deadline, request.timeout.due());
    return deadline;
}

}  // namespace grapevine::membership
