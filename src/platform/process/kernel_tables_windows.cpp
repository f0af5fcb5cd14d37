#include "platform/process/kernel_tables.hpp"

#include "platform/windows.hpp"

namespace grapevine::io {

std::optional<std::vector<int>> open_descriptors() {
    return std::nullopt;
}

std::optional<std::size_t> count_threads() {
    return std::nullopt;
}

bool is_socket_descriptor(int) {
    return false;
}

bool is_loop_descriptor(int) {
    return false;
}

std::optional<std::uint64_t> count_descriptors_of(int pid) {
    const Handle process(::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, static_cast<DWORD>(pid)));
    DWORD count = 0;
    return process && ::GetProcessHandleCount(process.get(), &count) ? std::optional(count) : std::nullopt;
}

std::optional<std::uint64_t> available_memory() {
    MEMORYSTATUSEX status{};
    status.dwLength = sizeof status;
    return ::GlobalMemoryStatusEx(&status) ? std::optional(status.ullAvailPhys) : std::nullopt;
}

}  // namespace grapevine::io
