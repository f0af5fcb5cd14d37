#include "kernel/node/directory_exchanges.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace grapevine::node {

DirectoryExchanges::Exchange* DirectoryExchanges::begin(const base::EndpointId& peer, std::uint32_t attempt,
                                                        Work& work) {
    if (open_.size() >= kSyncsMax) {
        ++counters_.refused;
        return nullptr;
    }
    ++counters_.opened;
    const auto query = elsewhere_.contains(peer) ? directory::SyncSession::Purpose::about_us
                                                 : directory::SyncSession::Purpose::what_differs;
    const ExchangeId exchange = work.next_exchange();
    auto& opened = open_.try_emplace(exchange, Exchange{peer, attempt, {directory_, peer, ledger_}}).first->second;
    wire::SyncTurn turn = opened.session.start(query);
    turn.context = tracer_.sync_opened(exchange, peer, attempt);
    BeginExchange begin{exchange, peer, std::move(turn), Last::no};
    begin.members_only = true;
    work.tell(std::move(begin));
    return &opened;
}

void DirectoryExchanges::on_new_neighbor(const base::EndpointId& peer, Company company, Reach reach, base::Now now,
                                         Work& work) {
    std::erase_if(new_since_, [&](const auto& item) { return !is_neighbor_(item.first); });
    new_since_[peer] = now;
    const bool is_newcomer = directory_.size() <= 1;
    if (is_newcomer) has_exchanged_ = false;
    const bool leads = directory_.self() < peer;
    const bool is_small = !is_newcomer && directory_.size() <= directory::kSmallMeshMax;
    const bool begins = is_small ? leads : company == Company::had_none;
    if (begins) begin(peer, 1, work);
    if (begins || is_small) return;
    // Stagger the two sides, so that one can start the sync before the other does.
    planned_[peer] = {now + now.stretch(kExchangePause) * (leads || is_newcomer ? 1 : 4),
                      reach == Reach::unknown_or_nat && !is_newcomer};
}

void DirectoryExchanges::on_link_changed(const base::EndpointId& peer, base::Now now) {
    planned_.try_emplace(peer, Planned{now + now.stretch(kExchangePause) * (directory_.self() < peer ? 1 : 4)});
}

void DirectoryExchanges::spread(const std::vector<base::EndpointId>& neighbors, base::Now now) {
    for (const base::EndpointId& peer : neighbors)
        planned_.try_emplace(peer, Planned{now + now.stretch(kExchangePause)}).first->second.is_certain = true;
}

bool DirectoryExchanges::seems_to_know_more(const base::EndpointId& peer) const {
    const directory::Entry* entry = directory_.find(peer);
    if (entry == nullptr || (entry->cut_off_at && entry->was_linked)) return true;
    return std::ranges::any_of(entry->digest().neighbors,
                               [&](const auto& id) { return directory_.find(id) == nullptr; });
}

void DirectoryExchanges::begin_planned(base::TimePoint now, Work& work) {
    std::vector<base::EndpointId> peers;
    std::erase_if(planned_, [&](const auto& item) {
        const auto& [peer, planned] = item;
        if (planned.due > now) return false;
        const bool is_wanted =
            planned.is_certain || directory_.size() <= directory::kSmallMeshMax || seems_to_know_more(peer);
        if (is_wanted && is_neighbor_(peer)) peers.push_back(peer);
        return true;
    });
    for (const base::EndpointId& peer : peers)
        begin(peer, 1, work);
}

void DirectoryExchanges::on_peer_up(const Peer& peer, base::TimePoint, Work& work) {
    if (peer.standing == PeerRole::member && directory_.on_member_answered(peer.id))
        work.post(MemberFound{peer.id}, {});
}

void DirectoryExchanges::on_sends_elsewhere(const base::EndpointId& neighbor, base::TimePoint now) {
    if (is_neighbor_(neighbor)) elsewhere_[neighbor] = {now + kAskedElsewhere, {}};
}

// Keep syncing while a node with our key is active, because that is how it learns of this one.
void DirectoryExchanges::on_sends_here(const base::EndpointId& neighbor, base::Now now) {
    const auto& duplicate = directory_.duplicate_key();
    if (duplicate && now - duplicate->heard_at <= 3 * kAskedElsewhereLater) return;
    if (elsewhere_.erase(neighbor) > 0) spread({neighbor}, now);
}

void DirectoryExchanges::on_deadline(base::Now now, Work& work) {
    begin_planned(now, work);
    answer_held(now, work);
    std::vector<base::EndpointId> due;
    for (const auto& [peer, elsewhere] : elsewhere_)
        if (elsewhere.due <= now) due.push_back(peer);
    for (const auto& peer : due) {
        if (!is_neighbor_(peer)) {
            elsewhere_.erase(peer);
            continue;
        }
        auto& [at, contests] = elsewhere_[peer];
        const std::uint64_t seen = directory_.contests();
        at = now + (contests == seen ? kAskedElsewhereLater : 2 * kAskedElsewhere);
        contests = seen;
        begin(peer, 1, work);
    }
}

