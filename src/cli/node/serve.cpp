// `grapevine serve`: a node that answers messages, for trying things.

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/cpp/node_main.hpp"
#include "base/durations.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/node/exec_jobs.hpp"
#include "cli/node/handled_log.hpp"

namespace grapevine::apps {
namespace {

constexpr std::uint64_t kAtOnceMax = 4096;
constexpr std::uint64_t kExecAtOnceMax = 256;
// The upper bound is the longest message deadline.
constexpr base::DurationRange kTimes{std::chrono::milliseconds(1), std::chrono::seconds(60)};

struct ServeOptions {
    std::optional<ExecOptions> exec;  // If absent, the node echoes.
    std::optional<HandledLog> log;
    base::Duration delay{};
    ServiceOptions service;
};

// Shared by all copies of the handler. It is destroyed with the node, before the loop.
class Server {
public:
    Server(Loop& loop, ServeOptions options) : loop_(loop), options_(std::move(options)), echo_(echo_handler()) {
        if (options_.exec) jobs_.emplace(loop.runtime(), *options_.exec);
    }

    // `server` is the reference that the handler owns.
    static void handle(const std::shared_ptr<Server>& server, const Incoming& incoming, const Answerer& answer) {
        if (server->options_.log) {
            if (const auto added = server->options_.log->add(incoming); !added) {
                const std::string& text = added.error().message;
                return answer({Answer::Disposition::failed, {text.begin(), text.end()}});
            }
        }
        const base::Duration delay = server->options_.delay;
        if (delay == base::Duration::zero()) return server->work(incoming, answer);
        server->loop_.after(delay, [weak = std::weak_ptr(server), incoming, answer, delay] {
            if (const auto alive = weak.lock()) {
                Incoming later = incoming;
                later.time_left -= delay;
                alive->work(later, answer);
            }
        });
    }

private:
    void work(const Incoming& incoming, const Answerer& answer) {
        if (jobs_)
            jobs_->run(incoming, answer);
        else
            echo_(incoming, answer);
    }

    Loop& loop_;
    ServeOptions options_;
    Handler echo_;
    std::optional<ExecJobs> jobs_;
};

base::Status read_exec(const cli::Parsed& parsed, ServeOptions& options) {
    if (!parsed.has("--exec")) {
        return parsed.has("--exec-timeout") ? base::Status(base::invalid("--exec-timeout: needs --exec"))
                                            : base::Status();
    }
    if (parsed.has("--echo")) return base::invalid("--echo, --exec: one of them");
    const auto time = base::parse_duration("--exec-timeout", parsed.text("--exec-timeout", "10s"), kTimes);
    if (!time) return tl::unexpected(time.error());
    options.exec.emplace();
    options.exec->command = parsed.text("--exec");
    options.exec->time_max = *time;
    return {};
}

base::Status read_log(const cli::Parsed& parsed, ServeOptions& options) {
    if (parsed.has("--record") && parsed.has("--count")) return base::invalid("--record, --count: one of them");
    const bool lines = parsed.has("--record");
    if (!lines && !parsed.has("--count")) return {};
    auto log = HandledLog::open(parsed.text(lines ? "--record" : "--count"),
                                lines ? HandledLog::Format::lines : HandledLog::Format::binary);
    if (!log) return tl::unexpected(log.error());
    options.log.emplace(std::move(*log));
    return {};
}

base::Status read_service(const cli::Parsed& parsed, ServeOptions& options) {
    if (parsed.has("--delay")) {
        const auto delay = base::parse_duration("--delay", parsed.text("--delay"), kTimes);
        if (!delay) return tl::unexpected(delay.error());
        options.delay = *delay;
    }
    const std::string fallback = options.exec ? std::to_string(ExecOptions{}.jobs_max) : "64";
    const auto at_once = base::parse_number("--at-once", parsed.text("--at-once", fallback), 1,
                                            options.exec ? kExecAtOnceMax : kAtOnceMax);
    if (!at_once) return tl::unexpected(at_once.error());
    options.service.concurrency = static_cast<std::uint32_t>(*at_once);
    options.service.allow = parsed.list("--callers");
    const bool only_echoes = !options.exec && !parsed.has("--record") && !parsed.has("--count");
    if (only_echoes && options.service.allow.empty()) options.service.allow = {"*"};
    if (options.exec) options.exec->jobs_max = *at_once;
    return {};
}

int run_serve(const cli::Parsed& parsed) {
    const bool chosen = parsed.has("--echo") || parsed.has("--exec") || parsed.has("--record") || parsed.has("--count");
    if (!chosen) return cli::fail_usage("serve: one of --echo, --exec, --record or --count is required");
    ServeOptions options;
    for (const auto read : {read_exec, read_service, read_log})
        if (const auto done = read(parsed, options); !done) return cli::fail_with(done.error());
    NodePreset preset;
    // on_start runs once, so it can move from the options.
    const auto held = std::make_shared<ServeOptions>(std::move(options));
    preset.on_start = [held](Node& node) {
        const ServiceOptions service = held->service;
        const auto server = std::make_shared<Server>(node.loop(), std::move(*held));
        return node.serve(
            "",
            [server](const Incoming& incoming, const Answerer& answer) { Server::handle(server, incoming, answer); },
            service);
    };
    return cli::run_node(preset, parsed);
}

}  // namespace

Command serve_command() {
    const cli::CommandLine line = cli::node_command_line({}, "serve");
    return {
        .name = line.name,
        .arguments = {line.arguments},
        .summary = "run one node that answers messages, for trying things",
        .details =
            "Runs a node like `grapevine node`, and handles all messages sent to it. --echo answers a request with "
            "its own text. --exec gives each message to a command of the shell: the payload is its stdin, its stdout "
            "the reply; any exit code but 0 fails the message, with the last line of its stderr as the text. "
            "$GRAPEVINE_FROM is the sender's id, $GRAPEVINE_NAME the name as addressed, $GRAPEVINE_KIND send or "
            "request. --record and --count log each message before it is answered; used alone, they imply --echo.",
        .closing =
            "Exit codes: 0 stopped on request, 1 failed, 2 usage, 4 and 5 the file of --record or --count cannot be "
            "opened",
        .flags = joined_flags(
            {{"--echo", cli::Arity::none, "", "answer a request with its own payload, acknowledge the rest"},
             {"--exec", cli::Arity::one, "CMD", "answer each message by running this command in the shell"},
             {"--exec-timeout", cli::Arity::one, "TIME", "kill a command that takes longer", "10s"},
             {"--callers", cli::Arity::many, "WHO",
              "who may call, as for --allow (default: all with --echo or in an open mesh, else nobody)"},
             {"--at-once", cli::Arity::one, "N", "messages handled concurrently (default 64, with --exec 4)"},
             {"--delay", cli::Arity::one, "TIME", "wait this long before each answer: a slow consumer"},
             {"--record", cli::Arity::one, "FILE", "append a line for each message: sender, incarnation, sequence"},
             {"--count", cli::Arity::one, "FILE", "the same in 48 bytes: id, incarnation, sequence, big endian"}},
            line.flags),
        .run = run_serve};
}

}  // namespace grapevine::apps
