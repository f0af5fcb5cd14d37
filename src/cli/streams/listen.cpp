// `grapevine iroh listen`: an endpoint that echoes, or one stream joined to standard input and output.

#include <compare>
#include <map>
#include <optional>
#include <set>

#include "cli/command.hpp"
#include "cli/streams/app_endpoint.hpp"
#include "cli/streams/pipe.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::uint64_t kBusyCode = 1;  // Close code for a second client while the only stream is in use.

// Echoes an endpoint's streams, including FIN. A bidirectional stream is echoed on itself, a unidirectional one on a
// new outgoing stream.
//
// The sender gets credit for a byte only once its echo is in the send buffer. So flow control stops a peer that sends
// without reading after one window per stream.
class Echo {
public:
    explicit Echo(host::Host& host) : host_(host) {}

    void on_opened(const quic::StreamOpened& event);
    void on_data(const quic::StreamData& event);
    void on_writable(const quic::StreamWritable& event);
    void on_reset(const quic::StreamReset& event);
    void on_stopped(const quic::StreamStopped& event);
    void on_credit(const quic::StreamsAvailable& event);
    void on_stream_closed(const quic::StreamClosed& event);
    void on_connection_closed(quic::ConnectionRef connection);

private:
    struct Key {
        quic::ConnectionRef connection;
        quic::StreamRef stream;
        friend auto operator<=>(const Key&, const Key&) = default;
    };
    // Echo state, keyed by the incoming stream.
    struct Route {
        std::optional<StreamSender> back;  // Absent until a stream of ours can be opened.
        base::Bytes waiting;               // Received before `back` was opened; at most one window.
        bool ended = false;
    };

    void open_back(const Key& key, Route& route);
    void pump(const Key& key, Route& route);
    Route* route_of_back(const Key& back, Key& key);

    host::Host& host_;
    std::map<Key, Route> routes_;
    std::map<Key, Key> by_back_;  // Maps our unidirectional stream to the peer's stream that it echoes.
};

void Echo::on_opened(const quic::StreamOpened& event) {
    const Key key{event.connection, event.stream};
    Route& route = routes_[key];
    if (event.stream.is_bidirectional())
        route.back.emplace(host_, event.connection, event.stream);
    else
        open_back(key, route);
}

// Without stream credit the route waits for on_credit().
void Echo::open_back(const Key& key, Route& route) {
    const auto stream = host_.stack().open_stream(key.connection, quic::Direction::unidirectional);
    if (!stream) return;
    route.back.emplace(host_, key.connection, *stream);
    by_back_[{key.connection, *stream}] = key;
    route.back->push(route.waiting);
    route.waiting.clear();
    if (route.ended) route.back->finish();
    pump(key, route);
}

void Echo::on_data(const quic::StreamData& event) {
    const Key key{event.connection, event.stream};
    const auto found = routes_.find(key);
    if (found == routes_.end()) {
        host_.stack().consume(event.connection, event.stream, event.data.size());
        return;
    }
    Route& route = found->second;
    route.ended = route.ended || event.fin;
    if (!route.back) {
        route.waiting.insert(route.waiting.end(), event.data.begin(), event.data.end());
        return;
    }
    route.back->push(event.data);
    if (route.ended) route.back->finish();
    pump(key, route);
}

void Echo::pump(const Key& key, Route& route) {
    const std::size_t taken = route.back->pump();
    if (taken > 0) {
        host_.stack().consume(key.connection, key.stream, taken);
        host_.touch();
    }
}

Echo::Route* Echo::route_of_back(const Key& back, Key& key) {
    const auto mapped = by_back_.find(back);
    key = mapped == by_back_.end() ? back : mapped->second;
    const auto found = routes_.find(key);
    return found == routes_.end() || !found->second.back ? nullptr : &found->second;
}

void Echo::on_writable(const quic::StreamWritable& event) {
    Key key;
    if (Route* route = route_of_back({event.connection, event.stream}, key)) pump(key, *route);
}

