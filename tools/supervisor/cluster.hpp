#pragma once

// Boots several meshes of real node processes, adds nodes to them, follows each node's directory, and reports when all
// agree.
//
// Rules
//  1. A node's seeds are the ready nodes of its mesh. If there is none but one is starting, it waits. Otherwise it
//     founds the mesh. So the first node of a mesh starts alone, and all others together once it is ready.
//  2. Gateways join the fabric in the same way. They wait for each other only in the order in which they were added, so
//     there is no deadlock.
//  3. Seeds are chosen again at each restart, because the former ones may have moved.
//  4. The cluster has *converged* when every node that should run is ready, its directory holds exactly the running
//     nodes of its mesh, and it has a neighbour unless it is alone. Consoles, and nodes that have ended or are stopped
//     by SIGSTOP (*wedged*), do not count. The time to converge is measured from the last start, exit, wedge or
//     resumption of a node.
//  5. The boot fails if a node of an initial mesh exits unasked before any node of that mesh was ready.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/shared/node_view.hpp"
#include "platform/process/process_stat.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"
#include "tools/supervisor/supervisor.hpp"

namespace grapevine::apps {

enum class OnDeath : std::uint8_t { leave_dead, respawn };
// A closed mesh has its own authority, <root>/<mesh>.authority, and each of its nodes has a ticket.
enum class Admission : std::uint8_t { open, closed };

struct ClusterSpec {
    std::size_t meshes = 2;
    std::vector<TypeCount> per_mesh;
    std::filesystem::path root;  // Data directories: <root>/<mesh>/<type>-<n>.
    std::filesystem::path programs;
    OnDeath on_death = OnDeath::leave_dead;
    Admission admission = Admission::open;
    bool allow_faults = false;  // Passed on as the nodes' setting.
    std::string keep{};         // A pattern of events that the gateways keep.
    bool has_relays = false;    // Gateways serve relays, and the other nodes of their meshes use them.
    std::string observer{};     // The id of a node that may observe all others.

    [[nodiscard]] std::size_t nodes_per_mesh() const;
};

// One node as the table and the JSON object show it.
struct ClusterRow {
    std::string name;  // "mesh1.broker-2" until the node reports its name.
    std::string mesh;
    std::string type;
    std::string id;
    int pid = 0;
    std::string data_dir;
    ChildState state = ChildState::starting;
    Intent intent = Intent::none;
    std::string end;  // How it ended.
    io::ProcessRates rates;
    std::uint64_t rss_kib = 0;
    std::uint64_t pss_kib = 0;
    std::size_t peers = 0;
    std::size_t directory_size = 0;
};

class Cluster {
public:
    static constexpr std::size_t kMeshesMax = 16;
    static constexpr std::size_t kSeedsMax = 3;    // Seeds per node, for its mesh and again for the fabric.
    static constexpr std::size_t kVisitsMax = 16;  // Other meshes that a closed mesh's gateway may visit.
    // The delay doubles each time the previous incarnation ran for less than kRespawnMax.
    static constexpr base::Duration kRespawnDelay = std::chrono::seconds(1);
    static constexpr base::Duration kRespawnMax = std::chrono::minutes(1);

    // Events from `started` to `ended` concern one node. The others concern the cluster.
    enum class Event : std::uint8_t {
        started,
        ready,
        stopping,
        wedged,
        resumed,
        ended,
        converged,
        diverged,
        boot_failed
    };
    using Listener = std::function<void(Event, const Child*)>;

    // The name of an initial mesh: 0 is "mesh1".
    static std::string mesh_name(std::size_t mesh);

    Cluster(io::Runtime& runtime, ClusterSpec spec, Listener listener);
    ~Cluster();

    base::Status boot();
    // Adds a node, which start_waiting() will start. Error: exhausted.
    base::Result<ChildId> add(const std::string& mesh, const std::string& type, const Budgets& budgets);
    // Starts every waiting node that has nothing to wait for.
    void start_waiting();
    void stop(std::function<void()> done);
    [[nodiscard]] bool stopping() const { return stopping_; }

    // For actions on single nodes, and for their logs.
    [[nodiscard]] Supervisor& nodes() { return *supervisor_; }
    [[nodiscard]] const Supervisor& nodes() const { return *supervisor_; }

    [[nodiscard]] bool converged() const { return converged_at_.has_value(); }
    // The time from the last change of processes until all directories agreed.
    [[nodiscard]] base::Duration converged_after() const;
    [[nodiscard]] std::size_t ready() const;
    // False if a node has ended unexpectedly before it was ever ready.
    [[nodiscard]] bool is_whole() const;
    // The number of nodes that were not asked to end, and the number of their meshes.
    [[nodiscard]] std::size_t planned() const;
    [[nodiscard]] std::size_t meshes() const;
    [[nodiscard]] const ClusterSpec& spec() const { return spec_; }
    // Returns the first ready node of this type in the mesh.
    [[nodiscard]] const Child* find_ready(const std::string& mesh, const std::string& type) const;

    // Returns rows with the rates since the last mark(). PSS is measured only with io::Detail::with_pss.
    std::vector<ClusterRow> sample(io::Detail detail);
    // Starts a new interval for the rates of sample().
    void mark();

private:
    struct Member {
        std::unique_ptr<NodeView> view;
        std::optional<io::ProcessSample> from;
        std::optional<io::ProcessSample> last;
    };

    // cluster_seeds.cpp
    [[nodiscard]] std::filesystem::path free_data_dir(const std::string& mesh, const std::string& type) const;
    [[nodiscard]] std::optional<Seeds> seeds_for(const Child& child) const;
    base::Status admit(const Child& child);
    base::Status admit_visits(const Child& child, std::vector<std::filesystem::path>& tickets);

    void on_child(const Child& child, Supervisor::Event event);
    void on_ready(const Child& child);
    void on_ended(const Child& child);
    void changed();
    void respawn_later(const Child& dead);
    void check();
    [[nodiscard]] bool agrees() const;
    [[nodiscard]] ClusterRow row(const Child& child, Member& member, io::Detail detail);

    io::Runtime& runtime_;
    ClusterSpec spec_;
    Listener listener_;
    std::map<ChildId, Member> members_;
    std::map<ChildId, base::Duration> respawns_;  // Each child's last respawn delay.
    std::set<std::string> booting_;               // Initial meshes that have not had a ready node yet.
    base::TimePoint last_change_{};
    std::optional<base::TimePoint> converged_at_;
    bool stopping_ = false;
    std::unique_ptr<Supervisor> supervisor_;  // Declared last: its callbacks use the members above.
};

}  // namespace grapevine::apps
