// What an idle closed mesh costs in the simulator, for one size and one kind of network (tools/sim/idle_mesh.hpp).
// bench/idle_networks.py makes the table.

#include "tools/sim/idle_mesh.hpp"

#include <string>

#include "bench/figures.hpp"

using namespace grapevine;

int main(int argc, char** argv) {
    const auto arguments = bench::parse_arguments(
        argc, argv,
        {.numbers = {
             {"--members", 100}, {"--network", 4}, {"--settle-seconds", 120}, {"--seconds", 120}, {"--leaves", 0}}});
    const std::size_t members = arguments.number("--members");
    bench::Figures figures("idle_mesh", arguments);
    sim::IdleMesh mesh(
        members, static_cast<sim::MemberNetwork>(arguments.number("--network") % sim::kMemberNetworkNames.size()));
    if (const std::size_t leaves = arguments.number("--leaves")) mesh.add_leaves(leaves);
    mesh.owner.run_for(std::chrono::seconds(arguments.number("--settle-seconds")));
    const sim::IdleReport report = mesh.measure(std::chrono::seconds(arguments.number("--seconds")));
    for (const auto& [who, cost] : {std::pair("member", report.member), std::pair("hub", report.hub)}) {
        figures.add(who + std::string("_bytes"), cost.bytes_per_second, "B/s");
        figures.add(who + std::string("_handshakes"), cost.handshakes_per_minute, "/min");
        figures.add(who + std::string("_wakes"), cost.wakes_per_second, "/s");
    }
    figures.add("leaves_attached", static_cast<double>(mesh.owner.services(sim::IdleMesh::kHub).parent.size()), "");
    figures.add("path_challenges", static_cast<double>(report.searches), "");
    figures.add("digests", static_cast<double>(report.digests), "");
    for (std::size_t node = 0; node <= members; ++node) {
        const auto issues = mesh.world.process(node).health.issues();
        if (issues.empty() && mesh.world.stack(node).node().directory_size() == members + 1) continue;
        figures.fail("node " + std::to_string(node) + ": " +
                     (issues.empty() ? "misses a member" : issues.front().text));
        break;
    }
    for (const std::string& fault : mesh.world.faults())
        figures.fail(fault);
    return figures.finish();
}
