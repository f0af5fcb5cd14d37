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

// The ground truth about one node. Its name stays the same as long as its key does.
struct Node {
    std::string name, mesh, type;
    bool is_running = false;  // False unless it is ready; a paused process does not count.
    bool accepts_faults = true;
    std::uint64_t process = 0;  // Changes with each start, in clusters that restart nodes automatically.
    friend bool operator==(const Node&, const Node&) = default;
};

// A row of a node's directory.
struct Member {
    std::string name;
    std::uint64_t started = 0;           // Tells one incarnation of the member from the next.
    std::vector<std::string> addresses;  // Includes relays, as URLs.
    bool is_suspected = false;
};

struct Neighbor {
    std::string name;
    std::string address;  // Where its packets come from now.
};

// A node's reported view of the cluster.
struct View {
    std::vector<Member> members;  // The members of its own mesh, including itself.
    std::vector<Neighbor> neighbors;
    std::vector<std::string> issues;         // Codes, as docs/reference/health.md has them.
    std::vector<std::string> declared_dead;  // Members declared dead since startup, one entry per death.
};

// An answer to a small request from one node to another, over the path that messages take.
struct Contact {
    bool is_answered = false;
    base::Duration took{};                      // Set even without an answer.
    std::optional<base::Duration> clock_ahead;  // How far the peer's clock is ahead, if it reported its time.
};
using Pair = std::pair<std::string, std::string>;  // Sender and receiver.

struct Usage {
    std::uint64_t memory_bytes = 0;
    base::Duration cpu{};  // CPU time since the node started.
    std::uint64_t descriptors = 0;
};

class Cluster {
public:
    virtual ~Cluster() = default;

    [[nodiscard]] virtual base::TimePoint now() const = 0;
    virtual void wait(base::Duration duration) = 0;

    [[nodiscard]] virtual std::vector<Node> nodes() = 0;
    [[nodiscard]] virtual std::vector<std::string> relays() = 0;
    // Fails if this kind of cluster does not support the fault, its nodes do not allow it, or a target is missing or
    // not running. The error names the offender.
    virtual base::Status apply(const Fault& fault) = 0;
    virtual base::Status revert() = 0;

    // Returns nullopt if the node does not answer.
    virtual std::optional<View> ask(const std::string& node) = 0;
    // Contacts all pairs concurrently, each for at most kContactMax. The results are in the order of `pairs`.
    virtual std::vector<Contact> contact(std::span<const Pair> pairs) = 0;
    // Returns nullopt if usage is not measured, as for simulated nodes.
    virtual std::optional<Usage> usage(const std::string& /*node*/) { return std::nullopt; }
};

inline constexpr base::Duration kContactMax = std::chrono::seconds(2);

}  // namespace grapevine::chaos
