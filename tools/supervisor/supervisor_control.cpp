#include "tools/supervisor/supervisor_control.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "base/overloaded.hpp"
#include "cli/node_types/presets.hpp"
#include "cli/shared/text.hpp"
#include "platform/process/process.hpp"
#include "tools/supervisor/supervisor_views.hpp"

namespace grapevine::apps {
namespace {

// Reserved names in the run directory, which meshes cannot use.
constexpr std::array<std::string_view, 2> kTakenNames{"collector", "lock"};

}  // namespace

base::Result<std::unique_ptr<SupervisorControl>> SupervisorControl::start(io::Runtime& runtime, Cluster& cluster) {
    std::unique_ptr<SupervisorControl> control(new SupervisorControl(runtime, cluster));
    if (const auto begun = control->begin(); !begun) return tl::unexpected(begun.error());
    return control;
}

// Clients may ask for the types of the demo, and for those that this run was started with.
SupervisorControl::SupervisorControl(io::Runtime& runtime, Cluster& cluster)
    : runtime_(runtime),
      cluster_(cluster),
      jobs_(runtime, cluster,
            [this](host::ClientId client, const std::string& line) { server_->answer(client, line); }),
      leases_(cluster.nodes()),
      experiments_(runtime, {cluster.spec().programs, cluster.spec().root, cluster.spec().allow_faults},
                   {[this](host::ClientId client, const std::string& line) { server_->answer(client, line); },
                    [this](const std::string& line) { server_->publish(line); }}),
      upkeep_(runtime, [this] { stay_in_registry(); }) {
    for (const NodeType& type : kNodeTypes)
        types_.emplace_back(type.name);
    for (const TypeCount& type : cluster.spec().per_mesh)
        if (std::find(types_.begin(), types_.end(), type.type) == types_.end()) types_.push_back(type.type);
}

base::Status SupervisorControl::begin() {
    auto server = host::ControlServer::listen(runtime_, cluster_.spec().root, *this, ledger_,
                                              host::ControlServer::kIdle, io::ControlPeer::supervisor);
    if (!server) return tl::unexpected(server.error());
    server_ = std::move(*server);
    cluster_.nodes().on_log([this](const Child& child, std::string_view text) {
        followers_.on_log(child.id, text, [&](host::ClientId client, const std::optional<std::string>& line) {
            server_->tell(client, encode_log_line(child, line));
        });
    });
    enter_registry();
    return {};
}

// If registration fails, the supervisor is still reachable through its directory.
void SupervisorControl::enter_registry() {
    const auto registry = host::SupervisorRegistry::open();
    base::Status added = registry ? base::Status() : base::Status(tl::unexpected(registry.error()));
    if (registry) {
        registry_ = *registry;
        record_ = {cluster_.spec().root.string(), io::process_id(), runtime_.wall_now().unix_ms};
        added = registry_->add(record_);
    }
    if (!added) runtime_.log().write(io::LogLevel::warn, "supervisor.registry", "%s", added.error().message.c_str());
}

// Registers again if necessary, because the registry may have been removed along with the user's temporary files.
void SupervisorControl::stay_in_registry() {
    const auto registry = host::SupervisorRegistry::open();
    if (registry && registry_) static_cast<void>(registry->keep(record_));
    static_cast<void>(server_->stay_reachable());
}

SupervisorControl::~SupervisorControl() {
    cluster_.nodes().on_log({});
    if (registry_) registry_->remove(record_);
}

base::Status SupervisorControl::on_line(host::ClientId client, std::string_view line) {
    const auto request = decode_supervisor_request(line);
    if (!request) return tl::unexpected(request.error());
    if (cluster_.stopping()) return base::fail(base::ErrorCode::busy, "supervisor: is ending");
    return std::visit(base::Overloaded{[&](const ListRequest&) -> base::Status {
                                           server_->answer(client, encode_list(cluster_, *server_, runtime_.now()));
                                           return {};
                                       },
                                       [&](const EventsRequest&) -> base::Status {
                                           followers_.remove(client);
                                           server_->start_watching(client, R"({"ok":true,"watching":true})");
                                           return {};
                                       },
                                       [&](const auto& wanted) { return carry_out(client, wanted); }},
                      *request);
}

void SupervisorControl::on_gone(host::ClientId client) {
    jobs_.forget(client);
    followers_.remove(client);
    experiments_.on_gone(client);
    if (!cluster_.stopping()) static_cast<void>(leases_.end(client));
}

void SupervisorControl::on_event(Cluster::Event event, const Child* child) {
    if (const auto line = encode_event(event, child, runtime_.wall_now())) server_->publish(*line);
    if (child != nullptr) jobs_.on_child(child->id);
}

base::Status SupervisorControl::check_place(const std::string& mesh, const std::string& type) const {
    if (std::find(kTakenNames.begin(), kTakenNames.end(), mesh) != kTakenNames.end())
        return base::invalid("mesh '" + mesh + "': is a reserved name in the run directory");
    if (std::find(types_.begin(), types_.end(), type) == types_.end())
        return base::invalid("type '" + type + "': is none of " + joined(types_));
    return {};
}

base::Status SupervisorControl::check_room(std::size_t count) const {
    const std::size_t room = cluster_.nodes().room();
    if (count <= room) return {};
    return base::fail(base::ErrorCode::exhausted, "supervisor: " + std::to_string(kChildrenMax - room) +
                                                      " nodes run, " + std::to_string(count) +
                                                      " more are asked for, at most " + std::to_string(kChildrenMax));
}

base::Status SupervisorControl::start(host::ClientId client, Job job, const std::vector<SpawnRequest>& wanted) {
    std::size_t count = 0;
    for (const SpawnRequest& some : wanted)
        count += some.count;
    if (auto ok = check_room(count); !ok) return ok;
    for (const SpawnRequest& some : wanted) {
        for (std::size_t i = 0; i < some.count; ++i)
            if (const auto id = cluster_.add(some.mesh, some.type, some.budgets)) job.nodes.push_back({*id, 0});
    }
    cluster_.start_waiting();
    jobs_.add(client, std::move(job));
    return {};
}

base::Status SupervisorControl::carry_out(host::ClientId client, const SpawnRequest& wanted) {
    const base::Status ok = check_place(wanted.mesh, wanted.type);
    return ok ? start(client, {JobKind::spawn, {}, {}}, {wanted}) : ok;
}

// A stopping node counts as missing, unless it is restarting.
base::Status SupervisorControl::carry_out(host::ClientId client, const BootstrapRequest& wanted) {
    Job job{JobKind::bootstrap, {}, {}};
    std::vector<SpawnRequest> missing;
    for (const MeshLayout& layout : wanted.meshes) {
        for (const TypeCount& type : layout.per_mesh) {
            if (auto ok = check_place(layout.mesh, type.type); !ok) return ok;
            std::size_t present = 0;
            for (const Child* child : cluster_.nodes().children()) {
                if (child->spec.mesh == layout.mesh && child->spec.type == type.type && child->alive() &&
                    !child->asked_to_end()) {
                    job.present.push_back(child->id);
                    ++present;
                }
            }
            missing.push_back({layout.mesh, type.type, type.count - std::min(type.count, present), {}});
        }
    }
    return start(client, std::move(job), missing);
}

base::Result<const Child*> SupervisorControl::find(const std::string& name, Among among) const {
    return find_child(cluster_.nodes().children(), name, among, runtime_.now());
}

base::Result<std::vector<const Child*>> SupervisorControl::find_all(const ActionRequest& wanted) const {
    std::vector<const Child*> all;
    std::size_t ended = 0;
    for (const std::string& node : wanted.nodes) {
        const auto child = find(node, wanted.action == Action::restart ? Among::any : Among::alive);
        if (!child) return tl::unexpected(child.error());
        if (std::find(all.begin(), all.end(), *child) != all.end())
            return base::invalid("request: 'nodes' names " + label(**child) + " twice");
        const Supervisor& nodes = cluster_.nodes();
        if (wanted.action == Action::wedge || wanted.action == Action::resume) {
            const auto possible = wanted.action == Action::wedge ? nodes.can_wedge(**child) : nodes.can_resume(**child);
            if (!possible) return tl::unexpected(possible.error());
        }
        ended += (*child)->alive() ? 0 : 1;
        all.push_back(*child);
    }
    if (const auto room = check_room(ended); !room) return tl::unexpected(room.error());
    return all;
}

// Acts on all of the nodes or on none. Signals are sent back to back.
base::Status SupervisorControl::carry_out(host::ClientId client, const ActionRequest& wanted) {
    const auto children = find_all(wanted);
    if (!children) return tl::unexpected(children.error());
    if (wanted.action == Action::wedge || wanted.action == Action::resume) {
        freeze(client, *children, wanted);
        return {};
    }
    Supervisor& nodes = cluster_.nodes();
    Job job{wanted.action == Action::restart ? JobKind::restart : JobKind::end, {}, {}, wanted.is_list};
    if (wanted.lasts == Lasts::while_connected) server_->begin_lease(client);
    for (const Child* child : *children) {
        const ChildId id = child->id;
        // A restart leads to the next incarnation, unless the child is already waiting for it.
        const bool is_next_incarnation = wanted.action == Action::restart && child->state != ChildState::waiting;
        job.nodes.push_back({id, child->restarts + (is_next_incarnation ? 1U : 0U)});
        if (wanted.lasts == Lasts::while_connected) leases_.add(client, *child, wanted.action);
        switch (wanted.action) {
            case Action::kill: nodes.kill(id); break;
            case Action::restart: nodes.restart(id); break;
            default: nodes.stop(id); break;
        }
    }
    jobs_.add(client, std::move(job));
    return {};
}

void SupervisorControl::freeze(host::ClientId client, const std::vector<const Child*>& children,
                               const ActionRequest& wanted) {
    if (wanted.lasts == Lasts::while_connected) server_->begin_lease(client);
    for (const Child* child : children) {
        if (wanted.lasts == Lasts::while_connected) leases_.add(client, *child, wanted.action);
        static_cast<void>(wanted.action == Action::wedge ? cluster_.nodes().wedge(child->id)
                                                         : cluster_.nodes().resume(child->id));
    }
    server_->answer(client, wanted.is_list ? encode_nodes(children, {}, runtime_.now())
                                           : encode_node(*children.front(), runtime_.now()));
}

base::Status SupervisorControl::carry_out(host::ClientId client, const ReleaseRequest&) {
    server_->end_lease(client);
    jobs_.add(client, {JobKind::restart, leases_.end(client), {}, true});
    return {};
}

base::Status SupervisorControl::carry_out(host::ClientId client, const ExperimentRequest& wanted) {
    return experiments_.start(client, wanted);
}

// The lease keeps the connection open while the command is silent during a long fault, and detects its exit.
base::Status SupervisorControl::carry_out(host::ClientId client, const ExperimentEventRequest& wanted) {
    if (auto taken = experiments_.report(client, wanted); !taken) return taken;
    server_->begin_lease(client);
    server_->answer(client, R"({"ok":true})");
    return {};
}

base::Status SupervisorControl::carry_out(host::ClientId client, const StopExperimentRequest&) {
    return experiments_.stop(client);
}

base::Status SupervisorControl::carry_out(host::ClientId client, const ExperimentsRequest&) {
    experiments_.list(client);
    return {};
}

base::Status SupervisorControl::carry_out(host::ClientId client, const LogsRequest& wanted) {
    const auto child = find(wanted.node, Among::any);
    if (!child) return tl::unexpected(child.error());
    LogTail tail = read_log_tail((*child)->spec.data_dir / "node.log", wanted.lines);
    if (wanted.follow == Follow::yes) {
        followers_.add(client, (*child)->id, tail.begun);
        server_->start_watching(client, encode_logs(**child, tail, runtime_.now()), host::Feed::own);
        return {};
    }
    if (!tail.begun.empty() && wanted.lines > 0) tail.lines.push_back(std::move(tail.begun));
    server_->answer(client, encode_logs(**child, tail, runtime_.now()));
    return {};
}

}  // namespace grapevine::apps
