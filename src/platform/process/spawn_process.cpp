#include "platform/process/spawn_process.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <string_view>

namespace grapevine::io {
namespace {

constexpr int kExecFailed = 127;  // The shell's convention.

struct Pipe {
    Fd read_end;
    Fd write_end;
};

base::Result<Pipe> make_pipe() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return tl::unexpected(system_error("pipe", "create", errno));
    return Pipe{Fd(ends[0]), Fd(ends[1])};
}

base::Result<Pipe> open_nothing() {
    Fd null(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    if (!null.valid()) return tl::unexpected(system_error("/dev/null", "open", errno));
    return Pipe{std::move(null), {}};
}

// Uses the raw syscall because glibc 2.36 declares pidfd_open without C linkage.
int open_pidfd(pid_t pid) {
    return static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
}

std::vector<char*> pointers(std::vector<std::string>& texts) {
    std::vector<char*> out;
    for (std::string& text : texts)
        out.push_back(text.data());
    out.push_back(nullptr);
    return out;
}

std::vector<std::string> child_environment() {
    std::vector<std::string> out;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text = *entry;
        const bool of_manager = text.starts_with("NOTIFY_SOCKET=") || text.starts_with("WATCHDOG_");
        if (!of_manager &&
            (!text.starts_with("MESH_") || text.starts_with("MESH_LOG=") || text.starts_with("MESH_LOG_FORMAT="))) {
            out.emplace_back(text);
        }
    }
    return out;
}

// Between fork and exec, make only async-signal-safe calls. Signals stay blocked until the parent's handlers are reset.
[[noreturn]] void become(char** command, char** environment, pid_t parent, int in, int out, int err,
                         const sigset_t& mask) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent)
        ::_exit(kExecFailed);  // The parent died before the prctl(), so the signal would never come.
    ::setpgid(0, 0);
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
    std::vector<std::string> environment = child_environment();
    environment.insert(environment.end(), extra.begin(), extra.end());
    const std::vector<char*> word_pointers = pointers(words);
    const std::vector<char*> environment_pointers = pointers(environment);
    auto out = make_pipe();
    auto err = make_pipe();
    auto in = input == ChildInput::pipe ? make_pipe() : open_nothing();
    if (!out || !err || !in) return tl::unexpected(!out ? out.error() : !err ? err.error() : in.error());
    sigset_t all;
    sigset_t before;
    ::sigfillset(&all);
    ::sigprocmask(SIG_SETMASK, &all, &before);
    sigset_t of_child = before;
    ::sigdelset(&of_child, SIGCHLD);  // ChildSignals block it.
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid == 0) {
        become(const_cast<char**>(word_pointers.data()), const_cast<char**>(environment_pointers.data()), parent,
               in->read_end.get(), out->write_end.get(), err->write_end.get(), of_child);
    }
    const int fork_error = errno;
    ::sigprocmask(SIG_SETMASK, &before, nullptr);
    if (pid < 0) return tl::unexpected(system_error(command[0], "fork", fork_error));
    SpawnedProcess child{pid, Fd(open_pidfd(pid)), std::move(in->write_end), std::move(out->read_end),
                         std::move(err->read_end)};
    if (!child.pidfd.valid()) {
        const base::Error error = system_error(command[0], "pidfd_open", errno);
        ::kill(pid, SIGKILL);
        ::waitpid(pid, nullptr, 0);
        return tl::unexpected(error);
    }
    return child;
}

bool has_exited(const SpawnedProcess& process) {
    siginfo_t info{};
    return ::waitid(P_PID, static_cast<id_t>(process.pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0;
}

// The id of the group cannot be reused until its leader is reaped.
int kill_and_reap(SpawnedProcess& process) {
    ::kill(process.pid, SIGKILL);  // It may not lead its group yet.
    ::kill(-process.pid, SIGKILL);
    int status = 0;
    ::waitpid(std::exchange(process.pid, 0), &status, 0);
    return status;
}

std::optional<int> exit_code_of(int status) {
    return WIFEXITED(status) ? std::optional(WEXITSTATUS(status)) : std::nullopt;
}

int reap(const SpawnedProcess& process) {
    int status = 0;
    ::waitpid(process.pid, &status, 0);
    return status;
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
