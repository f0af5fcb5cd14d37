#include "platform/process/standard_streams.hpp"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <cerrno>
#include <clocale>
#include <cstdlib>
#include <cwchar>
#ifdef __APPLE__
#include <xlocale.h>
#endif
#include "platform/files/fd.hpp"

namespace grapevine::io {

bool is_terminal(int fd) {
    return ::isatty(fd) == 1;
}

bool understands_escapes(int fd) {
    const char* kind = std::getenv("TERM");
    return is_terminal(fd) && kind != nullptr && std::string_view(kind) != "dumb";
}

bool terminal_shows_utf8() {
    for (const char* name : {"LC_ALL", "LC_CTYPE", "LANG"}) {
        const char* value = std::getenv(name);
        if (value != nullptr && *value != '\0') {
            const std::string_view text = value;
            return text.find("UTF-8") != std::string_view::npos || text.find("utf8") != std::string_view::npos ||
                   text.find("UTF8") != std::string_view::npos || text.find("utf-8") != std::string_view::npos;
        }
    }
    return false;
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
    static const locale_t utf8 = [] {
        const locale_t plain = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
        return plain != nullptr ? plain : ::newlocale(LC_CTYPE_MASK, "en_US.UTF-8", nullptr);
    }();
    const locale_t before = ::uselocale(utf8);
    const int width = ::wcwidth(static_cast<wchar_t>(code));
    ::uselocale(before);
    return width;
}

base::Status sync_output() {
    if (::fsync(kStdout) == 0 || errno == EINVAL || errno == EROFS || errno == ENOTSUP) return {};
    return base::fail(system_error("standard output", "sync", errno).message);
}

void close_output() {
    ::dup2(Fd(::open("/dev/null", O_WRONLY | O_CLOEXEC)).get(), kStdout);
}

}  // namespace grapevine::io
