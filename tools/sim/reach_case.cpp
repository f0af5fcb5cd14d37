#include "tools/sim/reach_case.hpp"

#include <algorithm>
#include <utility>

#include "base/rng.hpp"

namespace grapevine::sim {

namespace {

// Calls `visit(name, field, names of its values)` for each feature.
template <typename Case, typename Visit>
void for_each_feature(Case& reach, Visit visit) {
    using Names = std::vector<std::string_view>;
    const Names routers{"none", "home", "symmetric", "one-to-one", "no-udp", "two-in-a-row"};
    const Names versions{"v4", "v6", "both"};
    visit("access", reach.access, Names{"open", "closed"});
    visit("meshes", reach.meshes, Names{"one", "two"});
    visit("router_a", reach.router_a, routers);
    visit("router_b", reach.router_b, routers);
    visit("ip_a", reach.ip_a, versions);
    visit("ip_b", reach.ip_b, versions);
    visit("gateway", reach.gateway, Names{"internet", "cloud", "inside"});
    visit("relay", reach.relay, Names{"none", "gateway", "first-gateway", "apart"});
    visit("seed", reach.seed, Names{"ticket", "address", "advertised"});
    visit("mtu", reach.mtu, Names{"ethernet", "tunnel", "narrow"});
    visit("uplink", reach.uplink, Names{"fast", "thin", "far"});
    visit("change", reach.change,
          Names{"none", "b-forgets", "a-renumbered", "b-blocks-udp", "mtu-shrinks", "mtu-narrows", "relay-away"});
}

using ValuePair = std::pair<FeatureValue, FeatureValue>;

std::vector<ValuePair> pairs_of(const ReachCase& reach) {
    const std::vector<FeatureValue> values = features_of(reach);
    std::vector<ValuePair> pairs;
    for (std::size_t i = 0; i < values.size(); ++i)
        for (std::size_t j = i + 1; j < values.size(); ++j)
            pairs.emplace_back(values[i], values[j]);
    return pairs;
}

// Greedy set cover: repeatedly takes the seed that adds the most pairs, until none adds any.
void cover(const std::vector<std::uint64_t>& pool, std::set<ValuePair>& covered, std::vector<std::uint64_t>& chosen) {
    std::vector<std::vector<ValuePair>> left;
    for (const std::uint64_t seed : pool)
        left.push_back(pairs_of(random_case(seed)));
    while (true) {
        for (auto& pairs : left)
            std::erase_if(pairs, [&](const ValuePair& pair) { return covered.contains(pair); });
        const auto best = std::ranges::max_element(left, {}, [](const auto& pairs) { return pairs.size(); });
        if (best == left.end() || best->empty()) return;
        covered.insert(best->begin(), best->end());
        chosen.push_back(pool[static_cast<std::size_t>(best - left.begin())]);
    }
}

// Computes the expected reachability between nodes, and the causes of unreachability.
class Truth {
public:
    Truth(const ReachCase& reach, Phase phase) : reach_(reach), phase_(phase) {}

    Expectation expectation() {
        bool have_joined = joins(kWorkerA);
        have_joined = joins(kWorkerB) && have_joined;
        if (reach_.meshes == Meshes::two) have_joined = joins(kGatewayB) && have_joined;
        const bool forth = dials(kWorkerA, kWorkerB, knows_v4(kWorkerB));
        const bool back = dials(kWorkerB, kWorkerA, knows_v4(kWorkerA));
        // Within a mesh, a common neighbour asks the unreachable node to dial back.
        const bool both = (reach_.meshes == Meshes::one && (forth || back)) ||
                          (uses_relay(kWorkerA, relay_knows_v4()) && uses_relay(kWorkerB, relay_knows_v4()));
        return {have_joined && (forth || both), have_joined && (back || both), causes_};
    }

private:
    [[nodiscard]] SiteSpec spec(Role role) const { return spec_of(reach_, site_of(reach_, role), phase_); }
    [[nodiscard]] bool are_together(Role one, Role other) const {
        return site_of(reach_, one) == site_of(reach_, other);
    }
    static bool carries_quic(const SiteSpec& site) { return !site.blocks_udp && site.mtu != Mtu::narrow; }

    // Whether `from` can connect to `to` over TCP. `knows_v4`: `from` knows the public IPv4 address of `to`.
    [[nodiscard]] bool connects(Role from, Role to, bool knows_v4) const {
        const SiteSpec near = spec(from), far = spec(to);
        const bool by_v4 = near.has_v4() && far.has_v4() && (far.router == Router::none || knows_v4);
        return are_together(from, to) || (far.lets_in() && (by_v4 || (near.has_v6() && far.has_v6())));
    }

    bool dials(Role from, Role to, bool knows_v4) {
        if (are_together(from, to)) return true;
        const SiteSpec near = spec(from), far = spec(to);
        if (!(near.has_v4() && far.has_v4()) && !(near.has_v6() && far.has_v6())) {
            causes_.insert(kCauses[1]);
            return false;
        }
        const bool is_open = connects(from, to, knows_v4) && !near.blocks_udp && !far.blocks_udp;
        if (!is_open) causes_.insert(kCauses[0]);
        if (near.mtu == Mtu::narrow || far.mtu == Mtu::narrow) causes_.insert(kCauses[2]);
        return is_open && carries_quic(near) && carries_quic(far);
    }

