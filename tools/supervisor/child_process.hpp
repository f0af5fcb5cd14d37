#pragma once

// One child process of `up`. This class starts it, reads its first line, logs its stderr, stops it and reaps it.
//
// - The child dies with this process, and has its own process group (spawn_process.hpp).
// - Its pid is used only until it is reaped, so it cannot refer to another process.
// - The first line of stdout is read up to kFirstLineMax. The rest is dropped, unless on_output is set. All of stderr
//   goes to the log.
// - A child that is still running kStopGrace after a request to stop is killed.

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "platform/loop/task.hpp"
#include "platform/process/spawn_process.hpp"
#include "tools/supervisor/child_log.hpp"

namespace grapevine::apps {

class ChildProcess {
public:
    static constexpr base::Duration kStopGrace = std::chrono::seconds(2);
    static constexpr std::size_t kFirstLineMax = 16 * 1024;

    // The first two handlers may destroy the child. on_exit is called last and once, unless the child is destroyed
    // first. on_log gets the log's text and on_output gets stdout, both in chunks.
    struct Handlers {
        std::function<void(std::string_view line)> on_first_line;
        std::function<void(int wait_status)> on_exit;
        std::function<void(std::string_view text)> on_log{};
        std::function<void(std::string_view text)> on_output{};
    };

    // `runtime` must outlive the child. Fails if the program is missing, the log cannot be opened, or fork fails.
    static base::Result<std::unique_ptr<ChildProcess>> start(io::Runtime& runtime,
                                                             const std::vector<std::string>& command,
                                                             const std::filesystem::path& log, Handlers handlers);
    // Kills and reaps it if it still runs.
    ~ChildProcess();
    ChildProcess(const ChildProcess&) = delete;
    ChildProcess& operator=(const ChildProcess&) = delete;

    [[nodiscard]] bool running() const { return process_.pid != 0; }
    [[nodiscard]] int pid() const { return process_.pid; }  // 0 once it has been waited for.
    [[nodiscard]] base::TimePoint started() const { return started_; }
    void signal(io::Signal signal) const;
    // Returns true if the child was stopped since the last call, false if it was continued, and nullopt if neither.
    [[nodiscard]] std::optional<bool> stop_since() const;
    // SIGTERM, and SIGKILL after `grace`. Once; more calls do nothing.
    void terminate(base::Duration grace = kStopGrace);
    // Adds a line from the supervisor to the child's log.
    void note(const std::string& text) { keep_log("grapevine up: " + text + "\n"); }

private:
    ChildProcess(io::Runtime& runtime, io::SpawnedProcess process, ChildLog log, Handlers handlers);
    void watch();
    void on_output();
    void take_output(std::string_view text);
    void keep_line(std::string_view text);
    [[nodiscard]] std::optional<std::string> first_line() const;
    void keep_log(std::string_view text);
    void on_errors();
    void on_exit();
    void unwatch();

    io::Runtime& runtime_;
    io::SpawnedProcess process_;
    ChildLog log_;
    Handlers handlers_;
    base::TimePoint started_;
    std::string line_;
    io::FdWatch out_watch_, err_watch_, exit_watch_;
    io::Task kill_task_;
};

}  // namespace grapevine::apps
