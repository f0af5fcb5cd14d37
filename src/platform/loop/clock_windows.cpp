#include "platform/loop/clock.hpp"

#include "platform/windows.hpp"

namespace grapevine::io {

namespace {

using Ticks = std::chrono::duration<std::int64_t, std::ratio<1, 10'000'000>>;
constexpr std::chrono::seconds k1601To1970{11'644'473'600};

Ticks ticks_of(const FILETIME& time) {
    return Ticks(static_cast<std::int64_t>(std::uint64_t{time.dwHighDateTime} << 32U | time.dwLowDateTime));
}

}  // namespace

base::Duration read_wall_clock() {
    FILETIME time{};
    ::GetSystemTimePreciseAsFileTime(&time);
    return ticks_of(time) - k1601To1970;
}

base::Duration thread_processor_time() {
    FILETIME created{}, ended{}, kernel{}, user{};
    ::GetThreadTimes(::GetCurrentThread(), &created, &ended, &kernel, &user);
    return ticks_of(kernel) + ticks_of(user);
}

base::Duration process_processor_time() {
    FILETIME created{}, ended{}, kernel{}, user{};
    ::GetProcessTimes(::GetCurrentProcess(), &created, &ended, &kernel, &user);
    return ticks_of(kernel) + ticks_of(user);
}

// The C runtime refuses years after 3000, and then leaves fields with which strftime() would abort.
std::tm utc_date(std::time_t unix_s) {
    std::tm date{};
    return ::gmtime_s(&date, &unix_s) == 0 ? date : utc_date(0);
}

std::tm local_date(std::time_t unix_s) {
    std::tm date{};
    return ::localtime_s(&date, &unix_s) == 0 ? date : utc_date(0);
}

std::time_t unix_time(std::tm utc) {
    return ::_mkgmtime(&utc);
}

}  // namespace grapevine::io