// Propagates a reset of the incoming stream to the echo stream.
void Echo::on_reset(const quic::StreamReset& event) {
    const auto found = routes_.find({event.connection, event.stream});
    if (found != routes_.end() && found->second.back) {
        host_.stack().reset_stream(event.connection, found->second.back->stream(), event.code);
        host_.touch();
    }
}

// The peer stopped the echo stream, so stop the incoming stream too.
void Echo::on_stopped(const quic::StreamStopped& event) {
    Key key;
    if (route_of_back({event.connection, event.stream}, key) != nullptr) {
        host_.stack().stop_sending(key.connection, key.stream, event.code);
        host_.touch();
    }
}

void Echo::on_credit(const quic::StreamsAvailable& event) {
    if (event.direction != quic::Direction::unidirectional) return;
    for (auto& [key, route] : routes_)
        if (key.connection == event.connection && !route.back) open_back(key, route);
}

// A unidirectional echo ends when our stream closes. The peer's stream closes earlier, once it is read.
void Echo::on_stream_closed(const quic::StreamClosed& event) {
    const Key closed{event.connection, event.stream};
    if (const auto mapped = by_back_.find(closed); mapped != by_back_.end()) {
        routes_.erase(mapped->second);
        by_back_.erase(mapped);
    } else if (event.stream.is_bidirectional()) {
        routes_.erase(closed);
    }
}

void Echo::on_connection_closed(quic::ConnectionRef connection) {
    std::erase_if(routes_, [&](const auto& item) { return item.first.connection == connection; });
    std::erase_if(by_back_, [&](const auto& item) { return item.first.connection == connection; });
}

constexpr base::Duration kOnlineWithin = std::chrono::seconds(1);  // Some relays never report our address.
constexpr base::Duration kOnlineLook = std::chrono::milliseconds(10);

class ListenServer : public host::HostListener {
public:
    enum class Mode : std::uint8_t { echo, pipe };

    ListenServer(io::Runtime& runtime, CloseWords close, Mode mode)
        : runtime_(runtime),
          close_(std::move(close)),
          mode_(mode),
          output_(runtime, io::kStdout),
          errors_(runtime, io::kStderr) {
        output_.on_progress([this] {
            if (pipe_) pipe_->credit();
        });
    }

    base::Status start(const EndpointSettings& settings) {
        auto host = start_app_host(runtime_, settings, *this);
        if (!host) return tl::unexpected(host.error());
        host_ = std::move(*host);
        echo_.emplace(*host_);
        settings.relays.empty() ? announce() : announce_once_online(host_->now() + kOnlineWithin);
        runtime_.on_signal(io::kEndSignals, [this](io::Signal) {
            io::note_end_asked();
            on_terminate();
        });
        return {};
    }

    void finish() { output_.finish(); }

    void on_event(stack::Event& event) override {
        if (std::holds_alternative<stack::Left>(event))
            runtime_.stop();
        else if (const auto* app = std::get_if<stack::AppEvent>(&event))
            std::visit([this](const auto& happened) { on(happened); }, *app);
    }

private:
    void announce() {
        output_.write(mode_ == Mode::echo ? endpoint_ready_line(*host_) : std::string{});
        if (mode_ == Mode::pipe) errors_.write(endpoint_ready_line(*host_));
    }

    // Waits for the address the relay observes, to include it in the ticket. Some NATs allow direct connections to it.
    void announce_once_online(base::TimePoint deadline) {
        if (host_->now() >= deadline || !host_->stack().node().observed().all().empty()) return announce();
        runtime_.at(host_->now() + kOnlineLook, base::Duration::zero(), [=, this] { announce_once_online(deadline); });
    }

    void on(const quic::Connected& event) {
        if (mode_ == Mode::pipe && piped_) {
            host_->stack().close(event.connection, kBusyCode, "busy: one connection at a time", host_->now());
            host_->touch();
            return;
        }
        piped_ = mode_ == Mode::pipe ? std::optional(event.connection) : std::nullopt;
        connections_.insert(event.connection);
    }

