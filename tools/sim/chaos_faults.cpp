// Applies and reverts faults on the simulated nodes of a chaos cluster, identified by name.

#include <algorithm>

#include "base/encoding.hpp"
#include "tools/sim/chaos_cluster.hpp"

namespace grapevine::sim {

using chaos::Fault;
using chaos::Primitive;

base::Result<std::vector<std::size_t>> ChaosCluster::targets_of(const Fault& fault) {
    const bool is_relay = spec(fault.primitive).target == chaos::TargetKind::relay;
    const std::vector<std::string> urls = relays();
    std::vector<std::size_t> targets;
    for (const std::string& name : fault.targets) {
        const auto relay = std::find(urls.begin(), urls.end(), name);
        if (is_relay && relay == urls.end())
            return base::fail(base::ErrorCode::not_found, base::printable(name) + ": no such relay");
        const auto node = is_relay ? std::optional(static_cast<std::size_t>(relay - urls.begin())) : find(name);
        if (!node) return base::fail(base::ErrorCode::not_found, base::printable(name) + ": no such node");
        if (!is_relay && world_.power(*node) != Power::running) return base::fail(name + ": does not run");
        targets.push_back(*node);
    }
    if (targets.empty()) return base::invalid(std::string(spec(fault.primitive).name) + ": has no target");
    return targets;
}

base::Status ChaosCluster::apply(const Fault& fault) {
    if (fault.primitive == Primitive::disk_full) return base::fail("disk-full: simulated nodes have no disk");
    auto targets = targets_of(fault);
    if (!targets) return tl::unexpected(targets.error());
    faults_.apply(fault, std::move(*targets));
    return {};
}

base::Status ChaosCluster::revert() {
    faults_.revert_all();
    return {};
}

}  // namespace grapevine::sim
