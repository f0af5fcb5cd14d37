#pragma once

// Several questions to control sockets of nodes that run here, answered together: a node's page asks the node for its
// `status`, `ledger` and `network`, and another one `why` it is as it is. What is not answered in time, or
// with an error, is null.
//
// At most kAsksMax such lists at a time, kQuestionsMax things each; beyond, the answer is busy.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "io/control/control_ask.hpp"
#include "io/loop/runtime.hpp"
#include "io/telemetry/process_ledger.hpp"

namespace grapevine::console {

class NodeAsker {
public:
    static constexpr base::Duration kDeadline = std::chrono::seconds(3);
    static constexpr std::size_t kAsksMax = 32;
    static constexpr std::size_t kQuestionsMax = 4;

    struct Question {
        std::string member;   // Of the answer.
        std::string request;  // The line.
        std::filesystem::path data_dir;
        base::Duration deadline = kDeadline;
    };
    // `errors` says of each answer that is null why it is.
    using Done = std::function<void(const boost::json::object& answers, const boost::json::object& errors)>;

    explicit NodeAsker(io::Runtime& runtime) : runtime_(runtime) {}
    NodeAsker(const NodeAsker&) = delete;
    NodeAsker& operator=(const NodeAsker&) = delete;

    // `done` follows in a later turn, once. Error: busy; it is not called then.
    base::Status ask(const std::vector<Question>& questions, Done done);

private:
    struct Job {
        std::size_t open = 0;
        boost::json::object answers, errors;
        std::vector<std::unique_ptr<io::ControlAsk>> asks;
        Done done;
    };
    void finish_one(std::uint64_t id, const std::string& member, const base::Result<std::string>& line);

    io::Runtime& runtime_;
    io::ConnectionRoom room_{kAsksMax * kQuestionsMax};
    std::map<std::uint64_t, Job> jobs_;
    std::uint64_t next_ = 1;
};

}  // namespace grapevine::console
