#include "kernel/node/known_relays.hpp"

#include <algorithm>

#include "net/paths/relay_addrs.hpp"

namespace grapevine::node {

void RelayCensus::add(const base::EndpointId& id, const std::vector<wire::TransportAddr>& addrs, Role role) {
    std::vector<Counted*> named;
    for (const wire::TransportAddr& addr : addrs) {
        const auto* url = std::get_if<wire::RelayUrl>(&addr);
        if (url == nullptr || named.size() == kRelaysAnnouncedMax) continue;
        auto known = counted_.find(*url);
        if (known == counted_.end()) known = counted_.emplace(*url, Counted{{*url}, paths::address_of(*url)}).first;
        named.push_back(&known->second);
    }
    if (named.empty()) ++nodes_without_;
    const auto serves = [&](const Counted* one) {
        return one->at && std::ranges::find(addrs, wire::TransportAddr(*one->at)) != addrs.end();
    };
    for (Counted* one : named) {
        ++one->relay.users;
        if (one->relay.server || !one->at) continue;  // If two nodes claim to serve a relay, the first wins.
        if (serves(one)) one->relay.server = id;
        for (const Counted* other : named) {
            if (!other->at || other->at->family == one->at->family) continue;
            const bool is_same =
                serves(one) ? serves(other) : role == Role::gateway && other->at->port == one->at->port;
            if (is_same) one->relay.other_version = other->relay.url;
        }
    }
}

std::vector<KnownRelay> RelayCensus::relays() const {
    std::vector<KnownRelay> all;
    for (const auto& [url, counted] : counted_)
        all.push_back(counted.relay);
    std::ranges::stable_sort(all, std::greater<>(), &KnownRelay::users);
    if (all.size() > kKnownRelaysMax) all.resize(kKnownRelaysMax);
    std::ranges::sort(all, {}, &KnownRelay::url);
    return all;
}

}  // namespace grapevine::node
