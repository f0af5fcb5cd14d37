#include "tools/supervisor/in_process_cluster.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <thread>
#include <utility>

#include <grapevine/loop.hpp>
#include <grapevine/node.hpp>

#include "api/cpp/node_start.hpp"
#include "base/rng.hpp"
#include "cli/node_types/presets.hpp"
#include "host/host.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/process/process.hpp"
#include "tools/supervisor/cluster.hpp"

namespace grapevine::apps {

namespace {

constexpr std::size_t kGatewaysOfMesh = 2;
constexpr std::array<const char*, 3> kOtherTypes{"broker", "compute", "registry"};
constexpr int kProbesOfStaleness = 9;
constexpr std::size_t kMeshesAtOnce = 4;
// Nodes that join through one seed. With its own seed, they fill its active view.
constexpr std::size_t kJoinsOfSeed = 4;
constexpr auto kBootStep = std::chrono::milliseconds(2);
constexpr auto kBootLagMax = std::chrono::milliseconds(1200);
constexpr auto kBootPause = std::chrono::milliseconds(500);
constexpr auto kCountWhileBroken = std::chrono::milliseconds(100);
constexpr auto kCountWhileWhole = std::chrono::milliseconds(1000);

}  // namespace

class InProcessCluster::Worker {
public:
    struct Place {
        std::size_t mesh = 0;
        std::size_t rank = 0;  // Its index in its mesh.
    };
    using Places = std::deque<Place>;  // The places of one mesh.

    Worker(InProcessCluster& cluster, std::size_t number, std::vector<Places> places)
        : cluster_(cluster), number_(number), waiting_(std::move(places)), rng_(number), thread_([this] { run(); }) {}
    ~Worker() { thread_.join(); }
    void stop() { loop_.stop(); }

private:
    struct Member {
        Place place;
        std::unique_ptr<Node> node;
        [[nodiscard]] const node::Node& core() const { return NodeStart::host_of(*node).stack().node(); }
    };

    void run() {
        const io::ProcessLedgerEntry ledger_entry(telemetry::Kind::thread);
        // Log only errors by default; otherwise every node would log about every other.
        if (io::variable("MESH_LOG") == nullptr)
            loop_.runtime().log().set_filter(telemetry::Filter(telemetry::Level::error));
        loop_.post([this] { boot(); });
        loop_.post([this] { count(); });
        loop_.run();
        members_.clear();
    }

    void boot() {
        std::erase_if(joining_, [&](std::size_t index) { return note_if_joined(members_[index]); });
        const base::TimePoint now = loop_.runtime().now();
        if (now - std::exchange(stepped_at_, now) > kBootLagMax) calm_at_ = now + kBootPause;
        for (std::size_t mesh = 0; mesh < std::min(waiting_.size(), kMeshesAtOnce) && now >= calm_at_; ++mesh)
            start_some(waiting_[mesh]);
        std::erase_if(waiting_, [](const Places& places) { return places.empty(); });
        if (error_.empty() && !(waiting_.empty() && joining_.empty())) loop_.after(kBootStep, [this] { boot(); });
    }

    void start_some(Places& places) {
        while (!places.empty() && joining_.size() < kJoiningMax && error_.empty()) {
            const auto options = options_for(places.front());
            if (!options) break;
            start(places.front(), *options);
            places.pop_front();
        }
    }

    bool note_if_joined(const Member& member) {
        if (member.place.rank > 0 && member.core().directory_size() < 2) return false;
        const std::scoped_lock lock(cluster_.mutex_);
        cluster_.tickets_[member.place.mesh].push_back(member.node->ticket());
        if (member.place.rank == 0) cluster_.gateways_.push_back(member.node->ticket());
        return true;
    }

    // Returns nullopt if the node's seeds are not ready yet.
    std::optional<NodeOptions> options_for(const Place& place) {
        NodeOptions options;
        options.mesh = Cluster::mesh_name(place.mesh);
        const bool is_gateway = place.rank < kGatewaysOfMesh;
        options.type = is_gateway ? "gateway" : kOtherTypes[(place.rank - kGatewaysOfMesh) % kOtherTypes.size()];
        options.bind = {"127.0.0.1:0"};
        if (!cluster_.observer_.empty()) options.observers = {cluster_.observer_};
        options.probe_interval = cluster_.probe_interval();
        options.staleness = std::max(options.staleness, kProbesOfStaleness * options.probe_interval);
        if (place.rank == 0 && place.mesh < kReachableMeshes)
            options.data_dir = cluster_.root_ / options.mesh / "gateway-1";
        const std::scoped_lock lock(cluster_.mutex_);
        const std::vector<std::string>& members = cluster_.tickets_[place.mesh];
        const std::vector<std::string>& gateways = cluster_.gateways_;
        if (place.rank > kJoinsOfSeed * members.size() || (place.mesh > 0 && gateways.empty())) return std::nullopt;
        if (place.rank > 0) options.seeds = {members[(place.rank - 1) / kJoinsOfSeed]};
        if (is_gateway && place.mesh > 0) options.fabric_seeds = {gateways[rng_.index(gateways.size())]};
        return options;
    }

