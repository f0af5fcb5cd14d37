#include "tools/commands/chaos/arena.hpp"

#include <algorithm>
#include <utility>

#include "host/control/registry.hpp"
#include "platform/files/lock_file.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {

namespace {

base::Result<io::Fd> only_one() {
    const auto dir = host::registry_dir();
    if (!dir) return tl::unexpected(dir.error());
    auto lock = io::take_lock((*dir / "chaos.lock").string(), *dir / "chaos.lock");
    if (!lock && lock.error().code == base::ErrorCode::busy)
        return base::fail("another grapevine chaos or test is running on this user's nodes; wait for it to end");
    return lock;
}

}  // namespace

volatile std::sig_atomic_t interrupted = 0;  // NOLINT: signals have nothing else.

void end_on_signals() {
    io::on_first_interrupt([](int) { interrupted = 1; });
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
