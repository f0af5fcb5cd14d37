#pragma once

// The last lines of a child's log (child_log.hpp), and further ones for those who follow it.

#include <cstddef>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/shared/stdio.hpp"
#include "host/control/control_server.hpp"
#include "tools/supervisor/supervisor.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kLogTailBytesMax = 64 * 1024;

struct LogTail {
    std::vector<std::string> lines;  // Whole ones.
    std::string begun;               // What follows the last newline.
};

// Returns at most `lines` lines from the last kLogTailBytesMax bytes of the rotated and the current log. A missing log
// counts as empty.
LogTail read_log_tail(const std::filesystem::path& log, std::size_t lines);

// Each client follows at most one log, so the server's client limit bounds the followers.
class LogFollowers {
public:
    static constexpr std::size_t kLineMax = 16 * 1024;  // Longer lines are dropped and reported.

    // `line` is nullopt if it was too long.
    using Tell = std::function<void(host::ClientId, const std::optional<std::string>& line)>;

    // `begun` is the partial line already in the log.
    void add(host::ClientId client, ChildId child, std::string_view begun);
    void remove(host::ClientId client) { followers_.erase(client); }
    // Passes each complete line of a child's output to its followers. `tell` may call remove().
    void on_log(ChildId child, std::string_view text, const Tell& tell);

private:
    struct Follower {
        ChildId child;
        LineSplitter splitter{kLineMax};
    };
    std::map<host::ClientId, Follower> followers_;
};

}  // namespace grapevine::apps
