#include "platform/process/process_stat.hpp"

#include <charconv>
#include <chrono>
#include <cstddef>
#include <string>

namespace grapevine::io {
namespace {

std::uint64_t leading_number(std::string_view text) {
    const std::size_t start = text.find_first_not_of(" \t");
    std::uint64_t value = 0;
    if (start != std::string_view::npos) std::from_chars(text.data() + start, text.data() + text.size(), value);
    return value;
}

}  // namespace

std::uint64_t proc_number(std::string_view text, std::string_view key) {
    for (std::size_t at = text.find(key); at != std::string_view::npos; at = text.find(key, at + 1))
        if (at == 0 || text[at - 1] == '\n') return leading_number(text.substr(at + key.size()));
    return 0;
}

ProcessRates rates_between(const ProcessSample& from, const ProcessSample& to) {
    const double seconds = std::chrono::duration<double>(to.at - from.at).count();
    if (seconds <= 0 || to.cpu_ns < from.cpu_ns || to.wakeups < from.wakeups) return {};
    return {.cpu_percent = static_cast<double>(to.cpu_ns - from.cpu_ns) / 1e7 / seconds,
            .wakeups_per_s = static_cast<double>(to.wakeups - from.wakeups) / seconds,
            .is_measured = true};
}

}  // namespace grapevine::io
