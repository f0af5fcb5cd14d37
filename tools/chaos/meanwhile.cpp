#include "tools/chaos/meanwhile.hpp"

#include <algorithm>
#include <utility>

#include "tools/chaos/plan.hpp"
#include "tools/chaos/revert.hpp"
#include "tools/chaos/truth.hpp"

namespace grapevine::chaos {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kRightMax = 60s;  // Time allowed to become consistent before faults are injected.
constexpr std::size_t kStepsTried = 1000;  // Steps to draw in search of one with enough faults.
constexpr std::size_t kStepsRefused = 20;  // Steps that the cluster may refuse.

// Draws a step with `count` faults. Returns an empty list if none is found.
std::vector<Fault> draw(Plan& plan, std::size_t count) {
    for (std::size_t i = 0; i < kStepsTried; ++i) {
        Step step = plan.next();
        const bool is_whole = std::none_of(step.faults.begin(), step.faults.end(),
                                           [](const Fault& fault) { return fault.targets.empty(); });
        if (is_whole && step.faults.size() == count) return std::move(step.faults);
    }
    return {};
}

// Applies all faults or none.
base::Status apply_all(Cluster& cluster, const std::vector<Fault>& faults) {
    for (const Fault& fault : faults)
        if (auto applied = cluster.apply(fault); !applied) {
            (void)cluster.revert();
            return applied;
        }
    return {};
}

}  // namespace

Meanwhile run_under_faults(Cluster& cluster, std::uint64_t seed, std::size_t faults,
                           const std::function<void()>& work) {
    Meanwhile done;
    if (std::string wrong = wrong_after(cluster, kRightMax); !wrong.empty()) {
        done.why = "the cluster was unhealthy before any fault: " + wrong;
        return done;
    }
    PlanOptions options;
    options.seed = seed;
    options.at_once = faults;
    const std::vector<Node> before = cluster.nodes();
    Plan plan(options, before, cluster.relays());
    Revert revert(cluster);
    base::Status applied = base::fail("no mesh has enough nodes that allow faults");
    for (std::size_t i = 0; i < kStepsRefused && !applied; ++i) {
        done.faults = draw(plan, faults);
        if (done.faults.empty()) break;
        applied = apply_all(cluster, done.faults);
    }
    if (!applied) {
        done.faults.clear();
        done.why = "there cannot be " + std::to_string(faults) + " faults at once: " + applied.error().message;
        return done;
    }
    work();
    base::Duration limit{};
    for (const Fault& fault : done.faults)
        limit = std::max(limit, spec(fault.primitive).heal.within);
    const auto reverted = revert.now();
    const base::TimePoint since = cluster.now();
    done.why = wrong_after(cluster, limit);
    if (done.why.empty()) done.why = crashed_since(cluster, before, done.faults);
    if (!reverted && !done.why.empty()) done.why = reverted.error().message + "; " + done.why;
    done.verdict = done.why.empty() ? Verdict::passed : Verdict::not_healed;
    if (done.why.empty()) done.healed_after = cluster.now() - since;
    return done;
}

}  // namespace grapevine::chaos
