#pragma once

// Finds the descriptor on which Boost.Asio waits, so that the application's own event loop can poll it. Asio has no
// function for that, so the kernel is asked (proc_pid_fdinfo(5)).

#include "base/result.hpp"

namespace grapevine::io {

// Finds this process's epoll descriptor that watches `watched`. Fails if there is none, or /proc is not mounted.
base::Result<int> epoll_descriptor_of(int watched);

}  // namespace grapevine::io
