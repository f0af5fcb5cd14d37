#pragma once

// Networks as combinations of features, and what must work in each. The simulator (reach_trial.hpp) and the laboratory
// (tests/reach_lab.py) run the same cases.
//
// A case has two workers, `a` and `b`, each in a site of its own. With one mesh, both join through b's gateway. With
// two, `a` has a public gateway of its own, which is the fabric seed of b's gateway. All other sites have both IP
// versions. No router leads from inside to its own public address.

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace grapevine::sim {

// For IPv6, `none` and `one_to_one` let everything in, `no_udp` blocks UDP, and the others are stateful firewalls.
enum class Router : std::uint8_t { none, home, symmetric, one_to_one, no_udp, two_in_a_row };
enum class IpVersions : std::uint8_t { v4, v6, both };
enum class Access : std::uint8_t { open, closed };  // In a closed case, each node may visit the other mesh.
enum class Meshes : std::uint8_t { one, two };
enum class GatewayPlace : std::uint8_t { internet, cloud, inside };  // Where b's gateway is. inside: in b's site.
// gateway: b's gateway serves the relay. first_gateway: a's does. apart: a standalone relay, configured on the
// gateways, and also on the workers unless their ticket names it.
enum class RelayPlace : std::uint8_t { none, gateway, first_gateway, apart };
// How a seed is given. ticket: as the seed prints it at startup. address: the seed's id and public address. advertised:
// the ticket of a seed that was configured with its public address.
enum class SeedForm : std::uint8_t { ticket, address, advertised };
enum class Mtu : std::uint8_t { ethernet, tunnel, narrow };  // Site a's largest UDP payload: 1,472, 1,232, 1,152.
enum class Uplink : std::uint8_t { fast, thin, far };  // Site a's uplink. thin: 64 kbit/s, 64 KB queue. far: 200 ms.
enum class Midway : std::uint8_t {
    none,
    b_forgets,     // The router of b loses its mappings.
    a_renumbered,  // The router of a gets a new address.
    b_blocks_udp,
    mtu_shrinks,  // The MTU drops to Mtu::tunnel.
    mtu_narrows,
    relay_away,  // The relay is down for 30 s; a node that serves it is restarted.
};

struct ReachCase {
    Access access = Access::open;
    Meshes meshes = Meshes::one;
    Router router_a = Router::none, router_b = Router::none;
    IpVersions ip_a = IpVersions::v4, ip_b = IpVersions::v4;
    GatewayPlace gateway = GatewayPlace::internet;
    RelayPlace relay = RelayPlace::none;
    SeedForm seed = SeedForm::ticket;
    Mtu mtu = Mtu::ethernet;
    Uplink uplink = Uplink::fast;
    Midway change = Midway::none;
};

struct FeatureValue {
    std::string_view feature, value;
    friend auto operator<=>(const FeatureValue&, const FeatureValue&) = default;
};
std::vector<FeatureValue> features_of(const ReachCase& reach);
ReachCase random_case(std::uint64_t seed);
// Returns seeds whose cases cover every pair of feature values (Cohen and others, "The AETG system", 1997). Cases in
// which messages must arrive are preferred, since the others test little.
std::vector<std::uint64_t> seeds_for_all_pairs();

enum Role : std::uint8_t { kWorkerA, kWorkerB, kGatewayA, kGatewayB, kRoles };
enum class Phase : std::uint8_t { before, after };  // Relative to the network change.

struct SiteSpec {
    Router router = Router::none;
    IpVersions ip = IpVersions::both;
    Mtu mtu = Mtu::ethernet;
    bool blocks_udp = false;
    [[nodiscard]] bool has_v4() const { return ip != IpVersions::v6; }
    [[nodiscard]] bool has_v6() const { return ip != IpVersions::v4; }
    [[nodiscard]] bool lets_in() const { return router == Router::none || router == Router::one_to_one; }
};
// A site is identified by the role of its first node.
Role site_of(const ReachCase& reach, Role role);
SiteSpec spec_of(const ReachCase& reach, Role site, Phase phase);
Role seed_of(const ReachCase& reach, Role role);  // Its mesh or fabric seed; kRoles if it has none.
Role relay_server_of(const ReachCase& reach);     // kRoles: no node serves one.
bool names_relay(const ReachCase& reach, Role role);

// The reachability that the network's configuration implies.
struct Expectation {
    bool a_reaches_b = false, b_reaches_a = false;  // True: required. False: allowed but not required.
    std::set<std::string_view> causes;              // The entries of kCauses that apply.
};
// Phrases that identify a cause in a node's diagnosis. "firewall" is so general that it never counts as a wrong one.
inline constexpr std::array<std::string_view, 3> kCauses{"firewall", "IP version", "1,200 bytes"};
Expectation expectation_of(const ReachCase& reach, Phase phase);

}  // namespace grapevine::sim
