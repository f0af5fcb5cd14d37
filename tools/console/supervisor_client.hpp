#pragma once

// The interface through which the console controls node processes. Each call is answered once, asynchronously, with an
// object of docs/design/0003-console.md ("The API"). Errors carry the supervisor's own text.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"

namespace grapevine::console {

enum class NodeAction : std::uint8_t { stop, kill, restart, wedge, resume };
std::string_view name(NodeAction action);

struct SpawnSpec {
    std::string mesh;
    std::string type;
    std::uint64_t count = 1;
    std::uint64_t cpu_millicores = 0;  // 0: the program's default.
    std::uint64_t memory_kib = 0;
};

struct TypeSpec {
    std::string type;
    std::uint64_t count = 0;
};
struct MeshSpec {
    std::string mesh;
    std::vector<TypeSpec> per_mesh;
};

class SupervisorClient {
public:
    using Done = std::function<void(base::Result<boost::json::object>)>;

    virtual ~SupervisorClient() = default;
    [[nodiscard]] virtual bool present() const = 0;
    // Why nothing can be spawned; empty if it can.
    [[nodiscard]] virtual std::string why_not() const = 0;
    virtual void spawn(const SpawnSpec& spec, Done done) = 0;
    virtual void act(NodeAction action, const std::string& node, Done done) = 0;
    virtual void bootstrap(const std::vector<MeshSpec>& meshes, Done done) = 0;
    virtual void log(const std::string& node, std::uint64_t lines, Done done) = 0;
    // List, start and stop experiments (faults, soaks and named tests). `asked` has the fields of the supervisor's
    // `experiment` operation.
    virtual void experiments(Done done) = 0;
    virtual void experiment(const boost::json::object& asked, Done done) = 0;
    virtual void stop_experiment(Done done) = 0;
};

}  // namespace grapevine::console
