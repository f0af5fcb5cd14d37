// `grapevine debug bench`: sends load from a running node to a name, and reports latency and outcomes.

#include <chrono>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "cli/command.hpp"
#include "cli/send/load_view.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::uint64_t kBenchRateMax = 1'000'000;
constexpr std::uint64_t kBytesMax = 61'440;
constexpr std::uint64_t kUnansweredMax = 16'384;
constexpr base::Duration kForMax = std::chrono::hours(30 * 24);
// Timeout for each line. Progress arrives every second, but the final report waits for the messages' deadline.
constexpr base::Duration kSilenceMax = std::chrono::seconds(10);

// Copies the numeric flags into `request`. --max sets the rate to 0.
base::Status read_numbers(const cli::Parsed& parsed, object& request) {
    struct Number {
        const char* flag;
        const char* fallback;
        std::uint64_t low, high;
        const char* member;
    };
    static constexpr Number kNumbers[] = {{"--rate", "1000", 1, kBenchRateMax, "rate"},
                                          {"--unanswered", "2048", 1, kUnansweredMax, "unanswered_max"}};
    for (const Number& number : kNumbers) {
        const auto value =
            base::parse_number(number.flag, parsed.text(number.flag, number.fallback), number.low, number.high);
        if (!value) return tl::unexpected(value.error());
        request[number.member] = *value;
    }
    const auto size = parsed.text("--size") == "0" ? 0 : base::parse_size("--size", parsed.text("--size", "200B"));
    if (!size) return tl::unexpected(size.error());
    if (*size > kBytesMax) return base::invalid("--size: at most 60KiB");
    request["payload_bytes"] = *size;
    const auto deadline = query_timeout(parsed, "10s", kDeadlineMax);
    if (!deadline) return tl::unexpected(deadline.error());
    request["deadline_ms"] = base::in_ms(*deadline);
    if (parsed.has("--max")) {
        if (parsed.has("--rate")) return base::invalid("--max, --rate: one of them");
        request["rate"] = 0;
        if (!parsed.has("--unanswered")) request["unanswered_max"] = 256;
    }
    return {};
}

base::Result<object> request_of(const cli::Parsed& parsed) {
    object request;
    request["op"] = "produce";
    request["name"] = cli::json_text(parsed.positionals[0]);
    request["kind"] = parsed.has("--request") ? "request" : "send";
    if (const auto read = read_numbers(parsed, request); !read) return tl::unexpected(read.error());
    const auto time =
        base::parse_duration("--for", parsed.text("--for", "10s"), {std::chrono::milliseconds(1), kForMax});
    if (!time) return tl::unexpected(time.error());
    request["duration_ms"] = base::in_ms(*time);
    request["ordered"] = parsed.has("--ordered");
    request["idempotent"] = parsed.has("--idempotent");
    if (parsed.has("--outcomes")) {
        std::error_code error;
        const auto path = std::filesystem::absolute(parsed.text("--outcomes"), error);
        request["outcomes_file"] = cli::json_text(error ? parsed.text("--outcomes") : path.string());
    }
    return request;
}

// True if every scheduled message was submitted and acknowledged.
bool went_well(const object& answer) {
    const LoadView view = read_load(answer);
    return view.submitted == view.acknowledged && view.due == view.submitted;
}

int show_end(const cli::Parsed& parsed, const base::Result<Reply>& reply, Screen& screen) {
    if (!reply) return fail_query(reply.error());
    if (parsed.has("--json")) {
        if (print(reply->line + "\n") != 0) return cli::exit_code(cli::Exit::failed);
    } else {
        screen.draw(load_lines(inspect_terminal(io::kStdout), reply->value));
    }
    return went_well(reply->value) ? 0 : cli::exit_code(cli::Exit::failed);
}

int follow(const cli::Parsed& parsed, host::ControlClient& client, base::Duration patience) {
    Screen screen(io::kStdout);
    while (true) {
        const auto line = client.next_line(patience);
        const auto object = line ? base::parse_json_object("node", *line) : tl::unexpected(line.error());
        if (!object || !object->contains("event")) return show_end(parsed, read_reply(line), screen);
        if (parsed.has("--json")) {
            if (print(*line + "\n") != 0) return cli::exit_code(cli::Exit::failed);
        } else if (inspect_terminal(io::kStdout).live) {
            screen.draw({load_progress(*object)});
        }
    }
}

int run_bench(const cli::Parsed& parsed) {
    const auto request = request_of(parsed);
    if (!request) return cli::fail_with(request.error());
    auto node = connect_nearest(parsed, Target::nodes);
    if (!node) return fail_query(node.error());
    if (const auto sent = node->socket.send(boost::json::serialize(*request), kSilenceMax); !sent)
        return fail_query(sent.error());
    return follow(parsed, node->socket, kSilenceMax);
}

}  // namespace

Command bench_command() {
    return {
        .name = "debug bench",
        .arguments = {"NAME", 1, 1},
        .summary = "send at a rate from a running node, and show latency and outcomes",
        .details =
            "NAME as for send. The loop is open: the rate says when each message is due, and latency counts from that "
            "moment to the acknowledgement, so that a stall is not hidden (no coordinated omission). (Above "
            "1,000 a second, those of a millisecond are due together.) With --max the loop is closed: --unanswered "
            "messages are always in flight, and latency counts from the submission. At the end every message has "
            "exactly one outcome; one without is shown as lost.",
        .codes =
            "0 all that was due was submitted and acknowledged, 1 not all or failed, 2 usage, 4 no such running node, "
            "5 denied, 124 the node does not answer",
        .flags = joined_flags(
            {{"--rate", cli::Arity::one, "N", "messages a second", "1000"},
             {"--max", cli::Arity::none, "", "as fast as answers come, instead of a rate"},
             {"--for", cli::Arity::one, "TIME", "how long: 500ms, 30s, 5m", "10s"},
             {"--size", cli::Arity::one, "SIZE", "of each message", "200B"},
             {"--request", cli::Arity::none, "", "requests, with a reply, instead of sends"},
             {"--ordered", cli::Arity::none, "", "in order with the node's other ordered messages to NAME"},
             {"--idempotent", cli::Arity::none, "",
              "may be handled twice: retry at other instances if the outcome is in doubt"},
             {"--unanswered", cli::Arity::one, "N", "the most messages in flight (default 2048, with --max 256)"},
             {"--outcomes", cli::Arity::one, "FILE",
              "append 18 bytes for each: incarnation, sequence (big endian), outcome, handled"},
             {"--json", cli::Arity::none, "", "one JSON object a second, and one at the end"}},
            query_flags()),
        .run = run_bench};
}

}  // namespace grapevine::apps
