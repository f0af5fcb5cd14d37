// MessageWorld's exchanges. Each is an ordered, lossless conversation of frames between two processes.

#include <utility>

#include "tools/sim/message_world.hpp"

namespace grapevine::sim {

void MessageWorld::begin_exchange(std::size_t from, node::BeginExchange& begin) {
    const auto to = find(begin.peer);
    if (!to) return fault("node " + std::to_string(from) + " began an exchange with an unknown node");
    const ExchangeId exchange = next_exchange_++;
    Process& process = processes_[from];
    process.exchanges[exchange] = {*to, begin.exchange, 0, 1, begin.last == node::Last::yes, false};
    process.by_id[begin.exchange] = exchange;
    schedule(now() + kExchangeTimeout, {from, *to, 0, ExchangeTimeout{exchange}});
    // Delay the first frame by the time for the mesh service's handshake and hello.
    const base::Duration handshake = network().latency(from, *to) * 4;
    post_reliably(from, *to, {0, ExchangeTurn{exchange, std::move(begin.frame), 0, begin.last}}, now(), 0, handshake);
}

void MessageWorld::say(std::size_t from, node::ExchangeId id, std::optional<wire::MeshFrame> frame, node::Last last) {
    Process& process = processes_[from];
    const auto it = process.by_id.find(id);
    if (it == process.by_id.end()) return;
    const ExchangeId exchange = it->second;
    Exchange& open = process.exchanges.at(exchange);
    if (open.said_all) return;
    post_reliably(from, open.peer, {0, ExchangeTurn{exchange, std::move(frame), open.next_out++, last}}, now(), 0, {});
    open.said_all = last == node::Last::yes;
    if (open.said_all && open.heard_all) end_exchange(from, exchange, "");
}

void MessageWorld::give_up(std::size_t from, const node::EndExchange& end) {
    if (end.cause == node::EndCause::finished) return say(from, end.exchange, std::nullopt, node::Last::yes);
    Process& process = processes_[from];
    const auto it = process.by_id.find(end.exchange);
    if (it == process.by_id.end()) return;
    const ExchangeId exchange = it->second;
    post_reliably(from, process.exchanges.at(exchange).peer, {0, ExchangeAborted{exchange}}, now(), 0, {});
    end_exchange(from, exchange, "given up");
}

void MessageWorld::on_turn(std::size_t node, std::size_t peer, ExchangeTurn& turn) {
    Process& process = processes_[node];
    auto it = process.exchanges.find(turn.exchange);
    if (it == process.exchanges.end()) {
        if (turn.number != 0 || !process.served.insert(turn.exchange).second) return;
        const node::ExchangeId id{process.next_theirs};
        process.next_theirs += 2;
        it = process.exchanges.emplace(turn.exchange, Exchange{peer, id, 0, 0, false, false}).first;
        process.by_id[id] = turn.exchange;
        schedule(now() + kExchangeTimeout, {node, peer, 0, ExchangeTimeout{turn.exchange}});
    }
    if (turn.number != it->second.next_in) return;
    ++it->second.next_in;
    it->second.heard_all = turn.last == node::Last::yes;
    const node::ExchangeId id = it->second.id;
    if (turn.frame)
        drive(node, [&](node::Node& n) {
            n.on_frame({this->id(peer), node::PeerRole::member, {}, {}}, id, std::move(*turn.frame), now());
        });
    it = process.exchanges.find(turn.exchange);
    if (it == process.exchanges.end() || !it->second.heard_all) return;
    if (it->second.said_all || id.is_ours()) end_exchange(node, turn.exchange, "");
}

void MessageWorld::end_exchange(std::size_t node, ExchangeId exchange, std::string_view error) {
    Process& process = processes_[node];
    const auto it = process.exchanges.find(exchange);
    if (it == process.exchanges.end()) return;
    const node::ExchangeId id = it->second.id;
    const base::EndpointId peer = this->id(it->second.peer);
    process.by_id.erase(id);
    process.exchanges.erase(it);
    drive(node, [&](node::Node& n) { n.on_exchange_over(peer, id, error, now()); });
}

}  // namespace grapevine::sim
