#include "net/paths/nat.hpp"

namespace grapevine::paths {

namespace {

constexpr std::uint64_t kPortMin = 1024;

}  // namespace

base::SocketAddr Nat::scoped(base::SocketAddr addr, NatScope scope) {
    if (scope == NatScope::endpoint_independent) return {};
    if (scope == NatScope::address_dependent) addr.port = 0;
    return addr;
}

std::uint16_t Nat::new_port() {
    std::uint16_t port = 0;
    do {
        const std::uint64_t drawn = kPortMin + rng_.below(65536 - kPortMin);
        port = behavior_.ports == NatPorts::counted ? ++last_port_ : static_cast<std::uint16_t>(drawn);
    } while (port < kPortMin || mappings_.contains(port));
    return port;
}

base::SocketAddr Nat::leave(const base::SocketAddr& inner, const base::SocketAddr& to, base::TimePoint now) {
    const Key key{inner, scoped(to, behavior_.mapping)};
    const auto known = ports_.find(key);
    if (known != ports_.end() && now - mappings_.at(known->second).used > behavior_.lifetime) {
        mappings_.erase(known->second);
        ports_.erase(known);
    }
    if (!ports_.contains(key)) ports_[key] = new_port();
    const std::uint16_t port = ports_.at(key);
    Mapping& mapping = mappings_[port];
    mapping.inner = inner;
    mapping.used = now;
    mapping.sent_to.insert(scoped(to, behavior_.filtering));
    base::SocketAddr seen = outer_;
    seen.port = port;
    return seen;
}

std::optional<base::SocketAddr> Nat::enter(const base::SocketAddr& outer, const base::SocketAddr& from,
                                           base::TimePoint now) const {
    const auto mapping = mappings_.find(outer.port);
    if (mapping == mappings_.end() || now - mapping->second.used > behavior_.lifetime) return std::nullopt;
    if (!mapping->second.sent_to.contains(scoped(from, behavior_.filtering))) return std::nullopt;
    return mapping->second.inner;
}

void Nat::forget(const std::optional<base::SocketAddr>& outer) {
    ports_.clear();
    mappings_.clear();
    if (outer) outer_ = *outer;
}

}  // namespace grapevine::paths
