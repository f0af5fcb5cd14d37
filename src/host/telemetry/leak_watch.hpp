#pragma once

// Checks the leak limits (telemetry/leak_limits.hpp) of a node's timers, watches and clients, and of the process's
// descriptors, sockets and threads. It raises a health issue if one of these, or one of the stack's own, is exceeded.
//
// The checks run in turns that happen anyway. Only an unreported breach needs a timer.

#include <deque>
#include <functional>
#include <optional>

#include "host/stack/stack_types.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/task.hpp"
#include "telemetry/health.hpp"
#include "telemetry/leak_limits.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::host {

class LeakWatch {
public:
    // `runtime`, `node` (the node's ledger) and `recorder` (may be null) outlive this. `wake` schedules a turn.
    LeakWatch(io::Runtime& runtime, const telemetry::Ledger& node, telemetry::Recorder* recorder,
              std::function<void()> wake);
    LeakWatch(const LeakWatch&) = delete;
    LeakWatch& operator=(const LeakWatch&) = delete;

    // Call once per turn. Most calls cost only a comparison.
    void check();
    // Returns the next event that check() produced.
    std::optional<stack::Event> poll_event();

    // Counts the live objects of the node, its loop and the process.
    [[nodiscard]] telemetry::Census census() const;
    [[nodiscard]] telemetry::Allowances allowances() const;
    [[nodiscard]] const telemetry::LeakLimits& leak_limits() const { return leak_limits_; }

private:
    io::Runtime& runtime_;
    const telemetry::Ledger& node_;
    telemetry::Recorder* recorder_;
    std::function<void()> wake_;
    io::ProcessLedgerEntry ledger_entry_{telemetry::Kind::node};
    telemetry::LeakLimits leak_limits_;
    std::deque<stack::Event> events_;
    io::Task timer_;
};

// Raises a health issue when a leak limit is exceeded, and clears it on recovery. Ignores other events.
void judge_leaks(telemetry::HealthBoard& health, const stack::Event& event, base::TimePoint now);

}  // namespace grapevine::host
