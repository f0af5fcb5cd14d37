#pragma once

// The interface to a cluster into which faults are injected. Its nodes are simulated or real processes, in any number
// of meshes. Calls are synchronous: the simulator advances virtual time, and a real cluster waits.
//
// Rules for an implementation
//  1. nodes() returns the ground truth of the operating system or the simulator, never what a node reports.
//  2. apply() is atomic. Several faults can be active at a time.
//  3. revert() ends all faults and restarts the nodes that ran before. It is idempotent. If the process that applied
//     the faults dies, they end within seconds.
//  4. ask() and contact() use only what nodes report, and never look at what apply() has done.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/chaos/fault.hpp"

namespace grapevine::chaos {

// The truth about one node. Its name is its own for as long as it keeps its key.
struct Node {
    std::string name, mesh, type;
    bool is_running = false;  // And not stopped.
    bool accepts_faults = true;
    std::uint64_t process = 0;  // Changes with each start, in clusters that restart nodes automatically.
    friend bool operator==(const Node&, const Node&) = default;
};

// A row of a node's directory.
struct Member {
    std::string name;
    std::uint64_t started = 0;           // Tells one incarnation of the member from the next.
    std::vector<std::string> addresses;  // With relays, as URLs.
    bool is_suspected = false;
};

struct Neighbor {
    std::string name;
    std::string address;  // Where its packets come from now.
};

// A node's reported view of the cluster.
struct View {
    std::vector<Member> members;  // Of its own mesh, with itself.
    std::vector<Neighbor> neighbors;
    std::vector<std::string> issues;  // Codes, as docs/reference/health.md has them.
    std::vector<std::string> buried;  // Whom it declared dead since it started, once for each time.
};

// An answer to a small request from one node to another, over the path that messages take.
struct Contact {
    bool is_answered = false;
    base::Duration took{};                      // Also where no answer came.
    std::optional<base::Duration> clock_ahead;  // The other one's clock, if it said what time it is there.
};
using Pair = std::pair<std::string, std::string>;  // Who asks whom.

struct Usage {
    std::uint64_t memory_bytes = 0;
    base::Duration cpu{};  // Since its start.
    std::uint64_t descriptors = 0;
};

class Cluster {
public:
    virtual ~Cluster() = default;

    [[nodiscard]] virtual base::TimePoint now() const = 0;
    virtual void wait(base::Duration duration) = 0;

    [[nodiscard]] virtual std::vector<Node> nodes() = 0;
    [[nodiscard]] virtual std::vector<std::string> relays() = 0;
    // Errors: what this kind of cluster cannot have, what its nodes do not allow, targets that are not there or do not
    // run. Each names the offender.
    virtual base::Status apply(const Fault& fault) = 0;
    virtual base::Status revert() = 0;

    // Absent: the node does not answer.
    virtual std::optional<View> ask(const std::string& node) = 0;
    // All at one time; each ends within kContactMax. In the order of the pairs.
    virtual std::vector<Contact> contact(std::span<const Pair> pairs) = 0;
    // Absent where nothing is known, as of simulated nodes.
    virtual std::optional<Usage> usage(const std::string& /*node*/) { return std::nullopt; }
};

inline constexpr base::Duration kContactMax = std::chrono::seconds(2);

}  // namespace grapevine::chaos