    // A node behind a NAT learns its public IPv4 address only from an outside peer with which it speaks UDP over IPv4.
    // Two dual-stack nodes may use only IPv6, so they do not count.
    [[nodiscard]] bool is_seen_by(Role role, Role peer) const {
        const SiteSpec near = spec(role), far = spec(peer);
        return !are_together(role, peer) && near.has_v4() && far.has_v4() && !(near.has_v6() && far.has_v6()) &&
               carries_quic(near) && carries_quic(far);
    }
    [[nodiscard]] bool knows_v4(Role worker) const { return is_seen_by(worker, seed_of(reach_, worker)); }
    [[nodiscard]] bool relay_knows_v4() const {
        const Role server = relay_server_of(reach_);
        if (server == kRoles || reach_.seed == SeedForm::advertised) return true;
        const auto tells = [&](Role peer) { return seed_of(reach_, peer) == server && is_seen_by(server, peer); };
        return tells(kWorkerA) || tells(kWorkerB) ||
               (seed_of(reach_, server) != kRoles && is_seen_by(server, seed_of(reach_, server)));
    }

    [[nodiscard]] bool uses_relay(Role role, bool knows_v4) const {
        const Role server = relay_server_of(reach_);
        return reach_.relay == RelayPlace::apart || (server != kRoles && connects(role, server, knows_v4));
    }

    bool joins(Role role) {
        const Role seed = seed_of(reach_, role);
        if (dials(role, seed, reach_.seed != SeedForm::ticket)) return true;
        if (reach_.relay == RelayPlace::apart) return true;
        // A relay accepts only clients that use a URL it knows, and clients try a seed's IPv4 address.
        const bool is_unknown_url = reach_.seed == SeedForm::address && spec(role).has_v4() && spec(seed).has_v4() &&
                                    spec(seed).router == Router::one_to_one;
        return relay_server_of(reach_) == seed && !is_unknown_url &&
               uses_relay(role, reach_.seed == SeedForm::advertised);
    }

    const ReachCase& reach_;
    Phase phase_;
    std::set<std::string_view> causes_;
};

}  // namespace

std::vector<FeatureValue> features_of(const ReachCase& reach) {
    std::vector<FeatureValue> values;
    for_each_feature(reach, [&](std::string_view name, auto value, const auto& names) {
        values.push_back({name, names[static_cast<std::size_t>(value)]});
    });
    return values;
}

ReachCase random_case(std::uint64_t seed) {
    base::Rng rng(seed);
    ReachCase reach;
    for_each_feature(reach, [&]<typename Value>(std::string_view, Value& value, const auto& names) {
        value = static_cast<Value>(rng.index(names.size()));
    });
    return reach;
}

std::vector<std::uint64_t> seeds_for_all_pairs() {
    constexpr std::uint64_t kPool = 1500;
    std::vector<std::uint64_t> delivering, others, chosen;
    for (std::uint64_t seed = 1; seed <= kPool; ++seed) {
        const Expectation expected = expectation_of(random_case(seed), Phase::after);
        (expected.a_reaches_b && expected.b_reaches_a ? delivering : others).push_back(seed);
    }
    std::set<ValuePair> covered;
    cover(delivering, covered, chosen);
    // Cover the pairs with relay=none again, this time with cases in which messages need not arrive.
    std::erase_if(covered, [](const ValuePair& pair) { return pair.second == FeatureValue{"relay", "none"}; });
    cover(others, covered, chosen);
    return chosen;
}

Role site_of(const ReachCase& reach, Role role) {
    return role == kGatewayB && reach.gateway == GatewayPlace::inside ? kWorkerB : role;
}

SiteSpec spec_of(const ReachCase& reach, Role site, Phase phase) {
    const Midway change = phase == Phase::after ? reach.change : Midway::none;
    if (site == kWorkerB)
        return {reach.router_b, reach.ip_b, Mtu::ethernet,
                reach.router_b == Router::no_udp || change == Midway::b_blocks_udp};
    if (site != kWorkerA)
        return {site == kGatewayB && reach.gateway == GatewayPlace::cloud ? Router::one_to_one : Router::none};
    const Mtu least = change == Midway::mtu_narrows   ? Mtu::narrow
                      : change == Midway::mtu_shrinks ? Mtu::tunnel
                                                      : Mtu::ethernet;
    return {reach.router_a, reach.ip_a, std::max(reach.mtu, least), reach.router_a == Router::no_udp};
}

Role seed_of(const ReachCase& reach, Role role) {
    if (role == kWorkerB || (role == kWorkerA && reach.meshes == Meshes::one)) return kGatewayB;
    return role == kGatewayA || reach.meshes == Meshes::one ? kRoles : kGatewayA;
}

Role relay_server_of(const ReachCase& reach) {
    if (reach.relay == RelayPlace::first_gateway) return seed_of(reach, kWorkerA);
    return reach.relay == RelayPlace::gateway ? kGatewayB : kRoles;
}

bool names_relay(const ReachCase& reach, Role role) {
    const bool is_gateway = role == kGatewayA || role == kGatewayB;
    return reach.relay == RelayPlace::apart && (is_gateway || reach.seed == SeedForm::address);
}

Expectation expectation_of(const ReachCase& reach, Phase phase) {
    return Truth(reach, phase).expectation();
}

}  // namespace grapevine::sim
