#include "platform/loop/reactor.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>

#include "platform/loop/end_guard.hpp"
#include "platform/net/bridge_windows.hpp"
#include "platform/process/signals_windows.hpp"

namespace grapevine::io {

int attach(Descriptor& descriptor, int fd) {
    const int socket = socket_for(fd);
    if (!is_socket(socket)) return EBADF;
    boost::system::error_code error;
    descriptor.assign(boost::asio::ip::tcp::v4(), static_cast<SOCKET>(socket), error);
    return error ? errno_of(static_cast<DWORD>(error.value())) : 0;
}

// Here POLLHUP also means that the peer has only finished sending.
bool has_hung_up(Descriptor& descriptor) {
    WSAPOLLFD asked{descriptor.native_handle(), POLLWRNORM, 0};
    return (::WSAPoll(&asked, 1, 0) > 0 && (asked.revents & POLLERR) != 0) ||
           has_closed_pipe(static_cast<int>(asked.fd));
}

SignalSource::SignalSource(boost::asio::io_context& context, std::initializer_list<Signal> signals,
                           std::function<void(Signal)> handler)
    : handler_(std::move(handler)) {
    set_signal_listener([this, &context, wanted = std::vector(signals)](Signal signal) {
        if (std::ranges::count(wanted, signal) == 0) return false;
        guard_end(number_of(signal));
        boost::asio::post(context, [this, signal] { handler_(signal); });
        return true;
    });
}

SignalSource::~SignalSource() {
    set_signal_listener(nullptr);
}

}  // namespace grapevine::io
