#include "tools/sim/middleboxes.hpp"

#include <algorithm>

#include "base/assert.hpp"

namespace grapevine::sim {

namespace {

constexpr std::uint8_t kOneToOneByte = 8;  // The second byte of one-to-one NAT addresses.

base::SocketAddr in_network(base::SocketAddr addr, const base::SocketAddr& network) {
    std::copy_n(network.ip.begin(), 3, addr.ip.begin());
    return addr;
}

base::SocketAddr without_port(base::SocketAddr addr) {
    addr.port = 0;
    return addr;
}

}  // namespace

// Allocates a public address, or an RFC 6598 address behind a carrier-grade NAT.
base::SocketAddr Middleboxes::new_outer(const std::optional<std::size_t>& carrier) {
    const std::uint32_t number = ++outers_;
    const auto high = static_cast<std::uint8_t>(number >> 8U);
    const auto low = static_cast<std::uint8_t>(number);
    return carrier ? base::SocketAddr::v4(100, 64, high, low, 0) : base::SocketAddr::v4(81, 7, high, low, 0);
}

std::size_t Middleboxes::add_nat(const paths::NatBehavior& behavior, std::optional<std::size_t> carrier) {
    const std::size_t number = nats_.size();
    const base::SocketAddr outer = new_outer(carrier);
    nats_.push_back({paths::Nat(behavior, outer, rng_), carrier, std::nullopt});
    by_outer_[outer] = number;
    return number;
}

std::size_t Middleboxes::add_one_to_one(const base::SocketAddr& inner) {
    const auto outer = base::SocketAddr::v4(81, kOneToOneByte, static_cast<std::uint8_t>(++outers_), 0, 0);
    nats_.push_back({paths::Nat({}, outer, rng_), std::nullopt, std::nullopt, inner});
    return by_outer_[outer] = nats_.size() - 1;
}

bool Middleboxes::are_together(std::size_t one, std::size_t other) const {
    return sites_.contains(one) && sites_.contains(other) && sites_.at(one) == sites_.at(other);
}

bool Middleboxes::passes(std::size_t from, std::size_t to, std::size_t bytes) const {
    const auto lets_through = [&](std::size_t node) {
        return has_udp(node) && (!udp_max_.contains(node) || bytes <= udp_max_.at(node));
    };
    return (lets_through(from) && lets_through(to)) || are_together(from, to);
}

base::SocketAddr Middleboxes::outer_addr(std::size_t node, base::SocketAddr own) const {
    if (own.family == base::IpFamily::v6) return own;
    for (auto nat = nat_of(node); nat; nat = nats_[*nat].carrier) {
        const Box& box = nats_[*nat];
        own.ip = box.one_to_one ? in_network(own, box.nat.outer()).ip : box.nat.outer().ip;
    }
    return own;
}

std::optional<std::size_t> Middleboxes::connects(std::size_t node, const base::SocketAddr& to) const {
    if (to.is_loopback()) return node;
    if (const auto nat = nat_at(to, std::nullopt)) {
        const auto& inner = nats_[*nat].one_to_one;
        return inner && nat != nat_of(node) ? find_machine_(in_network(to, *inner)) : std::nullopt;
    }
    const auto machine = find_machine_(to);
    const auto nat = machine ? nat_of(*machine) : std::nullopt;
    const bool is_open = !nat || nat == nat_of(node) || (to.family == base::IpFamily::v6 && nats_[*nat].one_to_one);
    return is_open ? machine : std::nullopt;
}

std::size_t Middleboxes::restarts_between(std::size_t node, std::size_t other) const {
    std::size_t restarts = 0;
    for (auto nat = nat_of(node); nat && nat != nat_of(other); nat = nats_[*nat].carrier)
        restarts += nats_[*nat].restarts;
    return restarts;
}

void Middleboxes::put_behind(std::size_t node, std::size_t nat) {
    behind_[node] = nat;
    for (std::optional<std::size_t> next = nat; next; next = nats_[*next].carrier)
        if (!nats_[*next].first) nats_[*next].first = node;
}

std::optional<std::size_t> Middleboxes::nat_of(std::size_t node) const {
    const auto found = behind_.find(node);
    return found == behind_.end() ? std::nullopt : std::optional(found->second);
}

void Middleboxes::restart_router(std::size_t nat, RouterAddress address) {
    Box& box = nats_[nat];
    if (box.one_to_one) return;
    ++box.restarts;
    box.flows.clear();
    if (address == RouterAddress::same) return box.nat.forget();
    by_outer_.erase(box.nat.outer());
    box.nat.forget(new_outer(box.carrier));
    by_outer_[box.nat.outer()] = nat;
}

std::optional<std::size_t> Middleboxes::nat_at(const base::SocketAddr& addr,
                                               const std::optional<std::size_t>& within) const {
    base::SocketAddr outer = without_port(addr);
    if (outer.ip[1] == kOneToOneByte) outer.ip[3] = 0;
    const auto found = by_outer_.find(outer);
    if (found == by_outer_.end() || nats_[found->second].carrier != within) return std::nullopt;
    return found->second;
}

std::optional<Middleboxes::Departure> Middleboxes::depart_v6(std::size_t node, const base::SocketAddr& own,
                                                             const base::SocketAddr& to, base::TimePoint now) {
    const auto machine = find_machine_(to);
    if (!machine) return std::nullopt;
    if (const auto near = nat_of(node)) nats_[*near].flows[{own, to}] = now;
    const auto far = nat_of(*machine);
    return Departure{own, *machine, far == nat_of(node) ? std::nullopt : far};
}

std::optional<Middleboxes::Departure> Middleboxes::depart(std::size_t node, const base::SocketAddr& own,
                                                          const base::SocketAddr& to, base::TimePoint now) {
    const auto machine = find_machine_(to);
    if (!has_udp(node) && !(machine && are_together(node, *machine))) return std::nullopt;
    if (to.family == base::IpFamily::v6) return depart_v6(node, own, to, now);
    base::SocketAddr from = own;
    std::optional<std::size_t> within = nat_of(node);
    std::optional<std::size_t> left;
    while (true) {
        if (machine && nat_of(*machine) == within) return Departure{from, *machine, std::nullopt};
        if (const auto nat = nat_at(to, within)) {
            const auto last = seen_as_.find(to);
            const auto receiver = last == seen_as_.end() ? nats_[*nat].first : std::optional(last->second);
            if (nat == left || !receiver) return std::nullopt;  // There is no hairpinning (net/paths/nat.hpp).
            return Departure{from, *receiver, nat};
        }
        if (!within) return std::nullopt;
        Box& box = nats_[*within];
        from = box.one_to_one ? in_network(from, box.nat.outer()) : box.nat.leave(from, to, now);
        seen_as_[from] = node;
        left = within;
        within = nats_[*within].carrier;
    }
}

std::optional<Middleboxes::Arrival> Middleboxes::arrive(std::size_t nat, base::SocketAddr to,
                                                        const base::SocketAddr& from, base::TimePoint now) const {
    if (const Box& box = nats_[nat]; box.one_to_one || to.family == base::IpFamily::v6) {
        const auto flow = box.flows.find({to, from});
        const bool is_answer = flow != box.flows.end() && now - flow->second <= paths::NatBehavior{}.lifetime;
        if (to.family == base::IpFamily::v4) to = in_network(to, *box.one_to_one);
        const auto machine = is_answer || box.one_to_one ? find_machine_(to) : std::nullopt;
        return machine && nat_of(*machine) == nat ? std::optional(Arrival{*machine, to}) : std::nullopt;
    }
    while (true) {
        const paths::Nat& box = nats_[nat].nat;
        if (without_port(to) != box.outer()) return std::nullopt;  // The router's address has changed.
        const auto inner = box.enter(to, from, now);
        if (!inner) return std::nullopt;
        if (const auto machine = find_machine_(*inner); machine && nat_of(*machine) == nat)
            return Arrival{*machine, *inner};
        const auto next = nat_at(*inner, nat);
        if (!next) return std::nullopt;
        nat = *next;
        to = *inner;
    }
}

void Middleboxes::add_relay() {
    GRAPEVINE_ASSERT(relays_.size() < kRelaysMax, "more relays than a node keeps connections to");
    relays_.push_back({{"https://relay" + std::to_string(relays_.size()) + ".example/"}, RelayState::working});
}

std::optional<std::size_t> Middleboxes::find_relay(const wire::RelayUrl& url) const {
    const auto found =
        std::find_if(relays_.begin(), relays_.end(), [&](const Relay& relay) { return relay.url == url; });
    return found == relays_.end() ? std::nullopt : std::optional(static_cast<std::size_t>(found - relays_.begin()));
}

}  // namespace grapevine::sim
