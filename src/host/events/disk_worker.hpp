#pragma once

// Carries out the disk operations of event logs on a thread of its own, so that a slow sync never stalls the loop. All
// nodes of a loop share one, which starts with the first operation. The thread blocks all signals.

#include <condition_variable>
#include <deque>
#include <filesystem>
#include <functional>
#include <mutex>
#include <thread>

#include "platform/loop/process_ledger.hpp"
#include "platform/loop/runtime.hpp"
#include "services/topics/topic_types.hpp"

namespace grapevine::host {

// Runs the operation synchronously. The first write creates `root`, whose parent must exist.
services::topics::DiskResult execute(const std::filesystem::path& root, const services::topics::DiskOp& op);

class DiskWorker {
public:
    using Done = std::function<void(services::topics::DiskResult)>;

    // `runtime` outlives this.
    explicit DiskWorker(io::Runtime& runtime);
    ~DiskWorker();
    DiskWorker(const DiskWorker&) = delete;
    DiskWorker& operator=(const DiskWorker&) = delete;

    // `done` is called on the loop, in submission order, even if this object has been destroyed.
    void submit(std::filesystem::path root, services::topics::DiskOp op, Done done);
    // Blocks until all submitted operations have finished.
    void wait();

private:
    struct Job {
        std::filesystem::path root;
        services::topics::DiskOp op;
        Done done;
    };
    void work();

    io::Runtime& runtime_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<Job> jobs_;  // The first one is under way.
    bool is_ending_ = false;
    io::ProcessLedgerEntry ledger_entry_{telemetry::Kind::thread};
    std::thread thread_;
};

}  // namespace grapevine::host
