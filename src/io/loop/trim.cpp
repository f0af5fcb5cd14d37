#include "io/loop/trim.hpp"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <malloc.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/net/udp_socket.hpp"

namespace grapevine::io {

static_assert(kHeapKept >= 2 * UdpSocket::kReceiveBudgetBytes);

namespace {

using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

File open_file(const char* path) {
    return {std::fopen(path, "re"), &std::fclose};
}

bool is_traced() {
    const File status = open_file("/proc/self/status");
    std::array<char, 256> line{};
    while (status && std::fgets(line.data(), line.size(), status.get()) != nullptr) {
        int tracer = 0;
        if (std::sscanf(line.data(), "TracerPid: %d", &tracer) == 1) return tracer != 0;
    }
    return true;  // Not known: touch nothing.
}

struct Mapping {
    std::uintptr_t begin = 0, end = 0;
    bool is_constant_file = false;  // Private, not writable, and of a file.
};

// The first line about a mapping in /proc/self/smaps.
std::optional<Mapping> parse_mapping(const char* line) {
    Mapping mapping;
    std::array<char, 8> mode{};
    if (std::sscanf(line, "%" SCNxPTR "-%" SCNxPTR " %7s", &mapping.begin, &mapping.end, mode.data()) != 3) return {};
    mapping.is_constant_file = mode[0] == 'r' && mode[1] == '-' && mode[3] == 'p' && std::strchr(line, '/') != nullptr;
    return mapping;
}

std::size_t unmap_pages(const Mapping& mapping) {
    const std::size_t bytes = mapping.end - mapping.begin;
    void* const at = reinterpret_cast<void*>(mapping.begin);  // NOLINT(performance-no-int-to-ptr): read from a text.
    return ::madvise(at, bytes, MADV_DONTNEED) == 0 ? bytes : 0;
}

bool environment_decides() {
    const char* tunables = std::getenv("GLIBC_TUNABLES");
    return std::getenv("MALLOC_TRIM_THRESHOLD_") != nullptr ||
           (tunables != nullptr && std::strstr(tunables, "glibc.malloc.trim_threshold") != nullptr);
}

}  // namespace

bool keep_free_heap() {
    return !environment_decides() && ::mallopt(M_TRIM_THRESHOLD, static_cast<int>(kHeapKept)) == 1;
}

void grow_heaps_in_large_steps() {
    ::mallopt(M_TOP_PAD, 64 << 20);         // All of such a heap.
    ::mallopt(M_MMAP_THRESHOLD, 32 << 20);  // The most that is allowed.
}

void restart_with_huge_pages() {
    constexpr const char* kTunables = "GLIBC_TUNABLES";
    constexpr std::string_view kWish = "glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=2000:glibc.malloc.mxfast=0";
    const char* tunables = std::getenv(kTunables);
    if (tunables != nullptr && tunables != kWish) return;
    std::array<char, 4096> program{};
    const bool is_first_run = tunables == nullptr && ::getauxval(AT_SECURE) == 0;  // Else the loader drops the wish.
    if (is_first_run && ::readlink("/proc/self/exe", program.data(), program.size() - 1) > 0) {
        std::vector<std::string> words;
        std::ifstream command("/proc/self/cmdline");
        for (std::string word; std::getline(command, word, '\0');)
            words.push_back(word);
        command.close();
        std::vector<char*> arguments(words.size() + 1);
        std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
        if (!words.empty() && ::setenv(kTunables, kWish.data(), 1) == 0) ::execv(program.data(), arguments.data());
    }
    ::unsetenv(kTunables);  // Children are small.
}

void trim_heap() {
    ::malloc_trim(0);
}

std::size_t trim_process() {
    trim_heap();
    if (is_traced()) return 0;
    const File maps = open_file("/proc/self/smaps");
    std::array<char, 4096> line{};
    std::size_t bytes = 0;
    Mapping mapping;
    while (maps && std::fgets(line.data(), line.size(), maps.get()) != nullptr) {
        // Pages that differ from the file, by a relocation or a breakpoint, count as anonymous.
        if (std::size_t changed = 0; std::sscanf(line.data(), "Anonymous: %zu", &changed) == 1) {
            if (std::exchange(mapping.is_constant_file, false) && changed == 0) bytes += unmap_pages(mapping);
        } else if (const auto next = parse_mapping(line.data())) {
            mapping = *next;
        }
    }
    return bytes;
}

}  // namespace grapevine::io
