#include "platform/process/load_sampler.hpp"

#include <algorithm>
#include <limits>

#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

// Minimum averaging window. Without it, the few busy milliseconds at startup would look like a full core.
constexpr base::Duration kWindowMin = std::chrono::seconds(1);

std::uint32_t clamp32(std::uint64_t value) {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(value, std::numeric_limits<std::uint32_t>::max()));
}

}  // namespace

LoadSampler::LoadSampler(base::TimePoint now) : last_(now), last_cpu_(process_processor_time()) {}

ProcessLoad LoadSampler::sample(base::TimePoint now) {
    const base::Duration cpu = process_processor_time();
    const auto elapsed = std::max<base::Duration>(now - last_, kWindowMin);
    const auto used = std::max<base::Duration>(cpu - last_cpu_, base::Duration(0));
    last_ = now;
    last_cpu_ = cpu;
    ProcessLoad load;
    load.cpu_millicores =
        clamp32(static_cast<std::uint64_t>(used.count()) * 1000 / static_cast<std::uint64_t>(elapsed.count()));
    load.memory_kib = clamp32(memory_.kib());
    return load;
}

}  // namespace grapevine::io
