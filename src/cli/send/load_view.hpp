#pragma once

// Reads and prints a node's reports about a load that it generates (`produce` in docs/reference/control-socket.md).

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/time.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/control_stream.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::apps {

struct LoadView {
    std::uint64_t elapsed_ms = 0;
    std::uint64_t due = 0, submitted = 0, unanswered = 0, acknowledged = 0;
    double acknowledged_per_s = 0;
    // These cover only the interval of this report.
    std::uint64_t ended = 0;  // With any outcome.
    double p50_us = 0, p90_us = 0, p99_us = 0, p999_us = 0, max_us = 0;
    double whole_p50_us = 0, whole_p99_us = 0;  // Since the start; progress lines only.

    [[nodiscard]] std::uint64_t failed() const { return ended - acknowledged; }
    [[nodiscard]] std::uint64_t lost() const { return submitted - ended - unanswered; }
};

// Parses a progress line or the final answer. Missing fields are 0.
LoadView read_load(const boost::json::object& line);

// "12 s  10000/s  p50 0.21 ms  p99 1.4 ms  120000 acknowledged  14 under way"
std::string load_progress(const boost::json::object& line);
// The answer as a table: totals, latency, and each outcome that occurred.
std::vector<std::string> load_lines(const Terminal& terminal, const boost::json::object& answer);

// Runs an endless load in a running node, and follows it through the control socket. The load ends when this object
// closes the socket. If the socket fails, it reconnects after kRetry and restarts the load.
class LoadFollower {
public:
    static constexpr base::Duration kRetry = std::chrono::seconds(1);

    // `request` is a `produce` of docs/reference/control-socket.md.
    LoadFollower(io::Runtime& runtime, std::filesystem::path data_dir, std::string request);

    // The latest report; empty just after the load restarts.
    [[nodiscard]] const LoadView& view() const { return view_; }
    // Why it does not run; empty while it does.
    [[nodiscard]] const std::string& trouble() const { return trouble_; }

private:
    void open();
    void take(const base::Result<std::string>& line);

    io::Runtime& runtime_;
    std::filesystem::path data_dir_;
    std::string request_;
    host::ControlStream stream_{runtime_};
    io::Task retry_;
    LoadView view_;
    std::string trouble_;
};

}  // namespace grapevine::apps
