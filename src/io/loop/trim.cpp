#include "io/loop/trim.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <link.h>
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

// What is not writable in a program or library is as in its file. Only whole pages: a segment may share its ends.
int trim_object(dl_phdr_info* object, std::size_t /*size*/, void* bytes) {
    const auto page = static_cast<std::uintptr_t>(::getpagesize());
    for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
        const std::uintptr_t start = object->dlpi_addr + segment.p_vaddr;
        const std::uintptr_t begin = (start + page - 1) / page * page;
        const std::uintptr_t end = (start + segment.p_filesz) / page * page;
        void* const at = reinterpret_cast<void*>(begin);  // NOLINT(performance-no-int-to-ptr): so the loader has it.
        if (begin < end && ::madvise(at, end - begin, MADV_DONTNEED) == 0)
            *static_cast<std::size_t*>(bytes) += end - begin;
    }
    return 0;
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
    ::mallopt(M_TOP_PAD, 16 << 20);
}

void restart_with_huge_pages() {
    constexpr const char* kTunables = "GLIBC_TUNABLES";
    constexpr std::string_view kWish = "glibc.malloc.hugetlb=1";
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
    std::size_t bytes = 0;
    ::dl_iterate_phdr(trim_object, &bytes);
    return bytes;
}

}  // namespace grapevine::io
