#pragma once

// Sends several requests to nodes, and returns the answers together. For example, a node's
// page needs its `status`, `ledger` and `network`, and another node's `why`. The answer to a request that fails or
// times out is null.
//
// At most kAsksMax batches of kQueriesMax requests are in flight; more fail as busy.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/control_stream.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::console {

class NodeAsker {
public:
    static constexpr base::Duration kDeadline = std::chrono::seconds(5);
    static constexpr std::size_t kAsksMax = 32;
    static constexpr std::size_t kQueriesMax = 4;

    struct Query {
        std::string member;   // The key under which the answer is returned.
        std::string request;  // The line.
        host::ControlRoute route;
        base::Duration deadline = kDeadline;
    };
    // `errors` has the reason for each null answer.
    using Done = std::function<void(const boost::json::object& answers, const boost::json::object& errors)>;

    explicit NodeAsker(io::Runtime& runtime) : runtime_(runtime) {}
    NodeAsker(const NodeAsker&) = delete;
    NodeAsker& operator=(const NodeAsker&) = delete;

    // Calls `done` once, asynchronously, unless this fails with busy.
    base::Status ask(const std::vector<Query>& questions, Done done);

private:
    struct Job {
        std::size_t open = 0;
        boost::json::object answers, errors;
        std::list<host::ControlStream> asks;
        Done done;
    };
    void finish_one(std::uint64_t id, const std::string& member, const base::Result<std::string>& line);

    io::Runtime& runtime_;
    io::ConnectionRoom room_{kAsksMax * kQueriesMax};
    std::map<std::uint64_t, Job> jobs_;
    std::uint64_t next_ = 1;
};

}  // namespace grapevine::console
