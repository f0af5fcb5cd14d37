#pragma once

// Signals by their meaning, so that only this layer knows their numbers. signals_windows.hpp says what stands for them
// there.

#include <cstdint>
#include <initializer_list>

namespace grapevine::io {

enum class Signal : std::uint8_t {
    interrupt,  // SIGINT: Ctrl-C.
    terminate,  // SIGTERM
    hangup,     // SIGHUP: the terminal is gone. Services take it as a request to reload.
    suspend,    // SIGTSTP: Ctrl-Z.
    resume,     // SIGCONT
    resize,     // SIGWINCH: the terminal has another size.
    stop,       // SIGSTOP, which cannot be handled.
    kill,       // SIGKILL, which cannot be handled.
};

// The signals that ask a command to end.
inline constexpr std::initializer_list<Signal> kEndSignals{Signal::interrupt, Signal::terminate, Signal::hangup};

[[nodiscard]] int number_of(Signal signal);
// The inverse of number_of(). `number` must be one of its results.
[[nodiscard]] Signal signal_of(int number);
// Stops this process, and returns when it is resumed.
void stop_this_process();

}  // namespace grapevine::io
