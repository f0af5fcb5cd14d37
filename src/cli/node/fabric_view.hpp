#pragma once

// Asks all local nodes for their directories at once, and merges the answers into one list.
//
// Rules
//  1. Each node has one row. Its own answer wins, or else the most recent information about it.
//  2. Its accusers are the union of those in all answers.
//  3. A local node that does not answer is still listed, with the reason. After the first answer, the others have
//     kPatience.
//  4. If nodes use the same mesh name but do not know each other, the list says so.

#include <functional>
#include <list>
#include <memory>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "host/control/control_stream.hpp"
#include "host/control/node_registry.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::apps {

struct DirectoryAnswer {
    host::NodeRecord node;
    base::Result<boost::json::object> directory;  // The answer to {"op":"ls"}, or the error.
};

class DirectoryRound {
public:
    static constexpr base::Duration kPatience = std::chrono::seconds(1);
    // Called once, with the answers in the order of `nodes`. It may destroy this object.
    using Done = std::function<void(std::vector<DirectoryAnswer> answers)>;

    DirectoryRound(io::Runtime& runtime, std::vector<host::NodeRecord> nodes, base::Duration timeout, Done done);
    DirectoryRound(const DirectoryRound&) = delete;
    DirectoryRound& operator=(const DirectoryRound&) = delete;

private:
    void take(std::size_t at, base::Result<boost::json::object> directory);
    void end_after(base::Duration delay);
    void finish();

    io::Runtime& runtime_;
    base::Duration timeout_;
    Done done_;
    std::vector<DirectoryAnswer> answers_;
    std::list<host::ControlStream> asks_;
    std::size_t open_ = 0;
    bool heard_ = false;
    io::Task end_;
};

// Returns an object in the format of {"op":"ls"}, with rows sorted by name. A single answer is unchanged. With several,
// `name` is replaced by `asked` (a list of names), `silent` (`name`, `id`, `pid` and `error` of nodes that did not
// answer), `health` (an entry with `name` for each that did), and `apart` (each split mesh, with two nodes that do not
// know each other).
boost::json::object merge_directories(const std::vector<DirectoryAnswer>& answers);

}  // namespace grapevine::apps
