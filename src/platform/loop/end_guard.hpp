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

#include "base/time.hpp"

namespace grapevine::io {

inline constexpr base::Duration kEndPatience = base::Duration(std::chrono::seconds(5));

// SIGINT and SIGHUP come from a terminal. Who started this process to ignore them (nohup, a script's background job)
// said that it does not belong to that terminal.
[[nodiscard]] bool stays_ignored(int signal);

// Puts the guard before the handler that `signal` has now, which is called as before. Nothing for other signals than
// SIGINT and SIGTERM; the latter has to be handled, too.
void guard_end(int signal);

// One request to end often comes twice: timeout(1) and others send it to a process and to its group.
class SignalEcho {
public:
    static constexpr base::Duration kLatest = base::Duration(std::chrono::milliseconds(200));
    // Whether this SIGINT or SIGTERM only repeats the one before.
    bool is_echo(int signal, base::TimePoint now);

private:
    std::optional<base::TimePoint> last_;
};

// What loops tell, at the cost of reading a flag as long as nobody asked the process to end.
void end_guard_turn_begins();
void end_guard_turn_ends();
void end_guard_loop_ends();

// By a signal that is not guarded, because it may mean something else: SIGHUP, where it means to leave.
void note_end_asked();
// Whether a guarded signal has come, or that was noted.
[[nodiscard]] bool end_was_asked();

}  // namespace grapevine::io
