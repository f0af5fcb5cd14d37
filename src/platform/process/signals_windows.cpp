#include "platform/process/signals_windows.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <mutex>

namespace grapevine::io {

namespace {

// The C runtime has the first two. The others are Linux's.
constexpr std::array kSignalNumbers{SIGINT, SIGTERM, 1, 20, 18, 28, 19, 9};

struct Listener {
    std::mutex mutex;
    std::function<bool(Signal)> handle;
};

// Never destroyed, because a signal can come while the process exits.
Listener& the_listener() {
    static Listener& one = *new Listener;
    return one;
}

std::wstring event_name(DWORD pid) {
    return L"Local\\grapevine-terminate-" + std::to_wstring(pid);
}

// Windows ends the process as soon as the handler of a closed console returns, and otherwise after five seconds.
BOOL WINAPI on_console_event(DWORD event) {
    if (event == CTRL_LOGOFF_EVENT || event == CTRL_SHUTDOWN_EVENT) return TRUE;  // Only a service gets these.
    deliver_signal(event == CTRL_C_EVENT ? Signal::interrupt : Signal::terminate);
    if (event == CTRL_CLOSE_EVENT) ::Sleep(INFINITE);
    return TRUE;
}

// An event that somebody else has made before is not used, because that one could set it.
void start_listening() {
    ::SetConsoleCtrlHandler(on_console_event, TRUE);
    const HANDLE event = ::CreateEventW(nullptr, FALSE, FALSE, event_name(::GetCurrentProcessId()).c_str());
    if (event == nullptr || ::GetLastError() == ERROR_ALREADY_EXISTS) return;
    HANDLE wait = nullptr;
    ::RegisterWaitForSingleObject(
        &wait, event, [](void*, BOOLEAN) { deliver_signal(Signal::terminate); }, nullptr, INFINITE, 0);
}

}  // namespace

int number_of(Signal signal) {
    return kSignalNumbers.at(static_cast<std::size_t>(signal));
}

Signal signal_of(int number) {
    return static_cast<Signal>(std::ranges::find(kSignalNumbers, number) - kSignalNumbers.begin());
}

void stop_this_process() {}  // Nothing sends Signal::suspend.

void set_signal_listener(std::function<bool(Signal)> listener) {
    const std::lock_guard lock(the_listener().mutex);
    the_listener().handle = std::move(listener);
    [[maybe_unused]] static const bool is_listening = (start_listening(), true);
}

void deliver_signal(Signal signal) {
    const std::lock_guard lock(the_listener().mutex);
    if (!the_listener().handle || !the_listener().handle(signal))
        ::TerminateProcess(::GetCurrentProcess(), kKilledCode);
}

bool ask_to_terminate(DWORD pid) {
    const Handle event(::OpenEventW(EVENT_MODIFY_STATE, FALSE, event_name(pid).c_str()));
    return event && ::SetEvent(event.get());
}

}  // namespace grapevine::io
