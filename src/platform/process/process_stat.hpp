#pragma once

// Reads a process's CPU time, wake-ups and memory.
//
// On Linux, CPU time comes from schedstat, in nanoseconds, because ticks of 10 ms are too coarse for an idle node. A
// wake-up is a voluntary context switch. Both cover only the main thread, which is a node's only one. Windows tells no
// wake-ups, and gives private memory in place of PSS.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

struct ProcessSample {
    base::TimePoint at;
    std::uint64_t cpu_ns = 0;
    std::uint64_t wakeups = 0;
    std::uint64_t rss_kib = 0;
    std::uint64_t pss_kib = 0;  // 0 when it was not asked for.
};

enum class Detail : std::uint8_t { cheap, with_pss };  // PSS walks the page tables: tens of microseconds.

// Nothing if the process is gone.
std::optional<ProcessSample> sample_process(int pid, base::TimePoint now, Detail detail);

// This process's resident memory, at the cost of one system call.
class ResidentMemory {
public:
    ResidentMemory();
    // Zero if the system does not tell.
    [[nodiscard]] std::uint64_t kib() const;

private:
    Fd statm_;
};

struct ProcessRates {
    double cpu_percent = 0;  // Of one core.
    double wakeups_per_s = 0;
    bool is_measured = false;
};
ProcessRates rates_between(const ProcessSample& from, const ProcessSample& to);

// The number after `key` at the start of a line of a /proc file, as in "VmRSS:  123 kB".
std::uint64_t proc_number(std::string_view text, std::string_view key);

}  // namespace grapevine::io
