#pragma once

// Notices that a child process was stopped or continued.

#include <functional>
#include <memory>

#include "platform/loop/runtime.hpp"

namespace grapevine::io {

// Receives SIGCHLD. This detects children that are stopped or continued externally (SIGSTOP, a debugger). Windows has
// no such signal, so there it reports only what send_signal() has done.
//
// On Linux, while this object exists, SIGCHLD is blocked in the creating thread, and so in threads it starts later.
// spawn_process unblocks it in children.
class ChildSignals {
public:
    // `changed` runs on the loop; several signals may be coalesced. It never runs if no descriptor is available.
    ChildSignals(Runtime& runtime, std::function<void()> changed);
    ~ChildSignals();

private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::io
