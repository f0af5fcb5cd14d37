#include "net/paths/observed_addresses.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>

#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths {

namespace {

constexpr base::EndpointId kSeenByRelay{};  // Placeholder id: a relay does not authenticate with a key.

bool is_inside(const base::SocketAddr& addr) {
    return addr.is_loopback() || is_private(addr);
}

// Whether each port is a little above the one before.
bool counts_up(const std::vector<std::uint16_t>& ports) {
    for (std::size_t i = 1; i < ports.size(); ++i)
        if (ports[i] <= ports[i - 1] || ports[i] - ports[i - 1] > kCountedStepMax) return false;
    return ports.size() > 1;
}

}  // namespace

std::string_view name(NatMapping mapping) {
    static constexpr std::array<std::string_view, 5> kNames{"unknown", "none", "endpoint-independent", "counted",
                                                            "random"};
    const auto index = static_cast<std::size_t>(mapping);
    return index < kNames.size() ? kNames[index] : "unknown";
}

void ObservedAddresses::set_local(std::span<const base::SocketAddr> local) {
    const auto is_present = [&](const base::SocketAddr& ip) {
        return std::ranges::count(local, ip, &base::SocketAddr::without_port) != 0;
    };
    std::vector<base::SocketAddr> lost;
    for (const base::SocketAddr& addr : local_)
        if (is_private(addr) && !is_present(addr.without_port())) lost.push_back(addr.without_port());
    if (!lost.empty()) lost_ = std::move(lost);
    std::erase_if(lost_, is_present);
    local_.assign(local.begin(), local.end());
}

void ObservedAddresses::observe(const base::EndpointId& by, const base::SocketAddr& address, Vantage vantage) {
    if (!can_be_a_node(address) || is_relayed(address) || std::ranges::count(lost_, address.without_port()) != 0)
        return;
    // A peer's report replaces the relay's. The relay may be that same peer, which must not count twice, and a relay
    // never reports changes.
    if (by != kSeenByRelay && !is_inside(address))
        std::erase_if(observations_, [](const Observation& old) { return old.by == kSeenByRelay; });
    const Observation word{by, address, vantage};
    const bool is_known = std::find(observations_.begin(), observations_.end(), word) != observations_.end();
    const auto is_alike = [&](const Observation& old) { return old.by == by && old.address.family == address.family; };
    const bool is_of_two = std::any_of(observations_.begin(), observations_.end(), [&](const Observation& other) {
        return is_alike(other) && other.vantage != vantage;
    });
    // Keep a peer's two reports in the order in which the NAT allocated the ports. That reveals sequential allocation.
    if (is_known && is_of_two) return;
    // A new report from the peer's main port also invalidates the report from its other port.
    std::erase_if(observations_, [&](const Observation& old) {
        return is_alike(old) && (old.vantage == vantage || vantage == Vantage::node_port);
    });
    observations_.push_back(word);
    judge_steadiness(address, vantage);
    if (observations_.size() <= kObserversMax) return;
    const auto inside = std::find_if(observations_.begin(), observations_.end(),
                                     [](const Observation& known) { return is_inside(known.address); });
    const auto visitor = std::find_if(observations_.begin(), observations_.end(),
                                      [&](const Observation& known) { return !is_member_(known.by); });
    const auto oldest = visitor == observations_.end() ? observations_.begin() : visitor;
    observations_.erase(inside == observations_.end() ? oldest : inside);
}

void ObservedAddresses::judge_steadiness(const base::SocketAddr& reported, Vantage vantage) {
    if (reported.without_port() != outer_ip()) return;
    const base::SocketAddr before = std::exchange(last_, reported);
    if (before.without_port() != reported.without_port() ||
        std::ranges::count(observations_, reported, &Observation::address) > 1)
        is_unsteady_ = was_random_ = false;
    else if (before.port != reported.port)
        is_unsteady_ = true;
    if (is_unsteady_ && vantage == Vantage::other_port) was_random_ = is_symmetric();
}

void ObservedAddresses::forget(const base::EndpointId& by) {
    const auto is_replaced = [&](const Observation& old) {
        return old.by == by && std::ranges::any_of(observations_, [&](const Observation& other) {
                   return other.by != by && (is_inside(old.address) || !is_inside(other.address));
               });
    };
    std::deque<Observation> kept;
    std::ranges::remove_copy_if(observations_, std::back_inserter(kept), is_replaced);
    observations_ = std::move(kept);
}

