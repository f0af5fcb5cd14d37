// Connections from a StackWorld's nodes to relays, with the timeouts of host/relay/relay_link.hpp. TCP is not simulated
// packet by packet.

#include <algorithm>
#include <utility>

#include "net/paths/relay_addrs.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kRefreshEvery = 1800ms;  // The interval at which a host::Host samples its load.
constexpr int kGreetingRoundTrips = 4;            // TCP, the upgrade, the proof of the key, a ping.
constexpr base::Duration kQueuedFor = 3s;
constexpr base::Duration kRelayIdleFor = 60s;
constexpr base::Duration kAccessReviewedEvery = 60s;

}  // namespace

// The list is rotated by node number, so that nodes prefer different relays.
std::vector<wire::RelayUrl> StackWorld::named_relays(std::size_t node) const {
    if (const auto own = installations_.find(node); own != installations_.end() && own->second.relays)
        return *own->second.relays;
    std::vector<wire::RelayUrl> urls;
    for (std::size_t i = 0; i < middleboxes_.relays(); ++i)
        urls.push_back(middleboxes_.relay_url((node + i) % middleboxes_.relays()));
    return urls;
}

wire::EndpointAddr StackWorld::addr(std::size_t node) const {
    wire::EndpointAddr addr = World::addr(node);
    if (const auto own = installations_.find(node); own != installations_.end() && own->second.serves_relay)
        addr.addrs.insert(addr.addrs.begin(), paths::relay_at(machine(node).addr));
    else if (const auto named = named_relays(node); !named.empty())
        addr.addrs.insert(addr.addrs.begin(), named.front());
    return addr;
}

void StackWorld::follow_relay_plan(std::size_t node) {
    HostProcess& process = *processes_[node];
    if (now() < process.refresh_at) return;
    process.refresh_at = now() + kRefreshEvery;
    process.plan.refresh(now());
    for (const auto& [url, connection] : process.relays)
        check_relay(node, url);
    // Keep the home relay as long as it works.
    std::vector<wire::RelayUrl> candidates = process.plan.candidate_links(), reached_at;
    std::ranges::stable_sort(candidates, {},
                             [&](const auto& url) { return std::ranges::find(process.reached_at, url); });
    for (const wire::RelayUrl& url : candidates)
        if (reached_at.size() < relay::kRelaysKept && relay_connection(node, url).host) reached_at.push_back(url);
    if (std::exchange(process.reached_at, reached_at) != reached_at) process.plan.on_reached_at(reached_at, now());
}

RelayConnection& StackWorld::relay_connection(std::size_t node, const wire::RelayUrl& url) {
    const auto [found, is_new] = processes_[node]->relays.try_emplace(url);
    found->second.used_at = now();
    if (is_new) connect_relay(node, url);
    return found->second;
}

RelayState StackWorld::relay_state(std::size_t node, std::size_t host) const {
    if (!network().reaches_relay(node, host)) return RelayState::silent;
    if (host >= kFirstRelay) return middleboxes_.relay_state(host - kFirstRelay);
    if (power(host) == Power::running) return RelayState::working;
    return power(host) == Power::off && machine(host).host == Host::answers ? RelayState::closed : RelayState::silent;
}

std::size_t StackWorld::path_version(std::size_t node, std::size_t host) const {
    return middleboxes_.restarts_between(node, host) + (host < kFirstRelay ? machine(host).incarnation : 0);
}

bool StackWorld::works(std::size_t node, const RelayConnection& connection) const {
    return relay_state(node, *connection.host) == RelayState::working &&
           path_version(node, *connection.host) == connection.path_version;
}

// A relay that a node serves must know the URL that the client signs (net/relay/upgrade.hpp).
std::optional<std::size_t> StackWorld::admitting_relay(std::size_t node, const wire::RelayUrl& url) const {
    std::optional<std::size_t> host = middleboxes_.find_relay(url);
    if (host)
        *host += kFirstRelay;
    else if (const auto at = paths::address_of(url);
             at && (at->is_loopback() || std::ranges::count(sockets(node), at->family, &base::SocketAddr::family) > 0))
        host = middleboxes_.connects(node, *at);
    if (!host || relay_state(node, *host) != RelayState::working || hostiles_.contains(*host)) return std::nullopt;
    if (*host >= kFirstRelay) return host;
    const stack::RelayPlan& plan = processes_[*host]->plan;
    const bool admits =
        std::ranges::count(plan.served_urls(), url) > 0 && plan.admits(id(node), processes_[node]->plan.token(), now());
    return admits ? host : std::nullopt;
}

void StackWorld::connect_relay(std::size_t node, const wire::RelayUrl& url) {
    const auto host = admitting_relay(node, url);
    if (!host) return retry_relay(node, url);
    const base::Duration round_trip = host == node ? 1ms : 2 * network().latency(node, *host);
    later(kGreetingRoundTrips * round_trip, node, [=, this] {
        admitting_relay(node, url) == host ? on_relay_connected(node, url, *host) : retry_relay(node, url);
    });
}

