#include "platform/loop/reactor.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>

#if GRAPEVINE_LINUX
#include <sys/timerfd.h>
#include <unistd.h>
#endif

namespace grapevine::io {

#if GRAPEVINE_LINUX

KernelTimer::KernelTimer(boost::asio::io_context& context, std::function<void()> expired)
    : expired_(std::move(expired)),
      fd_(::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)),
      descriptor_(context.get_executor()) {
    if (!fd_.valid()) throw std::system_error(errno, std::generic_category(), "the timer of a loop");
    descriptor_.assign(fd_.get());
    wait();
}

KernelTimer::~KernelTimer() {
    descriptor_.release();
}

void KernelTimer::set(base::TimePoint when) {
    const auto since = std::max(when.time_since_epoch(), base::Duration(1));  // Zero would switch the timer off.
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(since);
    itimerspec spec{};
    spec.it_value.tv_sec = seconds.count();
    spec.it_value.tv_nsec = (since - seconds).count();
    ::timerfd_settime(fd_.get(), TFD_TIMER_ABSTIME, &spec, nullptr);
}

void KernelTimer::wait() {
    descriptor_.async_wait(Descriptor::wait_read, [this](const boost::system::error_code& error) {
        if (error) return;
        std::uint64_t expirations = 0;
        static_cast<void>(::read(fd_.get(), &expirations, sizeof expirations) > 0);
        expired_();
        wait();
    });
}

#else

KernelTimer::KernelTimer(boost::asio::io_context& context, std::function<void()> expired)
    : expired_(std::move(expired)), timer_(context) {}

KernelTimer::~KernelTimer() = default;

void KernelTimer::set(base::TimePoint when) {
    timer_.expires_at(std::chrono::steady_clock::time_point(when.time_since_epoch()));
    timer_.async_wait([this](const boost::system::error_code& error) {
        if (!error) expired_();
    });
}

#endif

// Asio has no function for this, so the kernel is asked (proc_pid_fdinfo(5)).
base::Result<int> reactor_descriptor(int watched) {
    std::error_code error;
    for (std::filesystem::directory_iterator it("/proc/self/fdinfo", error), end; !error && it != end;
         it.increment(error)) {
        std::ifstream info(it->path());
        for (std::string word; info >> word;)
            if (int target = -1; word == "tfd:" && info >> target && target == watched)
                return std::stoi(it->path().filename().string());
    }
    return base::fail("a loop has a descriptor only on Linux with /proc; run it in a thread of its own instead");
}

}  // namespace grapevine::io
