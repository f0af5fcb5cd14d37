#pragma once

// Makes SIGINT and SIGTERM end the process even if its event loop is stuck.
//
// The loop handles these signals, so that a node can leave its mesh. A callback that never returns would make the
// process ignore them. So the signal handler also starts a watchdog:
//
//  1. After the signal, no turn of a loop may take longer than kEndPatience. Waiting for events, and work after the
//     loop has returned, do not count.
//  2. If a turn does, the process writes a line to stderr if it can, and dies of the signal.
//  3. A second signal that no loop handles ends the process at once.
//  4. Time in which the process was stopped does not count.
//
// Like signal handlers, the guard is global to the process. All functions are thread-safe.

#include <optional>
#include <string_view>
#include <utility>

#include "base/time.hpp"
#include "platform/process/signals.hpp"

namespace grapevine::io {

inline constexpr base::Duration kEndPatience = base::Duration(std::chrono::seconds(5));
// A second signal counts only this long after the first.
inline constexpr base::Duration kImpatience = base::Duration(std::chrono::milliseconds(500));
inline constexpr std::string_view kStuckWords =
    "grapevine: asked to end, but its event loop has been stuck for 5 s: killed, without a graceful shutdown\n";
inline constexpr std::string_view kImpatientWords =
    "grapevine: asked to end for the second time, and its event loop did not react: killed\n";

// Whether this is a SIGINT or SIGHUP that was already ignored when the process started (nohup, a script's background
// job). Such a process is meant to be detached from its terminal.
[[nodiscard]] bool stays_ignored(int signal);

// Installs the guard in front of the signal's current handler, which is still called. Does nothing except for SIGINT
// and SIGTERM. The process must always handle SIGTERM. On Windows, call it when the signal has come.
void guard_end(int signal);

// Detects duplicate termination signals: timeout(1) and others send one to a process, and again to its group.
class SignalEcho {
public:
    static constexpr base::Duration kLatest = base::Duration(std::chrono::milliseconds(200));
    // Whether this SIGINT or SIGTERM only repeats the one before.
    bool is_echo(Signal signal, base::TimePoint now) {
        if (signal != Signal::interrupt && signal != Signal::terminate) return false;
        const auto before = std::exchange(last_, now);
        return before && now - *before < kLatest;
    }

private:
    std::optional<base::TimePoint> last_;
};

// Loops report their progress here. Until termination is requested, each call only reads a flag.
void end_guard_turn_begins();
void end_guard_turn_ends();
void end_guard_loop_ends();

// Records a termination request by an unguarded signal: SIGHUP, in programs where it means to exit.
void note_end_asked();
// Whether a guarded signal has arrived, or note_end_asked() was called.
[[nodiscard]] bool end_was_asked();

}  // namespace grapevine::io
