#pragma once

// Meshes of real nodes in this process: each has its own key, socket and connections. There is one loop, in a thread of
// its own, for each core.
//
// Rules:
// 1. A mesh has two gateways; its other nodes are brokers, compute nodes and registries in turn. All answer with an
//    echo. The first gateway of the first kReachableMeshes has a data directory, so that commands reach it.
// 2. Where there are as many meshes as loops, each mesh is on one loop, and its digests are held once.
// 3. Each node that has joined is the seed of four more. At most kJoiningMax are joining on a loop: with many at a
//    time, one packet carries several digests. None starts while its loop lags by more than a second.
// 4. The nodes end without a goodbye.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "tools/supervisor/in_process_plan.hpp"

namespace grapevine::apps {

struct InProcessStatus {
    std::size_t started = 0;
    std::size_t whole = 0;       // Nodes that list all of their mesh; nodes of other processes do not count.
    std::size_t overloaded = 0;  // Nodes whose probes are late.
    std::string seed{};          // A ticket of the first mesh, as soon as there is one.
    std::string error{};         // Why a node did not start.
};

class InProcessCluster {
public:
    static constexpr std::size_t kReachableMeshes = 16;
    static constexpr std::size_t kJoiningMax = 256;

    // Starts booting the nodes. Data directories are named like <root>/<mesh>/gateway-1.
    InProcessCluster(const InProcessPlan& plan, std::filesystem::path root, std::size_t loops,
                     std::string observer = {});
    // Ends all nodes, and waits for their threads.
    ~InProcessCluster();

    // The status is at most one second old, plus a second for each 1,000 nodes of a loop.
    [[nodiscard]] InProcessStatus status() const;
    [[nodiscard]] std::size_t loops() const { return workers_.size(); }
    [[nodiscard]] std::chrono::seconds probe_interval() const { return probe_interval_; }

private:
    class Worker;

    const InProcessPlan plan_;
    const std::string observer_;  // The id of a node that may observe all others; may be empty.
    const std::filesystem::path root_;
    const std::chrono::seconds probe_interval_;
    mutable std::mutex mutex_;                       // Guards the four members below.
    std::vector<std::vector<std::string>> tickets_;  // Tickets of the nodes that have joined, by mesh.
    std::vector<std::string> gateways_;              // The first of each mesh.
    std::set<std::string> ids_;                      // Of all nodes.
    std::vector<InProcessStatus> statuses_;          // By worker.
    std::vector<std::unique_ptr<Worker>> workers_;
};

}  // namespace grapevine::apps
