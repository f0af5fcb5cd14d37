#include "platform/process/child_signals.hpp"

#include <sys/signalfd.h>
#include <unistd.h>

namespace grapevine::io {

ChildSignals::ChildSignals(Runtime& runtime, std::function<void()> changed) : runtime_(runtime) {
    sigset_t child;
    ::sigemptyset(&child);
    ::sigaddset(&child, SIGCHLD);
    ::pthread_sigmask(SIG_BLOCK, &child, &before_);
    fd_ = Fd(::signalfd(-1, &child, SFD_NONBLOCK | SFD_CLOEXEC));
    if (!fd_.valid()) return;
    auto watch = runtime_.watch(fd_.get(), [this, changed = std::move(changed)] {
        signalfd_siginfo info{};
        while (::read(fd_.get(), &info, sizeof info) > 0) {
        }
        changed();
    });
    if (watch) watch_ = std::move(*watch);
}

ChildSignals::~ChildSignals() {
    watch_.reset();
    ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

}  // namespace grapevine::io
