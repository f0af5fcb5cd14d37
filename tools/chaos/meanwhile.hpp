#pragma once

// Runs a piece of work while faults are active, to test what must hold even then.
//
// Rules
//  1. The cluster must be consistent at the start (truth.hpp). Otherwise the work is skipped.
//  2. The requested number of faults is active during all of the work. A seed chooses them among those that the cluster
//     supports.
//  3. The faults are always reverted. The cluster must then recover within the longest of their limits.
//  4. The caller judges the work. Whether the faults are detected is not checked here, but by trials (trial.hpp).

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/chaos/cluster.hpp"
#include "tools/chaos/trial.hpp"

namespace grapevine::chaos {

struct Meanwhile {
    Verdict verdict = Verdict::skipped;  // skipped, passed or not_healed.
    std::string why;                     // Empty if passed.
    std::vector<Fault> faults;           // The faults that were active.
    std::optional<base::Duration> healed_after;
};

// Runs `work` while `faults` random faults are active, at most kAtOnceMax.
[[nodiscard]] Meanwhile run_under_faults(Cluster& cluster, std::uint64_t seed, std::size_t faults,
                                         const std::function<void()>& work);

}  // namespace grapevine::chaos
