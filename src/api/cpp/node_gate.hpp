#pragma once

// Lets other threads post work to a node's loop, for as long as the node exists.

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>

#include <grapevine/node.hpp>

#include "platform/loop/runtime.hpp"

namespace grapevine {

// Owned by the node and by its handles and answerers, which may outlive it.
class NodeGate : public std::enable_shared_from_this<NodeGate> {
public:
    static constexpr std::size_t kWaitingMax = 4096;  // Calls that the loop has not taken yet.

    explicit NodeGate(io::Runtime& runtime) : runtime_(&runtime) {}

    // Call on the loop's thread. The node is set once, when it is created.
    void set_node(Node& node) { node_ = &node; }
    void close();

    // Runs `work` with the node in a turn of its own. Safe from any thread. Errors: not_found (the node has gone),
    // exhausted. If the node goes before its turn comes, `work` is destroyed without being run.
    Status post(std::function<void(Node&)> work);
    // Like post(), but runs immediately if called on the loop's thread, and has no limit. Use it for work that is
    // already bounded.
    void run(std::function<void()> work);

private:
    void take(const std::function<void(Node&)>& work);

    std::mutex mutex_;      // Guards the next two members.
    io::Runtime* runtime_;  // Null: the node has gone.
    std::size_t waiting_ = 0;
    Node* node_ = nullptr;  // For the loop's thread only.
};

}  // namespace grapevine
