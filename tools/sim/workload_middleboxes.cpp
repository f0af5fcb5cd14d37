// NATs, relays and firewalls of a workload, and operations that break them.
//
// The first node of each mesh is always public, so that the others can join. All nodes can reach each other somehow:
// without a relay, only NATs that hole punching can traverse are used.

#include <array>

#include "tools/sim/sites.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

using namespace std::chrono_literals;

namespace {

constexpr std::array kWithoutRelay{paths::kFullCone, paths::kAddressRestricted, paths::kPortRestricted};
constexpr std::array kWithRelay{paths::kFullCone, paths::kAddressRestricted, paths::kPortRestricted, paths::kSymmetric,
                                paths::kSymmetricCounted};

template <std::size_t Count>
paths::NatBehavior any_of_kinds(const std::array<paths::NatBehavior, Count>& kinds, base::Rng& rng) {
    paths::NatBehavior behavior = kinds[rng.index(Count)];
    if (rng.chance(0.5)) behavior.lifetime = 2min;
    return behavior;
}

}  // namespace

// Half of the seeds without hubs get no middleboxes.
void Workload::place_middleboxes() {
    base::Rng rng(options_.seed ^ 0x6e617473ULL);
    if (rng.chance(0.5) && !has(Feature::hubs)) return;
    Middleboxes& boxes = world_.middleboxes();
    const std::size_t apart = rng.chance(0.3) || has(Feature::hubs) ? 0 : 1 + rng.index(kRelaysMax);
    for (std::size_t relay = 0; relay < apart; ++relay)
        boxes.add_relay();
    const std::size_t relays = has(Feature::hubs) ? 1 : apart;
    const auto kind = [&] { return relays == 0 ? any_of_kinds(kWithoutRelay, rng) : any_of_kinds(kWithRelay, rng); };
    std::optional<std::size_t> last;
    for (std::size_t node = 0; node < size(); ++node) {
        if (members_[node].is_fixed) continue;
        if (has(Feature::mobile) && members_[node].mesh == "mesh2") {
            boxes.put_behind(node, boxes.add_nat(paths::kSymmetric));
            continue;
        }
        if (relays > 0 && rng.chance(0.1)) {
            members_[node].lacks_udp = true;
            boxes.block_udp(node);
        }
        if (rng.chance(0.3)) continue;
        if (!last || rng.chance(0.8)) {
            const auto carrier = rng.chance(0.1) ? std::optional(boxes.add_nat(kind())) : std::nullopt;
            last = boxes.add_nat(kind(), carrier);
        }
        boxes.put_behind(node, *last);
    }
}

std::optional<base::SocketAddr> Workload::address_of(std::size_t node) {
    return world_.middleboxes().nat_of(node) ? std::nullopt : std::optional(public_addr(node));
}

void Workload::repair_middleboxes() {
    for (std::size_t node = 0; node < size(); ++node)
        if (!members_[node].lacks_udp) world_.middleboxes().unblock_udp(node);
}

namespace operation {

std::string restart_router(Workload& w, std::size_t node, base::Rng&) {
    const auto nat = w.world().middleboxes().nat_of(node);
    if (!nat) return "";
    w.world().middleboxes().restart_router(*nat, RouterAddress::same);
    return "with the same address";
}

std::string block_udp(Workload& w, std::size_t node, base::Rng& rng) {
    if (w.member(node).lacks_udp) return "";
    const base::Duration length = rng.between(200ms, 8s);
    w.world().middleboxes().block_udp(node);
    w.later(length, [&w, node] { w.world().middleboxes().unblock_udp(node); });
    return "for " + std::to_string(length / 1ms) + " ms";
}

}  // namespace operation

}  // namespace grapevine::sim
