#pragma once

// The worker processes of a hunt (hunt.hpp). Each tries its share of the seeds, each in a child process, and shrinks
// the failures.

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/fork/forked_process.hpp"
#include "tools/sim/hunt.hpp"

namespace grapevine::sim {

// The result of one seed.
struct Catch {
    HuntTotals done;
    std::string text;  // For the user, in whole lines; empty: nothing was found.
};

class Hunters {
public:
    // No seed is started after `end`.
    // style: allow clock, because a hunt has a real time
    Hunters(const HuntCommand& command, std::uint64_t first_seed, std::chrono::steady_clock::time_point end);
    // Why no worker could be started; empty if one was.
    [[nodiscard]] const std::string& failure() const { return failure_; }

    // Waits a moment, and passes results to `take`. Returns false once all workers have exited.
    bool wait(const std::function<void(const Catch&)>& take);

private:
    struct Hunter {
        std::unique_ptr<io::ForkedProcess> process;
        std::string unread;
    };
    // Returns false once the worker has ended.
    static bool read(Hunter& hunter, std::chrono::milliseconds limit, const std::function<void(const Catch&)>& take);

    std::vector<Hunter> hunters_;
    std::string failure_;
};

}  // namespace grapevine::sim
