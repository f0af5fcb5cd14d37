#pragma once

// The worker processes of a hunt (hunt.hpp). Each tries its share of the seeds, each in a child process, and shrinks
// the failures.

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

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
    ~Hunters();  // Kills workers that are still running.
    Hunters(const Hunters&) = delete;
    Hunters& operator=(const Hunters&) = delete;

    // Waits up to a second and passes results to `take`. Returns false once all workers have exited.
    bool wait(const std::function<void(const Catch&)>& take);

private:
    struct Hunter {
        pid_t process = 0;
        int pipe = -1;
        std::string unread;
    };
    static void read(Hunter& hunter, const std::function<void(const Catch&)>& take);

    std::vector<Hunter> hunters_;
};

}  // namespace grapevine::sim
