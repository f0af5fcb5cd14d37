#include "platform/process/signals.hpp"

#include <algorithm>
#include <array>
#include <csignal>

namespace grapevine::io {

namespace {

constexpr std::array kSignalNumbers{SIGINT, SIGTERM, SIGHUP, SIGTSTP, SIGCONT, SIGWINCH, SIGSTOP, SIGKILL};

}  // namespace

int number_of(Signal signal) {
    return kSignalNumbers.at(static_cast<std::size_t>(signal));
}

Signal signal_of(int number) {
    return static_cast<Signal>(std::ranges::find(kSignalNumbers, number) - kSignalNumbers.begin());
}

void stop_this_process() {
    std::raise(SIGSTOP);
}

}  // namespace grapevine::io
