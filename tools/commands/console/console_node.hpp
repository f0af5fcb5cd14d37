#pragma once

// The console's own node, of type `console`. It is a passive member of one mesh, and watches the other meshes of the
// fabric.
//
// It joins through the given seeds, or else through a local node of that mesh as soon as there is one. It never founds
// a mesh. If it has a run directory, it uses only the nodes of that run, because joining another run's mesh of the same
// name would merge the two.
//
// The node has its own thread and loop. The console's loop blocks on the disk and on queries for up to two seconds,
// which would get a node declared dead. The console's thread may wait for the node's, but never the reverse.

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "platform/loop/task.hpp"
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
    // Call with the meshes that have local nodes.
    void on_meshes(const std::set<std::string>& meshes);
    // Leaves the mesh, then calls `done`.
    void leave(std::function<void()> done);

private:
    class Watcher;

    base::Status join(std::vector<std::string> seeds);
    void tell(console::SourceState state, const std::string& text);

    Loop& loop_;
    console::Console& console_;
    NodeOptions options_;
    std::filesystem::path run_dir_;
    io::Task joining_;
    std::unique_ptr<Watcher> watcher_;
};

}  // namespace grapevine::apps
