// `grapevine iroh gossip`: the C++ counterpart of iroh-gossip's chat example.

#include <deque>
#include <memory>
#include <optional>

#include <grapevine/endpoint.hpp>
#include <grapevine/loop.hpp>

#include "api/cpp/convert.hpp"
#include "api/toolkit/json.hpp"
#include "base/bytes.hpp"
#include "base/encoding.hpp"
#include "base/ids.hpp"
#include "cli/command.hpp"
#include "cli/shared/stdio.hpp"
#include "cli/streams/app_endpoint.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kContentMax = 4057;  // Largest content iroh-gossip delivers.
constexpr std::size_t kOutputPendingMax =
    16 * 1024 * 1024;  // Buffered for a slow reader. Further events are dropped and reported.

std::string neighbor_line(std::string_view event, std::string_view peer) {
    return cli::json_line({{"event", event}, {"peer", peer}});
}

// Connects one swarm on one endpoint to standard input and output. Input is held back while the swarm has no neighbour,
// because a broadcast would reach nobody.
class Chat : public SwarmListener {
public:
    Chat(Loop& loop, std::string swarm)
        : loop_(loop), swarm_(std::move(swarm)), output_(loop.runtime(), io::kStdout), lines_(kContentMax) {
        output_.on_progress([this] { on_output_progress(); });
    }

    Status start(const EndpointOptions& options, const std::vector<std::string>& tickets) {
        auto endpoint = Endpoint::create(loop_, options);
        if (!endpoint) return tl::unexpected(endpoint.error());
        endpoint_ = std::move(*endpoint);
        if (auto joined = endpoint_->join(swarm_, tickets, *this); !joined) return joined;
        emit(endpoint_ready_line(endpoint_->id(), endpoint_->ticket(), endpoint_->addresses()));
        input_.emplace(loop_.runtime(), io::kStdin, [this](std::string_view data) { on_input(data); });
        neighbors_ == 0 ? input_->pause() : input_->resume();
        loop_.runtime().on_signal(io::kEndSignals, [this](io::Signal) {
            io::note_end_asked();
            on_terminate();
        });
        return {};
    }

    // The exit code: failure if input was left unsent.
    [[nodiscard]] int code() const { return code_; }

    void on_received(std::string_view, std::span<const std::uint8_t> content, std::string_view from) override {
        emit(cli::json_line(
            {{"event", "received"}, {"content", cli::json_text(base::as_text(content))}, {"from", from}}));
    }

    void on_neighbor_up(std::string_view, std::string_view peer) override {
        emit(neighbor_line("neighbor_up", peer));
        if (neighbors_++ == 0 && input_) send_waiting();
    }

    void on_neighbor_down(std::string_view, std::string_view peer) override {
        emit(neighbor_line("neighbor_down", peer));
        if (neighbors_ == 0) return;
        if (--neighbors_ == 0 && input_) input_->pause();
    }

    void on_room(std::string_view) override { send_waiting(); }
    void on_neighbor_behind(std::string_view, std::string_view peer) override {
        emit(neighbor_line("neighbor_behind", peer));
    }
    void on_neighbor_missed(std::string_view, std::string_view peer, std::uint64_t messages) override {
        emit(cli::json_line({{"event", "neighbor_missed"}, {"peer", peer}, {"messages", messages}}));
    }

    void finish() { output_.finish(); }

private:
    void emit(const std::string& line) {
        if (output_.pending() + line.size() > kOutputPendingMax) {
            ++lagged_;
            return;
        }
        output_.write(line);
        if (output_.broken()) loop_.stop();
    }

    void on_output_progress() {
        if (output_.broken())
            loop_.stop();
        else if (lagged_ > 0 && output_.pending() < kOutputPendingMax / 2)
            output_.write(cli::json_line({{"event", "lagged"}, {"missed", std::exchange(lagged_, 0)}}));
    }

    // The node keeps serving its swarm after the end of the input.
    void on_input(std::string_view data) {
        const auto line = [this](std::string_view content) { waiting_.emplace_back(content); };
        const auto too_long = [] {
            remark("standard input: a line is longer than " + std::to_string(kContentMax) + " bytes, not sent");
        };
        data.empty() ? lines_.finish(line, too_long) : lines_.push(data, line, too_long);
        send_waiting();
    }

