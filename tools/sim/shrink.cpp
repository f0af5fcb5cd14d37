#include "tools/sim/shrink.hpp"

#include <algorithm>

namespace grapevine::sim {

std::vector<std::size_t> shrink(std::vector<std::size_t> steps, std::size_t tries_max,
                                const std::function<bool(const std::vector<std::size_t>&)>& fails) {
    std::size_t tries = 0;
    for (std::size_t piece = steps.size(); piece > 0;) {
        bool shorter = false;
        for (std::size_t at = 0; at < steps.size();) {
            if (tries++ >= tries_max) return steps;
            const std::size_t end = std::min(at + piece, steps.size());
            std::vector<std::size_t> rest(steps.begin(), steps.begin() + static_cast<std::ptrdiff_t>(at));
            rest.insert(rest.end(), steps.begin() + static_cast<std::ptrdiff_t>(end), steps.end());
            if (fails(rest)) {
                steps = std::move(rest);
                shorter = true;
            } else {
                at = end;
            }
        }
        // Removing a later step may make an earlier one unnecessary.
        if (!shorter || piece > 1) piece = piece == 1 ? 0 : (piece + 1) / 2;
        if (steps.empty()) return steps;
    }
    return steps;
}

}  // namespace grapevine::sim
