#pragma once

// Decodes the requests of the supervisor's socket, which docs/reference/supervisor.md specifies.
//
// The names of meshes and types are checked with wire::parse_name, so none can escape a directory or become an option.
// Besides them, only numbers and the parsed parts of an experiment (experiment_request.hpp) reach a command line.

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.hpp"
#include "tools/supervisor/experiment_request.hpp"
#include "tools/supervisor/supervisor.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kNodeNameMax = 256;  // Bytes of a node's name in a request.
inline constexpr std::size_t kLogLinesMax = 10'000;
inline constexpr std::size_t kLogLinesDefault = 100;
inline constexpr std::uint32_t kMillicoresMax = 1'024'000;  // As of the setting cpu_budget_millicores.

struct TypeCount {
    std::string type;
    std::size_t count = 0;
    friend bool operator==(const TypeCount&, const TypeCount&) = default;
};

struct ListRequest {
    static constexpr std::string_view kOp = "list";
};
struct EventsRequest {
    static constexpr std::string_view kOp = "watch";
};

struct SpawnRequest {
    static constexpr std::string_view kOp = "spawn";
    std::string mesh;
    std::string type;
    std::size_t count = 1;  // 1 to Supervisor::kChildrenMax.
    Budgets budgets;
};

enum class Action : std::uint8_t { stop, kill, restart, wedge, resume };
std::string_view name(Action action);

enum class Lasts : std::uint8_t {
    until_undone,
    while_connected,  // For kill and wedge: until the client releases it or disconnects.
};
struct ActionRequest {
    Action action = Action::stop;
    std::vector<std::string> nodes;  // Names, ids, or MESH.TYPE; 1 to Supervisor::kChildrenMax.
    bool is_list = false;            // They came as a list, and so does the answer.
    Lasts lasts = Lasts::until_undone;
};
struct ReleaseRequest {
    static constexpr std::string_view kOp = "release";
};

struct MeshLayout {
    std::string mesh;
    std::vector<TypeCount> per_mesh;  // In the order of the request, each type once.
};
struct BootstrapRequest {
    static constexpr std::string_view kOp = "bootstrap";
    std::vector<MeshLayout> meshes;  // Each once; at most Supervisor::kChildrenMax nodes in all.
};

enum class Follow : std::uint8_t { no, yes };
struct LogsRequest {
    static constexpr std::string_view kOp = "logs";
    std::string node;
    std::size_t lines = kLogLinesDefault;  // Up to kLogLinesMax.
    Follow follow = Follow::no;
};

using SupervisorRequest =
    std::variant<ListRequest, EventsRequest, SpawnRequest, ActionRequest, ReleaseRequest, BootstrapRequest, LogsRequest,
                 ExperimentRequest, ExperimentEventRequest, StopExperimentRequest, ExperimentsRequest>;

// One line without its newline. Unknown operations and unknown members are errors, and named.
base::Result<SupervisorRequest> decode_supervisor_request(std::string_view line);

// A request as a client sends it: any but a BootstrapRequest and those of experiments.
std::string encode(const ListRequest& request);
std::string encode(const EventsRequest& request);
std::string encode(const SpawnRequest& request);
std::string encode(const ActionRequest& request);
std::string encode(const ReleaseRequest& request);
std::string encode(const LogsRequest& request);

}  // namespace grapevine::apps
