#pragma once

// Generates traffic between real nodes while faults are active. One node of each mesh sends to the next mesh, or to its
// own if there is only one. Each round asks a node for a load (`produce` in docs/reference/control-socket.md), and adds
// up the outcomes. A round whose sender is killed is counted separately.
//
// Each sender has a thread, and stop() ends them all.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/result.hpp"
#include "tools/chaos/cluster.hpp"

namespace grapevine::apps {

inline constexpr std::uint64_t kSideLoadMax = 100'000;  // Messages a second.

struct LoadTotals {
    std::uint64_t due = 0, submitted = 0;
    std::map<std::string, std::uint64_t> ended;  // By outcome.
    std::uint64_t lost = 0;                      // Messages without an outcome; must be 0.
    std::uint64_t rounds = 0, rounds_cut = 0;
};

// "delivery=1000/s". Errors: invalid, naming the rule.
base::Result<std::uint64_t> parse_side_load(std::string_view text);

class SideLoad {
public:
    struct Sender {
        std::vector<std::string> data_dirs;  // Tried in turn: the nodes of one mesh.
        std::string to;                      // "mesh2.broker"
    };
    SideLoad(std::vector<Sender> senders, std::uint64_t rate);
    ~SideLoad() { (void)stop(); }
    SideLoad(const SideLoad&) = delete;
    SideLoad& operator=(const SideLoad&) = delete;

    // Waits for the rounds in progress and returns the totals. A second call returns the same totals.
    LoadTotals stop();

private:
    void send(const Sender& sender, std::uint64_t rate);
    void add(const std::string& line);

    std::atomic<bool> is_over_ = false;
    std::condition_variable over_;
    std::mutex mutex_;  // Guards totals_.
    LoadTotals totals_;
    std::vector<std::thread> threads_;
};

}  // namespace grapevine::apps
