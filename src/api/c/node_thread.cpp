#include "api/c/node_thread.hpp"

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <mutex>
#include <optional>

#include "platform/loop/process_ledger.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/process.hpp"

namespace grapevine::capi {

namespace {

// The only global of this interface. It is needed to tell open handles from closed ones.
class NodeTable {
public:
    // Owned by the table and by calls in progress.
    using Nodes = std::map<grapevine_node, std::shared_ptr<NodeThread>>;

    // Never destroyed: other threads may still call while the process exits.
    static NodeTable& get() {
        static NodeTable& table = *new NodeTable;
        return table;
    }

    std::mutex mutex;
    Nodes nodes;
    std::atomic<unsigned> stopping{0};  // Nodes that have left the table, and whose threads still run.

private:
    NodeTable() {
        io::on_fork(before_fork, after_fork_in_parent, after_fork_in_child);
        io::at_exit(stop_all);
    }

    static void before_fork() {
        get().mutex.lock();
        io::before_fork();
    }
    static void after_fork_in_parent() {
        io::after_fork_in_parent();
        get().mutex.unlock();
    }
    // The parent's node threads do not exist in the child, so those nodes can be neither used nor destroyed.
    static void after_fork_in_child() {
        io::after_fork_in_child();
        get().of_parent_.merge(get().nodes);
        get().stopping = 0;
        get().mutex.unlock();
    }
    // Stops all nodes at exit, so that they do not run while their libraries are torn down.
    static void stop_all() {
        std::unique_lock lock(get().mutex);
        const Nodes open = std::exchange(get().nodes, {});
        lock.unlock();
        for (const auto& [handle, node] : open)
            node->begin_to_stop();
        for (const auto& [handle, node] : open) {
            node->stop();
            if (const Failure end = node->mailbox().end(); end.code != GRAPEVINE_OK)
                std::fprintf(stderr, "grapevine: %s\n", end.message.c_str());  // There is no caller to report to.
        }
        while (const unsigned others = get().stopping)
            get().stopping.wait(others);
    }

    Nodes of_parent_;
};

Failure no_such(grapevine_node node) {
    return {GRAPEVINE_CLOSED, "node " + std::to_string(node) + ": is not open in this process"};
}

}  // namespace

NodeThread::NodeThread(const NodeSettings& settings) : mailbox_([this] { loop_.post([this] { run_commands(); }); }) {
    std::promise<Outcome<void>> started;
    auto has_started = started.get_future();
    io::with_signals_blocked(
        [&] { thread_ = std::thread(&NodeThread::run, this, std::cref(settings), std::move(started)); });
    Outcome<void> outcome = has_started.get();
    if (!outcome) thread_.join();
    value_of(std::move(outcome));
}

void NodeThread::run(const NodeSettings& settings, std::promise<Outcome<void>> started) {
    io::name_this_thread("grapevine");
    std::optional<Worker> worker;
    started.set_value(outcome_of([&] { worker_ = &worker.emplace(loop_, mailbox_, settings); }));
    if (!worker) return;
    try {
        loop_.run();
    } catch (const std::exception& error) {  // Out of memory. Stop the node, but not the process.
        loop_.runtime().log().write(io::LogLevel::error, "app.exception", "the node ends: %s", error.what());
        worker->abandon();
        mailbox_.submit_last([](Worker&) {});
        run_commands();
        worker->reporter().flush();
    }
}

void NodeThread::run_commands() {
    for (const Command& command : mailbox_.take_commands())
        command(*worker_);
}

void NodeThread::begin_to_stop() {
    mailbox_.submit_last([](Worker& worker) { worker.quit(); });
}

void NodeThread::stop() {
    if (!thread_.joinable()) return;
    begin_to_stop();
    thread_.join();
}

grapevine_node start_node(const NodeSettings& settings) {
    NodeTable& table = NodeTable::get();
    auto node = std::make_shared<NodeThread>(settings);
    const std::lock_guard lock(table.mutex);
    return table.nodes.emplace(fresh_handle(), node).first->first;
}

std::shared_ptr<NodeThread> find_node(grapevine_node node) {  // Owned by the table and by the caller.
    NodeTable& table = NodeTable::get();
    const std::lock_guard lock(table.mutex);
    const auto found = table.nodes.find(node);
    if (found == table.nodes.end()) throw no_such(node);
    return found->second;
}

void stop_node(grapevine_node node) {
    NodeTable& table = NodeTable::get();
    std::unique_lock lock(table.mutex);
    const auto taken = table.nodes.extract(node);
    if (!taken) throw no_such(node);
    ++table.stopping;
    lock.unlock();
    taken.mapped()->stop();
    --table.stopping;
    table.stopping.notify_all();
    if (Failure end = taken.mapped()->mailbox().end(); end.code != GRAPEVINE_OK) throw std::move(end);
}

}  // namespace grapevine::capi
