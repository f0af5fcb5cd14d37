#pragma once

// Reaps orphaned processes.
//
// In a container, this program is often process 1, and inherits every process whose parent has ended, such as a
// background job of `serve --exec`. These would remain as zombies. This class reaps children that were dead at two
// checks in a row, at least Upkeep::kEvery apart. Code that starts a child on purpose has waited for it long before.

#include <optional>
#include <set>

#include "platform/loop/upkeep.hpp"

namespace grapevine::io {

class OrphanReaper {
public:
    // Does nothing unless this process inherits orphans, as PID 1 or as a subreaper of Linux (prctl(2)).
    explicit OrphanReaper(Runtime& runtime);

private:
    void look();

    std::set<int> dead_;  // The children that were dead at the last check.
    std::optional<Upkeep> upkeep_;
};

}  // namespace grapevine::io
