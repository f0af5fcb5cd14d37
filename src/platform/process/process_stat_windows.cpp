#include "platform/process/process_stat.hpp"

#include "platform/windows.hpp"

#include <psapi.h>

namespace grapevine::io {

namespace {

std::uint64_t nanoseconds_of(const FILETIME& time) {
    return (std::uint64_t{time.dwHighDateTime} << 32U | time.dwLowDateTime) * 100;
}

PROCESS_MEMORY_COUNTERS memory_of(HANDLE process) {
    PROCESS_MEMORY_COUNTERS counters{};
    ::GetProcessMemoryInfo(process, &counters, sizeof counters);
    return counters;
}

}  // namespace

std::optional<ProcessSample> sample_process(int pid, base::TimePoint now, Detail detail) {
    const Handle process(
        ::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION | SYNCHRONIZE, FALSE, static_cast<DWORD>(pid)));
    FILETIME created{}, ended{}, kernel{}, user{};
    if (!process || ::WaitForSingleObject(process.get(), 0) != WAIT_TIMEOUT ||
        !::GetProcessTimes(process.get(), &created, &ended, &kernel, &user))
        return std::nullopt;
    const PROCESS_MEMORY_COUNTERS memory = memory_of(process.get());
    return ProcessSample{now, nanoseconds_of(kernel) + nanoseconds_of(user), 0, memory.WorkingSetSize / 1024,
                         detail == Detail::with_pss ? memory.PagefileUsage / 1024 : 0};
}

ResidentMemory::ResidentMemory() = default;

std::uint64_t ResidentMemory::kib() const {
    return memory_of(::GetCurrentProcess()).WorkingSetSize / 1024;
}

}  // namespace grapevine::io
