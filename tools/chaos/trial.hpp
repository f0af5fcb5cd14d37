#pragma once

// One trial: inject a fault, poll the survivors until each has detected it, revert it, and wait for recovery.
//
// Rules
//  1. The cluster must be consistent at the start (truth.hpp). If it is not within a minute, the trial fails. A trial
//     without a target is skipped.
//  2. The fault is always reverted, also after an exception or a false detection.
//  3. The negative control is the same trial without the fault. It passes if nobody detects anything.
//  4. A node that still runs and is not cut off must stay in the directories of the others throughout.
//  5. A cancelled trial reverts at once, waits for recovery, and counts as skipped.
//  6. Every node that ran before must run afterwards. Only the fault may have ended it in between.
//  7. An overloaded node takes longer to detect a death. If only such nodes missed the limit, the trial is
//     inconclusive, neither passed nor failed.

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

enum class Verdict : std::uint8_t { passed, not_noticed, noticed_falsely, not_healed, skipped, inconclusive };
[[nodiscard]] std::string_view name(Verdict verdict);
[[nodiscard]] constexpr bool is_failure(Verdict verdict) {
    return verdict != Verdict::passed && verdict != Verdict::skipped && verdict != Verdict::inconclusive;
}

enum class Injection : std::uint8_t { apply, nothing };

struct Notice {
    std::string observer;
    std::string subject;
    Primitive primitive = Primitive::count_;
    std::optional<base::Duration> after;  // Absent if the observer did not notice in time.
};

struct TrialResult {
    Verdict verdict = Verdict::skipped;
    std::string why;  // The reason for the verdict; empty if passed.
    std::vector<Notice> notices;
    std::optional<base::Duration> healed_after;  // Measured from when all faults were reverted.
    std::vector<std::string> running_before, running_after;

    // Returns the time until the last observer noticed, or nullopt if any did not.
    [[nodiscard]] std::optional<base::Duration> noticed_after() const;
};

// Receives a trial's progress. The methods are called in declaration order.
class TrialObserver {
public:
    virtual ~TrialObserver() = default;
    // All faults are now active, except with Injection::nothing, which injects none.
    virtual void on_applied(std::span<const Fault> /*faults*/, Injection /*injection*/) {}
    // `notice.after` is always set.
    virtual void on_noticed(const Notice& /*notice*/) {}
    virtual void on_reverted() {}
    virtual void on_healed(base::Duration /*after*/) {}
};

struct TrialOptions {
    Injection injection = Injection::apply;
    base::Duration look_every = std::chrono::milliseconds(100);  // The polling interval.
    TrialObserver* observer = nullptr;                           // Outlives the trial.
    std::function<bool()> is_cancelled{};                        // Called before each poll.
};

// Applies all faults at the same time. Each must have targets.
[[nodiscard]] TrialResult run_trial(Cluster& cluster, std::span<const Fault> faults, const TrialOptions& options = {});

}  // namespace grapevine::chaos
