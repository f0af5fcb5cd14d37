#include "net/paths/dht.hpp"

#include <algorithm>
#include <utility>

#include "base/ed25519.hpp"

namespace grapevine::paths {

DhtSearch::DhtSearch(const base::EndpointId& key, const wire::DhtId& target, std::optional<wire::PkarrPacket> item,
                     const DhtConfig& config, base::Rng& rng)
    : key_(key), target_(target), item_(std::move(item)), config_(config), rng_(rng) {
    rng_.fill(self_);
}

wire::DhtId DhtSearch::distance_of(const wire::DhtId& id) const {
    wire::DhtId distance{};
    for (std::size_t i = 0; i < distance.size(); ++i)
        distance[i] = id[i] ^ target_[i];
    return distance;
}

void DhtSearch::add(const wire::DhtId& distance, const base::SocketAddr& addr) {
    const bool is_known =
        std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& node) { return node.addr == addr; });
    if (is_known || addr.port == 0 || addr.is_unspecified()) return;
    const auto place =
        std::find_if(nodes_.begin(), nodes_.end(), [&](const Node& node) { return distance < node.distance; });
    nodes_.insert(place, Node{distance, addr});
    if (nodes_.size() > config_.nodes_max) nodes_.pop_back();
}

// The ids of bootstrap nodes are unknown. They get distance zero, so that they are queried first, and on_message()
// moves them to their real position.
void DhtSearch::start(const std::vector<base::SocketAddr>& bootstrap, base::TimePoint now, DhtEffects& out) {
    for (const base::SocketAddr& addr : bootstrap)
        add(wire::DhtId{}, addr);
    go_on(now, out);
}

void DhtSearch::on_message(base::ByteView bytes, const base::SocketAddr& from, base::TimePoint now, DhtEffects& out) {
    if (is_done_) return;
    const auto answer = wire::decode_dht_answer(bytes);
    if (!answer) return;
    const auto asked = std::find_if(nodes_.begin(), nodes_.end(), [&](const Node& node) {
        return node.state == State::asked && node.addr == from && node.transaction == answer->transaction;
    });
    if (asked == nodes_.end()) return;
    Node node = std::move(*asked);
    nodes_.erase(asked);
    node.state = State::answered;
    node.distance = distance_of(answer->id);
    node.token = answer->token;
    const auto place =
        std::find_if(nodes_.begin(), nodes_.end(), [&](const Node& other) { return node.distance < other.distance; });
    nodes_.insert(place, std::move(node));
    for (const wire::DhtNode& closer : answer->nodes)
        add(distance_of(closer.id), closer.addr);
    take_item(*answer, out);
    go_on(now, out);
}

void DhtSearch::take_item(const wire::DhtAnswer& answer, DhtEffects& out) {
    if (!answer.item || answer.item->timestamp_us <= newest_us_) return;
    const auto& item = *answer.item;
    if (!base::verify(key_, wire::pkarr_signed_bytes(item.timestamp_us, item.dns), item.signature)) return;
    newest_us_ = item.timestamp_us;
    out.emplace_back(DhtItem{item});
}

DhtSearch::Node* DhtSearch::next_to_ask() {
    std::size_t living = 0;
    for (Node& node : nodes_) {
        if (node.state == State::silent) continue;
        if (node.state == State::fresh) return queries_ < config_.queries_max ? &node : nullptr;
        if (++living == config_.closest) return nullptr;
    }
    return nullptr;
}

void DhtSearch::go_on(base::TimePoint now, DhtEffects& out) {
    auto under_way = static_cast<std::size_t>(
        std::count_if(nodes_.begin(), nodes_.end(), [](const Node& node) { return node.state == State::asked; }));
    for (Node* node = next_to_ask(); node != nullptr && under_way < config_.parallel; node = next_to_ask()) {
        node->state = State::asked;
        node->transaction = static_cast<std::uint16_t>(rng_.below(0x10000));
        node->until = now + config_.answer_in;
        ++queries_;
        ++under_way;
        out.emplace_back(SendDht{node->addr, wire::encode_dht_get(node->transaction, self_, target_)});
    }
    if (under_way == 0) finish(out);
}

void DhtSearch::finish(DhtEffects& out) {
    is_done_ = true;
    std::size_t stored = 0;
    for (const Node& node : nodes_) {
        if (!item_ || stored == config_.closest) break;
        if (node.state != State::answered || node.token.empty()) continue;
        const auto transaction = static_cast<std::uint16_t>(rng_.below(0x10000));
        out.emplace_back(SendDht{node.addr, wire::encode_dht_put(transaction, self_, key_, *item_, node.token)});
        ++stored;
    }
    out.emplace_back(DhtDone{stored});
}

void DhtSearch::on_deadline(base::TimePoint now, DhtEffects& out) {
    if (is_done_) return;
    for (Node& node : nodes_)
        if (node.state == State::asked && node.until <= now) node.state = State::silent;
    go_on(now, out);
}

std::optional<base::TimePoint> DhtSearch::next_deadline() const {
    std::optional<base::TimePoint> next;
    if (is_done_) return next;
    for (const Node& node : nodes_)
        if (node.state == State::asked) next = base::earliest(next, node.until);
    return next;
}

}  // namespace grapevine::paths
