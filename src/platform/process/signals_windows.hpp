#pragma once

// What stands for signals on Windows.
//
//  - interrupt: Ctrl-C.
//  - terminate: Ctrl-Break; the console is closed; the service is stopped; or another process sets this process's
//    event, Local\grapevine-terminate-PID.
//  - hangup: `sc control grapevine paramchange`.

#include <functional>

#include "platform/process/signals.hpp"
#include "platform/windows.hpp"

namespace grapevine::io {

// The exit code of a process that was killed, or got a signal that it does not handle.
inline constexpr DWORD kKilledCode = STATUS_CONTROL_C_EXIT;

// `listener` replaces the one before. It is called on another thread, and returns whether it handles the signal. If it
// does not, the process ends.
void set_signal_listener(std::function<bool(Signal)> listener);
void deliver_signal(Signal signal);
// Asks a process to end. Returns false if it has never had a listener.
bool ask_to_terminate(DWORD pid);

// Runs `work` after this process has stopped or resumed a child. Null ends that.
void set_stop_listener(std::function<void()> work);

}  // namespace grapevine::io
