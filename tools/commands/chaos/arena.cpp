#include "tools/commands/chaos/arena.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <utility>

#include "host/control/registry.hpp"

namespace grapevine::apps {

namespace {

base::Result<io::Fd> only_one() {
    const auto dir = io::registry_dir();
    if (!dir) return tl::unexpected(dir.error());
    io::Fd lock(::open((*dir / "chaos.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (lock.get() < 0) return base::fail((*dir / "chaos.lock").string() + ": cannot be opened");
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
        return base::fail("another grapevine chaos or test is at work on nodes of this user; wait for its end");
    return lock;
}

}  // namespace

volatile std::sig_atomic_t interrupted = 0;  // NOLINT: signals have nothing else.

void end_on_signals() {
    struct sigaction action = {};
    action.sa_handler = [](int) { interrupted = 1; };
    action.sa_flags = static_cast<int>(SA_RESETHAND);  // A second one ends the process at once.
    ::sigaction(SIGINT, &action, nullptr);
    ::sigaction(SIGTERM, &action, nullptr);
}

base::Result<Arena> enter(const cli::Parsed& parsed, Faults faults) {
    auto cluster = ProcessCluster::open(parsed);
    if (!cluster) return tl::unexpected(cluster.error());
    const auto nodes = (*cluster)->nodes();
    if (faults == Faults::needed &&
        std::none_of(nodes.begin(), nodes.end(), [](const chaos::Node& node) { return node.accepts_faults; }))
        return base::fail(
            base::ErrorCode::denied,
            "no node that runs allows faults; start them with grapevine up --allow-faults, without --in-process");
    auto lock = only_one();
    if (!lock) return tl::unexpected(lock.error());
    return Arena{std::move(*lock), std::move(*cluster)};
}

}  // namespace grapevine::apps