// Prefers reports of public addresses to private ones, and then reports from members to those from other peers.
std::vector<ObservedAddresses::Observation> ObservedAddresses::believed(base::IpFamily family) const {
    std::vector<Observation> words;
    for (const Observation& observation : observations_)
        if (observation.address.family == family) words.push_back(observation);
    const auto prefer = [&](const auto& is_better) {
        if (std::any_of(words.begin(), words.end(), is_better))
            std::erase_if(words, [&](const Observation& word) { return !is_better(word); });
    };
    prefer([](const Observation& word) { return !is_inside(word.address); });
    prefer([&](const Observation& word) { return is_member_(word.by); });
    return words;
}

ObservedAddresses::Seen ObservedAddresses::seen(base::IpFamily family) const {
    const std::vector<Observation> words = believed(family);
    std::map<base::SocketAddr, std::size_t> times;
    Seen best;
    std::size_t most = 0;
    for (const Observation& observation : words) {
        const base::SocketAddr ip = observation.address.without_port();
        const std::size_t count = ++times[ip];
        if (count < most) continue;
        most = count;
        best.ip = ip;
    }
    for (const Observation& observation : words)
        if (most > 0 && observation.address.without_port() == best.ip) best.ports.push_back(observation.address.port);
    return best;
}

bool ObservedAddresses::is_own(const base::SocketAddr& addr) const {
    const auto same_ip = [&](const base::SocketAddr& own) { return own.without_port() == addr.without_port(); };
    return addr.is_loopback() || std::any_of(own_.begin(), own_.end(), same_ip) ||
           std::any_of(local_.begin(), local_.end(), same_ip);
}

bool ObservedAddresses::is_seen_from_outside() const {
    return std::ranges::any_of(observations_, [](const Observation& seen) { return !is_inside(seen.address); });
}

NatMapping ObservedAddresses::mapping(base::IpFamily family) const {
    const Seen seen = this->seen(family);
    if (seen.ports.empty()) return NatMapping::unknown;
    if (is_own(seen.ip)) return NatMapping::none;
    const bool same = std::all_of(seen.ports.begin(), seen.ports.end(),
                                  [&](std::uint16_t port) { return port == seen.ports.front(); });
    if (seen.ports.size() == 1) return was_random_ && is_unsteady(seen.ip) ? NatMapping::random : NatMapping::unknown;
    if (same) return NatMapping::endpoint_independent;
    return counts_up(seen.ports) ? NatMapping::counted : NatMapping::random;
}

std::optional<base::SocketAddr> ObservedAddresses::outer_ip() const {
    const Seen seen = this->seen(base::IpFamily::v4);
    return seen.ports.empty() ? std::nullopt : std::optional(seen.ip);
}

std::vector<base::SocketAddr> ObservedAddresses::to_announce() const {
    std::vector<base::SocketAddr> out;
    for (const base::IpFamily family : kFamilies) {
        const Seen seen = this->seen(family);
        const bool same = std::all_of(seen.ports.begin(), seen.ports.end(),
                                      [&](std::uint16_t port) { return port == seen.ports.front(); });
        if (seen.ports.empty() || !same || is_own(seen.ip)) continue;
        base::SocketAddr addr = seen.ip;
        addr.port = seen.ports.front();
        out.push_back(addr);
    }
    return out;
}

std::vector<base::SocketAddr> ObservedAddresses::to_punch() const {
    std::vector<base::SocketAddr> out = to_announce();
    for (const base::IpFamily family : kFamilies) {
        const NatMapping kind = mapping(family);
        const Seen seen = this->seen(family);
        const bool is_told = kind == NatMapping::none || kind == NatMapping::endpoint_independent;
        if (seen.ports.empty()) continue;
        base::SocketAddr addr = seen.ip;
        addr.port = seen.ports.back();
        // A multihomed machine may send from an address that it does not announce.
        if (kind == NatMapping::none && !addr.is_loopback() && std::ranges::count(own_, addr) == 0) out.push_back(addr);
        if (is_told) continue;
        if (std::ranges::count(out, addr) == 0) out.push_back(addr);
        const int step = kind == NatMapping::random    ? 0
                         : kind == NatMapping::counted ? seen.ports.back() - seen.ports[seen.ports.size() - 2]
                                                       : 1;
        for (int next = 1; step > 0 && next <= kPredictedPorts; ++next) {
            const int port = seen.ports.back() + next * step;
            if (port > 0xffff) break;
            addr.port = static_cast<std::uint16_t>(port);
            out.push_back(addr);
        }
    }
    out.insert(out.end(), own_.begin(), own_.end());
    if (out.size() > kPunchAddrsMax) out.resize(kPunchAddrsMax);
    return out;
}

}  // namespace grapevine::paths
