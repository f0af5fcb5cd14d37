// One simulated mesh of whole nodes: what an idle node costs beside one in a mesh of ten, and whether the promises hold
// at that size. Times are virtual, except for CPU time.

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/clocks.hpp"
#include "bench/figures.hpp"
#include "tools/sim/large_mesh.hpp"

namespace grapevine::bench {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kGiveUp = 90s;
constexpr double kIdleRatioMax = 1.3;
constexpr std::uint64_t kTopicsIdleS = 60;

// What a mass failure has cost.
struct Outcome {
    std::optional<base::Duration> took;
    std::uint64_t false_removals = 0;
};

// Runs the trial in a copy of this process, so that the mesh need not boot again for the next one.
Outcome in_copy(const std::function<Outcome()>& trial) {
    std::array<int, 2> ends{};
    Outcome outcome;
    std::fflush(nullptr);
    if (::pipe(ends.data()) != 0) return outcome;
    const pid_t child = ::fork();
    if (child == 0) {
        outcome = trial();
        ::_exit(::write(ends[1], &outcome, sizeof outcome) > 0 ? 0 : 1);
    }
    ::close(ends[1]);
    if (::read(ends[0], &outcome, sizeof outcome) != sizeof outcome) outcome = {};
    ::close(ends[0]);
    if (child > 0) ::waitpid(child, nullptr, 0);
    return outcome;
}

class Scale {
public:
    explicit Scale(const Arguments& arguments) : arguments_(arguments), figures_("scale", arguments) {}

    int run() {
        const std::size_t nodes = arguments_.number("--nodes");
        sim::LargeMesh mesh(nodes, arguments_.number("--seed"));
        const double cpu = cpu_now();
        figures_.add("whole_after_last_start_s", seconds(mesh.boot(kGiveUp)), "s");
        figures_.add("boot_cpu_s", cpu_now() - cpu, "s");
        mesh.idle(20s);
        figures_.add("boot_and_settle_cpu_s", cpu_now() - cpu, "s");
        figures_.add("boot_digests_per_node", per_node(mesh, "directory.accepted") / static_cast<double>(nodes), "");
        for (const char* name : {"gossip.duplicates", "gossip.control_sent", "gossip.grafts_sent"})
            figures_.add("boot_" + std::string(name) + "_per_node", per_node(mesh, name), "");
        figures_.add("boot_packets_per_node",
                     static_cast<double>(mesh.world().network().counters().packets) / static_cast<double>(nodes), "");
        figures_.add("boot_comparisons_per_node", per_node(mesh, "directory.comparisons"), "");
        if (arguments_.number("--idle") > 0) compare_idle(mesh);
        if (arguments_.number("--topics") > 0) compare_topics(mesh);
        if (arguments_.number("--lossy") > 0) lose_packets(mesh);
        if (arguments_.number("--mass-failures") > 0) {
            kill_many(mesh, 50, 10s);
            kill_many(mesh, 80, 20s);
        }
        if (arguments_.number("--deaths") > 0) kill_one_by_one(mesh);
        if (arguments_.number("--split") > 0) split(mesh);
        figures_.add("false_removals", static_cast<double>(mesh.false_removals()), "");
        return figures_.finish();
    }

private:
    double seconds(std::optional<base::Duration> time) {
        if (!time) figures_.fail("the directories did not become right");
        return std::chrono::duration<double>(time.value_or(kGiveUp)).count();
    }

    double per_node(const sim::LargeMesh& mesh, std::string_view figure) const {
        return static_cast<double>(mesh.total(figure)) / static_cast<double>(arguments_.number("--nodes"));
    }

    struct Idle {
        sim::IdleCost cost;
        double cpu_us = 0;  // For each node and second.
    };
    static Idle measure_idle(sim::LargeMesh& mesh, std::uint64_t seconds) {
        mesh.idle(60s);  // Until all have begun to probe at random.
        const double cpu = cpu_now();
        const sim::IdleCost cost = mesh.idle(std::chrono::seconds(seconds));
        return {cost, (cpu_now() - cpu) * 1e6 / static_cast<double>(seconds * mesh.world().size())};
    }

    void compare_idle(sim::LargeMesh& mesh) {
        const Idle large = measure_idle(mesh, arguments_.number("--idle"));
        sim::LargeMesh ten(10, arguments_.number("--seed"));
        (void)seconds(ten.boot(kGiveUp));
        const Idle small = measure_idle(ten, 10 * arguments_.number("--idle"));
        const auto compare = [&](const std::string& what, double many, double few, std::string_view unit) {
            figures_.add("idle_" + what, many, unit);
            figures_.add("idle_" + what + "_of_ten", few, unit);
            figures_.at_most("ratio_" + what, many / few, kIdleRatioMax, "");
        };
        compare("wakeups", large.cost.wakeups, small.cost.wakeups, "1/s");
        compare("packets", large.cost.packets, small.cost.packets, "1/s");
        compare("bytes", large.cost.bytes, small.cost.bytes, "B/s");
        compare("cpu", large.cpu_us, small.cpu_us, "us/s");
        figures_.add("idle_digests", large.cost.digests, "1/s");
        figures_.add("times_real", 1e6 / large.cpu_us / static_cast<double>(mesh.world().size()), "x");
    }

