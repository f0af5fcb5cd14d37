#pragma once

// Passes on the events of `grapevine chaos` and `grapevine test` as they happen (docs/reference/chaos.md lists them):
// to stdout with --events, and to the supervisor of the nodes, so that the console shows every run.
//
// The run never waits for the supervisor, except briefly at its end. If there is none, or if it refuses because it has
// started this command itself and reads its stdout, nothing more is sent.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "api/toolkit/flags.hpp"
#include "host/control/control.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {

class RunEvents {
public:
    RunEvents(const cli::Parsed& parsed, ExperimentKind kind);
    ~RunEvents();
    RunEvents(const RunEvents&) = delete;
    RunEvents& operator=(const RunEvents&) = delete;

    // False: the reader of stdout is gone.
    bool tell(std::string_view event, const boost::json::object& members);

private:
    void report(const boost::json::object& event);
    void read_answers();

    bool prints_;
    ExperimentKind kind_;
    std::string command_;
    std::optional<host::ControlClient> supervisor_;
    std::size_t unanswered_ = 0;
};

}  // namespace grapevine::apps
