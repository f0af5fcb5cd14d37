#pragma once

// Shrinks a failing list of steps by delta debugging (Zeller, Hildebrandt, "Simplifying and Isolating Failure-Inducing
// Input", 2002): it removes ever smaller pieces while the rest still fails.

#include <cstddef>
#include <functional>
#include <vector>

namespace grapevine::sim {

// Returns a failing subsequence of `steps`, which must itself fail. Calls `fails` at most `tries_max` times.
std::vector<std::size_t> shrink(std::vector<std::size_t> steps, std::size_t tries_max,
                                const std::function<bool(const std::vector<std::size_t>&)>& fails);

}  // namespace grapevine::sim
