#pragma once

// The names of topics, and patterns of them. These are the topics of event streams (docs/concepts/topics.md); a topic
// of iroh-gossip is a base::SwarmId.
//
// A topic has 1 to kTopicPartsMax parts, separated by '/': "acme/orders/eu". The first part is the *tenant*, and
// follows the rule for the names of meshes. The others consist of letters, digits and "-_.:@=+". In a pattern, the part
// "*" stands for any one part, and a last part "**" for any number of parts, including none.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kTopicBytesMax = 255;
inline constexpr std::size_t kTopicPartsMax = 16;
inline constexpr std::size_t kPatternsMax = 16;  // Limit per reader, and per admission ticket.

using Patterns = std::vector<std::string>;

base::Status check_topic(std::string_view topic);
base::Status check_pattern(std::string_view pattern);

// Removes the first part from `rest`, and returns it.
std::string_view take_part(std::string_view& rest);

// The functions below take topics and patterns that have passed these checks.
[[nodiscard]] inline std::string_view tenant_of(std::string_view topic) {
    return topic.substr(0, topic.find('/'));
}
// Whether `wide` matches every topic that `narrow` matches. `narrow` may be a topic.
[[nodiscard]] bool covers(std::string_view wide, std::string_view narrow);
[[nodiscard]] bool covers(std::span<const std::string> wide, std::string_view narrow);
// Whether some topic matches both.
[[nodiscard]] bool overlaps(std::string_view a, std::string_view b);
// The patterns that match topics of this tenant, narrowed to it: "**" becomes "acme/**".
[[nodiscard]] Patterns within_tenant(std::span<const std::string> patterns, std::string_view tenant);

// A 64-bit Bloom filter of tenants, with two bits for each. It hides their names, but anybody can test a guess.
struct TenantSet {
    std::uint64_t bits = 0;

    // The tenant "*" or "**" stands for all.
    void add(std::string_view tenant);
    void add(TenantSet other) { bits |= other.bits; }
    // Returns false only if no tenant in the set can have a topic that matches the patterns.
    [[nodiscard]] bool may_match(std::span<const std::string> patterns) const;
    [[nodiscard]] bool may_contain(std::string_view tenant) const;
    [[nodiscard]] bool empty() const { return bits == 0; }
    friend bool operator==(const TenantSet&, const TenantSet&) = default;
};

// A digest's summary of its node's event logs. It has no offsets, so it does not change while events flow.
struct Holdings {
    TenantSet publishes;
    TenantSet keeps;
    // Gateways only: changes whenever the holders in other meshes do, and is 0 if there are none.
    std::uint32_t elsewhere = 0;
    TenantSet retired{};             // Tenants whose copies from an earlier run are served, but get no new events.
    TenantSet sole{};                // Retired tenants for which no keeper is known to have all of this node's copies.
    bool wants_all_keepers = false;  // Leaves only: one copy is not enough, so every keeper should read from it.
    [[nodiscard]] TenantSet all() const { return {publishes.bits | keeps.bits | retired.bits}; }
    friend bool operator==(const Holdings&, const Holdings&) = default;
};

// The part of a mesh's summary that describes the nodes that hold event logs.
struct MeshHoldings {
    TenantSet tenants;
    std::uint32_t version = 0;  // Changes when a holder comes, goes, restarts, or changes its tenants.
    friend bool operator==(const MeshHoldings&, const MeshHoldings&) = default;
};

}  // namespace grapevine::wire
