#include "platform/loop/end_guard.hpp"

#include <atomic>
#include <csignal>
#include <thread>

#include "platform/log/stream_writer.hpp"
#include "platform/loop/clock.hpp"
#include "platform/process/standard_streams.hpp"
#include "platform/windows.hpp"

namespace grapevine::io {

namespace {

std::atomic<bool> is_end_asked{false}, is_guarding{false}, noted{false};
std::atomic<base::TimePoint> asked_at{};
std::atomic<int> strikes{0};
std::atomic<bool> is_timed{false};

void end_now(std::string_view words) {
    static_cast<void>(LineWriter(kStderr).write(words));
    ::Sleep(200);  // For the thread that writes the line.
    ::TerminateProcess(::GetCurrentProcess(), 128 + SIGTERM);
}

// Counts ticks instead of reading a clock, so that a suspended process is not killed.
void watch_loop() {
    constexpr int kTicks = 20;
    while (!is_timed || ++strikes <= kTicks)
        ::Sleep(static_cast<DWORD>(kEndPatience / kTicks / std::chrono::milliseconds(1)));
    end_now(kStuckWords);
}

}  // namespace

bool stays_ignored(int) {
    return false;
}

void guard_end(int signal) {
    if (signal != SIGINT && signal != SIGTERM) return;
    is_end_asked = true;
    if (!is_guarding.exchange(true)) {
        asked_at = read_clock();
        is_timed = true;
        std::thread(watch_loop).detach();
    } else if (!noted && read_clock() - asked_at.load() > kImpatience) {
        end_now(kImpatientWords);
    }
}

void end_guard_turn_begins() {
    if (!is_end_asked) return;
    strikes = 0;
    is_timed = true;
}

void end_guard_turn_ends() {
    if (!is_end_asked) return;
    noted = true;
    is_timed = false;
}

void end_guard_loop_ends() {
    noted = false;
}

void note_end_asked() {
    is_end_asked = true;
}

bool end_was_asked() {
    return is_end_asked;
}

}  // namespace grapevine::io
