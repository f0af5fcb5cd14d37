#pragma once

// The interface for watching meshes that have no local node. The console's own node implements it
// (tools/commands/console/).

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

class MeshWatcher {
public:
    enum class State : std::uint8_t { seeking, up, down };
    struct Source {
        State state = State::seeking;
        std::optional<base::EndpointId> gateway{};  // The current or last source.
        std::string text{};                         // Why the source is not up.
    };
    struct Listener {
        std::function<void()> meshes;                         // The list of meshes changed.
        std::function<void(const std::string& mesh)> source;  // The mesh's source or its state changed.
        std::function<void(const std::string& mesh, const MeshEvent& event)> event;
        std::function<void(const std::string& mesh)> rows;  // Rows changed without an event.
    };

    virtual ~MeshWatcher() = default;
    virtual void listen(Listener listener) = 0;
    // The known meshes of the fabric, except the console's own.
    [[nodiscard]] virtual std::vector<std::string> meshes() const = 0;
    // Error: too many are watched.
    virtual base::Status watch(const std::string& mesh) = 0;
    virtual void unwatch(const std::string& mesh) = 0;
    // Returns nullopt if the mesh is not watched.
    [[nodiscard]] virtual std::optional<Source> source(const std::string& mesh) const = 0;
    // The rows' ages are relative to `now`.
    [[nodiscard]] virtual std::vector<DirectoryRow> rows(const std::string& mesh, base::TimePoint now) const = 0;
};

}  // namespace grapevine::console
