#include "host/control/control_stream.hpp"

#include <utility>

namespace grapevine::host {

void ControlStream::open(const ControlRoute& route, const std::vector<std::string>& requests, Handler handler) {
    close();
    handler_ = std::move(handler);
    if (const auto status = connect(route, requests); !status)
        next_.defer(runtime_, [this, status] { finish(tl::unexpected(status.error())); });
}

void ControlStream::ask(const ControlRoute& route, const std::string& request, base::Duration deadline,
                        Handler handler) {
    open(route, {request}, std::move(handler));
    deadline_.after(runtime_, deadline, {},
                    [this] { finish(base::fail(base::ErrorCode::busy, "control socket: no answer in time")); });
}

base::Status ControlStream::connect(const ControlRoute& route, const std::vector<std::string>& requests) {
    auto client = ControlClient::connect(route, kSendDeadline, peer_);
    if (!client) return tl::unexpected(client.error());
    client_ = std::move(*client);
    for (const std::string& request : requests)
        if (auto sent = client_->send(request, kSendDeadline); !sent) return sent;
    auto watch = runtime_.watch(client_->fd(), [this] { read(); });
    if (!watch) return tl::unexpected(watch.error());
    watch_ = std::move(*watch);
    return {};
}

void ControlStream::close() {
    next_.cancel();
    deadline_.cancel();
    watch_.reset();
    client_.reset();
    handler_ = nullptr;
}

// Delivers one line per call, as its last action, because the handler may destroy the stream.
void ControlStream::read() {
    auto line = client_->try_line();
    if (!line) return finish(tl::unexpected(line.error()));
    if (!*line) return;
    if (deadline_.is_pending()) return finish(std::move(**line));
    if (!client_->rest().empty()) next_.defer(runtime_, [this] { read(); });
    const Handler handler = handler_;
    handler(std::move(**line));
}

void ControlStream::finish(const base::Result<std::string>& last) {
    const Handler handler = std::move(handler_);
    close();
    handler(last);
}

}  // namespace grapevine::host
