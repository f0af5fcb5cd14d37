#include "host/forward_port.hpp"

#include "host/stack/services.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/net/stream_sockets.hpp"

namespace grapevine::host {

namespace {

class ProgramSocket final : public forward::Socket {
public:
    ProgramSocket(io::Runtime& runtime, io::Fd socket) : runtime_(runtime), socket_(std::move(socket)) {}

    base::Status watch(std::function<void()> readable) override {
        auto watch = runtime_.watch(socket_.get(), std::move(readable));
        if (watch) watch_ = std::move(*watch);
        return watch ? base::Status() : tl::unexpected(watch.error());
    }
    void unwatch() override { watch_.reset(); }
    void pause_reading(std::function<void(const std::string&)> failed) override {
        watch_.pause_reading();
        watch_.when_failed([this, failed = std::move(failed)] {
            if (const int error = io::take_error(socket_); error != 0) failed(io::errno_text(error));
        });
    }
    void resume_reading() override { watch_.resume_reading(); }
    void when_writable(std::function<void()> writable) override { watch_.when_writable(std::move(writable)); }

    base::Result<std::optional<base::ByteView>> read(std::size_t bytes_max) override {
        const auto buffer = runtime_.scratch(bytes_max).first(bytes_max);
        const io::Transfer got = io::receive_some(socket_.get(), buffer);
        if (got.error != 0) return base::fail(io::errno_text(got.error));
        return got.would_block ? std::nullopt : std::optional<base::ByteView>(buffer.first(got.bytes));
    }
    base::Result<std::size_t> write(base::ByteView data) override {
        const io::Transfer sent = io::send_some(socket_.get(), data);
        if (sent.error != 0) return base::fail(io::errno_text(sent.error));
        return sent.bytes;
    }
    void finish_writing() override { io::finish_sending(socket_.get()); }
    void close_in_order() override { io::close_in_order(std::move(socket_)); }

private:
    io::Runtime& runtime_;
    io::ConnectionRoom room_{2};
    io::Fd socket_;
    io::FdWatch watch_;
};

struct ProgramListener final : forward::Listener {
    explicit ProgramListener(std::unique_ptr<io::ForwardListener> opened) : socket(std::move(opened)) {}
    void pause() override { socket->pause(); }
    void resume() override { socket->resume(); }
    std::unique_ptr<io::ForwardListener> socket;
};

struct PendingDial final : forward::Pending, io::BackendDial {
    using io::BackendDial::BackendDial;
    io::ConnectionRoom room{2};
};

struct PendingTask final : forward::Pending {
    io::Task task;
};

base::Result<forward::SocketPtr> wrap_socket(io::Runtime& runtime, base::Result<io::Fd> socket) {
    if (!socket) return tl::unexpected(socket.error());
    return forwarded_socket(runtime, std::move(*socket));
}

}  // namespace

void speak_dumbpipe(HostConfig& config) {
    config.dumbpipe = true;
    config.stack.quic.alpns.emplace_back(forward::kDumbpipeAlpn);
    config.stack.quic.limits.connections_per_peer_max += 2 * forward::kDumbpipesMax;
    config.stack.mesh->admission.open.emplace_back(forward::kDumbpipeAlpn);
}

forward::SocketPtr forwarded_socket(io::Runtime& runtime, io::Fd socket) {
    return std::make_unique<ProgramSocket>(runtime, std::move(socket));
}

ForwardPort::ForwardPort(Host& host, const HostConfig& config)
    : host_(host),
      parts_{*this,
             host.stack().id(),
             host.view(),
             host.stack().services()->delivery,
             host.stack().services()->streams,
             host.stack().services()->admission,
             host.stack(),
             host.health()},
      forwarder_(parts_, {config.stack.quic.limits.stream_memory_bytes, io::seeded_rng().next() >> 16U, config.dumbpipe,
                          config.telemetry != nullptr ? &config.telemetry->recorder() : nullptr}),
      control_tunnels_(parts_, config.management) {}

base::Result<std::unique_ptr<forward::Listener>> ForwardPort::listen(const wire::StreamAddr& addr, Accepted accepted) {
    const auto on_client = [this, accepted = std::move(accepted)](base::Result<io::Fd> client,
                                                                  const std::string& from) {
        accepted(wrap_socket(host_.runtime(), std::move(client)), from);
    };
    auto opened = io::ForwardListener::open(host_.runtime(), addr, on_client);
    if (!opened) return tl::unexpected(opened.error());
    return std::make_unique<ProgramListener>(std::move(*opened));
}

std::unique_ptr<forward::Pending> ForwardPort::connect(const wire::StreamAddr& backend, Connected connected) {
    const auto done = [this, connected = std::move(connected)](base::Result<io::Fd> socket) {
        connected(wrap_socket(host_.runtime(), std::move(socket)));
    };
    return std::make_unique<PendingDial>(host_.runtime(), backend, done);
}

std::unique_ptr<forward::Pending> ForwardPort::after(base::Duration delay, std::function<void()> work) {
    auto pending = std::make_unique<PendingTask>();
    if (delay == base::Duration())
        pending->task.defer(host_.runtime(), std::move(work));
    else
        pending->task.after(host_.runtime(), delay, delay / 8, std::move(work));
    return pending;
}

}  // namespace grapevine::host
