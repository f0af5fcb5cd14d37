#include "host/discovery/discovery.hpp"

#include <utility>

#include "host/discovery/dns_finder.hpp"
#include "host/discovery/mdns_finder.hpp"
#include "host/stack/services.hpp"
#include "kernel/node/node.hpp"
#include "net/paths/relay_addrs.hpp"
#include "platform/net/announced_addrs.hpp"

namespace grapevine::host {

Discovery::Discovery(Host& host, const base::SecretKey& key, const DiscoveryConfig& config)
    : host_(host),
      lookup_(host.stack().id(), paths::AddressLookupConfig{}, mesh_view()),
      named_(host.runtime(), config.named_seeds, [this](const wire::EndpointAddr& seed) {
          host_.stack().set_seed(seed, host_.now());
          host_.touch();
      }) {
    for (const paths::SeedProgress& seed : host.stack().node().seeds())
        follow_dns_name(seed.addr);
    for (const wire::EndpointAddr& issuer : host.stack().services()->issuing.issuers())
        follow_dns_name(issuer);
    if (config.mdns == Mdns::on) open_mdns(config.mesh);
    if (config.dns_origin) finders_.push_back(std::make_unique<DnsFinder>(host.runtime(), *config.dns_origin, found()));
    if (config.pkarr) {
        finders_.push_back(std::make_unique<PkarrFinder>(
            host.runtime(), *config.pkarr, key, [this] { return host_.stack().addr(); }, found()));
    }
    if (!config.dht_bootstrap.empty()) open_dht(config.dht_bootstrap, key);
    if (finders_.empty()) return;
    interfaces_ = std::make_unique<io::InterfaceWatch>(host.runtime(), [this] {
        lookup_.on_new_address();
        publish();
    });
    publish();
    review_seeds();
    run();
}

// Makes a node with a DNS name a seed, which is looked up again whenever it is missed.
void Discovery::follow_dns_name(const wire::EndpointAddr& node) {
    const auto name = wire::DnsAddr::find_in(node.addrs);
    if (!name) return;
    const bool serves_relay = std::ranges::any_of(node.addrs, [](const wire::TransportAddr& addr) {
        const auto* url = std::get_if<wire::RelayUrl>(&addr);
        return url != nullptr && paths::address_of(*url);
    });
    named_.add({node.id, name->host, name->port, node.addrs, serves_relay});
}

// If a discovery mechanism fails to start, the node runs without it.
template <typename Kind>
void Discovery::take(base::Result<std::unique_ptr<Kind>> finder) {
    if (finder) {
        finders_.push_back(std::move(*finder));
    } else {
        host_.runtime().log().write(io::LogLevel::error, "paths.open", "%s; this discovery mechanism is disabled",
                                    finder.error().message.c_str());
    }
}

void Discovery::open_mdns(const std::string& mesh) {
    auto finder =
        MdnsFinder::open(host_.runtime(), host_.stack().id(), node::Node::swarm_of_mesh(mesh), mesh_view(), found());
    take(std::move(finder));
}

void Discovery::open_dht(const std::vector<io::HostPort>& bootstrap, const base::SecretKey& key) {
    take(DhtFinder::open(host_.runtime(), bootstrap, key, [this] { return host_.stack().addr(); }, found()));
}

Finder::Found Discovery::found() {
    return [this](const paths::Hint& hint) {
        lookup_.on_hint(hint, host_.now());
        arm();
    };
}

paths::MeshView Discovery::mesh_view() const {
    return {[this](const base::EndpointId& id) { return host_.stack().node().is_member(id); },
            [this] { return host_.stack().node().is_first_member(); }};
}

// Ignores `--advertise`, which is meant for peers outside the local network.
void Discovery::publish() {
    published_ = io::announced_addrs(host_.bound(), {}, io::interface_addrs(), published_);
    for (const auto& finder : finders_)
        finder->publish(published_);
}

void Discovery::on_event(const stack::Event& event) {
    if (const auto* retry = std::get_if<stack::SeedRetry>(&event)) named_.resolve(retry->seed);
    if (const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
        changed != nullptr && changed->id != host_.stack().id()) {
        const admission::RosterEntry* member = host_.stack().services()->issuing.roster().find(changed->id);
        if (member != nullptr && member->is_issuer) follow_dns_name({changed->id, member->addrs});
    }
    if (finders_.empty()) return;
    if (std::holds_alternative<stack::MeshNeighborChanged>(event)) {
        review_connectivity();
        review_seeds();
    } else if (std::holds_alternative<stack::SeedRetry>(event)) {
        review_seeds();
    }
}

// Looks up each seed for as long as it is missing.
void Discovery::review_seeds() {
    for (const paths::SeedProgress& seed : host_.stack().node().seeds())
        if (seed.missed_since)
            lookup_.want(seed.addr.id, host_.now());
        else
            lookup_.unwant(seed.addr.id);
    arm();
}

void Discovery::review_connectivity() {
    const auto connectivity =
        host_.stack().has_neighbor() ? paths::Connectivity::connected : paths::Connectivity::isolated;
    if (std::exchange(connectivity_, connectivity) == connectivity) return;
    lookup_.set_connectivity(connectivity, host_.now());
    for (const auto& finder : finders_)
        finder->on_connectivity(connectivity);
}

void Discovery::carry_out(const paths::LookupEffects& effects) {
    for (const paths::LookupEffect& effect : effects) {
        if (const auto* wanted = std::get_if<paths::LookUp>(&effect)) {
            for (const auto& finder : finders_)
                finder->look_up(wanted->id);
        } else if (const auto* found = std::get_if<paths::TryFound>(&effect)) {
            host_.runtime().log().write(io::LogLevel::debug, "paths.try", "trying discovered node %s",
                                        found->peer.id.short_hex().c_str());
            host_.stack().try_found(found->peer, host_.now());
            host_.touch();
        } else {
            const base::EndpointId& id = std::get<paths::EndAttempt>(effect).id;
            const bool came = host_.stack().end_attempt(id, host_.now());
            lookup_.on_attempt_over(id, came ? paths::AddressLookup::Answer::came : paths::AddressLookup::Answer::none,
                                    host_.now());
            host_.touch();
        }
    }
}

void Discovery::run() {
    paths::LookupEffects effects;
    lookup_.on_deadline(host_.now(), effects);
    carry_out(effects);
    arm();
}

// Uses a timer, because events arrive during host turns, when no new stack operation may be started.
void Discovery::arm() {
    timer_.cancel();
    const auto due = lookup_.next_deadline();
    if (!due) return;
    const base::Duration distance = std::max(*due - host_.now(), base::Duration(0));
    timer_.at(host_.runtime(), *due, distance / 8, [this] { run(); });
}

}  // namespace grapevine::host
