#include "host/loop_share.hpp"

#include <algorithm>

#include "host/events/disk_worker.hpp"
#include "platform/loop/process_ledger.hpp"

namespace grapevine::host {

LoopShare::Ref LoopShare::of(io::Runtime& runtime) {
    Ref share = runtime.share().lock();
    if (!share) runtime.share() = share = std::make_shared<LoopShare>(runtime.now());
    return share;
}

LoopShare::LoopShare(base::TimePoint now) : sampler_(now) {}
LoopShare::~LoopShare() = default;

DiskWorker& LoopShare::disk(io::Runtime& runtime) {
    if (!disk_) disk_ = std::make_unique<DiskWorker>(runtime);
    return *disk_;
}

io::ProcessLoad LoopShare::load_of_node(base::TimePoint now) {
    if (now < sample_after_) return load_;
    sample_after_ = now + std::chrono::seconds(1);
    const std::uint64_t alive =
        io::process_census().census[static_cast<std::size_t>(telemetry::Kind::node)].tally.alive();
    const auto nodes = static_cast<std::uint32_t>(std::max<std::uint64_t>(alive, 1));
    const io::ProcessLoad process = sampler_.sample(now);
    load_ = {process.cpu_millicores / nodes, process.memory_kib / nodes};
    return load_;
}

}  // namespace grapevine::host
