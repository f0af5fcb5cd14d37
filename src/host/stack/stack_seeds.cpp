// The status of this node's seeds, from the dialler's state and the outcomes of recent attempts.

#include <algorithm>

#include "host/stack/stack_impl.hpp"

namespace grapevine::stack {

namespace {

bool settled_as(const History& history, AddressFate fate, base::TimePoint since) {
    return std::any_of(history.tried.begin(), history.tried.end(),
                       [&](const TriedAddress& tried) { return tried.settled == fate && tried.settled_at >= since; });
}

const HistoryEvent* refusal_in(const History& history, base::TimePoint since) {
    const auto found = std::find_if(history.events.rbegin(), history.events.rend(), [&](const HistoryEvent& event) {
        return event.kind == HistoryKind::refused && event.last >= since;
    });
    return found == history.events.rend() ? nullptr : &*found;
}

void judge(SeedRow& row, const History& history) {
    const base::TimePoint since = *row.missed_since;
    if (const HistoryEvent* refusal = refusal_in(history, since)) {
        row.state = SeedState::refused;
        row.refusal = refusal->text;
    } else if (settled_as(history, AddressFate::answered, since)) {
        row.state = SeedState::refused;
    } else if (settled_as(history, AddressFate::wrong_peer, since)) {
        row.state = SeedState::wrong_key;
    } else if (const HistoryEvent* end = last_end(history)) {
        const auto is_return = [&](const HistoryEvent& event) {
            return event.kind == HistoryKind::joined && event.last > end->last;
        };
        row.has_left = end->kind == HistoryKind::left && std::ranges::none_of(history.events, is_return);
    }
}

}  // namespace

std::vector<SeedRow> Stack::Impl::rows_of(const std::vector<paths::SeedProgress>& seeds, base::TimePoint now) const {
    std::vector<SeedRow> rows;
    for (const paths::SeedProgress& standing : seeds) {
        SeedRow row;
        row.id = standing.addr.id;
        row.addrs = node_.candidates(row.id, now);
        row.missed_since = standing.missed_since;
        row.state = row.missed_since ? SeedState::silent : SeedState::live;
        const History* history = peer_history_.of(row.id);
        if (row.missed_since && history != nullptr) judge(row, *history);
        if (row.state == SeedState::silent)
            row.obstacle = obstacle_of(node_.addresses(row.id, now), history, node_.address_book().own());
        rows.push_back(std::move(row));
    }
    return rows;
}

std::vector<SeedRow> Stack::missed_fabric_seeds(base::TimePoint now) const {
    return services() != nullptr ? impl_->rows_of(services()->lookup.missed_seeds(), now) : std::vector<SeedRow>{};
}

void Stack::try_found(const wire::EndpointAddr& peer, base::TimePoint now) {
    impl_->drive(now, [&] { impl_->node_.try_found(peer, now); });
}

bool Stack::end_attempt(const base::EndpointId& peer, base::TimePoint now) {
    const auto connection = impl_->links_.current(peer);
    const auto stats = connection ? impl_->endpoint_.stats(*connection) : std::nullopt;
    if ((stats && stats->handshake_complete) || (node().is_leaf() && impl_->peer_paths_.active(peer))) return true;
    impl_->drive(now, [&] { impl_->node_.give_up_found(peer, now); });
    return false;
}

void Stack::set_seed(const wire::EndpointAddr& seed, base::TimePoint now) {
    impl_->drive(now, [&] { impl_->node_.set_seed(seed, now); });
}

}  // namespace grapevine::stack
