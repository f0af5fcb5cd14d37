#include "platform/loop/end_guard.hpp"

#include <atomic>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <string_view>

#include <poll.h>
#include <sys/time.h>
#include <unistd.h>

#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

using PlainHandler = void (*)(int);

// These variables are read by a signal handler.
std::atomic<PlainHandler> next_handler[NSIG];
std::atomic<bool> is_end_asked{false};
std::atomic<bool> noted{false};  // A loop has noticed the request to end.
std::atomic<std::int64_t> asked_at{0};
std::atomic<int> strikes{0};
std::atomic<bool> has_clock{false};

static_assert(std::atomic<PlainHandler>::is_always_lock_free && std::atomic<std::int64_t>::is_always_lock_free);

void on_clock();

#if GRAPEVINE_LINUX

// The timer sends SIGTERM itself, and so takes no other signal from the application.
std::atomic<timer_t> clock_of_end{nullptr};

bool make_clock() {
    sigevent event{};
    event.sigev_notify = SIGEV_SIGNAL;
    event.sigev_signo = SIGTERM;
    timer_t timer{};
    if (::timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) return false;
    clock_of_end = timer;
    return true;
}

void tick_every(std::int64_t ns) {
    const timespec time{static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)};
    const itimerspec spec{time, time};
    ::timer_settime(clock_of_end.load(), 0, &spec, nullptr);
}

bool is_from_clock(const siginfo_t* info) {
    return info != nullptr && info->si_code == SI_TIMER;
}

#else

bool make_clock() {
    struct sigaction action{};
    action.sa_handler = [](int) { on_clock(); };
    action.sa_flags = SA_RESTART | SA_NODEFER;
    return ::sigaction(SIGALRM, &action, nullptr) == 0;
}

void tick_every(std::int64_t ns) {
    const timeval time{static_cast<time_t>(ns / 1'000'000'000), static_cast<suseconds_t>(ns % 1'000'000'000 / 1000)};
    const itimerval spec{time, time};
    ::setitimer(ITIMER_REAL, &spec, nullptr);
}

bool is_from_clock(const siginfo_t*) {
    return false;
}

#endif

// Arms the watchdog; zero disarms it. It must expire twice, so that a stopped process, which sees only one expiry on
// resuming, is not killed.
void set_clock(base::Duration patience) {
    if (!has_clock) return;
    strikes = 0;
    tick_every(patience.count() / 2);
}

// Kills the process by SIGTERM's default action. If writing to stderr blocks, the watchdog sends the signal instead.
void end_now(std::string_view words) {
    std::signal(SIGTERM, SIG_DFL);
    std::signal(SIGALRM, SIG_DFL);
    sigset_t term;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    set_clock(std::chrono::milliseconds(200));
    ::pthread_sigmask(SIG_UNBLOCK, &term, nullptr);
    pollfd room{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&room, 1, 0) > 0) [[maybe_unused]]
        const ssize_t written = ::write(STDERR_FILENO, words.data(), words.size());
    ::kill(::getpid(), SIGTERM);
    if (::getpid() == 1) ::_exit(128 + SIGTERM);  // PID 1 of a container is immune to default actions.
}

void on_clock() {
    if (is_end_asked && ++strikes >= 2) end_now(kStuckWords);
}

void on_request() {
    const std::int64_t now = read_clock().time_since_epoch().count();
    if (!is_end_asked.exchange(true)) {
        asked_at = now;
        set_clock(kEndPatience);
    } else if (!noted && now - asked_at > kImpatience.count()) {
        end_now(kImpatientWords);
    }
}

void handle(int signal, siginfo_t* info, void*) {
    const int error = errno;
    if (is_from_clock(info)) {
        on_clock();
    } else {
        on_request();
        if (const PlainHandler next = next_handler[signal]) next(signal);
    }
    errno = error;
}

}  // namespace

bool stays_ignored(int signal) {
    struct sigaction action{};
    return (signal == SIGINT || signal == SIGHUP) && ::sigaction(signal, nullptr, &action) == 0 &&
           action.sa_handler == SIG_IGN;
}

void guard_end(int signal) {
    struct sigaction action{};
    if ((signal != SIGINT && signal != SIGTERM) || ::sigaction(signal, nullptr, &action) != 0 ||
        (action.sa_flags & SA_SIGINFO) != 0 || action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN) {
        return;  // Guarded already, or nobody handles it.
    }
    next_handler[signal] = action.sa_handler;
    if (!has_clock) has_clock = make_clock();
    action.sa_sigaction = handle;
    action.sa_flags |= SA_SIGINFO;
    ::sigaction(signal, &action, nullptr);
}

void end_guard_turn_begins() {
    if (is_end_asked) set_clock(kEndPatience);
}

void end_guard_turn_ends() {
    if (!is_end_asked) return;
    noted = true;
    set_clock(base::Duration(0));
}

void end_guard_loop_ends() {
    noted = false;
}

void note_end_asked() {
    is_end_asked = true;
}

bool end_was_asked() {
    return is_end_asked;
}

}  // namespace grapevine::io
