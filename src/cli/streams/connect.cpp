// `grapevine iroh connect`: dials a ticket and talks on one or several streams.

#include <array>
#include <chrono>
#include <map>
#include <optional>

#include <sodium/crypto_hash_sha256.h>

#include "api/cpp/convert.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/streams/app_endpoint.hpp"
#include "cli/streams/pipe.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kReplayBytesMax = 256 * 1024 * 1024;  // Input that is sent more than once is held in memory.
constexpr std::uint64_t kStreamsMax = 1000;
constexpr base::Duration kHoldMax = std::chrono::hours(24);

// Sends a fixed block of bytes on its own stream, and receives the response. Many exchanges may run at once on one
// connection and share the block.
class Exchange {
public:
    // `data` outlives the exchange.
    Exchange(host::Host& host, quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data);

    [[nodiscard]] quic::StreamRef stream() const { return stream_; }
    void pump();
    // Updates the hash and the byte count. The caller grants flow-control credit.
    void on_data(const quic::StreamData& event);
    void on_closed() { closed_ = true; }
    // Both directions are over.
    [[nodiscard]] bool over() const { return closed_ && ended_; }
    [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
    [[nodiscard]] std::string sha256();

private:
    host::Host& host_;
    quic::ConnectionRef connection_;
    quic::StreamRef stream_;
    base::ByteView data_;
    bool sent_ = false;
    bool ended_ = false;
    bool closed_ = false;
    std::uint64_t bytes_ = 0;
    crypto_hash_sha256_state hash_{};
};

Exchange::Exchange(host::Host& host, quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data)
    : host_(host), connection_(connection), stream_(stream), data_(data) {
    crypto_hash_sha256_init(&hash_);
}

void Exchange::pump() {
    if (sent_) return;
    const auto written = host_.stack().write(connection_, stream_, data_, true);
    host_.touch();
    if (!written) {
        sent_ = true;  // The stream is gone; an event will report its end.
        return;
    }
    sent_ = *written == data_.size();
    data_ = data_.subspan(*written);
}

void Exchange::on_data(const quic::StreamData& event) {
    crypto_hash_sha256_update(&hash_, event.data.data(), event.data.size());
    bytes_ += event.data.size();
    ended_ = ended_ || event.fin;
}

std::string Exchange::sha256() {
    std::array<std::uint8_t, crypto_hash_sha256_BYTES> digest{};
    crypto_hash_sha256_final(&hash_, digest.data());
    return base::hex_encode(digest);
}

struct ConnectOptions {
    enum class Mode : std::uint8_t { pipe, uni, streams, hold };
    wire::EndpointAddr peer;
    EndpointSettings endpoint;
    Mode mode = Mode::pipe;
    std::uint64_t streams = 1;
    base::Duration hold{};
};

class Dialer : public host::HostListener {
public:
    Dialer(io::Runtime& runtime, ConnectOptions options)
        : runtime_(runtime), options_(std::move(options)), output_(runtime, io::kStdout) {
        output_.on_progress([this] {
            if (pipe_) pipe_->credit();
        });
    }

    base::Status start() {
        auto host = start_app_host(runtime_, options_.endpoint, *this);
        if (!host) return tl::unexpected(host.error());
        host_ = std::move(*host);
        const auto connection = host_->stack().connect(options_.peer, options_.endpoint.alpn, host_->now());
        if (!connection) return tl::unexpected(connection.error());
        connection_ = *connection;
        host_->touch();
        runtime_.on_signal(io::kEndSignals, [this](io::Signal) {
            io::note_end_asked();
            on_terminate();
        });
        return {};
    }

    int finish() {
        output_.finish();
        return exit_code_;
    }

    void on_event(stack::Event& event) override {
        if (std::holds_alternative<stack::Left>(event)) {
            runtime_.stop();
        } else if (const auto* app = std::get_if<stack::AppEvent>(&event)) {
            std::visit(
                [this](const auto& happened) {
                    if (happened.connection == connection_) on(happened);
                },
                *app);
        }
    }

private:
    using Mode = ConnectOptions::Mode;

    void on(const quic::Connected&) {
        if (options_.mode == Mode::streams || options_.mode == Mode::hold) {
            input_.emplace(runtime_, io::kStdin, [this](std::string_view data) { on_block(data); });
            return;
        }
        const auto direction =
            options_.mode == Mode::uni ? quic::Direction::unidirectional : quic::Direction::bidirectional;
        const auto stream = host_->stack().open_stream(connection_, direction);
        if (!stream) {
            fail(stream.error().message);
            return;
        }
        piped_ = *stream;
        pipe_.emplace(*host_, connection_, *stream, output_);
        pipe_->start_input(io::kStdin);
    }

