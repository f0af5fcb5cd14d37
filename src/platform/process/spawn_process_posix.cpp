#include "platform/process/spawn_process.hpp"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>
#if GRAPEVINE_LINUX
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <string_view>
#include <thread>

#include "platform/process/process.hpp"

namespace grapevine::io {
namespace {

constexpr int kExecFailed = 127;  // The shell's convention.

struct Pipe {
    Fd read_end;
    Fd write_end;
};

base::Result<Pipe> make_pipe() {
    std::array<int, 2> ends{};
#if GRAPEVINE_LINUX
    const bool is_made = ::pipe2(ends.data(), O_CLOEXEC) == 0;
#else
    const bool is_made = ::pipe(ends.data()) == 0 && ::fcntl(ends[0], F_SETFD, FD_CLOEXEC) == 0 &&
                         ::fcntl(ends[1], F_SETFD, FD_CLOEXEC) == 0;
#endif
    if (!is_made) return tl::unexpected(system_error("pipe", "create", errno));
    return Pipe{Fd(ends[0]), Fd(ends[1])};
}

base::Result<Pipe> open_nothing() {
    Fd null(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    if (!null.valid()) return tl::unexpected(system_error("/dev/null", "open", errno));
    return Pipe{std::move(null), {}};
}

// A descriptor that becomes readable when the child ends: a pidfd, or before Linux 5.3 a pipe that a thread closes.
base::Result<Fd> watch_end(pid_t pid) {
#if GRAPEVINE_LINUX
    constexpr long kPidfdOpen = 434;  // Older C libraries lack it. The number is the same on all architectures.
    if (Fd pidfd(static_cast<int>(::syscall(kPidfdOpen, pid, 0))); pidfd.valid()) return pidfd;
#endif
    auto pipe = make_pipe();
    if (!pipe) return tl::unexpected(pipe.error());
    with_signals_blocked([&] {
        std::thread([pid, closed_at_end = std::move(pipe->write_end)] {
            siginfo_t info{};
            ::waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOWAIT);
        }).detach();
    });
    return std::move(pipe->read_end);
}

#if GRAPEVINE_LINUX

base::Result<Pipe> make_lifeline() {
    return Pipe{};
}

void die_with(pid_t parent, int) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(kExecFailed);  // It died before the prctl(), so the signal would never come.
}

#else

base::Result<Pipe> make_lifeline() {
    return make_pipe();
}

// A shell in the child's group waits until the parent's end of the pipe closes, and then kills the group.
void die_with(pid_t, int lifeline) {
    if (::fork() != 0) return;
    ::dup2(lifeline, STDIN_FILENO);
    ::close(STDOUT_FILENO);
    ::close(STDERR_FILENO);
    ::execl("/bin/sh", "sh", "-c", "read never; kill -s KILL 0", nullptr);
    ::_exit(kExecFailed);
}

#endif

int await_child(pid_t pid) {
    int status = 0;
    while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return status;
}

std::vector<char*> pointers(std::vector<std::string>& texts) {
    std::vector<char*> out;
    for (std::string& text : texts)
        out.push_back(text.data());
    out.push_back(nullptr);
    return out;
}

// Between fork and exec, make only async-signal-safe calls. Signals stay blocked until the parent's handlers are reset.
[[noreturn]] void become(char** command, char** environment, int in, int out, int err, const sigset_t& mask) {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGPIPE, SIGXFSZ, SIGWINCH, SIGCHLD}) {
        struct sigaction action{};
        const bool ignored = ::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
        if (!ignored || signal != SIGHUP)  // An ignored SIGHUP (nohup) stays ignored.
            ::signal(signal, SIG_DFL);
    }
    ::dup2(in, STDIN_FILENO);
    ::dup2(out, STDOUT_FILENO);
    ::dup2(err, STDERR_FILENO);
    ::sigprocmask(SIG_SETMASK, &mask, nullptr);
    ::execve(command[0], command, environment);
    constexpr std::string_view kWords = "grapevine: the program cannot be executed\n";
    [[maybe_unused]] const ssize_t ignored = ::write(STDERR_FILENO, kWords.data(), kWords.size());
    ::_exit(kExecFailed);
}

}  // namespace

std::string describe_wait_status(int status) {
    if (WIFSIGNALED(status)) {
        const int signal = WTERMSIG(status);
        const char* name = ::strsignal(signal);
        return "signal " + std::to_string(signal) + (name != nullptr ? " (" + std::string(name) + ")" : "");
    }
    return "exit code " + std::to_string(WEXITSTATUS(status));
}

base::Result<SpawnedProcess> spawn_process(const std::vector<std::string>& command, ChildInput input,
                                           const std::vector<std::string>& extra) {
    std::vector<std::string> words = command;
    std::vector<std::string> environment = child_environment(extra);
    const std::vector<char*> word_pointers = pointers(words);
    const std::vector<char*> environment_pointers = pointers(environment);
    auto out = make_pipe();
    auto err = make_pipe();
    auto in = input == ChildInput::pipe ? make_pipe() : open_nothing();
    if (!out || !err || !in) return tl::unexpected(!out ? out.error() : !err ? err.error() : in.error());
    auto lifeline = make_lifeline();
    if (!lifeline) return tl::unexpected(lifeline.error());
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    ::sigprocmask(SIG_SETMASK, &all, &before);
    sigset_t of_child = before;
    sigdelset(&of_child, SIGCHLD);  // ChildSignals block it.
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid == 0) {
        ::setpgid(0, 0);
        die_with(parent, lifeline->read_end.get());
        become(const_cast<char**>(word_pointers.data()), const_cast<char**>(environment_pointers.data()),
               in->read_end.get(), out->write_end.get(), err->write_end.get(), of_child);
    }
    const int fork_error = errno;
    ::sigprocmask(SIG_SETMASK, &before, nullptr);
    if (pid < 0) return tl::unexpected(system_error(command[0], "fork", fork_error));
    auto ended = watch_end(pid);
    if (!ended) {
        ::kill(pid, SIGKILL);
        await_child(pid);
        return tl::unexpected(ended.error());
    }
    return SpawnedProcess{pid,
                          std::move(*ended),
                          std::move(in->write_end),
                          std::move(out->read_end),
                          std::move(err->read_end),
                          std::move(lifeline->write_end)};
}

std::vector<std::string> shell_command(const std::string& text) {
    return {"/bin/sh", "-c", text};
}

bool has_exited(const SpawnedProcess& process) {
    siginfo_t info{};
    return ::waitid(P_PID, static_cast<id_t>(process.pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0;
}

// The id of the group cannot be reused until its leader is reaped.
int kill_and_reap(SpawnedProcess& process) {
    ::kill(process.pid, SIGKILL);  // It may not lead its group yet.
    ::kill(-process.pid, SIGKILL);
    return await_child(std::exchange(process.pid, 0));
}

std::optional<int> exit_code_of(int status) {
    return WIFEXITED(status) ? std::optional(WEXITSTATUS(status)) : std::nullopt;
}

int reap(const SpawnedProcess& process) {
    return await_child(process.pid);
}

void send_signal(const SpawnedProcess& process, Signal signal) {
    ::kill(process.pid, number_of(signal));
}

std::optional<bool> stop_since(const SpawnedProcess& process) {
    siginfo_t info{};
    if (::waitid(P_PID, static_cast<id_t>(process.pid), &info, WSTOPPED | WCONTINUED | WNOHANG) != 0 ||
        info.si_pid != process.pid)
        return std::nullopt;
    return info.si_code != CLD_CONTINUED;
}

}  // namespace grapevine::io
