#pragma once

// A simulated mesh of any size, with checks of what it promises at that size. bench/scale.cpp and the tests use it.
// Nodes start one after the other, each with a random earlier one as its seed. Links have a latency of 1 to 20 ms.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/time.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

// Per node per second.
struct IdleCost {
    double wakeups = 0;  // Deadlines and arrivals.
    double packets = 0;  // Sent.
    double bytes = 0;
    double digests = 0;  // Broadcast.
};

class LargeMesh {
public:
    LargeMesh(std::size_t nodes, std::uint64_t seed);

    // Makes all nodes run on one core. Call before boot().
    void share_core(CoreShare share) { core_ = world_.add_core(share); }

    // Each of these returns how long it took until every running node knew exactly the running nodes on its side of any
    // partition, or nullopt if that took longer than `limit`.
    std::optional<base::Duration> boot(base::Duration limit);  // Counted from the last start.
    // Kills random nodes. Their hosts stop answering.
    std::optional<base::Duration> kill(std::size_t count, base::Duration limit);
    // Cuts off the first `count` nodes.
    std::optional<base::Duration> split(std::size_t count, base::Duration limit);
    std::optional<base::Duration> heal(base::Duration limit);
    std::optional<base::Duration> wait_until_whole(base::Duration limit);
    // Each node publishes one event to each of `topics_each` topics of its own. Returns the time until the first
    // `subscribers` nodes have received them all. They stay subscribed.
    std::optional<base::Duration> fill_topics(std::size_t topics_each, std::size_t subscribers, base::Duration limit);

    IdleCost idle(base::Duration time);
    // How often a node removed a member that was running and not partitioned from it.
    [[nodiscard]] std::uint64_t false_removals() const { return false_removals_; }
    // The sum of a counter over the running nodes.
    [[nodiscard]] std::uint64_t total(std::string_view figure) const;
    [[nodiscard]] StackWorld& world() { return world_; }

private:
    [[nodiscard]] bool is_whole();
    [[nodiscard]] bool are_together(std::size_t a, std::size_t b) const { return (a < apart_) == (b < apart_); }
    [[nodiscard]] std::vector<std::size_t> running() const;

    std::size_t nodes_;
    StackWorld world_;
    std::optional<std::size_t> core_;
    std::size_t apart_ = 0;  // Nodes below this number are cut off from the others.
    std::uint64_t false_removals_ = 0;
};

}  // namespace grapevine::sim
