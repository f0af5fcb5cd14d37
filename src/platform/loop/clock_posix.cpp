#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

base::Duration read_time(clockid_t clock) {
    timespec time{};
    ::clock_gettime(clock, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

base::Duration read_wall_clock() {
    return read_time(CLOCK_REALTIME);
}

base::Duration thread_processor_time() {
    return read_time(CLOCK_THREAD_CPUTIME_ID);
}

base::Duration process_processor_time() {
    return read_time(CLOCK_PROCESS_CPUTIME_ID);
}

std::tm utc_date(std::time_t unix_s) {
    std::tm date{};
    ::gmtime_r(&unix_s, &date);
    return date;
}

std::tm local_date(std::time_t unix_s) {
    std::tm date{};
    ::localtime_r(&unix_s, &date);
    return date;
}

std::time_t unix_time(std::tm utc) {
    return ::timegm(&utc);
}

}  // namespace grapevine::io
