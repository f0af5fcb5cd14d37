#pragma once

// Feeds the state of the local nodes into the world. It finds this user's nodes in the registry
// (host/control/registry.hpp), and follows each through its control socket.
//
// Rules
//  1. A node's events update its own directory in the world. The full rows of a mesh come from one node, the *speaker*:
//     the console's own node, or else a gateway, or else the first that connected. After a change it is asked at most
//     every kRowsEvery. Changes of load cause no event, so it is also asked every kRefreshEvery. While no page is open,
//     both intervals are kRowsIdle.
//  2. `status` tells which links are eager and which health issues a node has. It is asked when a link or an issue
//     comes or goes, and every kRefreshEvery while a page is open.
//  3. The directory of a node that does not answer is ignored, and the node is tried again. After kUnheardAfter it is
//     shown as a source that is down. If its process is gone, it is shown as ended.
//  4. At most kNodesMax nodes are followed. The source reports how many more there are.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/result.hpp"
#include "host/control/node_follower.hpp"
#include "host/control/node_registry.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/task.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

class Feed {
public:
    static constexpr std::size_t kNodesMax = 512;
    static constexpr base::Duration kRowsSoon = std::chrono::milliseconds(50);
    static constexpr base::Duration kRowsEvery = std::chrono::seconds(1);
    static constexpr base::Duration kRowsIdle = std::chrono::seconds(10);
    static constexpr base::Duration kRefreshEvery = std::chrono::seconds(5);
    // How long attend() keeps a user counted as watching. Longer than Live::kAlive.
    static constexpr base::Duration kLooked = std::chrono::seconds(20);
    static constexpr base::Duration kUnheardAfter = std::chrono::seconds(3);
    static constexpr base::Duration kScanDelay = std::chrono::milliseconds(20);
    static constexpr base::Duration kRetryMax = std::chrono::seconds(2);

    // `changed` is called after each update of the world.
    Feed(io::Runtime& runtime, WorldInput& world, std::function<void()> changed);
    Feed(const Feed&) = delete;
    Feed& operator=(const Feed&) = delete;

    // `listener` gets the set of meshes with local nodes when it changes, before new nodes are followed.
    void on_meshes(std::function<void(std::set<std::string>)> listener) { on_meshes_ = std::move(listener); }
    // Starts watching the registry. Fails if it is unavailable.
    base::Status start();
    // Sets the id of the console's own node.
    void set_self(const base::EndpointId& self) { self_ = self; }
    // Signals that a user is watching.
    void attend();
    // The data directory of a node that runs here.
    [[nodiscard]] std::optional<std::filesystem::path> data_dir(const base::EndpointId& id) const;
    [[nodiscard]] std::size_t followed() const { return nodes_.size(); }

private:
    struct Node {
        host::NodeRecord record;
        std::unique_ptr<host::NodeFollower> follower;
        std::optional<base::TimePoint> lost_at;  // When the running node stopped answering.
        bool unheard = false;                    // It has been reported as unresponsive.
    };
    using Id = base::EndpointId;
    using Query = host::NodeFollower::Query;

    void scan_soon();
    void scan();
    void follow(const Id& id, host::NodeRecord record);
    void on_opened(const Id& id);
    void on_event(const Id& id, const boost::json::object& event);
    void on_answer(const Id& id, Query question, std::string_view line);
    void on_lost(const Id& id, const base::Error& error);
    void tell_unheard(Node& node);
    void tell_start();
    void forget_unheard(Node& node);
    [[nodiscard]] std::optional<Id> speaker(const std::string& mesh) const;
    [[nodiscard]] bool looked() const;
    void tell_source(const std::string& mesh);
    void refresh();
    [[nodiscard]] Moment moment() const { return {runtime_.now(), runtime_.wall_now()}; }

    io::Runtime& runtime_;
    WorldInput& world_;
    Id self_{};
    std::function<void()> changed_;
    std::function<void(std::set<std::string>)> on_meshes_;
    std::filesystem::path registry_;
    io::Fd registry_changes_;
    io::FdWatch watch_;
    io::Task scan_;
    io::Task refresh_;
    std::optional<base::TimePoint> looked_;
    std::size_t left_out_ = 0;
    bool starting_ = false;
    io::ConnectionRoom room_{kNodesMax};
    std::map<Id, Node> nodes_;
};

}  // namespace grapevine::console
