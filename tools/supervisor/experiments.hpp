#pragma once

// Runs the experiments that clients request. Each is a child process with the command that a user would type,
// `grapevine chaos` or `grapevine test`, which reports its events (docs/reference/chaos.md).
//
// Rules
//  1. One runs at a time. Faults end with their command, and the command ends with this process (spawn_process.hpp).
//  2. A start is answered when the command has begun. If it exits before that, its last output is the error, and no run
//     is recorded.
//  3. The last kRunsMax runs are kept, with at most kEventsMax events in all. The run with the most loses its oldest.
//  4. A stop sends SIGTERM, on which the command reverts its faults and waits for recovery. It is killed after
//     kStopGrace.
//  5. A command that was started elsewhere reports its events over a connection. Its run lasts from "begun" until
//     "ended" or the end of that connection. It cannot be stopped from here.

#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "cli/shared/stdio.hpp"
#include "host/control/control_server.hpp"
#include "platform/loop/task.hpp"
#include "tools/supervisor/child_process.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"
#include "tools/supervisor/test_catalogue.hpp"

namespace grapevine::apps {

struct ExperimentRun {
    enum class State : std::uint8_t { starting, running, stopping, ended };
    std::uint64_t id = 0;
    ExperimentKind kind = ExperimentKind::chaos_run;
    std::string command;  // As a user would type it.
    State state = State::starting;
    bool is_reported = false;
    std::uint64_t started_unix_ms = 0, ended_unix_ms = 0;
    std::string outcome;  // Once it has ended: "passed", "failed", "skipped", "stopped", or "broken" (no final event).
    std::string why;
    std::deque<std::string> events;  // As JSON, oldest first.
    std::uint64_t left_out = 0;      // The number of older events dropped.
};

// Parses one event line: a JSON object with "event" and "at". Returns nullopt if it is invalid.
std::optional<boost::json::object> decode_experiment_event(std::string_view line);

class Experiments {
public:
    static constexpr std::size_t kRunsMax = 50;
    static constexpr std::size_t kEventsMax = 4000;
    static constexpr std::size_t kLineMax = 64 * 1024;  // Size limit of an event; fits 64 targets, each named twice.
    static constexpr base::Duration kBeginWithin = std::chrono::seconds(30);
    static constexpr base::Duration kStopGrace = std::chrono::seconds(20);

    struct Config {
        std::filesystem::path programs;  // The directory of the grapevine command.
        std::filesystem::path run_dir;
        bool allow_faults = false;  // Whether the nodes allow faults.
    };
    struct Effects {
        std::function<void(host::ClientId, const std::string& line)> answer;
        std::function<void(const std::string& line)> publish;
    };

    Experiments(io::Runtime& runtime, Config config, Effects effects);
    Experiments(const Experiments&) = delete;
    Experiments& operator=(const Experiments&) = delete;

    // These answer the client, now or later, unless they return an error.
    base::Status start(host::ClientId client, const ExperimentRequest& wanted);
    base::Status stop(host::ClientId client);
    void list(host::ClientId client);
    // Does not answer the client; the caller must.
    base::Status report(host::ClientId client, const ExperimentEventRequest& told);
    void on_gone(host::ClientId client);

    [[nodiscard]] const std::deque<ExperimentRun>& runs() const { return runs_; }

private:
    void add_run(ExperimentKind kind, std::string command);
    void end_run();
    [[nodiscard]] base::Status check_idle() const;
    void on_output(std::string_view text);
    void on_log(std::string_view text);
    void on_event(std::string_view line);
    void on_exit(int wait_status);
    void on_late();
    void refuse(host::ClientId client, const base::Error& error);
    void judge(ExperimentRun& run, int wait_status) const;
    [[nodiscard]] std::string log_tail() const;
    void bound_events();
    void tell(const boost::json::object* news);
    [[nodiscard]] bool is_busy() const { return process_ != nullptr || reporter_; }

    io::Runtime& runtime_;
    Config config_;
    Effects effects_;
    TestCatalogue tests_;
    std::deque<ExperimentRun> runs_;  // Oldest first. The last one belongs to process_ or reporter_.
    std::uint64_t last_id_ = 0;
    std::unique_ptr<ChildProcess> process_;
    std::optional<LineSplitter> lines_;
    std::string log_;                             // The tail of the child's stderr.
    std::optional<boost::json::object> summary_;  // Its last event.
    std::optional<host::ClientId> starter_;
    std::optional<host::ClientId> reporter_;
    std::vector<host::ClientId> stoppers_;
    io::Task late_;
};

}  // namespace grapevine::apps
