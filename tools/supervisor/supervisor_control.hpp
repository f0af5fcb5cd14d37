#pragma once

// Serves the operations of docs/reference/supervisor.md on supervisor.sock in the run directory.
//
// It behaves like a node's control socket (host/control/control_server.hpp), and is registered while it listens
// (host/control/supervisor_registry.hpp). Input never reaches a path, an environment or a command line unchecked. A
// NodeSpec gets only numbers, known types and names that passed wire::parse_name. An experiment's command gets only
// parsed values.

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "host/control/control_server.hpp"
#include "host/control/supervisor_registry.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/loop/upkeep.hpp"
#include "telemetry/ledger.hpp"
#include "tools/supervisor/cluster.hpp"
#include "tools/supervisor/experiments.hpp"
#include "tools/supervisor/log_tail.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"
#include "tools/supervisor/supervisor_jobs.hpp"
#include "tools/supervisor/supervisor_leases.hpp"

namespace grapevine::apps {

class SupervisorControl : public host::LineHandler {
public:
    // `runtime` and `cluster` must outlive this. The cluster's root is the run directory. Fails if it cannot listen.
    static base::Result<std::unique_ptr<SupervisorControl>> start(io::Runtime& runtime, Cluster& cluster);
    ~SupervisorControl() override;

    base::Status on_line(host::ClientId client, std::string_view line) override;
    void on_gone(host::ClientId client) override;
    // Every event of the cluster passes through here.
    void on_event(Cluster::Event event, const Child* child);

private:
    SupervisorControl(io::Runtime& runtime, Cluster& cluster);
    base::Status begin();
    void enter_registry();
    void stay_in_registry();
    base::Status carry_out(host::ClientId client, const SpawnRequest& wanted);
    base::Status carry_out(host::ClientId client, const ActionRequest& wanted);
    base::Status carry_out(host::ClientId client, const ReleaseRequest& wanted);
    base::Status carry_out(host::ClientId client, const BootstrapRequest& wanted);
    base::Status carry_out(host::ClientId client, const LogsRequest& wanted);
    base::Status carry_out(host::ClientId client, const ExperimentRequest& wanted);
    base::Status carry_out(host::ClientId client, const ExperimentEventRequest& wanted);
    base::Status carry_out(host::ClientId client, const StopExperimentRequest& wanted);
    base::Status carry_out(host::ClientId client, const ExperimentsRequest& wanted);
    // Starts all requested nodes, or none if they do not fit.
    base::Status start(host::ClientId client, Job job, const std::vector<SpawnRequest>& wanted);
    // Resolves the targets, each once, and checks that their states allow the action.
    base::Result<std::vector<const Child*>> find_all(const ActionRequest& wanted) const;
    void freeze(host::ClientId client, const std::vector<const Child*>& children, const ActionRequest& wanted);
    [[nodiscard]] base::Status check_place(const std::string& mesh, const std::string& type) const;
    [[nodiscard]] base::Status check_room(std::size_t count) const;
    [[nodiscard]] base::Result<const Child*> find(const std::string& name, Among among) const;

    io::Runtime& runtime_;
    Cluster& cluster_;
    std::vector<std::string> types_;
    telemetry::Ledger ledger_;
    std::optional<host::SupervisorRegistry> registry_;
    host::SupervisorRecord record_;
    SupervisorJobs jobs_;
    SupervisorLeases leases_;
    LogFollowers followers_;
    Experiments experiments_;
    std::unique_ptr<host::ControlServer> server_;
    io::Upkeep upkeep_;
};

}  // namespace grapevine::apps
