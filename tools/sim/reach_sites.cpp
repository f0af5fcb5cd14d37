#include "tools/sim/reach_sites.hpp"

#include <utility>

#include "host/stack/services.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::array kAllRoles{kWorkerA, kWorkerB, kGatewayA, kGatewayB};
constexpr std::uint16_t kSitePort = 4000;
constexpr std::array<std::size_t, 3> kUdpMax{1472, 1232, 1152};  // By Mtu.
constexpr base::Duration kThinByte = 125us;                      // 64 kbit/s.

std::uint8_t mesh_number(const ReachCase& reach, Role role) {
    return reach.meshes == Meshes::two && (role == kWorkerB || role == kGatewayB) ? 2 : 1;
}

base::SecretKey authority_of_mesh(std::uint8_t number) {
    return *base::SecretKey::from_seed(base::Bytes(base::kIdBytes, number));
}

}  // namespace

ReachSites::ReachSites(const ReachCase& reach, std::uint64_t seed, Listener listener)
    : reach_(reach), world_({4ms, 30ms}, seed) {
    world_.on_event([listener = std::move(listener)](std::size_t node, const stack::Event& event) {
        listener(static_cast<Role>(node), event);
    });
    if (reach.relay == RelayPlace::apart) world_.middleboxes().add_relay();
    for (const Role role : kAllRoles)
        add_machine(role);
    for (const Role role : kAllRoles)
        if (site_of(reach, role) == role) add_router(role);
    set_firewalls(Phase::before);
    if (reach.uplink == Uplink::far) world_.network().slow(kWorkerA, 90ms, 0);
    if (reach.uplink == Uplink::thin) world_.network().set_thin_uplink(kWorkerA, kThinByte);
}

// All sites have the same private network, as homes do.
void ReachSites::add_machine(Role role) {
    const Role site = site_of(reach_, role);
    const SiteSpec site_spec = spec_of(reach_, site, Phase::before);
    const auto number = static_cast<std::uint8_t>(10 + role);
    const auto v4 = site_spec.router == Router::none ? base::SocketAddr::v4(81, 9, site, number, kSitePort)
                                                     : base::SocketAddr::v4(192, 168, 1, number, kSitePort);
    const auto v6 = base::SocketAddr::v6({0x20, 0x01, 0x0d, 0xb8, 0, site, 0, 0, number}, kSitePort);
    NodeSpec spec;
    spec.mesh = "mesh" + std::to_string(mesh_number(reach_, role));
    spec.type = role == kWorkerA ? "a" : role == kWorkerB ? "b" : node::kGatewayType;
    spec.address = site_spec.has_v4() ? v4 : v6;
    if (site_spec.ip == IpVersions::both) spec.second_address = v6;
    world_.middleboxes().set_site(world_.add(std::move(spec)), site);
}

void ReachSites::add_router(Role site) {
    const Router router = spec_of(reach_, site, Phase::before).router;
    if (router == Router::none) return;
    Middleboxes& boxes = world_.middleboxes();
    std::size_t nat = router == Router::one_to_one
                          ? boxes.add_one_to_one(base::SocketAddr::v4(192, 168, 1, 0, 0))
                          : boxes.add_nat(router == Router::symmetric ? paths::kSymmetric : paths::kPortRestricted);
    outermost_[site] = nat;
    if (router == Router::two_in_a_row) nat = boxes.add_nat(paths::kPortRestricted, nat);
    for (const Role role : kAllRoles)
        if (site_of(reach_, role) == site) boxes.put_behind(role, nat);
}

void ReachSites::set_firewalls(Phase phase) {
    for (const Role role : kAllRoles) {
        const SiteSpec spec = spec_of(reach_, site_of(reach_, role), phase);
        if (spec.blocks_udp) world_.middleboxes().block_udp(role);
        world_.middleboxes().limit_udp(role, kUdpMax[static_cast<std::size_t>(spec.mtu)]);
    }
}

void ReachSites::change_network() {
    set_firewalls(Phase::after);
    if (reach_.change == Midway::b_forgets && outermost_[kWorkerB])
        world_.middleboxes().restart_router(*outermost_[kWorkerB], RouterAddress::same);
    if (reach_.change == Midway::a_renumbered && outermost_[kWorkerA])
        world_.middleboxes().restart_router(*outermost_[kWorkerA], RouterAddress::other);
}

void ReachSites::switch_relay(RelayPower power) {
    if (const Role server = relay_server_of(reach_); server != kRoles)
        power == RelayPower::on ? start(server) : world_.crash(server, Host::answers);
    else if (reach_.relay == RelayPlace::apart)
        world_.set_relay(0, power == RelayPower::on ? RelayState::working : RelayState::closed);
}

std::vector<base::SocketAddr> ReachSites::outer_addrs(Role role) {
    std::vector<base::SocketAddr> all = world_.sockets(role);
    all.front() = world_.middleboxes().outer_addr(role, all.front());
    return all;
}

wire::EndpointAddr ReachSites::seed_for(Role role) {
    const Role seed = seed_of(reach_, role);
    if (reach_.seed != SeedForm::address) return *tickets_[seed];
    const auto all = site_of(reach_, seed) == site_of(reach_, role) ? world_.sockets(seed) : outer_addrs(seed);
    return {world_.id(seed), {all.begin(), all.end()}};
}

void ReachSites::install(Role role) {
    Installation& own = world_.installed(role);
    if (seed_of(reach_, role) != kRoles) (role == kGatewayB ? own.fabric_seeds : own.seeds).assign(1, seed_for(role));
    if (!names_relay(reach_, role)) own.relays.emplace();
    own.serves_relay = relay_server_of(reach_) == role;
    if (reach_.seed == SeedForm::advertised && role >= kGatewayA &&
        spec_of(reach_, site_of(reach_, role), Phase::before).lets_in()) {
        own.advertise = outer_addrs(role);
        // Also advertise the private address for the worker in the same site, since routers do not hairpin.
        const base::SocketAddr inner = world_.sockets(role).front();
        if (reach_.gateway == GatewayPlace::inside && inner != own.advertise.front()) own.advertise.push_back(inner);
    }
    if (reach_.access == Access::open) return;
    const std::uint8_t home = mesh_number(reach_, role);
    own.admission.authority = authority_of_mesh(home).id().hex();
    for (std::uint8_t mesh = 1; mesh <= mesh_number(reach_, kGatewayB); ++mesh) {
        const auto use = mesh == home ? wire::AdmissionUse::member : wire::AdmissionUse::visitor;
        const wire::AdmissionTicket ticket{"mesh" + std::to_string(mesh),    world_.id(role), use, {},
                                           kWallClockStart / 1000 + 864'000, kWallClockStart};
        own.admission.tickets.push_back(wire::admission_text(wire::sign_ticket(authority_of_mesh(mesh), ticket)));
    }
}

void ReachSites::start(Role role) {
    if (!tickets_[role]) install(role);
    world_.start(role);
    (void)stack(role).services()->delivery.serve("", {}, now());
    turn(role);
    if (!tickets_[role]) tickets_[role] = stack(role).addr();
}

}  // namespace grapevine::sim
