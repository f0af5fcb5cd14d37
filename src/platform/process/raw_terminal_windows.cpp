#include "platform/process/raw_terminal.hpp"

#include "platform/log/standard_output_windows.hpp"
#include "platform/net/bridge_windows.hpp"

namespace grapevine::io {

namespace {

// State for the crash handler too.
struct Console {
    HANDLE input = nullptr, output = nullptr;
    DWORD input_mode = 0, output_mode = 0;
    std::string_view on_crash;

    void restore() const {
        ::SetConsoleMode(input, input_mode);
        ::SetConsoleMode(output, output_mode);
    }
};

Console console;

LONG WINAPI give_back_and_die(EXCEPTION_POINTERS*) {
    write_handle(console.output, console.on_crash);
    console.restore();
    return EXCEPTION_CONTINUE_SEARCH;
}

HANDLE open_console(const wchar_t* name) {
    return ::CreateFileW(name, GENERIC_READ | GENERIC_WRITE, FILE_SHARE_READ | FILE_SHARE_WRITE, nullptr, OPEN_EXISTING,
                         0, nullptr);
}

// Unbuffered input without echo, in which keys arrive as escape sequences. Ctrl-C remains a signal.
void make_input_raw() {
    ::SetConsoleMode(console.input, ENABLE_PROCESSED_INPUT | ENABLE_VIRTUAL_TERMINAL_INPUT);
}

}  // namespace

// A read keeps the mode in which it began, so the input is raw before the first one.
base::Result<OpenTerminal> open_terminal() {
    Fd output = adopt_handle(open_console(L"CONOUT$"));
    console = {open_console(L"CONIN$"), handle_of(output.get()), 0, 0, {}};
    if (!::GetConsoleMode(console.input, &console.input_mode) ||
        !::GetConsoleMode(console.output, &console.output_mode))
        return tl::unexpected(system_error("the console", "open", last_errno()));
    make_input_raw();
    auto input = bridge_from(own_handle(open_console(L"CONIN$")));
    if (!input) {
        console.restore();
        return tl::unexpected(input.error());
    }
    input->copier.detach();
    return OpenTerminal{std::move(input->socket), std::move(output)};
}

void enter_raw_mode(const OpenTerminal&, std::string_view on_crash) {
    console.on_crash = on_crash;
    ::SetUnhandledExceptionFilter(give_back_and_die);
    make_input_raw();
    ::SetConsoleMode(console.output, console.output_mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
}

void leave_raw_mode(const OpenTerminal&) {
    console.restore();
    ::SetUnhandledExceptionFilter(nullptr);
}

}  // namespace grapevine::io
