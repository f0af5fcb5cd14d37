#pragma once

// Notices that a child process was stopped or continued.

#include <csignal>
#include <functional>
#include <optional>
#include "platform/files/fd.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::io {

// Receives SIGCHLD through a descriptor. This detects children that are stopped or continued externally (SIGSTOP, a
// debugger); a pidfd reports only exits.
//
// While this object exists, SIGCHLD is blocked in the creating thread, and so in threads it starts later.
// spawn_process unblocks it in children.
class ChildSignals {
public:
    // `changed` runs on the loop; several signals may be coalesced. It never runs if no descriptor is available.
    ChildSignals(Runtime& runtime, std::function<void()> changed);
    ~ChildSignals();
    ChildSignals(const ChildSignals&) = delete;
    ChildSignals& operator=(const ChildSignals&) = delete;

private:
    Runtime& runtime_;
    sigset_t before_{};
    Fd fd_;
    FdWatch watch_;
};

}  // namespace grapevine::io
