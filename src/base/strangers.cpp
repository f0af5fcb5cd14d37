#include "base/strangers.hpp"

namespace grapevine::base {

namespace {

constexpr Duration kPruneEvery = std::chrono::seconds(1);

SocketAddr prefix_of(SocketAddr address, std::ptrdiff_t v4_bytes, std::ptrdiff_t v6_bytes) {
    const std::ptrdiff_t kept = address.family == IpFamily::v4 ? v4_bytes : v6_bytes;
    std::fill(address.ip.begin() + kept, address.ip.end(), std::uint8_t{0});
    address.port = 0;
    return address;
}

}  // namespace

SocketAddr host_of(const SocketAddr& address) {
    return prefix_of(address, 4, 8);
}

SocketAddr network_of(const SocketAddr& address) {
    return prefix_of(address, 3, 6);
}

SourceBudget::SourceBudget(const RateLimit& of_host)
    : hosts_{of_host},
      networks_{{of_host.per_second * strangers::kHostsOfNetwork, of_host.burst * strangers::kHostsOfNetwork}} {}

bool SourceBudget::allows(const SocketAddr& source, TimePoint now) const {
    return hosts_.allows(host_of(source), now) && networks_.allows(network_of(source), now);
}

bool SourceBudget::take(const SocketAddr& source, TimePoint now) {
    if (!allows(source, now)) return false;
    charge(source, 1, now);
    return true;
}

void SourceBudget::charge(const SocketAddr& source, std::uint32_t tokens, TimePoint now) {
    hosts_.charge(host_of(source), tokens, now);
    networks_.charge(network_of(source), tokens, now);
}

void SourceBudget::refund(const SocketAddr& source, std::uint32_t tokens) {
    hosts_.refund(host_of(source), tokens);
    networks_.refund(network_of(source), tokens);
}

bool SourceBudget::Buckets::allows(const SocketAddr& prefix, TimePoint now) const {
    const auto it = each.find(prefix);
    if (it != each.end()) return !it->second.empty(limit, now);
    return each.size() < strangers::kSourcesMax || !rest.empty(limit, now);
}

void SourceBudget::Buckets::charge(const SocketAddr& prefix, std::uint32_t tokens, TimePoint now) {
    if (now - pruned_at >= kPruneEvery) {
        pruned_at = now;
        std::erase_if(each, [now](const auto& entry) { return entry.second.full(now); });
    }
    const bool has_place = each.size() < strangers::kSourcesMax || each.contains(prefix);
    (has_place ? each[prefix] : rest).charge(limit, tokens, now);
}

void SourceBudget::Buckets::refund(const SocketAddr& prefix, std::uint32_t tokens) {
    if (const auto it = each.find(prefix); it != each.end()) it->second.refund(limit, tokens);
}

}  // namespace grapevine::base
