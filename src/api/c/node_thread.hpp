#pragma once

// A node on a thread of its own, which blocks all signals. Every function is safe from any other thread, and throws
// Failure.

#include <future>
#include <memory>
#include <thread>
#include <utility>

#include "api/c/worker.hpp"

namespace grapevine::capi {

class NodeThread {
public:
    // Returns when the node has started.
    explicit NodeThread(const NodeSettings& settings);
    ~NodeThread() { stop(); }

    [[nodiscard]] Mailbox& mailbox() { return mailbox_; }

    // Begins an operation by calling `begin` with the worker and an OperationPtr. An exception fails the operation.
    template <typename Begin>
    void begin(std::uint64_t tag, const Charge& charge, Begin begin, const HandleUse& use = {}) {
        auto command = [tag, charge, begin = std::move(begin)](Worker& worker) mutable {
            const auto operation = std::make_shared<Operation>(worker.reporter(), tag, charge);
            try {
                begin(worker, operation);
            } catch (...) {
                operation->fail(current_failure());
            }
        };
        mailbox_.submit(std::move(command), charge, use);
    }

    // Runs `work` on the node's thread, waits, and returns its result or throws its failure.
    template <typename Work>
    auto call(Work work, const HandleUse& use = {}) {
        // Owned by the copies of the command.
        auto task = std::make_shared<std::packaged_task<Outcome<std::invoke_result_t<Work, Worker&>>(Worker&)>>(
            [&work](Worker& worker) { return outcome_of([&] { return work(worker); }); });
        auto outcome = task->get_future();
        mailbox_.submit([task = std::move(task)](Worker& worker) { (*task)(worker); }, {}, use);
        return value_of(outcome.get());
    }

    // Only one thread may call begin_to_stop() and stop(). stop() waits until the node has left its mesh.
    void begin_to_stop();
    void stop();

private:
    void run(const NodeSettings& settings, std::promise<Outcome<void>> started);
    void run_commands();

    Loop loop_;
    Mailbox mailbox_;
    Worker* worker_ = nullptr;  // Used only on the node's thread.
    std::thread thread_;
};

// These manage the table of this process's nodes. find_node() and stop_node() throw CLOSED for an unknown handle. If
// the hand-over of events failed, stop_node() stops the node and then throws that failure.
[[nodiscard]] grapevine_node start_node(const NodeSettings& settings);
// Owned by the node table and by each call in progress, since another thread may call stop_node() meanwhile.
[[nodiscard]] std::shared_ptr<NodeThread> find_node(grapevine_node node);
void stop_node(grapevine_node node);

}  // namespace grapevine::capi
