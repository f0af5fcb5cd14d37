#pragma once

// The four node types of the demo, with their budgets and their handlers.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <grapevine/node.hpp>

namespace grapevine::apps {

struct NodeType {
    std::string_view name;
    std::uint32_t cpu_budget_millicores = 0;
    std::uint32_t memory_budget_kib = 0;
};

#ifdef __SANITIZE_ADDRESS__
inline constexpr std::uint32_t kSmallBudgetKib = 256 * 1024;  // Larger, as the sanitizer alone takes 140 MiB.
#else
inline constexpr std::uint32_t kSmallBudgetKib = 128 * 1024;
#endif

inline constexpr std::array<NodeType, 4> kNodeTypes{{{"broker", 500, 256 * 1024},
                                                     {"gateway", 250, kSmallBudgetKib},
                                                     {"compute", 1000, 512 * 1024},
                                                     {"registry", 250, kSmallBudgetKib}}};

// Sends back requests and streams, so that users can try their mesh, and `grapevine test` can, too.
inline Status serve_echo(Node& node) {
    if (auto served = node.serve("", echo_handler(), {.allow = {"*"}}); !served) return served;
    return node.serve_streams("", echo_streams(), {"*"});
}

// A type that is not in kNodeTypes gets no budgets.
inline NodePreset preset_of(std::string_view type) {
    const auto found = std::ranges::find(kNodeTypes, type, &NodeType::name);
    const NodeType known = found == kNodeTypes.end() ? NodeType{} : *found;
    return {.type = std::string(type),
            .cpu_budget_millicores = known.cpu_budget_millicores,
            .memory_budget_kib = known.memory_budget_kib,
            .on_start = serve_echo};
}

}  // namespace grapevine::apps