    void start(const Place& place, const NodeOptions& options) {
        auto node = Node::start(loop_, options);
        if (const Status serves = node ? serve_echo(**node) : Status(tl::unexpected(node.error())); !serves) {
            error_ = serves.error().message;
            return;
        }
        const std::scoped_lock lock(cluster_.mutex_);
        cluster_.ids_.emplace((*node)->id());
        joining_.push_back(members_.size());
        members_.push_back({place, std::move(*node)});
    }

    // Whether the node lists its whole mesh. Counting is cheap, so only an oversized directory is searched for guests.
    bool knows_all(const Member& member, std::set<base::EndpointId>& guests_seen) {
        const node::Node& core = member.core();
        const auto own_members = [&] {
            std::size_t members = core.directory_size() - core.members_of_type(node::kConsoleType);
            for (const base::EndpointId& guest : guests_) {
                if (!core.is_member(guest)) continue;
                guests_seen.insert(guest);
                --members;
            }
            return members;
        };
        const std::size_t size = cluster_.plan_.size_of(member.place.mesh);
        if (const std::size_t members = own_members(); members <= size) return members == size;
        const std::scoped_lock lock(cluster_.mutex_);
        for (const auto& row : core.directory(loop_.runtime().now()))
            if (row.type != node::kConsoleType && !cluster_.ids_.contains(row.id.hex())) guests_.insert(row.id);
        return own_members() == size;
    }

    void count() {
        InProcessStatus status{.started = members_.size(), .error = error_};
        std::set<base::EndpointId> guests_seen;
        for (const Member& member : members_) {
            if (knows_all(member, guests_seen)) ++status.whole;
            if (member.core().health().overload(loop_.runtime().now())) ++status.overloaded;
        }
        guests_ = std::move(guests_seen);
        const bool is_whole = waiting_.empty() && status.whole == members_.size();
        const auto thousands = static_cast<std::int64_t>(1 + members_.size() / 1000);
        loop_.after(thousands * (is_whole ? kCountWhileWhole : kCountWhileBroken), [this] { count(); });
        const std::scoped_lock lock(cluster_.mutex_);
        cluster_.statuses_[number_] = std::move(status);
    }

    InProcessCluster& cluster_;
    std::size_t number_;
    Loop loop_;
    std::vector<Places> waiting_;
    std::vector<Member> members_;
    std::vector<std::size_t> joining_;   // Indexes of members.
    std::set<base::EndpointId> guests_;  // Listed nodes of other processes, except consoles.
    base::TimePoint stepped_at_ = loop_.runtime().now();
    base::TimePoint calm_at_;  // No node starts before this time.
    std::string error_;
    base::Rng rng_;
    std::thread thread_;  // style: allow thread, because each core has a loop.
};

InProcessCluster::InProcessCluster(const InProcessPlan& plan, std::filesystem::path root, std::size_t loops,
                                   std::string observer)
    : plan_(plan),
      observer_(std::move(observer)),
      root_(std::move(root)),
      probe_interval_(plan.probe_interval(loops)),
      tickets_(plan.meshes()),
      statuses_(std::min(loops, plan.nodes)) {
    std::vector<std::vector<Worker::Places>> places(statuses_.size(), std::vector<Worker::Places>(plan.meshes()));
    const bool keeps_meshes = plan.meshes() >= places.size();
    std::size_t node = 0;
    for (std::size_t mesh = 0; mesh < plan.meshes(); ++mesh)
        for (std::size_t rank = 0; rank < plan.size_of(mesh); ++rank)
            places[(keeps_meshes ? mesh : node++) % places.size()][mesh].push_back({mesh, rank});
    for (auto& own : places)
        workers_.push_back(std::make_unique<Worker>(*this, workers_.size(), std::move(own)));
}

InProcessCluster::~InProcessCluster() {
    for (const auto& worker : workers_)
        worker->stop();
}

InProcessStatus InProcessCluster::status() const {
    const std::scoped_lock lock(mutex_);
    InProcessStatus sum;
    if (!tickets_.front().empty()) sum.seed = tickets_.front().front();
    for (const InProcessStatus& status : statuses_) {
        sum.started += status.started;
        sum.whole += status.whole;
        sum.overloaded += status.overloaded;
        if (sum.error.empty()) sum.error = status.error;
    }
    return sum;
}

}  // namespace grapevine::apps
