#pragma once

// Samples this process's CPU time and resident memory. It has no timer; the host calls it at most once per interval,
// when it is awake anyway.

#include <cstdint>

#include "base/time.hpp"
#include "platform/process/process_stat.hpp"

namespace grapevine::io {

struct ProcessLoad {
    std::uint32_t cpu_millicores = 0;  // Averaged since the last sample (or since construction),
                                       // and over at least a second.
    std::uint32_t memory_kib = 0;      // Resident; 0 if the kernel does not say.
};

class LoadSampler {
public:
    explicit LoadSampler(base::TimePoint now);
    [[nodiscard]] ProcessLoad sample(base::TimePoint now);

private:
    ResidentMemory memory_;
    base::TimePoint last_;
    base::Duration last_cpu_{};
};

}  // namespace grapevine::io
