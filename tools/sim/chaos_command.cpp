#include "tools/sim/chaos_command.hpp"

#include <algorithm>
#include <fstream>
#include <iomanip>
#include <ostream>
#include <sstream>

#include "base/encoding.hpp"
#include "tools/chaos/plan.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

// Derives the network's characteristics from the seed.
NetworkConfig chaos_network(std::uint64_t seed) {
    base::Rng rng(seed ^ 0x6368616f73ULL);
    NetworkConfig config;
    config.latency_max = rng.chance(0.5) ? 5ms : 30ms;
    if (rng.chance(0.5)) config.jitter = 3ms;
    if (rng.chance(0.25)) config.duplicate = 0.02;
    return config;
}

struct ChaosRow {
    std::size_t runs = 0, failed = 0, skipped = 0;
    std::vector<base::Duration> noticed, healed;  // Detection times per observer; recovery times per run.
    std::string why_skipped;

    void add(const ChaosRun& run) {
        ++runs;
        failed += run.failed() ? 1 : 0;
        if (run.result.verdict == chaos::Verdict::skipped) {
            ++skipped;
            why_skipped = run.result.why;
        }
        for (const chaos::Notice& notice : run.result.notices)
            if (notice.after) noticed.push_back(*notice.after);
        if (run.result.healed_after) healed.push_back(*run.result.healed_after);
    }
};

std::string in_seconds(base::Duration duration) {
    std::ostringstream text;
    text << std::fixed << std::setprecision(2) << std::chrono::duration<double>(duration).count();
    return text.str();
}

// The nearest-rank percentile.
std::string percentile(std::vector<base::Duration>& times, std::size_t percent) {
    if (times.empty()) return "-";
    std::sort(times.begin(), times.end());
    return in_seconds(times[(times.size() * percent + 99) / 100 - 1]);
}

std::string chaos_replay(const ChaosCommand& command, std::uint64_t seed, chaos::Primitive primitive) {
    return "grapevine lab sim chaos --seed " + std::to_string(seed) + " --primitive " +
           std::string(spec(primitive).name) + (command.injection == chaos::Injection::nothing ? " --control" : "");
}

void print_failed(const ChaosCommand& command, std::uint64_t seed, const ChaosRun& run, std::ostream& out) {
    const std::string why = run.faults.empty() ? run.result.why : run.faults.front();
    const std::string again = chaos_replay(command, seed, run.fault.primitive);
    if (command.output == Output::json) {
        out << "{\"seed\": " << seed << ", \"fault\": " << quote(to_text(run.fault)) << ", \"verdict\": \""
            << name(run.result.verdict) << "\", \"why\": " << quote(why) << ", \"replay\": \"" << again << "\"}\n"
            << std::flush;
        return;
    }
    out << "seed " << seed << " FAILED: " << to_text(run.fault) << "\n  " << name(run.result.verdict) << ": "
        << base::printable(why, why.size()) << "\n  replay: " << again << "\n"
        << std::flush;
}

void print_row(const ChaosCommand& command, const chaos::PrimitiveSpec& rules, ChaosRow row, std::ostream& out) {
    const std::string noticed50 = percentile(row.noticed, 50), noticed99 = percentile(row.noticed, 99);
    const std::string healed50 = percentile(row.healed, 50), healed99 = percentile(row.healed, 99);
    if (command.output == Output::json) {
        const auto number = [](const std::string& text) { return text == "-" ? std::string("null") : text; };
        out << "{\"primitive\": \"" << rules.name << "\", \"runs\": " << row.runs << ", \"failed\": " << row.failed
            << ", \"skipped\": " << row.skipped << ", \"noticed_p50_s\": " << number(noticed50)
            << ", \"noticed_p99_s\": " << number(noticed99) << ", \"healed_p50_s\": " << number(healed50)
            << ", \"healed_p99_s\": " << number(healed99) << "}\n"
            << std::flush;
        return;
    }
    out << std::left << std::setw(18) << rules.name << std::right << std::setw(5) << row.runs << std::setw(8)
        << row.failed << std::setw(9) << noticed50 << std::setw(7) << noticed99 << std::setw(7)
        << in_seconds(rules.notice.within) << std::setw(9) << healed50 << std::setw(7) << healed99 << std::setw(7)
        << in_seconds(rules.heal.within);
    if (row.skipped > 0) out << "  skipped " << row.skipped << ": " << row.why_skipped;
    out << "\n" << std::flush;
}

}  // namespace

bool ChaosRun::failed() const {
    return !faults.empty() || (result.verdict != chaos::Verdict::passed && result.verdict != chaos::Verdict::skipped);
}

ChaosClusterConfig chaos_cluster_config(std::uint64_t seed, chaos::Primitive primitive) {
    const bool needs_relays = spec(primitive).target == chaos::TargetKind::relay;
    ChaosClusterConfig config{seed, 18, 2, needs_relays ? kRelaysMax : 0, {}, chaos_network(seed)};
    if (primitive == chaos::Primitive::nat_shift) config.homes = ChaosClusterConfig::Homes::routers;
    return config;
}

chaos::Fault choose_fault(chaos::Cluster& cluster, std::uint64_t seed, chaos::Primitive primitive) {
    chaos::PlanOptions options;
    options.seed = seed;
    return chaos::Plan(std::move(options), cluster.nodes(), cluster.relays()).complete(chaos::usual(primitive));
}

ChaosRun run_chaos(std::uint64_t seed, chaos::Primitive primitive, chaos::Injection injection,
                   const std::function<void(const std::string&)>& trace) {
    ChaosCluster cluster(chaos_cluster_config(seed, primitive));
    if (trace) cluster.world().on_trace(trace);
    ChaosRun run;
    run.fault = choose_fault(cluster, seed, primitive);
    run.result = run_trial(cluster, std::span(&run.fault, 1), {injection});
    run.trace_hash = cluster.world().trace_hash();
    cluster.world().stop_all();
    run.faults = cluster.faults();
    return run;
}

int run_chaos_command(const ChaosCommand& command, std::ostream& out) {
    std::ofstream file;
    std::function<void(const std::string&)> trace;
    if (command.trace) {
        file.open(*command.trace);
        trace = [&file](const std::string& line) { file << line << '\n'; };
    }
    if (command.output == Output::text)
        out << "                   RUNS  FAILED  NOTICED    p99  LIMIT   HEALED    p99  LIMIT   (seconds)\n";
    bool passed = true;
    for (const chaos::PrimitiveSpec& rules : chaos::primitives()) {
        if (command.primitive && *command.primitive != rules.primitive) continue;
        ChaosRow row;
        for (std::uint64_t seed = command.seeds.first;; ++seed) {
            const ChaosRun run = run_chaos(seed, rules.primitive, command.injection, std::exchange(trace, {}));
            row.add(run);
            if (run.failed()) print_failed(command, seed, run, out);
            if (seed == command.seeds.last) break;
        }
        passed = passed && row.failed == 0;
        print_row(command, rules, std::move(row), out);
    }
    return passed ? 0 : 1;
}

}  // namespace grapevine::sim
