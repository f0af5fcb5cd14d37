#include "platform/process/raw_terminal.hpp"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>
#include <array>
#include <cerrno>
#include <csignal>

namespace grapevine::io {

namespace {

constexpr std::array kCrashes{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGQUIT};

// State for the crash handler. It can run at any instruction, so these are plain values set in advance.
struct CrashTerminal {
    int fd = -1;
    termios before{};
    std::string_view text;
};

CrashTerminal crash_terminal;

extern "C" void give_back_and_die(int signal) {
    if (crash_terminal.fd >= 0) {
        [[maybe_unused]] const ssize_t written =
            ::write(crash_terminal.fd, crash_terminal.text.data(), crash_terminal.text.size());
        ::tcsetattr(crash_terminal.fd, TCSANOW, &crash_terminal.before);
    }
    ::raise(signal);  // SA_RESETHAND makes the default action run once this returns.
}

// Unbuffered input without echo. Ctrl-C and Ctrl-Z remain signals; Ctrl-S and Ctrl-Q become keys.
termios raw_of(termios mode) {
    mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO | IEXTEN);
    mode.c_iflag &= ~static_cast<tcflag_t>(IXON | IXOFF | ICRNL | INLCR);
    mode.c_cc[VMIN] = 1;
    mode.c_cc[VTIME] = 0;
    return mode;
}

void guard_crashes(int fd) {
    crash_terminal.fd = fd;
    struct sigaction action{};
    action.sa_handler = fd >= 0 ? give_back_and_die : SIG_DFL;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    for (const int signal : kCrashes)
        ::sigaction(signal, &action, nullptr);
}

}  // namespace

base::Result<OpenTerminal> open_terminal() {
    Fd fd(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
    if (!fd.valid() || ::tcgetattr(fd.get(), &crash_terminal.before) != 0)
        return tl::unexpected(system_error("terminal '/dev/tty'", "open", errno));
    Fd output(::fcntl(fd.get(), F_DUPFD_CLOEXEC, 0));
    return OpenTerminal{std::move(fd), std::move(output)};
}

void enter_raw_mode(const OpenTerminal& terminal, std::string_view on_crash) {
    crash_terminal.text = on_crash;
    guard_crashes(terminal.output.get());
    const termios raw = raw_of(crash_terminal.before);
    ::tcsetattr(terminal.output.get(), TCSADRAIN, &raw);
}

void leave_raw_mode(const OpenTerminal& terminal) {
    ::tcsetattr(terminal.output.get(), TCSANOW, &crash_terminal.before);
    guard_crashes(-1);
}

}  // namespace grapevine::io