    void on(const quic::StreamOpened& event) {
        if (mode_ == Mode::echo) {
            echo_->on_opened(event);
        } else if (piped_ == event.connection && !pipe_ && event.stream.is_bidirectional()) {
            stream_ = event.stream;
            pipe_.emplace(*host_, event.connection, event.stream, output_);
            pipe_->start_input(io::kStdin);
        } else {
            host_->stack().stop_sending(event.connection, event.stream, kBusyCode);
            host_->touch();
        }
    }

    void on(const quic::StreamData& event) {
        if (mode_ == Mode::echo)
            echo_->on_data(event);
        else if (is_pipe(event.connection, event.stream))
            pipe_->on_data(event);
        else
            host_->stack().consume(event.connection, event.stream, event.data.size());
    }

    void on(const quic::StreamWritable& event) {
        if (mode_ == Mode::echo)
            echo_->on_writable(event);
        else if (is_pipe(event.connection, event.stream))
            pipe_->on_writable();
    }

    void on(const quic::StreamReset& event) {
        if (mode_ == Mode::echo)
            echo_->on_reset(event);
        else if (is_pipe(event.connection, event.stream))
            leave();
    }

    void on(const quic::StreamStopped& event) {
        if (mode_ == Mode::echo)
            echo_->on_stopped(event);
        else if (is_pipe(event.connection, event.stream))
            pipe_->stop_input();
    }

    void on(const quic::StreamsAvailable& event) {
        if (mode_ == Mode::echo) echo_->on_credit(event);
    }

    void on(const quic::StreamClosed& event) {
        if (mode_ == Mode::echo) echo_->on_stream_closed(event);
    }

    void on(const quic::Closed& event) {
        if (connections_.erase(event.connection) == 0) return;
        report_closed(event.reason);
        echo_->on_connection_closed(event.connection);
        if (piped_ == event.connection) {
            pipe_.reset();
            leave();
        }
    }

    void on(const quic::DatagramReceived&) {}
    void on(const quic::PathChanged&) {}
    void on(const quic::PeerQuiet&) {}

    [[nodiscard]] bool is_pipe(quic::ConnectionRef connection, quic::StreamRef stream) const {
        return pipe_ && piped_ == connection && stream_ == stream;
    }

    void on_terminate() {
        if (leaving_) std::_Exit(cli::exit_code(cli::Exit::failed));
        leave();
    }

    void leave() {
        if (std::exchange(leaving_, true)) return;
        for (const quic::ConnectionRef connection : connections_)
            host_->stack().close(connection, close_.code, close_.reason, host_->now());
        host_->leave();
    }

    io::Runtime& runtime_;
    CloseWords close_;
    Mode mode_;
    Output output_;
    Output errors_;
    std::unique_ptr<host::Host> host_;
    std::optional<Echo> echo_;
    std::optional<StreamPipe> pipe_;
    std::optional<quic::ConnectionRef> piped_;
    quic::StreamRef stream_;
    std::set<quic::ConnectionRef> connections_;
    bool leaving_ = false;
};

int run_listen(const cli::Parsed& parsed) {
    const auto settings = app_settings(parsed);
    if (!settings) return cli::fail_with(settings.error());
    io::Runtime runtime;
    ListenServer server(runtime, settings->close,
                        parsed.has("--echo") ? ListenServer::Mode::echo : ListenServer::Mode::pipe);
    if (const auto started = server.start(*settings); !started) return cli::fail_with(started.error());
    runtime.run();
    server.finish();
    return 0;
}

}  // namespace

Command listen_command() {
    return {.name = "iroh listen",
            .summary = "accept a stream and join it to stdin and stdout, or echo",
            .details =
                "Prints one JSON line when it listens, `ready` with its ticket: with --echo on stdout, else on "
                "stderr, since stdout then belongs to the stream. With --echo it serves any number of connections "
                "until SIGTERM; without, it ends with its one connection. Each connection that ends gives a line "
                "`closed` on stderr.",
            .codes = "0 ended as asked, 1 failed, 2 usage",
            .flags = joined_flags({{"--echo", cli::Arity::none, "", "echo the data of every stream"}}, app_flags()),
            .run = run_listen};
}

}  // namespace grapevine::apps
