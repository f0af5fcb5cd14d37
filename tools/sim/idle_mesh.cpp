#include "tools/sim/idle_mesh.hpp"

#include <algorithm>

#include "tools/sim/sites.hpp"

namespace grapevine::sim {

namespace {

constexpr base::Duration kJoinEvery = std::chrono::milliseconds(100);
constexpr base::Duration kAllJoinWithin = std::chrono::seconds(10);

}  // namespace

IdleMesh::IdleMesh(std::size_t members, MemberNetwork network, std::uint64_t seed) : world({}, seed) {
    world.add({"farm", "hub", {}, {}, {}, {}, public_addr(kHub)});
    world.installed(kHub).serves_relay = true;
    owner.install_first(kHub, key_of(kHub, world.rng()), owner.usual_limits());
    world.start(kHub);
    for (std::size_t member = 0; member < members; ++member) {
        add_member(network == MemberNetwork::mixed ? static_cast<MemberNetwork>(member % 4) : network);
        owner.run_for(std::min(kJoinEvery, kAllJoinWithin / static_cast<std::int64_t>(members)));
    }
}

std::size_t IdleMesh::add_member(MemberNetwork network) {
    const bool is_public = network == MemberNetwork::open;
    const std::size_t node = world.add(
        {"farm", "sensor", {}, {}, {}, {}, is_public ? std::optional(public_addr(world.size())) : std::nullopt});
    Middleboxes& boxes = world.middleboxes();
    if (!is_public)
        boxes.put_behind(
            node, boxes.add_nat(network == MemberNetwork::symmetric ? paths::kSymmetric : paths::kPortRestricted));
    if (network == MemberNetwork::no_udp) boxes.block_udp(node);
    owner.install(node, owner.invite(kHub, {"sensor"}));
    world.start(node);
    return node;
}

void IdleMesh::add_leaves(std::size_t count) {
    const std::size_t first = world.size();
    world.on_configure([first](std::size_t node, stack::Config& config) { config.mesh->is_leaf = node >= first; });
    const auto uses = static_cast<std::uint32_t>(count + 1);
    const wire::JoinToken token = owner.invite(kHub, {.type = "meter", .uses = uses, .is_leaf = true});
    for (std::size_t leaf = 0; leaf < count; ++leaf) {
        owner.install(world.add({"farm", "meter", {}, {}, {}, {}, public_addr(world.size())}), token);
        world.start(world.size() - 1);
        owner.run_for(std::chrono::milliseconds(10));
    }
}

IdleReport IdleMesh::measure(base::Duration time) {
    IdleReport report;
    std::vector<std::size_t> running;
    for (std::size_t node = 0; node < world.size(); ++node)
        if (world.power(node) == Power::running && world.hostile(node) == nullptr &&
            !world.stack(node).node().is_leaf())
            running.push_back(node);
    const auto members =
        static_cast<double>(std::ranges::count_if(running, [](std::size_t node) { return node != kHub; }));
    const auto add_totals = [&](int sign) {
        for (const std::size_t node : running) {
            quic::Usage usage;
            for (const quic::Usage& one : world.stack(node).traffic().classes)
                usage = usage + one;
            NodeCost& cost = node == kHub ? report.hub : report.member;
            const double weight = sign / std::chrono::duration<double>(time).count() / (node == kHub ? 1 : members);
            cost.bytes_per_second +=
                weight * static_cast<double>(usage.bytes() + 2 * world.process(node).bytes_relayed);
            cost.handshakes_per_minute += weight * 60 * static_cast<double>(usage.handshakes);
            cost.wakes_per_second +=
                weight * static_cast<double>(world.counters(node).wakes + world.counters(node).arrivals);
            for (const auto& [name, value] : world.named_counters(node)) {
                if (name == "paths.challenges_sent") report.searches += sign > 0 ? value : -value;
                if (name.starts_with("directory.emitted_")) report.digests += sign > 0 ? value : -value;
            }
        }
    };
    add_totals(-1);
    owner.run_for(time);
    add_totals(1);
    return report;
}

}  // namespace grapevine::sim