    // Collects the input, and starts sending once it has ended.
    void on_block(std::string_view data) {
        if (block_.size() + data.size() > kReplayBytesMax) {
            fail("standard input: more than " + std::to_string(kReplayBytesMax) + " bytes, too much to send again");
            return;
        }
        block_.insert(block_.end(), data.begin(), data.end());
        if (data.empty() && !closing_) {
            to_open_ = options_.mode == Mode::streams ? options_.streams : 1;
            open_exchanges();
        }
    }

    // Opens as many streams as the peer's limit allows. The rest open when it grants more.
    void open_exchanges() {
        for (; to_open_ > 0; --to_open_) {
            const auto stream = host_->stack().open_stream(connection_, quic::Direction::bidirectional);
            if (!stream) break;
            index_of_[stream->value] = opened_++;
            exchanges_.emplace(stream->value, Exchange(*host_, connection_, *stream, block_)).first->second.pump();
        }
        host_->touch();
    }

    void on(const quic::StreamsAvailable&) {
        if (!closing_) open_exchanges();
    }

    void on(const quic::StreamOpened& event) {
        if (options_.mode == Mode::uni && pipe_ && !event.stream.is_bidirectional()) {
            uni_in_ = event.stream;
            pipe_->set_in(event.stream);
        } else {
            host_->stack().stop_sending(connection_, event.stream, 0);
            host_->touch();
        }
    }

    void on(const quic::StreamData& event) {
        if (pipe_ && (event.stream == piped_ || event.stream == uni_in_)) {
            pipe_->on_data(event);
            finish_pipe();
            return;
        }
        host_->stack().consume(connection_, event.stream, event.data.size());
        host_->touch();
        if (const auto found = exchanges_.find(event.stream.value); found != exchanges_.end()) {
            found->second.on_data(event);
            if (options_.mode == Mode::hold) output_.write(base::as_text(event.data));
            finish_exchange(found->second);
        }
    }

    void on(const quic::StreamWritable& event) {
        if (pipe_ && event.stream == piped_)
            pipe_->on_writable();
        else if (const auto found = exchanges_.find(event.stream.value); found != exchanges_.end())
            found->second.pump();
    }

    void on(const quic::StreamReset& event) {
        fail("stream " + std::to_string(event.stream.value) + ": the peer reset it with code " +
             std::to_string(event.code));
    }

    void on(const quic::StreamStopped& event) {
        if (pipe_ && event.stream == piped_) {
            pipe_->stop_input();
        } else {
            fail("stream " + std::to_string(event.stream.value) + ": the peer stopped it with code " +
                 std::to_string(event.code));
        }
    }

    // The peer has acknowledged all data and its FIN has arrived.
    void on(const quic::StreamClosed& event) {
        if (event.stream == piped_) {
            sent_all_ = true;
            finish_pipe();
        } else if (const auto found = exchanges_.find(event.stream.value); found != exchanges_.end()) {
            found->second.on_closed();
            finish_exchange(found->second);
        }
    }

    void on(const quic::Closed& event) {
        report_closed(event.reason);
        if (!closing_) {
            const std::string words = event.reason.text.empty() ? "" : ": " + event.reason.text;
            remark(options_.peer.id.short_hex() + ": " + std::string(quic::name(event.reason.cause)) + words);
            exit_code_ = cli::exit_code(cli::Exit::failed);
        }
        closing_ = true;
        stop_input();
        host_->leave();
    }

    void on(const quic::DatagramReceived&) {}
    void on(const quic::PathChanged&) {}
    void on(const quic::PeerQuiet&) {}

    void finish_pipe() {
        if (sent_all_ && pipe_->received_all()) close();
    }

    void finish_exchange(Exchange& exchange) {
        if (!exchange.over()) return;
        const std::int64_t key = exchange.stream().value;
        if (options_.mode == Mode::streams) {
            output_.write("{\"event\":\"stream\",\"index\":" + std::to_string(index_of_[key]) + ",\"bytes\":" +
                          std::to_string(exchange.bytes()) + ",\"sha256\":\"" + exchange.sha256() + "\"}\n");
        }
        exchanges_.erase(key);
        if (exchanges_.empty() && to_open_ == 0) finish_round();
    }

