#pragma once

// Pending requests that wait for nodes to become ready or to end. Each is answered once, when all its nodes have
// settled or after kDeadline. If the client disconnects, the job is dropped but the operation continues.
//
// Each client has at most one job, so the server's limit bounds them.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "host/control/control_server.hpp"
#include "platform/loop/task.hpp"
#include "tools/supervisor/cluster.hpp"

namespace grapevine::apps {

enum class JobKind : std::uint8_t { spawn, bootstrap, restart, end };

// A specific incarnation of a node, identified by its restart count.
struct JobNode {
    ChildId id;
    std::uint32_t restarts = 0;
};

struct Job {
    JobKind kind = JobKind::spawn;
    std::vector<JobNode> nodes;
    std::vector<ChildId> present;  // For bootstrap: the nodes that already existed.
    bool is_list = false;          // For other kinds: answer with a list even for one node.
};

class SupervisorJobs {
public:
    static constexpr base::Duration kDeadline = std::chrono::seconds(30);

    using Answer = std::function<void(host::ClientId, const std::string& line)>;

    // Only tests pass a `deadline` other than kDeadline.
    SupervisorJobs(io::Runtime& runtime, Cluster& cluster, Answer answer, base::Duration deadline = kDeadline);
    SupervisorJobs(const SupervisorJobs&) = delete;
    SupervisorJobs& operator=(const SupervisorJobs&) = delete;

    // Answers at once if the job is already complete.
    void add(host::ClientId client, Job job);
    void forget(host::ClientId client) { jobs_.erase(client); }
    // Call when a child's state changes.
    void on_child(ChildId id);
    [[nodiscard]] std::size_t size() const { return jobs_.size(); }

private:
    enum class Progress : std::uint8_t { pending, done, failed };
    struct Waiting {
        Job job;
        io::Task deadline;
    };

    [[nodiscard]] Progress judge(JobKind kind, const JobNode& node) const;
    [[nodiscard]] base::Error failure(const JobNode& node) const;
    [[nodiscard]] std::vector<const Child*> children_of(const Job& job) const;
    void settle(host::ClientId client);
    void on_deadline(host::ClientId client);
    void finish(host::ClientId client, const std::optional<base::Error>& error);
    [[nodiscard]] std::string text_of(const Job& job, const std::optional<base::Error>& error) const;

    io::Runtime& runtime_;
    Cluster& cluster_;
    Answer answer_;
    base::Duration deadline_;
    std::map<host::ClientId, Waiting> jobs_;
};

}  // namespace grapevine::apps
