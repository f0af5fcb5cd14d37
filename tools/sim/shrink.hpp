#pragma once

// Shrinks a failing list of steps by delta debugging (Zeller, Hildebrandt, "Simplifying and Isolating Failure-Inducing
// Input", 2002): it removes ever smaller pieces while the rest still fails.

#include <cstddef>
#include <functional>
#include <vector>

namespace grapevine::sim {

// `fails` is asked at most `tries_max` times; `steps` as a whole is known to fail. The result is a part of it, in
// order.
std::vector<std::size_t> shrink(std::vector<std::size_t> steps, std::size_t tries_max,
                                const std::function<bool(const std::vector<std::size_t>&)>& fails);

}  // namespace grapevine::sim
