#include "net/paths/address_book.hpp"

#include <algorithm>
#include <variant>

namespace grapevine::paths {

namespace {

bool can_be_dialled(const wire::TransportAddr& addr) {
    const auto* ip = std::get_if<base::SocketAddr>(&addr);
    return ip == nullptr || (can_be_a_node(*ip) && !is_relayed(*ip));
}

std::size_t index(AddressSource source) {
    return static_cast<std::size_t>(source);
}

bool is_vouched(const std::array<std::optional<base::TimePoint>, kAddressSources>& until, base::TimePoint now) {
    return std::any_of(until.begin(), until.end(), [&](const auto& end) { return end && *end > now; });
}

}  // namespace

// An address that has never worked sorts after any that has.
bool AddressBook::better(const Candidate& a, const Candidate& b) const {
    if (a.last_success != b.last_success) {
        if (!a.last_success || !b.last_success) return a.last_success.has_value();
        return *a.last_success > *b.last_success;
    }
    if (a.source != b.source) return a.source < b.source;
    const auto* direct_a = std::get_if<base::SocketAddr>(&a.addr);
    const auto* direct_b = std::get_if<base::SocketAddr>(&b.addr);
    if (direct_a != nullptr && direct_b != nullptr) {
        const auto likely_a = own_.judge(*direct_a);
        const auto likely_b = own_.judge(*direct_b);
        if (likely_a != likely_b) return likely_a < likely_b;
    }
    return a.addr < b.addr;
}

void AddressBook::learn(const base::EndpointId& id, std::span<const wire::TransportAddr> addrs, AddressSource source,
                        base::TimePoint now) {
    Endpoint& endpoint = touch(id);
    if (source != AddressSource::observed)
        for (Address& known : endpoint.addresses)
            known.vouched_until[index(source)].reset();
    if (source == AddressSource::directory) forget_former_relays(endpoint, addrs);
    for (const wire::TransportAddr& addr : addrs.first(std::min(addrs.size(), wire::kAddrsMax)))
        if (can_be_dialled(addr))
            vouch(endpoint, addr, source, vouched_until(source, now));
        else
            ++counters_.addresses_refused;
    trim(endpoint, now);
    if (endpoint.addresses.empty()) drop(id);
}

void AddressBook::forget_former_relays(Endpoint& endpoint, std::span<const wire::TransportAddr> now) {
    for (Address& known : endpoint.addresses) {
        const bool is_relay = std::holds_alternative<wire::RelayUrl>(known.addr);
        if (!is_relay || std::find(now.begin(), now.end(), known.addr) != now.end()) continue;
        known.vouched_until[index(AddressSource::observed)].reset();
        known.last_success.reset();
    }
}

void AddressBook::succeeded(const base::EndpointId& id, const wire::TransportAddr& addr, base::TimePoint now) {
    if (!can_be_dialled(addr)) return;
    Endpoint& endpoint = touch(id);
    vouch(endpoint, addr, AddressSource::observed, vouched_until(AddressSource::observed, now));
    for (Address& known : endpoint.addresses)
        if (known.addr == addr) known.last_success = now;
    trim(endpoint, now);
}

void AddressBook::failed(const base::EndpointId& id, const wire::TransportAddr& addr) {
    const auto endpoint = endpoints_.find(id);
    if (endpoint == endpoints_.end()) return;
    for (Address& known : endpoint->second.addresses)
        if (known.addr == addr) known.last_success.reset();
}

void AddressBook::forget(const base::EndpointId& id) {
    if (endpoints_.contains(id)) drop(id);
}

std::vector<Candidate> AddressBook::candidates(const base::EndpointId& id, base::TimePoint now) {
    if (!endpoints_.contains(id)) return {};
    Endpoint& endpoint = touch(id);
    trim(endpoint, now);
    std::vector<Candidate> result;
    for (const Address& known : endpoint.addresses) {
        const auto* direct = std::get_if<base::SocketAddr>(&known.addr);
        if (direct != nullptr && own_.is_here(*direct)) continue;
        result.push_back(rank(known, now));
    }
    add_on_this_machine(result);
    std::sort(result.begin(), result.end(), [this](const auto& a, const auto& b) { return better(a, b); });
    return result;
}

bool AddressBook::vouches(AddressSource source, const base::EndpointId& id, const base::SocketAddr& addr,
                          base::TimePoint now) const {
    const auto endpoint = endpoints_.find(id);
    if (endpoint == endpoints_.end()) return false;
    return std::ranges::any_of(endpoint->second.addresses, [&](const Address& known) {
        const auto* direct = std::get_if<base::SocketAddr>(&known.addr);
        return direct != nullptr && *direct == addr && known.vouched_until[static_cast<std::size_t>(source)] > now;
    });
}

bool AddressBook::vouches(AddressSource source, const base::EndpointId& id, base::TimePoint now) const {
    const auto endpoint = endpoints_.find(id);
    return endpoint != endpoints_.end() && std::ranges::any_of(endpoint->second.addresses, [&](const Address& known) {
               return known.vouched_until[index(source)] > now;
           });
}

void AddressBook::add_on_this_machine(std::vector<Candidate>& candidates) const {
    std::vector<Candidate> here;
    for (const Candidate& candidate : candidates) {
        const auto* direct = std::get_if<base::SocketAddr>(&candidate.addr);
        if (direct == nullptr || !own_.was_here(*direct)) continue;
        const base::SocketAddr loopback = loopback_of(*direct);
        const auto same = [&](const Candidate& other) { return other.addr == wire::TransportAddr(loopback); };
        if (own_.is_here(loopback) || std::any_of(candidates.begin(), candidates.end(), same) ||
            std::any_of(here.begin(), here.end(), same))
            continue;
        here.push_back(Candidate{loopback, candidate.source, candidate.last_success});
    }
    candidates.insert(candidates.end(), here.begin(), here.end());
}

std::vector<base::SocketAddr> AddressBook::to_dial(const base::EndpointId& id, base::TimePoint now) {
    std::vector<base::SocketAddr> result;
    const auto all = candidates(id, now);
    std::vector<wire::RelayUrl> relays;
    for (const Candidate& candidate : all)
        if (const auto* relay = std::get_if<wire::RelayUrl>(&candidate.addr)) relays.push_back(*relay);
    for (const wire::RelayUrl& relay : one_version_of(std::move(relays), family_))
        if (result.size() < kRelaysDialled) result.push_back(relays_.of({relay, id}));
    for (const Candidate& candidate : all)
        if (const auto* direct = std::get_if<base::SocketAddr>(&candidate.addr)) result.push_back(*direct);
    if (result.size() > config_.dialled_max) {
        counters_.addresses_left_out += result.size() - config_.dialled_max;
        result.resize(config_.dialled_max);
    }
    return result;
}

AddressBook::Endpoint& AddressBook::touch(const base::EndpointId& id) {
    auto found = endpoints_.find(id);
    if (found == endpoints_.end()) {
        if (endpoints_.size() >= config_.endpoints_max && !by_use_.empty()) {
            drop(by_use_.begin()->second);
            ++counters_.endpoints_displaced;
        }
        found = endpoints_.emplace(id, Endpoint{}).first;
    } else {
        by_use_.erase(found->second.used);
    }
    found->second.used = ++use_clock_;
    by_use_.emplace(use_clock_, id);
    return found->second;
}

void AddressBook::drop(const base::EndpointId& id) {
    const auto found = endpoints_.find(id);
    const base::EndpointId key = id;  // Copied, because `id` may point into by_use_.
    by_use_.erase(found->second.used);
    endpoints_.erase(key);
}

void AddressBook::vouch(Endpoint& endpoint, const wire::TransportAddr& addr, AddressSource source,
                        base::TimePoint until) {
    const auto known = std::find_if(endpoint.addresses.begin(), endpoint.addresses.end(),
                                    [&](const Address& address) { return address.addr == addr; });
    Address& address = known == endpoint.addresses.end()
                           ? endpoint.addresses.emplace_back(Address{addr, {}, std::nullopt, source})
                           : *known;
    address.vouched_until[index(source)] = until;
    address.last_source = source;
}

Candidate AddressBook::rank(const Address& address, base::TimePoint now) {
    const auto& until = address.vouched_until;
    const auto best = std::find_if(until.begin(), until.end(), [&](const auto& end) { return end && *end > now; });
    const bool vouched = best != until.end();
    const auto source = vouched ? static_cast<AddressSource>(best - until.begin()) : address.last_source;
    return Candidate{address.addr, source, address.last_success};
}

// Drops expired addresses, unless all have expired. Then drops the worst ones beyond addresses_max.
void AddressBook::trim(Endpoint& endpoint, base::TimePoint now) {
    auto& addresses = endpoint.addresses;
    const auto vouched = [&](const Address& address) { return is_vouched(address.vouched_until, now); };
    if (std::any_of(addresses.begin(), addresses.end(), vouched))
        std::erase_if(addresses, [&](const Address& address) { return !vouched(address); });
    if (addresses.size() <= config_.addresses_max) return;
    std::sort(addresses.begin(), addresses.end(),
              [&](const Address& a, const Address& b) { return better(rank(a, now), rank(b, now)); });
    counters_.addresses_displaced += addresses.size() - config_.addresses_max;
    addresses.resize(config_.addresses_max);
}

base::TimePoint AddressBook::vouched_until(AddressSource source, base::TimePoint now) const {
    switch (source) {
        case AddressSource::observed: return now + config_.observed_lifetime;
        case AddressSource::directory: return now + config_.directory_lifetime;
        case AddressSource::peer_data: return now + config_.peer_data_lifetime;
        case AddressSource::found: return now + config_.found_lifetime;
        case AddressSource::ticket:
        case AddressSource::remembered:
        case AddressSource::count_: break;
    }
    return base::TimePoint::max();
}

}  // namespace grapevine::paths
