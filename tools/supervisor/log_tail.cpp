#include "tools/supervisor/log_tail.hpp"

#include <algorithm>
#include <utility>

#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "tools/supervisor/child_log.hpp"

namespace grapevine::apps {

LogTail read_log_tail(const std::filesystem::path& log, std::size_t lines) {
    io::FileEnd end = io::read_end(log, kLogTailBytesMax);
    if (end.whole) {
        io::FileEnd older = io::read_end(log.string() + ChildLog::kOlder, kLogTailBytesMax - end.text.size());
        end = {older.text + end.text, older.whole};
    }
    std::string_view rest = end.text;
    if (!end.whole) {
        const std::size_t first = rest.find('\n');
        rest.remove_prefix(first == std::string_view::npos ? rest.size() : first + 1);
    }
    LogTail out;
    for (std::size_t at = rest.find('\n'); at != std::string_view::npos; at = rest.find('\n')) {
        out.lines.emplace_back(rest.substr(0, at));
        rest.remove_prefix(at + 1);
    }
    out.begun = rest;
    const std::size_t surplus = out.lines.size() - std::min(lines, out.lines.size());
    out.lines.erase(out.lines.begin(), out.lines.begin() + static_cast<std::ptrdiff_t>(surplus));
    return out;
}

void LogFollowers::add(host::ClientId client, ChildId child, std::string_view begun) {
    Follower& follower = followers_[client];
    follower = Follower{child};
    follower.splitter.push(begun, [](std::string_view) {}, [] {});
}

void LogFollowers::on_log(ChildId child, std::string_view text, const Tell& tell) {
    std::vector<std::pair<host::ClientId, std::optional<std::string>>> told;
    for (auto& [client, follower] : followers_) {
        if (follower.child == child) {
            follower.splitter.push(
                text, [&, to = client](std::string_view line) { told.emplace_back(to, std::string(line)); },
                [&, to = client] { told.emplace_back(to, std::nullopt); });
        }
    }
    for (const auto& [client, line] : told)
        tell(client, line);
}

}  // namespace grapevine::apps
