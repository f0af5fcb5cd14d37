#include "platform/loop/reactor.hpp"

#include <utility>

#include <poll.h>

#include "platform/loop/end_guard.hpp"

namespace grapevine::io {

int attach(Descriptor& descriptor, int fd) {
    boost::system::error_code error;
    descriptor.assign(fd, error);
    return error.value();
}

bool has_hung_up(Descriptor& descriptor) {
    pollfd asked{.fd = descriptor.native_handle(), .events = POLLOUT, .revents = 0};
    return ::poll(&asked, 1, 0) > 0 && (asked.revents & (POLLHUP | POLLERR)) != 0;
}

SignalSource::SignalSource(boost::asio::io_context& context, std::initializer_list<Signal> signals,
                           std::function<void(Signal)> handler)
    : handler_(std::move(handler)), set_(context.get_executor()) {
    for (const Signal wanted : signals) {
        const int signal = number_of(wanted);
        if (!stays_ignored(signal)) {
            set_.add(signal);
            guard_end(signal);
        }
    }
    pipe_.adopt();
    wait();
}

SignalSource::~SignalSource() = default;

void SignalSource::wait() {
    set_.async_wait([this](const boost::system::error_code& error, int signal) {
        if (error) return;
        wait();
        handler_(signal_of(signal));
    });
}

}  // namespace grapevine::io
