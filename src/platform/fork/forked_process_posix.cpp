#include "platform/fork/forked_process.hpp"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <utility>

#include <poll.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/prctl.h>
#endif

namespace grapevine::io {

namespace {

class Child final : public ForkedProcess {
public:
    Child(pid_t pid, int pipe) : pid_(pid), pipe_(pipe) {}
    ~Child() override {
        if (pid_ > 0) ::kill(pid_, SIGKILL);
        await_end();
        ::close(pipe_);
    }

    std::optional<std::string> read(std::chrono::milliseconds limit) override {
        pollfd asked{.fd = pipe_, .events = POLLIN, .revents = 0};
        if (::poll(&asked, 1, static_cast<int>(limit.count())) <= 0) return "";
        std::array<char, 65536> buffer;
        const ssize_t got = ::read(pipe_, buffer.data(), buffer.size());
        return got > 0 ? std::optional(std::string(buffer.data(), static_cast<std::size_t>(got))) : std::nullopt;
    }

    int await_end() override {
        int status = 0;
        if (pid_ > 0) ::waitpid(std::exchange(pid_, 0), &status, 0);
        return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    }

private:
    pid_t pid_;
    int pipe_;
};

}  // namespace

base::Result<std::unique_ptr<ForkedProcess>> ForkedProcess::start(const std::function<void()>& work) {
    std::array<int, 2> ends{};
    if (::pipe(ends.data()) != 0) return base::fail("needs a pipe, and none can be made");
    const pid_t pid = ::fork();
    if (pid == 0) {
        std::signal(SIGINT, SIG_DFL);
        std::signal(SIGTERM, SIG_DFL);
#ifdef __linux__
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
#endif
        ::dup2(ends[1], STDERR_FILENO);
        ::close(ends[0]);
        ::close(ends[1]);
        work();
        std::_Exit(0);
    }
    ::close(ends[1]);
    auto child = std::make_unique<Child>(pid, ends[0]);
    if (pid < 0) return base::fail("needs a child process, and none can be made");
    return child;
}

void tell_parent(std::string_view text) {
    while (!text.empty()) {
        const ssize_t taken = ::write(STDERR_FILENO, text.data(), text.size());
        if (taken < 0 && errno != EINTR) std::_Exit(1);
        if (taken > 0) text.remove_prefix(static_cast<std::size_t>(taken));
    }
}

void on_each_cpu_second(void (*tick)(int)) {
    struct sigaction action{};
    action.sa_handler = tick;
    ::sigaction(SIGVTALRM, &action, nullptr);
    const itimerval second{{1, 0}, {1, 0}};
    ::setitimer(ITIMER_VIRTUAL, &second, nullptr);
}

}  // namespace grapevine::io
