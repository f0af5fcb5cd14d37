#pragma once

// Implements chaos::Cluster (tools/chaos/cluster.hpp) with real processes. These are the nodes of a running `grapevine
// up`, or else all of this user's nodes that were started with --allow-faults. The ground truth comes from the
// supervisor or from the locks of data directories. Nodes are asked through their control sockets.
//
// Every fault is tied to a socket of this process, and ends if the process dies. Killing and stopping nodes needs a
// supervisor, which restarts them.

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/shared/query.hpp"
#include "tools/chaos/cluster.hpp"
#include "tools/commands/chaos/fault_requests.hpp"
#include "tools/commands/chaos/kernel_faults.hpp"
#include "tools/commands/chaos/node_line.hpp"

namespace grapevine::apps {

class ProcessCluster final : public chaos::Cluster {
public:
    // --up selects the supervisor; --kernel injects network faults in the kernel. Errors: not_found if no running node
    // can be a target, and those of KernelFaults::open.
    static base::Result<std::unique_ptr<ProcessCluster>> open(const cli::Parsed& parsed);

    [[nodiscard]] base::TimePoint now() const override;
    void wait(base::Duration duration) override;
    [[nodiscard]] std::vector<chaos::Node> nodes() override;
    [[nodiscard]] std::vector<std::string> relays() override;
    base::Status apply(const chaos::Fault& fault) override;
    base::Status revert() override;
    std::optional<chaos::View> ask(const std::string& node) override;
    std::vector<chaos::Contact> contact(std::span<const chaos::Pair> pairs) override;
    std::optional<chaos::Usage> usage(const std::string& node) override;

    // Returns the directory of the node's control socket, or an empty string if the node is not running.
    [[nodiscard]] std::string data_dir(const std::string& node);

private:
    struct Process {
        chaos::Node node;
        std::string id, data_dir;
        int pid = 0;
    };
    struct Line {
        int pid = 0;  // The process at the other end of the connection.
        std::unique_ptr<NodeLine> line;
    };

    explicit ProcessCluster(cli::Parsed parsed) : parsed_(std::move(parsed)) {}
    void look();
    [[nodiscard]] std::vector<Process> supervised();
    [[nodiscard]] static std::vector<Process> registered();
    [[nodiscard]] const Process* find(const std::string& node) const;
    // Null: it does not run.
    NodeLine* line_to(const std::string& node);
    [[nodiscard]] bool allows_faults(const Process& process);
    [[nodiscard]] NodePorts ports();
    void age_entries(const std::vector<std::string>& nodes) const;
    base::Status supervise(const std::vector<std::string>& requests);
    base::Status supervise_for_now(const std::vector<std::string>& requests);
    base::Status release();

    cli::Parsed parsed_;
    bool is_supervised_ = false;
    std::unique_ptr<KernelFaults> kernel_;
    std::vector<Process> processes_;  // As of the last look().
    std::map<std::string, Line> lines_;
    std::map<std::string, bool> allows_;  // Whether a node allows faults, by name and process.
    std::optional<Respondent> holding_;   // Closing this makes the supervisor revert our kills and pauses.
    std::vector<std::string> hurt_;       // Nodes with active in-process faults.
};

}  // namespace grapevine::apps
