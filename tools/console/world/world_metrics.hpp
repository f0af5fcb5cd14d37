#pragma once

// The nodes, meshes and alerts of the world as metrics. Labels of a node: `mesh`, `type`, `node` (its name), `id`.

#include "tools/console/collector/open_metrics.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::console {

void add_world(OpenMetrics& out, const World& world, const Moment& at);

}  // namespace grapevine::console
