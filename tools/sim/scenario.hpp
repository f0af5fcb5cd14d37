#pragma once

// A scenario describes a simulated network, a timeline of events, and the expected results. It is read from TOML;
// docs/reference/simulation.md describes every key. The error for an unknown key, a wrong type or a value out of range
// names the file, the line and the key.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/named_enum.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "net/paths/nat.hpp"
#include "tools/sim/middleboxes.hpp"
#include "tools/sim/network.hpp"
#include "tools/sim/virtual_world.hpp"

namespace grapevine::sim {

// Limits the parser's recursion over the parts of a key.
inline constexpr std::size_t kScenarioLineBytesMax = 16 * 1024;
inline constexpr std::size_t kScenarioNodesMax = 10'000;
inline constexpr std::size_t kScenarioStepsMax = 1'000;
inline constexpr std::size_t kStepTimesMax = 100'000;
inline constexpr std::size_t kScenarioNatsMax = 100;
// The limit on every duration and scheduled time.
inline constexpr base::Duration kScenarioTimeMax = std::chrono::hours(1000 * 24);

GRAPEVINE_NAMED_ENUM(Mode,
                     gossip,   // iroh-gossip's own scenarios (gossip_scenarios.hpp).
                     message,  // node::Node with messages.
                     stack);   // stack::Stack with datagrams.

// What a node takes part in.
enum class Part : std::uint8_t {
    mesh,   // A mesh, with its directory; and a swarm of the application if any step broadcasts.
    swarm,  // Only a swarm of the application: no directory, so that thousands of nodes are cheap.
};

enum class JoinPattern : std::uint8_t { at_once, one_by_one };

// Which nodes a step hits. A random choice is among the running nodes that are not spared.
enum class Choice : std::uint8_t {
    named,
    each,      // The n-th repetition hits node n.
    count,     // A number of random nodes.
    fraction,  // A fraction of the nodes, at random.
};
struct Targets {
    Choice choice = Choice::count;
    std::vector<std::size_t> named;
    std::size_t count = 1;
    double fraction = 0.0;
    std::vector<std::size_t> spared;
};

struct CrashStep {
    Targets targets;
    Host host = Host::silent;
    std::optional<base::Duration> restart_after;
};
struct RestartStep {  // Restarts the named nodes, or all that crashed or left.
    std::vector<std::size_t> nodes;
};
struct LeaveStep {
    Targets targets;
};
struct PauseStep {
    Targets targets;
    base::Duration duration{};
};
struct PartitionStep {
    std::size_t groups = 2;  // Of equal size, at random.
};
struct HealStep {};
struct LossStep {
    double rate = 0.0;
};
struct BlockStep {  // One direction of one pair, until the next heal.
    std::size_t from = 0;
    std::size_t to = 0;
};
struct SlowStep {
    Targets targets;
    base::Duration delay{};
    std::uint64_t rate_bytes = 0;
};
struct BroadcastStep {  // A random node broadcasts. Arrival after `within` counts as missed.
    base::Duration within = std::chrono::seconds(5);
};
struct JoinStep {
    std::size_t count = 1;
};
struct MoveStep {
    Targets targets;
    World::Notice notice = World::Notice::no;
};
// These need Mode::stack.
struct RouterStep {  // The NATs of these nodes lose their mappings.
    Targets targets;
    RouterAddress address = RouterAddress::same;
};
struct RelayStep {
    std::size_t relay = 0;
    RelayState state = RelayState::closed;
};
struct UdpStep {  // A firewall drops all UDP of these nodes for a while.
    Targets targets;
    base::Duration duration{};
};
struct RequestStep {  // Each running node sends a request to a random other node of its mesh.
    base::Duration within = std::chrono::seconds(5);
};
struct PublishStep {  // A random node publishes. Arrival after `within` counts as unheard.
    base::Duration within = std::chrono::seconds(5);
};
using Action =
    std::variant<CrashStep, RestartStep, LeaveStep, PauseStep, PartitionStep, HealStep, LossStep, BlockStep, SlowStep,
                 BroadcastStep, JoinStep, MoveStep, RouterStep, RelayStep, UdpStep, RequestStep, PublishStep>;

struct Step {
    base::Duration at{};
    base::Duration every{};
    std::size_t times = 1;
    Action action;
};

// Absent fields are not checked. Time limits apply to the slowest node.
struct Expectations {
    std::optional<base::Duration> converged_within;   // From the last initial start until all directories are correct.
    std::optional<base::Duration> dead_known_within;  // From a crash to the last survivor that knows it.
    std::optional<base::Duration> left_known_within;
    std::optional<base::Duration> back_within;  // From a restart until all directories show it.
    std::optional<base::Duration> joined_within;
    std::optional<base::Duration> reconciled_within;  // From a heal until all directories are correct.
    std::optional<std::uint64_t> missed_max;
    std::optional<std::uint64_t> unheard_max;         // Nodes that did not hear an event.
    std::optional<std::uint64_t> unacknowledged_max;  // Unacknowledged requests.
    std::uint64_t false_deaths_max = 0;
    std::optional<double> wakeups_per_second_max;  // Per node, over the measured window.
    std::optional<double> bytes_per_second_max;
    std::optional<double> ldh_max;
    std::optional<double> rmr_max;
    std::optional<std::uint64_t> isolated_max;  // Nodes without a neighbour at the end.
};

// Nodes behind NATs of one kind.
struct NatGroup {
    paths::NatBehavior behavior;
    std::vector<std::size_t> nodes;
    std::size_t together = 1;                   // Nodes per NAT.
    std::optional<paths::NatBehavior> carrier;  // A carrier-grade NAT upstream of all the group's NATs.
};

struct Scenario {
    std::string name;
    std::string title;
    Mode mode = Mode::message;
    Part part = Part::mesh;
    std::size_t nodes = 18;
    std::size_t meshes = 1;
    std::size_t mesh_seeds = 1;  // The first N nodes of a mesh seed the others and each other.
    base::Duration duration = std::chrono::seconds(30);
    std::optional<base::Duration> measure_from;  // Absent: five seconds after the last initial node starts.
    std::size_t seeds = 3;                       // How many seeds the tests run.
    JoinPattern join = JoinPattern::at_once;
    base::Duration join_every{};
    base::Duration clock_skew{};              // Wall clocks are off by up to this much, either way.
    std::optional<base::Duration> staleness;  // Absent: the nodes' default. Longer means fewer signatures to check.
    NetworkConfig network;
    std::vector<NatGroup> nats;
    std::size_t relays = 0;
    std::vector<Step> steps;
    Expectations expect;
    std::optional<telemetry::RecorderConfig> recording;  // Absent: no spans are recorded. Scenario files cannot set it.
    // For Mode::gossip: the labels of the scenarios to run. Empty means all.
    std::vector<std::string> gossip_labels;
};

// `source` is the name to use in errors, usually the file's.
base::Result<Scenario> parse_scenario(std::string_view text, std::string_view source);
// "250ms", "10s", "5m", "1h", "1.5s".
base::Result<base::Duration> parse_duration(std::string_view text);

}  // namespace grapevine::sim
