#include "platform/process/child_signals.hpp"

#include <csignal>

#if GRAPEVINE_LINUX
#include <sys/signalfd.h>
#include <unistd.h>
#else
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#endif

#include "platform/loop/task.hpp"

namespace grapevine::io {

#if GRAPEVINE_LINUX

struct ChildSignals::Impl {
    sigset_t before{};
    Fd fd;
    FdWatch watch;

    Impl(Runtime& runtime, std::function<void()> changed) {
        sigset_t child;
        sigemptyset(&child);
        sigaddset(&child, SIGCHLD);
        ::pthread_sigmask(SIG_BLOCK, &child, &before);
        fd = Fd(::signalfd(-1, &child, SFD_NONBLOCK | SFD_CLOEXEC));
        const auto on_signal = [this, changed = std::move(changed)] {
            signalfd_siginfo info{};
            while (::read(fd.get(), &info, sizeof info) > 0) {
            }
            changed();
        };
        if (fd.valid()) watch = runtime.watch(fd.get(), on_signal).value_or(FdWatch());
    }
    ~Impl() { ::pthread_sigmask(SIG_SETMASK, &before, nullptr); }
};

#else

struct ChildSignals::Impl {
    Runtime& runtime;
    std::function<void()> changed;
    boost::asio::signal_set signals{runtime.context(), SIGCHLD};
    Task report;

    Impl(Runtime& on, std::function<void()> work) : runtime(on), changed(std::move(work)) { wait(); }

    void wait() {
        signals.async_wait([this](const boost::system::error_code& error, int) {
            if (error) return;
            report.defer(runtime, changed);
            wait();
        });
    }
};

#endif

ChildSignals::ChildSignals(Runtime& runtime, std::function<void()> changed)
    : impl_(std::make_unique<Impl>(runtime, std::move(changed))) {}
ChildSignals::~ChildSignals() = default;

}  // namespace grapevine::io
