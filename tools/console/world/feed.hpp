#pragma once

// Feeds the world through one local node, the *seat*. The seat's directory and roster say who is in its mesh, and it
// watches each other mesh through a gateway. Every node is asked about itself through the seat, over the mesh
// (node_reports.hpp). So it makes no difference whether a node runs on this machine.
//
// Rules
//  1. The seat is the first candidate. If it does not answer, the candidates are listed again, with a backoff.
//     The next one may not be allowed to observe as much, so the feed returns to the best when that answers again.
//     While some node refuses the seat, the feed also looks for a better one that has started later.
//  2. Events update a directory at once. Its rows are read kRowsSoon after a join, and at most every kRowsEvery after
//     another change. Changes of load cause no event, so they are also read every kRefreshEvery. While no page is open,
//     the last two intervals are kRowsIdle. That also renews the seat's watches.
//  3. While the seat seeks another gateway of a mesh, the rows stay. If it finds none, they become unknown.
//  4. A roster is read after a member has come or gone, and every kRosterEvery. That of another mesh comes from one of
//     its issuers.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "host/control/node_follower.hpp"
#include "host/control/node_registry.hpp"
#include "tools/console/world/node_reports.hpp"

namespace grapevine::console {

class Feed {
public:
    static constexpr base::Duration kRowsSoon = std::chrono::milliseconds(50);
    static constexpr base::Duration kRowsEvery = std::chrono::seconds(1);
    static constexpr base::Duration kRowsIdle = std::chrono::seconds(10);
    static constexpr base::Duration kRefreshEvery = std::chrono::seconds(5);
    static constexpr base::Duration kRosterEvery = std::chrono::minutes(1);
    static constexpr base::Duration kSeekMax = std::chrono::seconds(1);

    // Lists the local nodes that could be the seat, best first.
    using Seats = std::function<std::vector<host::NodeRecord>()>;

    // `changed` is called after each update of the world. Without `telemetry`, none is asked for.
    Feed(io::Runtime& runtime, World& world, Seats seats, std::function<void()> changed,
         NodeReports::Telemetry telemetry = {});
    Feed(const Feed&) = delete;
    Feed& operator=(const Feed&) = delete;

    // Signals that a user is watching.
    void attend();
    // The way to a node; nothing if there is no seat, or the node is not known.
    [[nodiscard]] std::optional<host::ControlRoute> route_to(const base::EndpointId& id) const;
    [[nodiscard]] std::optional<base::EndpointId> seat() const;
    // Whether a seat has listed every mesh, and each node has answered or failed to.
    [[nodiscard]] bool is_complete() const;
    [[nodiscard]] const NodeReports& reports() const { return reports_; }

private:
    using Id = base::EndpointId;
    using Query = host::NodeFollower::Query;
    struct OtherMesh {
        explicit OtherMesh(io::Runtime& runtime) : rows(runtime), roster(runtime) {}
        std::optional<Id> gateway, issuer;
        bool was_listed = false, is_stale = false;  // is_stale: an event came while the rows were being read.
        host::ControlStream rows, roster;
        io::Task rows_due, roster_due;
        base::TimePoint rows_at{};
    };

    void seek();
    void try_best_seat();
    void leave_seat();
    void on_opened();
    void on_lost(const base::Error& error);
    void on_event(const boost::json::object& event);
    void on_answer(Query question, std::string_view line);
    void refresh();
    void updated();
    [[nodiscard]] base::Duration delay_after(const std::optional<MeshEvent>& event) const;
    [[nodiscard]] Moment moment() const { return {runtime_.now(), runtime_.wall_now()}; }

    // feed_meshes.cpp
    void set_meshes(const std::set<std::string>& names);
    void on_watched(const std::string& name, const boost::json::object& event);
    void read_rows_within(const std::string& name, base::Duration delay);
    void on_rows(const std::string& name, const base::Result<std::string>& line);
    void lose_gateway(OtherMesh& mesh);
    void read_roster_after(const std::string& name, base::Duration delay);

    io::Runtime& runtime_;
    World& world_;
    Seats seats_;
    std::function<void()> changed_;
    host::NodeRecord record_;  // Of the seat, or of the last one.
    Id seat_id_{};
    std::string best_seat_;  // Its data directory.
    host::ControlStream best_seat_probe_{runtime_};
    std::unique_ptr<host::NodeFollower> follower_;
    bool is_viewer_ = false, has_directory_ = false, has_meshes_ = false;
    base::Duration seek_after_ = host::NodeFollower::kRetryFirst;
    io::Task seek_, refresh_;
    base::TimePoint roster_read_{};
    std::map<std::string, OtherMesh> meshes_;
    NodeReports reports_;
};

}  // namespace grapevine::console
