#include "platform/process/kernel_tables.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <string>
#include <string_view>

#include <dirent.h>
#include <unistd.h>

namespace grapevine::io {

namespace {

enum class Reader : std::uint8_t { skipped, counted };

// Returns the numeric entries of a /proc directory. `reader` is about the descriptor that is used to read it.
std::optional<std::vector<int>> numbers_in(const std::string& path, Reader reader) {
    DIR* dir = ::opendir(path.c_str());
    if (dir == nullptr) return std::nullopt;
    std::vector<int> numbers;
    while (const dirent* entry = ::readdir(dir)) {
        const std::string_view name = entry->d_name;
        int number = -1;
        const auto parsed = std::from_chars(name.data(), name.data() + name.size(), number);
        if (parsed.ec == std::errc() && (reader == Reader::counted || number != dirfd(dir))) numbers.push_back(number);
    }
    ::closedir(dir);
    return numbers;
}

std::optional<std::size_t> count_in(const std::string& path) {
    const auto numbers = numbers_in(path, Reader::counted);
    return numbers ? std::optional(numbers->size()) : std::nullopt;
}

// The number after the first `key` in the file, or at its start if `key` is empty.
std::optional<std::uint64_t> number_after(const std::string& path, std::string_view key) {
    std::ifstream file(path);
    for (std::string word; !key.empty() && file >> word && word != key;) {
    }
    std::uint64_t number = 0;
    return file >> number ? std::optional(number) : std::nullopt;
}

std::string target_of(int fd) {
    const std::string path = "/proc/self/fd/" + std::to_string(fd);
    std::array<char, 64> text{};
    const ssize_t length = ::readlink(path.c_str(), text.data(), text.size());
    return {text.data(), length > 0 ? static_cast<std::size_t>(length) : 0};
}

}  // namespace

std::optional<std::vector<int>> open_descriptors() {
    return numbers_in("/proc/self/fd", Reader::skipped);
}

std::optional<std::size_t> count_threads() {
    return count_in("/proc/self/task");
}

bool is_socket_descriptor(int fd) {
    return target_of(fd).starts_with("socket:[");
}

bool is_loop_descriptor(int fd) {
    const std::string target = target_of(fd);
    return target == "anon_inode:[eventpoll]" || target == "anon_inode:[timerfd]" || target == "anon_inode:[eventfd]" ||
           target.starts_with("pipe:[");
}

std::optional<std::uint64_t> count_descriptors_of(int pid) {
    return count_in("/proc/" + std::to_string(pid) + "/fd");
}

std::optional<std::uint64_t> available_memory() {
    std::optional<std::uint64_t> least = number_after("/proc/meminfo", "MemAvailable:");
    if (least) *least *= 1024;
    std::ifstream groups("/proc/self/cgroup");
    std::string line;
    while (std::getline(groups, line) && !line.starts_with("0::/")) {
    }
    for (std::string group = groups ? line.substr(3) + '/' : ""; !group.empty();) {
        group.resize(group.rfind('/'));
        const std::string folder = "/sys/fs/cgroup" + group;
        const auto most = number_after(folder + "/memory.max", "");
        if (!most) continue;
        const std::uint64_t left = *most - std::min(*most, number_after(folder + "/memory.stat", "anon").value_or(0));
        least = std::min(left, least.value_or(left));
    }
    return least;
}

}  // namespace grapevine::io
