#pragma once

// The console's own node, of type `console`, for a console that should not use another node of this machine as its seat
// (tools/console/world/feed.hpp).
//
// It joins through the given seeds, or else through a local node of that mesh as soon as there is one. It never founds
// a mesh. If it has a run directory, it uses only the nodes of that run, because joining another run's mesh of the same
// name would merge the two.
//
// The node has its own thread and loop. The console's loop blocks on the disk and on queries for up to two seconds,
// which would get a node declared dead. The console asks it through its control socket, as it would any other node.

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/result.hpp"
#include "platform/loop/process_ledger.hpp"
#include "tools/console/console.hpp"

#include <grapevine/loop.hpp>
#include <grapevine/node.hpp>

namespace grapevine::apps {

class ConsoleNode {
public:
    static constexpr std::size_t kSeedsMax = 8;  // The most local nodes used as seeds.

    // `loop` and `console` must outlive this object. `run_dir` is that of a `grapevine up`, or empty.
    ConsoleNode(Loop& loop, console::Console& console, NodeOptions options, std::filesystem::path run_dir);
    ~ConsoleNode();
    ConsoleNode(const ConsoleNode&) = delete;
    ConsoleNode& operator=(const ConsoleNode&) = delete;

    // Fails if the node cannot start. It is not an error if its mesh is not running yet.
    base::Status begin();
    // Returns the node as the only candidate for the seat. If it does not run yet, looks for seeds and starts it first.
    std::vector<host::NodeRecord> as_seat();
    // Leaves the mesh, then calls `done`.
    void leave(std::function<void()> done);

private:
    base::Status join(std::vector<std::string> seeds);
    void tell(console::SourceState state, const std::string& text);

    Loop& loop_;
    console::Console& console_;
    NodeOptions options_;
    std::filesystem::path run_dir_;
    host::NodeRecord record_;
    Loop node_loop_;
    std::unique_ptr<Node> node_;
    io::ProcessLedgerEntry thread_entry_{telemetry::Kind::thread};
    std::thread thread_;
};

// The candidates for the seat of `grapevine console` and `top`: this user's running nodes, best first. `selector` is
// the value of --node, and `run_dir` that of --up; both may be empty.
std::vector<host::NodeRecord> local_seats(const std::string& selector, const std::filesystem::path& run_dir);

}  // namespace grapevine::apps