    // Reading pauses until all earlier lines have been broadcast.
    void send_waiting() {
        if (leaving_) return;
        while (neighbors_ > 0 && !waiting_.empty()) {
            const std::string& content = waiting_.front();
            const auto sent = endpoint_->broadcast(swarm_, base::as_bytes(content));
            if (!sent && sent.error().code == Error::Code::exhausted) break;  // on_room() follows.
            if (!sent) remark("'" + base::printable(content, 40) + "': " + sent.error().message);
            waiting_.pop_front();
        }
        neighbors_ > 0 && waiting_.empty() ? input_->resume() : input_->pause();
    }

    void on_terminate() {
        if (std::exchange(leaving_, true)) std::_Exit(cli::exit_code(cli::Exit::failed));
        if (input_) input_->pause();
        const bool has_more = io::unread_bytes(io::kStdin) > 0;
        if (!waiting_.empty() || has_more) {
            remark("standard input: " + std::to_string(waiting_.size()) + " lines were read and not sent" +
                   (has_more ? ", and more was not read" : ""));
            code_ = cli::exit_code(cli::Exit::failed);
        }
        endpoint_->leave(swarm_);
        endpoint_->shutdown([this] { loop_.stop(); });
    }

    Loop& loop_;
    std::string swarm_;
    Output output_;
    LineSplitter lines_;
    std::optional<Input> input_;
    std::size_t neighbors_ = 0;
    std::deque<std::string> waiting_;  // Lines that were read and not sent: at most what one read brings.
    std::uint64_t lagged_ = 0;         // Events that a slow reader of standard output has lost.
    bool leaving_ = false;
    int code_ = 0;
    std::unique_ptr<Endpoint> endpoint_;  // Declared last: its callbacks use the members above.
};

base::Result<EndpointOptions> endpoint_options(const cli::Parsed& parsed) {
    EndpointOptions options;
    options.bind = parsed.list("--bind");
    for (const std::string& text : options.bind)
        if (const auto addr = wire::parse_bind(text); !addr) return base::invalid("--bind: " + addr.error().message);
    options.relays = parsed.list("--relay");
    options.relay_ca = parsed.text("--relay-ca");
    if (parsed.has("--key")) {
        options.key_file = parsed.text("--key");
        if (options.key_file.empty()) return base::invalid("--key: must not be empty");
    }
    return options;
}

base::Status check_ticket(std::string_view what, std::string_view ticket) {
    const auto addr = wire::parse_dialable_ticket(ticket);
    return addr ? base::Status{} : base::Status(base::invalid(std::string(what) + ": " + addr.error().message));
}

// Reports an error of the public library, and returns the exit code.
int fail_public(const Error& error) {
    return cli::fail_with({static_cast<base::ErrorCode>(error.code), error.message});
}

int run_gossip(const cli::Parsed& parsed) {
    const std::string swarm = parsed.text("--topic");
    if (swarm.empty()) return cli::fail_usage("--topic: is required");
    const auto id = base::SwarmId::parse(swarm);
    if (!id || swarm.size() != 2 * base::kIdBytes)
        return cli::fail_usage("--topic: '" + base::printable(swarm) + "' is not 64 hex characters");
    const auto options = endpoint_options(parsed);
    if (!options) return cli::fail_with(options.error());
    for (const std::string& ticket : parsed.list("--join"))
        if (const auto checked = check_ticket("--join", ticket); !checked) return cli::fail_with(checked.error());
    Loop loop;
    Chat chat(loop, id->hex());
    if (const auto started = chat.start(*options, parsed.list("--join")); !started) return fail_public(started.error());
    loop.run();
    chat.finish();
    return chat.code();
}

}  // namespace

Command gossip_command() {
    return {.name = "iroh gossip",
            .arguments = {"--topic HEX64", 0, 0},
            .summary = "broadcast each line of stdin on a swarm and print its events",
            .details =
                "Prints JSON lines: ready (with ticket), neighbor_up, neighbor_down, received (with content and from), "
                "lagged (the number of events dropped because stdout was not read), neighbor_behind (a neighbour is "
                "too slow) and neighbor_missed (the number of messages that it lost). Input is paused while the swarm "
                "has no neighbour, or earlier messages are backed up. It keeps running after the "
                "end of input, until SIGTERM or SIGINT.",
            .codes = "0 stopped on request, 1 failed, 2 usage",
            .flags = joined_flags(
                {{"--topic", cli::Arity::one, "HEX64", "the id of the swarm, which iroh calls a topic; required"},
                 {"--join", cli::Arity::many, "TICKET", "a member to join through"}},
                endpoint_flags()),
            .run = run_gossip};
}

}  // namespace grapevine::apps
