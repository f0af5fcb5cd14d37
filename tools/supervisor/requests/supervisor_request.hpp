#pragma once

// The requests of the supervisor's socket, which docs/reference/supervisor.md specifies.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kChildrenMax = 256;            // Nodes that one supervisor runs at a time.
inline constexpr std::size_t kExperimentCommandMax = 4096;  // Bytes.
inline constexpr std::size_t kNodeNameMax = 256;            // Bytes of a node's name in a request.
inline constexpr std::size_t kLogLinesMax = 10'000;
inline constexpr std::size_t kLogLinesDefault = 100;
inline constexpr std::uint32_t kMillicoresMax = 1'024'000;  // The maximum of the setting cpu_budget_millicores.

struct Budgets {  // 0: the program's default.
    std::uint32_t cpu_millicores = 0;
    std::uint32_t memory_kib = 0;
    friend bool operator==(const Budgets&, const Budgets&) = default;
};

struct TypeCount {
    std::string type;
    std::size_t count = 0;
    friend bool operator==(const TypeCount&, const TypeCount&) = default;
};

struct ListRequest {};
struct EventsRequest {};

struct SpawnRequest {
    std::string mesh;
    std::string type;
    std::size_t count = 1;  // 1 to kChildrenMax.
    Budgets budgets;
};

enum class Action : std::uint8_t { stop, kill, restart, wedge, resume };
inline constexpr std::array<std::string_view, 5> kActions{"stop", "kill", "restart", "wedge", "resume"};
std::string_view name(Action action);

enum class Lasts : std::uint8_t {
    until_undone,
    while_connected,  // For kill and wedge: until the client releases it or disconnects.
};
struct ActionRequest {
    Action action = Action::stop;
    std::vector<std::string> nodes;  // Names, ids, or MESH.TYPE; 1 to kChildrenMax.
    bool is_list = false;            // The request had a list of nodes, so the answer has one too.
    Lasts lasts = Lasts::until_undone;
};
struct ReleaseRequest {};

struct MeshLayout {
    std::string mesh;
    std::vector<TypeCount> per_mesh;  // In the order of the request, each type once.
};
struct BootstrapRequest {
    std::vector<MeshLayout> meshes;  // Each once; at most kChildrenMax nodes in all.
};

enum class Follow : std::uint8_t { no, yes };
struct LogsRequest {
    std::string node;
    std::size_t lines = kLogLinesDefault;  // Up to kLogLinesMax.
    Follow follow = Follow::no;
};

// An *experiment* is a fault, a soak or named tests.
enum class ExperimentKind : std::uint8_t { chaos_run, chaos_soak, test };
// "chaos-run", "chaos-soak", "test".
std::string_view name(ExperimentKind kind);

struct ExperimentRequest {
    ExperimentKind kind = ExperimentKind::chaos_run;
    std::vector<std::string> words{};  // The arguments after "grapevine", without --events and --up.
    bool needs_faults = false;         // The nodes must allow faults.
};
// Reports an event of a command that was not started by the supervisor. Nothing in it is executed.
struct ExperimentEventRequest {
    ExperimentKind kind = ExperimentKind::chaos_run;
    std::string command{};
    std::string event{};  // As JSON.
};
struct StopExperimentRequest {};
struct ExperimentsRequest {};

using SupervisorRequest =
    std::variant<ListRequest, EventsRequest, SpawnRequest, ActionRequest, ReleaseRequest, BootstrapRequest, LogsRequest,
                 ExperimentRequest, ExperimentEventRequest, StopExperimentRequest, ExperimentsRequest>;

// Decodes one line without its newline. An error quotes the member at fault first: "request: 'count' must be ...".
base::Result<SupervisorRequest> decode_supervisor_request(std::string_view line);

std::string encode(const SpawnRequest& request);
std::string encode(const ActionRequest& request);
std::string encode(const LogsRequest& request);

}  // namespace grapevine::apps
