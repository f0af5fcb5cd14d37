#include "platform/process/process.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <thread>

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif
#ifdef __APPLE__
#include <crt_externs.h>
#include <mach-o/dyld.h>
#endif

#include "platform/files/fd.hpp"
#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

// Blocks signals while it lives. A new thread inherits the mask, so it can never receive the application's signals.
class SignalsBlocked {
public:
    SignalsBlocked() {
        sigset_t all;
        sigfillset(&all);
        for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL})
            sigdelset(&all, fault);
        ::pthread_sigmask(SIG_BLOCK, &all, &before_);
    }
    ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

private:
    sigset_t before_{};
};

sigset_t interrupts() {
    sigset_t set;
    sigemptyset(&set);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP})
        sigaddset(&set, signal);
    return set;
}

}  // namespace

std::int64_t process_id() {
    return ::getpid();
}

bool process_exists(std::int64_t id) {
    return ::kill(static_cast<pid_t>(id), 0) == 0 || errno != ESRCH;
}

std::vector<std::string> command_line_of(std::int64_t id) {
    std::ifstream file("/proc/" + std::to_string(id) + "/cmdline");
    std::vector<std::string> words;
    for (std::string word; std::getline(file, word, '\0');)
        words.push_back(word);
    return words;
}

std::string user_id() {
    return std::to_string(::geteuid());
}

bool is_superuser() {
    return ::geteuid() == 0;
}

std::string host_name() {
    char name[256] = {};
    return ::gethostname(name, sizeof name - 1) == 0 ? name : "";
}

std::size_t descriptor_limit() {
    rlimit limit{};
    return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

std::size_t usable_cores() {
#if GRAPEVINE_LINUX
    cpu_set_t cores;
    if (::sched_getaffinity(0, sizeof cores, &cores) == 0) return static_cast<std::size_t>(CPU_COUNT(&cores));
#endif
    return std::max(std::thread::hardware_concurrency(), 1U);
}

const char* variable(const char* name) {
    return std::getenv(name);
}

char** environment_entries() {
#ifdef __APPLE__
    return *_NSGetEnviron();
#else
    return environ;
#endif
}

base::Result<std::filesystem::path> own_program() {
    std::error_code error;
#ifdef __APPLE__
    std::string name(PATH_MAX, '\0');
    auto size = static_cast<std::uint32_t>(name.size());
    _NSGetExecutablePath(name.data(), &size);
    std::filesystem::path path = std::filesystem::canonical(name.c_str(), error);
#else
    std::filesystem::path path = std::filesystem::read_symlink("/proc/self/exe", error);
#endif
    if (error) return base::fail("the path of this program is not known: " + error.message());
    return path;
}

bool is_executable(const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0;
}

void with_signals_blocked(const std::function<void()>& start) {
    const SignalsBlocked blocked;
    start();
}

void name_this_thread(const char* name) {
#ifdef __APPLE__
    ::pthread_setname_np(name);
#else
    ::pthread_setname_np(::pthread_self(), name);
#endif
}

void on_fork(void (*before)(), void (*in_parent)(), void (*in_child)()) {
    ::pthread_atfork(before, in_parent, in_child);
}

void at_exit(void (*work)()) {
    static_cast<void>(std::atexit(work));
}

void request_termination() {
    ::kill(::getpid(), SIGTERM);
}

void set_variable(const char* name, const char* value) {
    ::setenv(name, value, 1);
}

void unset_variable(const char* name) {
    if (char* value = std::getenv(name)) std::fill_n(value, std::strlen(value), 'x');
    ::unsetenv(name);
}

bool act_as_owner_of(const std::filesystem::path& path) {
    struct stat info{};
    if (!is_superuser() || ::stat(path.c_str(), &info) != 0 || info.st_uid == 0) return false;
    return ::setegid(info.st_gid) == 0 && ::seteuid(info.st_uid) == 0;
}

void act_as_superuser() {
    if (::seteuid(::getuid()) == 0) (void)!::setegid(::getgid());
}

void trim_heap() {
#ifdef __GLIBC__
    ::malloc_trim(0);
#endif
}

void ignore_write_signals() {
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN);
}

base::Error replace_process(const std::filesystem::path& program, char** argv) {
    // Prefer execv(), because execvp() would run a damaged program as a shell script.
    program.has_parent_path() ? ::execv(program.c_str(), argv) : ::execvp(program.c_str(), argv);
    return system_error(program.string(), "execute", errno);
}

void on_first_interrupt(void (*handler)(int)) {
    struct sigaction action{};
    action.sa_handler = handler;
    action.sa_flags = static_cast<int>(SA_RESETHAND) | SA_RESTART;
    for (const int signal : {SIGINT, SIGTERM})
        ::sigaction(signal, &action, nullptr);
    struct sigaction hangup{};
    ::sigaction(SIGHUP, nullptr, &hangup);
    if (hangup.sa_handler != SIG_IGN) ::sigaction(SIGHUP, &action, nullptr);  // nohup(1) has made it ignored.
}

void defer_interrupts() {
    const sigset_t set = interrupts();
    ::sigprocmask(SIG_BLOCK, &set, nullptr);
}

bool await_interrupt(base::Duration limit) {
    const sigset_t set = interrupts();
#if GRAPEVINE_LINUX
    const timespec time{limit / std::chrono::seconds(1), (limit % std::chrono::seconds(1)).count()};
    return ::sigtimedwait(&set, nullptr, &time) >= 0;
#else
    // style: allow sleep, because macOS has no sigtimedwait().
    for (const base::TimePoint until = read_clock() + limit;; ::usleep(20'000)) {
        sigset_t pending;
        ::sigpending(&pending);
        for (int signal : {SIGINT, SIGTERM, SIGHUP})
            if (sigismember(&pending, signal) == 1) return ::sigwait(&set, &signal) == 0;
        if (read_clock() >= until) return false;
    }
#endif
}

}  // namespace grapevine::io
