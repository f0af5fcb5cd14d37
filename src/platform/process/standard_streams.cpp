#include "platform/process/standard_streams.hpp"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <cerrno>
#include <clocale>
#include <cwchar>
#include "platform/files/fd.hpp"

namespace grapevine::io {

bool is_terminal(int fd) {
    return ::isatty(fd) == 1;
}

bool has_controlling_terminal() {
    return Fd(::open("/dev/tty", O_RDONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC)).valid();
}

std::optional<TerminalSize> terminal_size(int fd) {
    winsize size{};
    if (::ioctl(fd, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) return std::nullopt;
    return TerminalSize{size.ws_col, size.ws_row};
}

int character_width(char32_t code) {
    static const locale_t utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    const locale_t before = ::uselocale(utf8);
    const int width = ::wcwidth(static_cast<wchar_t>(code));
    ::uselocale(before);
    return width;
}

bool has_unread_input() {
    int bytes = 0;
    return ::ioctl(kStdin, FIONREAD, &bytes) == 0 && bytes > 0;
}

base::Status sync_output() {
    if (::fsync(kStdout) == 0 || errno == EINVAL || errno == EROFS) return {};
    return base::fail(system_error("standard output", "sync", errno).message);
}

void close_output() {
    ::dup2(Fd(::open("/dev/null", O_WRONLY | O_CLOEXEC)).get(), kStdout);
}

}  // namespace grapevine::io
