// A year with a new publisher every minute: what it costs a keeper and a subscriber, month by month. These are the real
// engines, on the network and the disks of their tests (services/topics/jobs_testing.hpp).
//   bench_events_year [MONTHS [DAYS OF RETENTION]]
// The exit code is 1 if an event did not come exactly once.

#include <cstdio>
#include <cstdlib>

#include <malloc.h>

#include "bench/clocks.hpp"
#include "services/topics/jobs_testing.hpp"

int main(int argc, char** argv) {
    using grapevine::bench::cpu_now;
    constexpr std::size_t kJobsInMonth = 365 * 24 * 60 / 12;
    const long months = argc > 1 ? std::strtol(argv[1], nullptr, 10) : 12;
    grapevine::services::topics::Jobs jobs(std::chrono::days(argc > 2 ? std::strtol(argv[2], nullptr, 10) : 7));
    std::puts("month  files  disk kB   logs  heap kB  start ms  cursor kB  bytes/job  CPU ms/job");
    for (int month = 1; month <= months; ++month) {
        const std::uint64_t bytes = jobs.bytes_sent();
        const double began = cpu_now();
        jobs.run(kJobsInMonth);
        const double ran = cpu_now();
        const auto costs = jobs.costs();
        const auto heap = ::mallinfo2();  // Of both nodes, and of the keeper's disk.
        const double stopped = cpu_now();
        jobs.restart_keeper();
        std::printf("%5d %6zu %8zu %6zu %8zu %9.0f %10zu %10zu %11.2f\n", month, costs.files, costs.disk_bytes / 1000,
                    costs.logs, (heap.uordblks + heap.hblkhd) / 1000, (cpu_now() - stopped) * 1e3,
                    costs.cursor_bytes / 1000, static_cast<std::size_t>(jobs.bytes_sent() - bytes) / kJobsInMonth,
                    (ran - began) * 1e3 / kJobsInMonth);
        std::fflush(stdout);
        jobs.restart_subscriber();
    }
    std::printf("%zu failures\n", jobs.failures());
    return jobs.failures() == 0 ? 0 : 1;
}