    // Hold mode runs one exchange, idles for the given time, then runs another.
    void finish_round() {
        if (options_.mode != Mode::hold || opened_ == 2) {
            close();
            return;
        }
        runtime_.at(runtime_.now() + options_.hold, base::Duration::zero(), [this] {
            if (!closing_) {
                to_open_ = 1;
                open_exchanges();
            }
        });
    }

    void fail(const std::string& message) {
        if (!closing_) {
            remark(message);
            exit_code_ = cli::exit_code(cli::Exit::failed);
            close();
        }
    }

    // The Closed event then triggers shutdown, which gives the peer time to receive the close.
    void close() {
        if (std::exchange(closing_, true)) return;
        stop_input();
        host_->stack().close(connection_, options_.endpoint.close.code, options_.endpoint.close.reason, host_->now());
        host_->touch();
    }

    // Deferred, because this may run inside the input's own callback.
    void stop_input() {
        runtime_.post([this] {
            input_.reset();
            if (pipe_) pipe_->stop_input();
        });
    }

    void on_terminate() {
        if (closing_) std::_Exit(cli::exit_code(cli::Exit::failed));
        exit_code_ = cli::exit_code(cli::Exit::failed);
        close();
    }

    io::Runtime& runtime_;
    ConnectOptions options_;
    Output output_;
    std::unique_ptr<host::Host> host_;
    quic::ConnectionRef connection_;
    std::optional<StreamPipe> pipe_;
    std::optional<Input> input_;
    std::optional<quic::StreamRef> piped_;
    std::optional<quic::StreamRef> uni_in_;
    base::Bytes block_;
    std::map<std::int64_t, Exchange> exchanges_;
    std::map<std::int64_t, std::uint64_t> index_of_;
    std::uint64_t to_open_ = 0;
    std::uint64_t opened_ = 0;
    bool sent_all_ = false;
    bool closing_ = false;
    int exit_code_ = 0;
};

base::Status read_mode(const cli::Parsed& parsed, ConnectOptions& options) {
    const int given = static_cast<int>(parsed.has("--streams")) + static_cast<int>(parsed.has("--hold")) +
                      static_cast<int>(parsed.has("--uni"));
    if (given > 1) return base::invalid("--streams, --hold, --uni: at most one of them");
    const auto streams = base::parse_number("--streams", parsed.text("--streams", "1"), 1, kStreamsMax);
    const auto hold = base::parse_duration("--hold", parsed.text("--hold", "0s"), {base::Duration::zero(), kHoldMax});
    if (!streams || !hold) return tl::unexpected(!streams ? streams.error() : hold.error());
    options.streams = *streams;
    options.hold = *hold;
    options.mode = parsed.has("--streams") ? ConnectOptions::Mode::streams
                   : parsed.has("--hold")  ? ConnectOptions::Mode::hold
                   : parsed.has("--uni")   ? ConnectOptions::Mode::uni
                                           : ConnectOptions::Mode::pipe;
    return {};
}

int run_connect(const cli::Parsed& parsed) {
    ConnectOptions options;
    auto peer = wire::parse_dialable_ticket(parsed.positionals[0]);
    if (!peer) return cli::fail_with(peer.error());
    auto settings = app_settings(parsed);
    if (!settings) return cli::fail_with(settings.error());
    options.peer = std::move(*peer);
    options.endpoint = std::move(*settings);
    if (const auto read = read_mode(parsed, options); !read) return cli::fail_with(read.error());
    io::Runtime runtime;
    Dialer dialer(runtime, std::move(options));
    if (const auto started = dialer.start(); !started) return cli::fail_with(started.error());
    runtime.run();
    return dialer.finish();
}

}  // namespace

Command connect_command() {
    return {.name = "iroh connect",
            .arguments = {"TICKET", 1, 1},
            .summary = "dial a ticket and join one stream to stdin and stdout",
            .details =
                "Ends when both sides have ended the stream, closes with the given code and reason, and prints one "
                "line `closed` on stderr.",
            .codes = "0 done, 1 not reached, refused or cut off, 2 usage",
            .flags = joined_flags({{"--streams", cli::Arity::one, "N",
                                    "send all of stdin on N streams at once; print size and SHA-256 of each echo"},
                                   {"--hold", cli::Arity::one, "TIME",
                                    "send stdin, print the echo, stay idle this long, and do it once more"},
                                   {"--uni", cli::Arity::none, "", "one unidirectional stream each way instead"}},
                                  app_flags()),
            .run = run_connect};
}

}  // namespace grapevine::apps
