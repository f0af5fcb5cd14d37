// The connections of a SiteWorld's nodes to relays, with the times of io/relay/relay_link.hpp.

#include <algorithm>

#include "paths/relay_addrs.hpp"
#include "sim/site_world.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr int kGreetingRoundTrips = 4;  // TCP, the upgrade, the proof of the key, a ping.
constexpr base::Duration kConnectAgainMax = 2s;
constexpr base::Duration kQueuedFor = 3s;
constexpr base::Duration kPingEvery = 15s;

}  // namespace

SiteWorld::Link& SiteWorld::link_to(Role role, const wire::RelayUrl& url) {
    const auto [link, is_new] = nodes_[role]->links.try_emplace(url);
    if (is_new) connect(role, url);
    return link->second;
}

// A relay that a node serves must know the URL that the client signs (relay/upgrade.hpp).
std::optional<Role> SiteWorld::admitting_relay(Role role, const wire::RelayUrl& url) const {
    if (url == kRelayApart) return is_relay_on_ ? std::optional(kRoles) : std::nullopt;
    const auto server = network_.connects(role, *paths::address_of(url));
    if (!server || server != relay_server_of(reach_) || !runs(*server)) return std::nullopt;
    const stack::RelayPlan& plan = nodes_[*server]->plan;
    const bool admits = std::ranges::count(plan.served_urls(), url) > 0 &&
                        plan.admits(keys_[role].id(), nodes_[role]->plan.token(), now_);
    return admits ? server : std::nullopt;
}

void SiteWorld::connect(Role role, const wire::RelayUrl& url) {
    const auto server = admitting_relay(role, url);
    if (!server)
        return at(now_ + rng_.between(kConnectAgainMax / 2, kConnectAgainMax), role, [=, this] { connect(role, url); });
    const base::Duration round_trip = 2 * (network_.carry(*server, role, 0, now_) - now_);
    at(now_ + kGreetingRoundTrips * round_trip, role, [=, this] {
        Link& link = nodes_[role]->links.at(url);
        link.server = admitting_relay(role, url);
        if (!link.server) return connect(role, url);
        link.number = ++links_made_;
        for (const auto& [since, send] : std::exchange(link.waiting, {}))
            if (now_ - since < kQueuedFor) send();
    });
}

void SiteWorld::disconnect(Role role, const wire::RelayUrl& url) {
    Link& link = nodes_[role]->links.at(url);
    if (!std::exchange(link.is_broken, false)) return;
    link.server.reset();
    connect(role, url);
}

void SiteWorld::break_links(const std::function<bool(Role, const Link&)>& which, base::Duration noticed_after) {
    for (const Role role : {kWorkerA, kWorkerB, kGatewayA, kGatewayB}) {
        if (!runs(role)) continue;
        for (auto& entry : nodes_[role]->links) {
            if (!entry.second.server || !which(role, entry.second)) continue;
            entry.second.is_broken = true;
            at(now_ + noticed_after, role, [this, role, url = entry.first] { disconnect(role, url); });
        }
    }
}

void SiteWorld::switch_relay(RelayPower power) {
    const Role server = relay_server_of(reach_);
    if (server != kRoles) return power == RelayPower::on ? start(server) : crash(server);
    is_relay_on_ = power == RelayPower::on;
    if (!is_relay_on_) break_links([](Role, const Link&) { return true; }, 20ms);
}

void SiteWorld::change_network() {
    const auto site = network_.change();
    const auto leaves_site = [&](Role role, const Link& link) {
        return site_of(reach_, role) == site && site_of(reach_, *link.server) != site;
    };
    break_links(leaves_site, rng_.between(1ms, kPingEvery));
}

void SiteWorld::send_relayed(Role role, const wire::RelayUrl& url, const base::EndpointId& peer, base::Bytes payload) {
    Link& link = link_to(role, url);
    if (!link.server) {
        std::erase_if(link.waiting, [&](const auto& one) { return now_ - one.first >= kQueuedFor; });
        link.waiting.emplace_back(now_, [=, this] { send_relayed(role, url, peer, payload); });
        return;
    }
    const Role server = *link.server;
    const base::TimePoint arrives_at = network_.carry(role, server, payload.size(), now_);
    if (link.is_broken)  // A reset comes back.
        return at(network_.carry(server, role, 0, arrives_at), role, [=, this] { disconnect(role, url); });
    const auto to = std::ranges::find(keys_, peer, [](const base::SecretKey& key) { return key.id(); });
    queue_.push(arrives_at, [this, server, role, to = static_cast<Role>(to - keys_.begin()),
                             payload = std::move(payload)] { forward(server, role, to, payload); });
}

void SiteWorld::forward(Role server, Role from, Role to, base::Bytes payload) {
    if (!runs(to)) return;
    const std::pair<const wire::RelayUrl, Link>* newest = nullptr;
    for (const auto& entry : nodes_[to]->links)
        if (entry.second.server == server && (newest == nullptr || entry.second.number > newest->second.number))
            newest = &entry;
    if (newest == nullptr || newest->second.is_broken) return;
    const base::TimePoint arrives_at = network_.carry(server, to, payload.size(), now_);
    at(arrives_at, to, [this, from, to, url = newest->first, payload = std::move(payload)] {
        const base::SocketAddr remote = stack(to).relayed_addr(nodes_[to]->plan.relay_of(url), keys_[from].id());
        stack(to).on_datagram({{}, remote, quic::Ecn::not_ect, payload}, now_);
    });
}

}  // namespace grapevine::sim
