#pragma once

// The parts of Runtime that differ between systems. Boost.Asio waits with epoll on Linux and with kqueue on macOS. On
// Windows it uses select(), because the loop is built on readiness, and a completion port would keep each socket for
// good.

#include <functional>
#include <initializer_list>
#include <optional>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#ifdef _WIN32
#include <boost/asio/ip/tcp.hpp>
#else
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#endif

#include "base/time.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/process/signals.hpp"

namespace grapevine::io {

using Executor = boost::asio::io_context::executor_type;

#ifdef _WIN32
using Descriptor = boost::asio::basic_stream_socket<boost::asio::ip::tcp, Executor>;  // Any socket can be waited for.
inline constexpr bool kFailedConnectIsWritable = false;
#else
using Descriptor = boost::asio::posix::basic_stream_descriptor<Executor>;
inline constexpr bool kFailedConnectIsWritable = true;
#endif

// Lets `descriptor` wait for `fd`. Returns 0 or an errno.
int attach(Descriptor& descriptor, int fd);

// Only epoll reports a hang-up by itself. Elsewhere the loop asks has_hung_up() from time to time.
inline constexpr bool kReportsHangUps = GRAPEVINE_LINUX;
[[nodiscard]] bool has_hung_up(Descriptor& descriptor);

// The descriptor on which Asio waits, found by one that it watches. Fails on other systems than Linux.
base::Result<int> reactor_descriptor(int watched);

// The one timer of a loop.
class KernelTimer {
public:
    KernelTimer(boost::asio::io_context& context, std::function<void()> expired);
    ~KernelTimer();
    // Replaces the time that was set before. A time in the past expires at once.
    void set(base::TimePoint when);

private:
    std::function<void()> expired_;
#if GRAPEVINE_LINUX
    void wait();
    Fd fd_;  // Asio's own timer would cost a system call more for each expiry.
    Descriptor descriptor_;
#else
    boost::asio::steady_timer timer_;
#endif
};

// Calls `handler` on the loop for each of the signals, and guards the end of the process (end_guard.hpp).
class SignalSource {
public:
    SignalSource(boost::asio::io_context& context, std::initializer_list<Signal> signals,
                 std::function<void(Signal)> handler);
    ~SignalSource();

private:
    std::function<void(Signal)> handler_;
#ifndef _WIN32
    void wait();
    LibraryFds pipe_;
    boost::asio::basic_signal_set<Executor> set_;
#endif
};

}  // namespace grapevine::io
