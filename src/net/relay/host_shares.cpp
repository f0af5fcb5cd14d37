#include "net/relay/host_shares.hpp"

#include "base/strangers.hpp"

namespace grapevine::relay {

void HostShares::add(const base::SocketAddr& from, RelayClientRef client) {
    const base::SocketAddr host = base::host_of(from);
    auto& clients = clients_[host];
    sizes_.erase({clients.size(), host});
    clients.insert(client);
    sizes_.emplace(clients.size(), host);
}

void HostShares::remove(const base::SocketAddr& from, RelayClientRef client) {
    const auto it = clients_.find(base::host_of(from));
    if (it == clients_.end()) return;
    sizes_.erase({it->second.size(), it->first});
    it->second.erase(client);
    if (it->second.empty())
        clients_.erase(it);
    else
        sizes_.emplace(it->second.size(), it->first);
}

std::optional<RelayClientRef> HostShares::newest_of_largest(const base::SocketAddr& from) const {
    if (sizes_.empty()) return std::nullopt;
    const auto own = clients_.find(base::host_of(from));
    const auto& [size, host] = *sizes_.rbegin();
    if (size <= (own == clients_.end() ? 0 : own->second.size()) + 1) return std::nullopt;
    return *clients_.at(host).rbegin();
}

}  // namespace grapevine::relay
