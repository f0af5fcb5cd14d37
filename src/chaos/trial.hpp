#pragma once

// One trial: hurt a cluster, ask those who are left until each has noticed, undo it, and wait until all is right again.
//
// Rules
//  1. A trial begins on a cluster that is right (truth.hpp). One that does not get right within a minute has not
//     healed from something earlier: that fails the trial. A trial without a target is skipped.
//  2. What was applied is always reverted: also when a call throws, and when something was noticed falsely.
//  3. The same trial with nothing applied is the negative control: it has the same questions and the same clock, and
//     passes if nobody notices anything.
//  4. Whoever still runs and is not cut off must be in the directories of the others the whole time.
//  5. One that is cancelled reverts at once, waits as any other until all is right, and is skipped.
//  6. Whoever ran before must run afterwards, and must not have ended in between unless a fault ended it.
//  7. An overloaded node takes longer to notice a death. If only such nodes have missed the limit, the trial is
//     inconclusive: it has not passed, and it does not show a fault either.

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/cluster.hpp"

namespace grapevine::chaos {

enum class Verdict : std::uint8_t { passed, not_noticed, noticed_falsely, not_healed, skipped, inconclusive };
[[nodiscard]] std::string_view name(Verdict verdict);
[[nodiscard]] constexpr bool is_failure(Verdict verdict) {
    return verdict != Verdict::passed && verdict != Verdict::skipped && verdict != Verdict::inconclusive;
}

enum class Deed : std::uint8_t { apply, nothing };

struct Notice {
    std::string observer;
    std::string subject;
    Primitive primitive = Primitive::count_;
    std::optional<base::Duration> after;  // Absent: it did not notice in time.
};

struct TrialResult {
    Verdict verdict = Verdict::skipped;
    std::string why;  // Names who or what; empty if passed.
    std::vector<Notice> notices;
    std::optional<base::Duration> healed_after;  // Since everything was reverted.
    std::vector<std::string> running_before, running_after;

    // Until the last one had noticed.
    [[nodiscard]] std::optional<base::Duration> noticed_after() const;
};

// Hears what happens while it does, in the order of the methods.
class TrialObserver {
public:
    virtual ~TrialObserver() = default;
    // All faults are at work; with Deed::nothing, would be.
    virtual void on_applied(std::span<const Fault> /*faults*/, Deed /*deed*/) {}
    // `notice.after` is present.
    virtual void on_noticed(const Notice& /*notice*/) {}
    virtual void on_reverted() {}
    virtual void on_healed(base::Duration /*after*/) {}
};

struct TrialOptions {
    Deed deed = Deed::apply;
    base::Duration look_every = std::chrono::milliseconds(100);  // How exact the times are.
    TrialObserver* observer = nullptr;                           // Outlives the trial.
    std::function<bool()> is_cancelled{};                        // Asked each time before it looks.
};

// Several faults are at work at the same time. Each has targets.
[[nodiscard]] TrialResult run_trial(Cluster& cluster, std::span<const Fault> faults, const TrialOptions& options = {});

}  // namespace grapevine::chaos
