#include "platform/loop/orphans.hpp"

#include <fstream>
#include <string>

#ifdef __linux__
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#endif

namespace grapevine::io {

#ifdef __linux__

namespace {

bool adopts_orphans() {
    int subreaper = 0;
    return ::getpid() == 1 || (::prctl(PR_GET_CHILD_SUBREAPER, &subreaper) == 0 && subreaper != 0);
}

// Orphans become children of the main thread.
std::set<pid_t> dead_children() {
    const std::string pid = std::to_string(::getpid());
    std::ifstream children("/proc/self/task/" + pid + "/children");
    std::set<pid_t> dead;
    for (pid_t child = 0; children >> child;) {
        siginfo_t info{};
        if (::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == child)
            dead.insert(child);
    }
    return dead;
}

}  // namespace

OrphanReaper::OrphanReaper(Runtime& runtime) {
    if (adopts_orphans()) upkeep_.emplace(runtime, [this] { look(); });
}

void OrphanReaper::look() {
    std::set<pid_t> dead = dead_children();
    std::erase_if(dead,
                  [this](pid_t child) { return dead_.contains(child) && ::waitpid(child, nullptr, WNOHANG) > 0; });
    dead_ = std::move(dead);
}

#else

OrphanReaper::OrphanReaper(Runtime&) {}

#endif

}  // namespace grapevine::io
