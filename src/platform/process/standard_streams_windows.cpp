#include "platform/process/standard_streams.hpp"

#include "platform/files/file_calls.hpp"
#include "platform/log/standard_output_windows.hpp"

namespace grapevine::io {

bool is_terminal(int fd) {
    DWORD mode = 0;
    return ::GetConsoleMode(handle_of(fd), &mode);
}

bool understands_escapes(int fd) {
    DWORD mode = 0;
    return ::GetConsoleMode(handle_of(fd), &mode) && (mode & ENABLE_VIRTUAL_TERMINAL_PROCESSING) != 0;
}

bool terminal_shows_utf8() {
    return true;
}

// No signal stands for a terminal that is gone.
bool has_controlling_terminal() {
    return false;
}

std::optional<TerminalSize> terminal_size(int fd) {
    CONSOLE_SCREEN_BUFFER_INFO info{};
    if (!::GetConsoleScreenBufferInfo(handle_of(fd), &info)) return std::nullopt;
    return TerminalSize{static_cast<std::size_t>(info.srWindow.Right - info.srWindow.Left + 1),
                        static_cast<std::size_t>(info.srWindow.Bottom - info.srWindow.Top + 1)};
}

// Windows has no wcwidth(). Beyond the first plane, nearly all characters in use are emoji and ideographs.
int character_width(char32_t code) {
    if (code > 0xffff) return 2;
    const auto character = static_cast<wchar_t>(code);
    WORD kind = 0, text = 0;
    ::GetStringTypeW(CT_CTYPE1, &character, 1, &kind);
    ::GetStringTypeW(CT_CTYPE3, &character, 1, &text);
    if (kind == 0 || (kind & C1_CNTRL) != 0) return -1;
    if ((text & C3_NONSPACING) != 0 && (kind & C1_ALPHA) == 0) return 0;
    const bool is_hangul = code >= 0xac00 && code <= 0xd7a3;
    return is_hangul || ((text & (C3_FULLWIDTH | C3_IDEOGRAPH | C3_HIRAGANA | C3_KATAKANA)) != 0 &&
                         (text & C3_HALFWIDTH) == 0)
               ? 2
               : 1;
}

base::Status sync_output() {
    int error = write_standard_stream(kStdout, {});
    if (error == 0 && ::GetFileType(handle_of(kStdout)) == FILE_TYPE_DISK && !::FlushFileBuffers(handle_of(kStdout)))
        error = last_errno();
    return error == 0 ? base::Status() : base::fail(system_error("standard output", "sync", error).message);
}

void close_output() {
    write_standard_stream(kStdout, {});
    const Handle before(handle_of(kStdout));
    ::SetStdHandle(STD_OUTPUT_HANDLE, handle_of(open_file("/dev/null", FileUse::update).release()));
}

}  // namespace grapevine::io