std::optional<base::TimePoint> DirectoryExchanges::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const auto& [peer, planned] : planned_)
        next = base::earliest(next, planned.due);
    for (const auto& [id, open] : open_)
        if (open.held) next = base::earliest(next, answer_at(open));
    for (const auto& [peer, elsewhere] : elsewhere_)
        next = base::earliest(next, elsewhere.due);
    return next;
}

std::optional<Terms> DirectoryExchanges::terms(const wire::MeshFrame& frame) const {
    if (!std::holds_alternative<wire::SyncTurn>(frame)) return std::nullopt;
    return Terms{FrameClass::exchange, true};
}

void DirectoryExchanges::on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                                  Work& work) {
    const auto& turn = std::get<wire::SyncTurn>(frame);
    on_peer_up(from, now, work);
    auto it = open_.find(exchange);
    if (it == open_.end()) {
        if (exchange.is_ours()) return;  // A late frame of an exchange that has ended.
        if (leaving_ || open_.size() >= kSyncsMax) {
            ++counters_.refused;
            return work.tell(EndExchange{exchange, EndCause::refused});
        }
        ++counters_.served;
        planned_.erase(from.id);
        tracer_.sync_served(exchange, from.id, turn, now);
        it = open_.try_emplace(exchange, Exchange{from.id, 0, {directory_, from.id, ledger_}}).first;
        if (const auto since = new_since_.extract(from.id); since && now - since.mapped() < kNewNeighborFor)
            if (is_neighbor_(from.id)) it->second.session.set_neighbor_since(since.mapped());
        if (must_hold(from.id)) {
            it->second.held = turn;
            it->second.held_at = now;
        }
    }
    if (!it->second.held) on_turn(it, turn, now, work);
}

DirectoryExchanges::Open::const_iterator DirectoryExchanges::fetching() const {
    return std::ranges::find_if(open_, [](const auto& item) {
        return item.second.attempt > 0 && item.second.session.source() == directory::Source::bootstrap;
    });
}

bool DirectoryExchanges::must_hold(const base::EndpointId& peer) const {
    const auto fetch = fetching();
    return fetch != open_.end() && (fetch->second.peer != peer || peer < directory_.self());
}

base::TimePoint DirectoryExchanges::answer_at(const Exchange& held) const {
    return must_hold(held.peer) ? held.held_at + kHoldMax : held.held_at;
}

void DirectoryExchanges::answer_held(base::TimePoint now, Work& work) {
    for (auto next = open_.begin(); next != open_.end();) {
        const auto it = next++;
        if (it->second.held && answer_at(it->second) <= now)
            on_turn(it, *std::exchange(it->second.held, std::nullopt), now, work);
    }
}

void DirectoryExchanges::on_turn(Open::iterator it, const wire::SyncTurn& turn, base::TimePoint now, Work& work) {
    const ExchangeId exchange = it->first;
    Exchange& open = it->second;
    const auto within = tracer_.sync_turn(exchange);
    const std::uint64_t contests = directory_.contests();
    auto step = open.session.on_turn(turn, now, work.directory);
    if (const auto asked = elsewhere_.find(open.peer); asked != elsewhere_.end() && directory_.contests() != contests)
        asked->second.due = std::min(asked->second.due, now + 2 * kAskedElsewhere);
    work.told_by = open.peer;
    work.post(tracer_.cause());
    if (step && !step->done) return work.tell(SendFrame{exchange, std::move(*step->reply), Last::no});
    has_exchanged_ = has_exchanged_ || step.has_value();
    if (!step) {
        ++counters_.failed;
        work.tell(EndExchange{exchange, EndCause::refused});
    } else if (step->reply) {
        work.tell(SendFrame{exchange, std::move(*step->reply)});
    } else {
        work.tell(EndExchange{exchange});
    }
    tracer_.sync_over(exchange, open.session.tally(), open.session.source(),
                      step ? std::string_view() : step.error().message);
    open_.erase(it);
}

void DirectoryExchanges::on_exchange_over(const base::EndpointId&, ExchangeId exchange, std::string_view error,
                                          base::TimePoint, Work& work) {
    const auto it = open_.find(exchange);
    if (it == open_.end()) return;
    const base::EndpointId peer = it->second.peer;
    const std::uint32_t attempt = it->second.attempt;
    const directory::Source source = it->second.session.source();
    tracer_.sync_over(exchange, it->second.session.tally(), source, error);
    open_.erase(it);
    if (error.empty()) return;
    ++counters_.failed;
    if (leaving_ || attempt == 0 || attempt >= kSyncAttemptsMax || !is_neighbor_(peer)) return;
    Exchange* again = begin(peer, attempt + 1, work);
    if (again != nullptr && source == directory::Source::bootstrap && !has_exchanged_)
        again->session.resume_bootstrap();
}

}  // namespace grapevine::node
