#include "platform/process/process_stat.hpp"

#include <array>
#include <charconv>
#include <string>

#include <unistd.h>
#ifdef __APPLE__
#include <libproc.h>
#include <mach/mach_time.h>
#endif

#include "platform/files/file_calls.hpp"

namespace grapevine::io {

#ifdef __APPLE__

std::optional<ProcessSample> sample_process(int pid, base::TimePoint now, Detail detail) {
    rusage_info_v2 usage{};
    mach_timebase_info_data_t tick{};
    if (::proc_pid_rusage(pid, RUSAGE_INFO_V2, reinterpret_cast<rusage_info_t*>(&usage)) != 0) return std::nullopt;
    ::mach_timebase_info(&tick);
    return ProcessSample{now, (usage.ri_user_time + usage.ri_system_time) * tick.numer / tick.denom,
                         usage.ri_interrupt_wkups, usage.ri_resident_size / 1024,
                         detail == Detail::with_pss ? usage.ri_phys_footprint / 1024 : 0};
}

ResidentMemory::ResidentMemory() = default;

std::uint64_t ResidentMemory::kib() const {
    return sample_process(::getpid(), {}, Detail::cheap).value_or(ProcessSample()).rss_kib;
}

#else

namespace {

std::string read_proc(int pid, const char* name) {
    const Fd file = open_file("/proc/" + std::to_string(pid) + '/' + name, FileUse::read);
    std::array<char, 8192> buffer;
    return {buffer.data(), read_some(file.get(), buffer).bytes};
}

}  // namespace

std::optional<ProcessSample> sample_process(int pid, base::TimePoint now, Detail detail) {
    const std::string status = read_proc(pid, "status");
    if (status.empty()) return std::nullopt;
    ProcessSample sample;
    sample.at = now;
    sample.cpu_ns = proc_number(read_proc(pid, "schedstat"), "");
    sample.wakeups = proc_number(status, "voluntary_ctxt_switches:");
    sample.rss_kib = proc_number(status, "VmRSS:");
    if (detail == Detail::with_pss) sample.pss_kib = proc_number(read_proc(pid, "smaps_rollup"), "Pss:");
    return sample;
}

ResidentMemory::ResidentMemory() : statm_(open_file("/proc/self/statm", FileUse::read)) {}

// The second field counts resident pages.
std::uint64_t ResidentMemory::kib() const {
    std::array<char, 128> text{};
    const std::string_view line(text.data(), read_at(statm_, 0, text).bytes);
    const std::uint64_t pages = proc_number(line.substr(std::min(line.find(' '), line.size())), "");
    return pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)) / 1024;
}

#endif

}  // namespace grapevine::io
