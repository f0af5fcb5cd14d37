// `grapevine send` and `grapevine request`: a message from a running node to another, by name.

#include <string>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

// docs/concepts/delivery.md.
constexpr Ending kEndings[] = {
    {"unknown_mesh", "no such mesh is known", cli::Exit::not_found},
    {"no_such_node", "no such node", cli::Exit::not_found},
    {"ambiguous", "matches several nodes", cli::Exit::usage},
    {"unreachable", "cannot be reached", cli::Exit::not_ready},
    {"refused", "refused: nobody there handles it, or this node is not admitted", cli::Exit::denied},
    {"handler_failed", "its handler failed", cli::Exit::failed},
    {"too_large", "the message is too large for its handler", cli::Exit::usage},
    {"peer_busy", "too busy to take it", cli::Exit::not_ready},
    {"deadline", "no answer in time", cli::Exit::timed_out},
    {"in_doubt", "the receiver was lost while it had the message: it may have been handled", cli::Exit::failed},
    {"cancelled", "cancelled", cli::Exit::failed},
};

constexpr std::size_t kWhyNotMax = 512;  // Characters.

int complain_of(const object& answer, const std::string& name, const std::string& asked) {
    const std::string ending = text_in(answer, "ending");
    const auto text = base::base64_decode(text_in(answer, "payload_base64"));
    std::string more = text && !text->empty() ? ": " + base::printable(base::to_text(*text)) : "";
    if (const std::string why_not = text_in(answer, "why_not"); !why_not.empty())
        more += ": " + base::printable(why_not, kWhyNotMax);
    if (text_in(answer, "handled") == "maybe" && ending != "in_doubt") more += " (it may have been handled)";
    return complain_of_ending(kEndings, ending, more, name, asked);
}

std::string words_of(const cli::Parsed& parsed, const object& answer) {
    if (parsed.command == "request") {
        const auto reply = base::base64_decode(text_in(answer, "payload_base64"));
        return reply ? base::to_text(*reply) + (parsed.has("--raw") ? "" : "\n") : "";
    }
    return parsed.has("--quiet") ? ""
                                 : "acknowledged by " + text_in(answer, "peer_name") + " in " +
                                       milliseconds_text(real_in(answer, "elapsed_us")) + "\n";
}

int run_send(const cli::Parsed& parsed) {
    const auto deadline = query_timeout(parsed, "10s", kDeadlineMax);
    if (!deadline) return cli::fail_with(deadline.error());
    const auto payload = payload_at(parsed, 1, "message");
    if (!payload) return cli::fail_with(payload.error());
    const std::string& name = parsed.positionals[0];
    auto node = connect_nearest(parsed, Target::nodes);
    const std::string asked = node ? node->name : "";
    if (node) node->timeout = *deadline + kAnswerSlack;
    const object request{{"op", parsed.command},
                         {"name", cli::json_text(name)},
                         {"payload_base64", base::base64_encode(base::as_bytes(*payload))},
                         {"deadline_ms", base::in_ms(*deadline)},
                         {"ordered", parsed.has("--ordered")},
                         {"idempotent", parsed.has("--idempotent")}};
    const auto reply = ask(std::move(node), boost::json::serialize(request));
    const bool done = reply && text_in(reply->value, "ending") == "acknowledged";
    const int shown =
        show_reply(parsed, reply, [&](const object& answer) { return done ? words_of(parsed, answer) : ""; });
    return shown != 0 || done ? shown : complain_of(reply->value, name, asked);
}

Command delivery_command(std::string name, std::string summary, std::string details) {
    return {.name = std::move(name),
            .arguments = {"NAME [TEXT|-]", 1, 2},
            .summary = std::move(summary),
            .details = std::move(details),
            .codes =
                "0 acknowledged, 1 failed or in doubt, 2 usage, 3 unreachable or busy, 4 not found, 5 refused, 124 no "
                "answer in time",
            .flags = joined_flags(
                {{"--ordered", cli::Arity::none, "", "in order with the node's other ordered messages to NAME"},
                 {"--idempotent", cli::Arity::none, "",
                  "may be handled twice: retry at other instances if the outcome is in doubt"},
                 {"--quiet", cli::Arity::none, "", "print nothing on success"},
                 {"--json", cli::Arity::none, "", "one JSON object: ending, peer, attempts, time, reply"}},
                query_flags()),
            .run = run_send};
}

}  // namespace

Command send_command() {
    return delivery_command(
        "send", "deliver a message from a running node to another",
        "NAME is a node (home.db.239dc9), any of a type (home.db), or an id. Without TEXT, or with -, the message is "
        "read from stdin, up to 60 KiB. Success means that the receiving application acknowledged it.");
}

Command request_command() {
    Command command = delivery_command("request", "deliver a message, and print the reply",
                                       "As send; the reply goes to stdout, followed by a newline.");
    command.flags.push_back({"--raw", cli::Arity::none, "", "no newline after the reply, which may be binary"});
    return command;
}

}  // namespace grapevine::apps