    void compare_topics(sim::LargeMesh& mesh) {
        const Idle without = measure_idle(mesh, kTopicsIdleS);
        const std::size_t nodes = mesh.world().size();
        figures_.add("topics_read_s", seconds(mesh.fill_topics(arguments_.number("--topics"), 3, kGiveUp)), "s");
        mesh.idle(60s);  // Until links have been parked.
        const Idle with = measure_idle(mesh, kTopicsIdleS);
        figures_.add("topics", static_cast<double>(nodes * arguments_.number("--topics")), "");
        figures_.add("topics_ratio_wakeups", with.cost.wakeups / without.cost.wakeups, "");
        figures_.add("topics_ratio_packets", with.cost.packets / without.cost.packets, "");
        figures_.add("topics_ratio_bytes", with.cost.bytes / without.cost.bytes, "");
        figures_.add("topics_ratio_cpu", with.cpu_us / without.cpu_us, "");
    }

    void lose_packets(sim::LargeMesh& mesh) {
        const std::uint64_t before = mesh.false_removals();
        const std::uint64_t accused = mesh.total("directory.accusations_made");
        mesh.world().network().set_loss(0.05);
        mesh.idle(std::chrono::seconds(arguments_.number("--lossy")));
        mesh.world().network().set_loss(0);
        figures_.add("lossy_accusations", static_cast<double>(mesh.total("directory.accusations_made") - accused), "");
        figures_.at_most("lossy_false_removals", static_cast<double>(mesh.false_removals() - before), 0, "");
    }

    void kill_one_by_one(sim::LargeMesh& mesh) {
        std::vector<double> times;
        for (std::uint64_t death = 0; death < arguments_.number("--deaths"); ++death) {
            mesh.world().run_until(mesh.world().now() + mesh.world().rng().between(1s, 2s));
            times.push_back(seconds(mesh.kill(1, kGiveUp)));
        }
        figures_.add("death_known_p50_s", median(times), "s");
        figures_.at_most("death_known_p99_s", percentile(times, 0.99), 3, "s");
    }

    void kill_many(sim::LargeMesh& mesh, std::size_t percent, std::chrono::seconds budget) {
        std::vector<double> times;
        std::uint64_t false_removals = 0;
        for (std::uint64_t trial = 0; trial < arguments_.number("--mass-failures"); ++trial) {
            mesh.world().run_until(mesh.world().now() + mesh.world().rng().between(100ms, 300ms));
            const Outcome outcome = in_copy([&] {
                const std::uint64_t before = mesh.false_removals();
                const auto took = mesh.kill(mesh.world().size() * percent / 100, kGiveUp);
                return Outcome{took, mesh.false_removals() - before};
            });
            times.push_back(seconds(outcome.took));
            false_removals += outcome.false_removals;
        }
        const std::string name = "killed_" + std::to_string(percent) + "_percent_";
        figures_.add(name + "known_p50_s", median(times), "s");
        figures_.at_most(name + "known_max_s", std::ranges::max(times), static_cast<double>(budget.count()), "s");
        figures_.add(name + "false_removals", static_cast<double>(false_removals), "");
    }

    void split(sim::LargeMesh& mesh) {
        const base::TimePoint end = mesh.world().now() + std::chrono::seconds(arguments_.number("--split"));
        const std::size_t apart = mesh.world().size() * arguments_.number("--split-percent") / 100;
        figures_.at_most("split_known_s", seconds(mesh.split(apart, kGiveUp)), 30, "s");
        mesh.world().run_until(std::max(end, mesh.world().now()));
        figures_.at_most("split_healed_s", seconds(mesh.heal(kGiveUp)), 10, "s");
        mesh.idle(10s);
    }

    const Arguments& arguments_;
    Figures figures_;
};

}  // namespace
}  // namespace grapevine::bench

// --idle, --lossy and --split are in seconds, --deaths and --mass-failures count trials, and --topics is for each
// node. Zero leaves a part out.
int main(int argc, char** argv) {
    using namespace grapevine::bench;
    const Arguments arguments = parse_arguments(argc, argv,
                                                {false,
                                                 false,
                                                 {{"--nodes", 100},
                                                  {"--seed", 1},
                                                  {"--idle", 120},
                                                  {"--topics", 0},
                                                  {"--lossy", 0},
                                                  {"--deaths", 0},
                                                  {"--split", 0},
                                                  {"--split-percent", 50},
                                                  {"--mass-failures", 0}}});
    return Scale(arguments).run();
}
