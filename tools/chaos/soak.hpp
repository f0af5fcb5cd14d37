#pragma once

// A soak test runs trials one after the other, from a plan or from the report of an earlier soak. One failed trial
// fails the soak. Skipped and inconclusive trials are counted.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/chaos/plan.hpp"
#include "tools/chaos/trial.hpp"

namespace grapevine::chaos {

inline constexpr std::size_t kStepsMax = 100'000;

struct StepResult {
    base::Duration at{};  // When its faults were applied, relative to the start of the soak.
    Step step;
    TrialResult result;
};

struct UsageSample {
    base::Duration at{};
    std::string node;
    Usage usage;
};

struct SoakReport {
    std::string build;  // The program's build, as given by the caller.
    PlanOptions plan;
    Injection injection = Injection::apply;
    std::vector<Node> nodes;  // The nodes at the start, sorted by name.
    std::vector<std::string> relays;
    std::vector<StepResult> steps;
    std::vector<UsageSample> usage;  // Of each node, after each step.
    base::Duration lasted{};
    bool is_interrupted = false;  // It was cancelled before its end.

    [[nodiscard]] std::size_t count(Verdict verdict) const;
    // Whether at least one trial passed, none failed, and the soak was not interrupted.
    [[nodiscard]] bool passed() const;
};

struct SoakOptions {
    TrialOptions trial{};  // With Injection::nothing the whole soak is a negative control.
    std::function<void(const StepResult&)> on_step{};
    std::function<bool()> is_cancelled{};  // Asked between two steps.
};

// Runs steps until `length` has passed. The last step is completed.
[[nodiscard]] SoakReport run_soak(Cluster& cluster, const PlanOptions& plan, base::Duration length,
                                  const SoakOptions& options = {});

// Repeats the steps of `earlier`. If that was a negative control, so is the replay. If the nodes differ, e.g. after
// restarting a demo, they are matched by mesh and type, in name order.
[[nodiscard]] SoakReport replay(Cluster& cluster, const SoakReport& earlier, SoakOptions options = {});

}  // namespace grapevine::chaos
