#pragma once

// The blocking connection from a chaos command to one node's control socket. Each call has a timeout.
//
// A late answer could be taken for that of the next request. So the socket is closed after a timeout, and the next call
// opens a new one.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/control.hpp"
#include "tools/chaos/cluster.hpp"

namespace grapevine::apps {

inline constexpr base::Duration kNodeAnswerMax = std::chrono::seconds(1);
inline constexpr base::Duration kViewAgeMax = std::chrono::seconds(2);

class NodeLine {
public:
    explicit NodeLine(std::string data_dir) : data_dir_(std::move(data_dir)) {}

    // Returns nullopt if the node does not answer. Polling ten times a second would cost it ten times its idle CPU. So
    // the answer is cached until the node reports an event, or for kViewAgeMax.
    std::optional<chaos::View> view(base::TimePoint now);
    // The UDP port that it is bound to.
    std::optional<std::uint16_t> port();

    // Has the node contact another one; `request` is {"op":"ping"} or {"op":"send"}. Control sockets are reused.
    // Returns the socket on which the answer will arrive, or nullopt if the request could not be sent.
    std::optional<host::ControlClient> begin(const std::string& request);
    void give_back(host::ControlClient socket) { idle_.push_back(std::move(socket)); }

    // Injects a fault that lasts until end_faults(), or until this process ends.
    base::Status begin_fault(const std::string& request);
    base::Status end_faults();

private:
    // Opens `socket` unless it is open.
    base::Status connect(std::optional<host::ControlClient>& socket);
    base::Result<boost::json::object> ask(std::string_view request);
    void listen();

    std::string data_dir_;
    std::optional<host::ControlClient> asking_;
    std::optional<host::ControlClient> listening_;
    std::vector<std::string> declared_dead_;
    std::optional<chaos::View> view_;  // The cached view; reset when something changes.
    base::TimePoint viewed_;
    std::vector<host::ControlClient> idle_;
    std::optional<host::ControlClient> holding_;  // The node ends its faults when this is closed.
};

}  // namespace grapevine::apps