void StackWorld::retry_relay(std::size_t node, const wire::RelayUrl& url) {
    using Failure = relay::RelayBackoff::Failure;
    RelayConnection& connection = processes_[node]->relays.at(url);
    const bool is_trusted = connection.has_worked || middleboxes_.find_relay(url);
    later(connection.backoff.next(rng(), is_trusted ? Failure::away : Failure::refused), node, [=, this] {
        auto& relays = processes_[node]->relays;
        now() - relays.at(url).used_at < kRelayIdleFor ? connect_relay(node, url) : void(relays.erase(url));
    });
}

void StackWorld::on_relay_connected(std::size_t node, const wire::RelayUrl& url, std::size_t host) {
    HostProcess& process = *processes_[node];
    RelayConnection& connection = process.relays.at(url);
    connection.host = host;
    connection.number = ++relay_connections_;
    connection.path_version = path_version(node, host);
    connection.answered_at = connection.admitted_at = process.refresh_at = now();
    connection.has_worked = true;
    connection.backoff.reset();
    relay_clients_[{host, id(node)}][connection.number] = {node, url};
    for (const auto& [since, send] : std::exchange(connection.waiting, {}))
        if (now() - since < kQueuedFor) send();
    if (host < kFirstRelay && host != node && process.reached_at.empty())
        process.stack.discover_address({*paths::address_of(url)}, now());
}

void StackWorld::check_relay(std::size_t node, const wire::RelayUrl& url) {
    RelayConnection& connection = processes_[node]->relays.at(url);
    if (!connection.host) return;
    if (works(node, connection)) {
        connection.answered_at = now();
        if (now() - connection.admitted_at < kAccessReviewedEvery) return;
        connection.admitted_at = now();
        if (now() - connection.used_at < kRelayIdleFor && admitting_relay(node, url)) return;
    } else if (relay_state(node, *connection.host) == RelayState::silent &&
               now() - connection.answered_at < kRelaySilentNotice) {
        return;
    }
    relay_clients_[{*connection.host, id(node)}].erase(connection.number);
    connection.host.reset();
    retry_relay(node, url);
}

void StackWorld::tell_clients_of(std::size_t host) {
    for (const auto& [key, clients] : relay_clients_)
        for (const auto& [number, client] : clients)
            if (key.first == host)
                later(kRelayClosedNotice, client.node,
                      [this, node = client.node] { processes_[node]->refresh_at = now(); });
}

void StackWorld::set_relay(std::size_t relay, RelayState state) {
    note("relay " + std::to_string(relay) + (state == RelayState::working ? " works" : " is down"));
    middleboxes_.set_relay(relay, state);
    tell_clients_of(kFirstRelay + relay);
}

const StackWorld::RelayClient* StackWorld::relay_client(std::size_t host, const base::EndpointId& key) const {
    const auto clients = relay_clients_.find({host, key});
    if (clients == relay_clients_.end() || clients->second.empty()) return nullptr;
    const RelayClient& newest = clients->second.rbegin()->second;
    return works(newest.node, processes_[newest.node]->relays.at(newest.url)) ? &newest : nullptr;
}

void StackWorld::send_relayed(std::size_t node, const wire::RelayUrl& url, const base::EndpointId& peer,
                              base::Bytes payload) {
    RelayConnection& connection = relay_connection(node, url);
    if (!connection.host) {
        while (!connection.waiting.empty() && now() - connection.waiting.front().first >= kQueuedFor)
            connection.waiting.pop_front();
        connection.waiting.emplace_back(now(), [=, this] { send_relayed(node, url, peer, payload); });
        return;
    }
    const std::size_t host = *connection.host, bytes = payload.size();
    const RelayClient* to = works(node, connection) ? relay_client(host, peer) : nullptr;
    if (to == nullptr) return lose(node, bytes);
    if (host < kFirstRelay && host != node && host != to->node) processes_[host]->bytes_relayed += bytes;
    const Fate fate = network().send_relayed(node, host, to->node, bytes, now());
    (void)transmit(
        {node, to->node, 0, DatagramBody{{}, {}, quic::Ecn::not_ect, std::move(payload), std::nullopt, host}}, bytes,
        fate);
}

std::optional<base::SocketAddr> StackWorld::relayed_source(std::size_t node, const Packet& packet) {
    const RelayClient* client = relay_client(*std::get<DatagramBody>(packet.body).relay, id(node));
    if (client == nullptr || client->node != node) return std::nullopt;
    return stack(node).relayed_addr(processes_[node]->plan.relay_of(client->url), id(packet.from));
}

}  // namespace grapevine::sim
