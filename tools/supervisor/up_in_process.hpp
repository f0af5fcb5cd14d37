#pragma once

// `grapevine up --in-process`: boots the nodes in this process, with a console beside it, and tells how they are.

#include "tools/supervisor/up_options.hpp"

namespace grapevine::apps {

// Requires `options.in_process`, and the cluster's `programs` and `root`, to be set. Returns the exit code.
int run_in_process(const UpOptions& options);

}  // namespace grapevine::apps
