#pragma once

// Feeds remote meshes into the world. Each mesh without a local node is watched through one of its gateways
// (mesh_watcher.hpp).
//
// Rules
//  1. A mesh with local nodes is read from them (feed.hpp), and not watched.
//  2. The gateway is the source of the mesh's rows. A new gateway replaces it once it has sent its whole directory. The
//     rows stay while a gateway is sought, and become unknown if none is found.
//  3. After a change, the rows are read at most every kRowsEvery, or every kRowsIdle while no page is open.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "platform/loop/task.hpp"
#include "tools/console/world/feed.hpp"
#include "tools/console/world/mesh_watcher.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

class WatchFeed {
public:
    // The referenced objects must outlive this object. `changed` is called after each update of the world.
    WatchFeed(io::Runtime& runtime, WorldInput& world, MeshWatcher& watcher, std::function<void()> changed);
    ~WatchFeed();
    WatchFeed(const WatchFeed&) = delete;
    WatchFeed& operator=(const WatchFeed&) = delete;

    // Sets the meshes that have local nodes.
    void set_here(std::set<std::string> meshes);
    // Signals that a user is watching.
    void attend();
    [[nodiscard]] std::size_t watched() const { return watches_.size(); }

private:
    struct Watch {
        std::optional<base::EndpointId> viewer;
        bool dirty = false;
    };

    void review();
    void begin(const std::string& mesh);
    void end(const std::string& mesh);
    void on_source(const std::string& mesh);
    void on_event(const std::string& mesh, const MeshEvent& event);
    void on_rows(const std::string& mesh);
    void take_rows(const std::string& mesh, Watch& watch);
    void take_dirty();
    void refresh_later();
    void refresh_in(base::Duration delay);
    [[nodiscard]] bool looked() const;
    [[nodiscard]] Moment moment() const { return {runtime_.now(), runtime_.wall_now()}; }

    io::Runtime& runtime_;
    WorldInput& world_;
    MeshWatcher& watcher_;
    std::function<void()> changed_;
    std::set<std::string> here_;
    std::map<std::string, Watch> watches_;
    std::optional<base::TimePoint> looked_;
    io::Task refresh_;
    base::TimePoint refresh_at_{};
};

}  // namespace grapevine::console
