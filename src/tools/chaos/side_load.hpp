#pragma once

// Messages between real nodes while these are hurt: from a node of each mesh to the next mesh, or to its own where
// there is only one. Each round asks a node to produce a load (docs/control-socket.md, `produce`) and adds up what
// became of it. A round whose sender is killed has no end: its messages are owed to nobody, and are counted apart.
//
// One thread for each sender; all of them end in stop().

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/result.hpp"
#include "chaos/cluster.hpp"

namespace grapevine::apps {

inline constexpr std::uint64_t kSideLoadMax = 100'000;  // Messages a second.

struct LoadTotals {
    std::uint64_t due = 0, submitted = 0;
    std::map<std::string, std::uint64_t> ended;  // By outcome.
    std::uint64_t lost = 0;                      // Without an outcome, which must not be.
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

    // Waits for the rounds that are under way. A second call returns the same.
    LoadTotals stop();

private:
    void send(const Sender& sender, std::uint64_t rate);
    void add(const std::string& line);

    std::atomic<bool> is_over_ = false;
    std::condition_variable over_;
    std::mutex mutex_;  // Of totals_.
    LoadTotals totals_;
    std::vector<std::thread> threads_;
};

}  // namespace grapevine::apps
