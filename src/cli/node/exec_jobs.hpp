#pragma once

// Implements `serve --exec`, which starts a process for each message.
//
// Rules
//  1. /bin/sh runs the command. The payload is its stdin, and its stdout is the reply. $GRAPEVINE_FROM is the sender's
//     id, $GRAPEVINE_NAME the name as addressed, and $GRAPEVINE_KIND `send` or `request`.
//  2. Exit code 0 means `done`. Anything else means `handler_failed`, with the last line of stderr as its text, or else
//     how the process ended. Input that the command does not read is discarded.
//  3. The command is killed after `time_max` or the message's deadline, or when its output exceeds `output_max`.
//  4. Its whole process group is killed, also after a normal end, so nothing stays in the background. If this process
//     is killed, the kernel kills the shell, and the shell's children see their pipes close.
//  5. This process ignores SIGPIPE, because a command may end before it has read its stdin.
//  6. Beyond `jobs_max`, commands wait for their turn. The caller limits how many: the inbox passes on the next message
//     at the deadline of the one before, which can be just before that one's command is killed.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <grapevine/node.hpp>

#include "base/time.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::apps {

struct ExecOptions {
    std::string command;
    base::Duration time_max = std::chrono::seconds(10);
    std::size_t output_max = std::size_t{60} << 10U;  // Bytes: the largest reply.
    std::size_t jobs_max = 4;                         // Concurrent jobs.
    bool shows_errors = false;                        // The command's stderr also goes to ours.
};

class ExecJobs {
public:
    ExecJobs(io::Runtime& runtime, ExecOptions options);
    // Kills what still runs. Those messages, and the ones that wait, are not answered.
    ~ExecJobs();
    ExecJobs(const ExecJobs&) = delete;
    ExecJobs& operator=(const ExecJobs&) = delete;

    void run(const Incoming& incoming, Answerer answer);
    // Runs the command on arbitrary input. `environment` holds "NAME=value" entries.
    void run(std::vector<std::uint8_t> input, const std::vector<std::string>& environment, base::Duration time_left,
             Answerer answer);
    [[nodiscard]] std::size_t running() const { return jobs_.size(); }

private:
    class Job;
    struct Waiting {
        std::vector<std::uint8_t> input;
        std::vector<std::string> environment;
        base::Duration time_left;  // Counted from `since`.
        base::TimePoint since;
        Answerer answer;
    };

    void start_waiting(base::TimePoint now);
    void start(Waiting next, base::TimePoint now);

    io::Runtime& runtime_;
    ExecOptions options_;
    std::uint64_t last_id_ = 0;
    std::map<std::uint64_t, std::unique_ptr<Job>> jobs_;
    std::deque<Waiting> waiting_;
};

}  // namespace grapevine::apps
