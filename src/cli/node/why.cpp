// `grapevine why`: shows what running nodes know about a name, or what two nodes know about each other.

#include <algorithm>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/node_registry.hpp"
#include "net/wire/addr.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/forward/forward_rules.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kTextMax = 1024;

std::string with_spaces(std::string text) {
    std::replace(text.begin(), text.end(), '_', ' ');
    return text;
}

std::string ago(std::uint64_t milliseconds) {
    return duration_text(milliseconds) + " ago";
}

std::string names_in(const object& row, std::string_view key) {
    return base::joined(texts_in(row, key), ", ", [](const std::string& name) { return base::printable(name); });
}

Tint tint_of(const object& answer) {
    const std::string acquaintance = text_in(answer, "acquaintance");
    if (acquaintance == "member") {
        const object* digest = object_in(answer, "digest");
        return digest != nullptr && names_in(*digest, "suspected_by").empty() ? Tint::good : Tint::warn;
    }
    return acquaintance == "gone" ? Tint::bad : Tint::plain;
}

void append_line(std::string& out, std::string_view label, const std::string& text) {
    if (text.empty()) return;
    std::string head(label);
    head.resize(std::max<std::size_t>(head.size() + 1, 13), ' ');
    out += "  " + head + text + "\n";
}

std::string known_text(const object& answer) {
    const object* known = object_in(answer, "known");
    if (known == nullptr) return {};
    const std::string teller = text_in(*known, "told_by");
    return ago(number_in(*known, "ago_ms")) + ", by " + text_in(*known, "via") +
           (teller.empty() ? "" : " from " + base::printable(teller));
}

std::string digest_text(const object& answer) {
    const object* digest = object_in(answer, "digest");
    if (digest == nullptr || text_in(answer, "acquaintance") == "self") return {};
    return ago(number_in(*digest, "age_ms")) + ", sequence " + std::to_string(number_in(*digest, "sequence"));
}

std::string overlay_text(const object& answer) {
    if (text_in(answer, "acquaintance") != "member") return {};
    if (!flag_in(answer, "neighbor")) return "not a neighbour";
    return flag_in(answer, "eager") ? "a neighbour, eager" : "a neighbour, lazy";
}

std::string connection_text(const object& row) {
    if (text_in(row, "state") != "up")
        return text_in(row, "for") + ": being dialled for " + duration_text(number_in(row, "since_ms"));
    return text_in(row, "for") + ": " + text_in(row, "remote") + ", " + text_in(row, "origin") + ", up " +
           duration_text(number_in(row, "since_ms")) + ", rtt " + milliseconds_text(real_in(row, "rtt_us")) +
           ", last packet " + ago(number_in(row, "silence_ms")) + ", " +
           std::to_string(number_in(row, "packets_lost")) + " lost";
}

std::string guess_text(const object& row) {
    const std::string state = text_in(row, "guess");
    const std::string when = ago(number_in(row, "asked_ago_ms"));
    const std::string tried = std::to_string(number_in(row, "asked")) + " tried " + when;
    if (state == "running") return "being guessed, " + tried;
    if (state == "hit") return "guessed, " + tried;
    if (state == "missed") return "no answer, " + tried;
    return "not guessed, because this node's NAT also uses random ports";
}

std::string path_text(const object& row) {
    std::string out = text_in(row, "remote") + (flag_in(row, "predicted") ? " (its router may use it next): " : ": ");
    if (row.contains("guess"))
        out += guess_text(row);
    else if (flag_in(row, "active"))
        out += flag_in(row, "in_doubt") ? "in use, and in doubt" : "in use";
    else if (row.contains("answered_ago_ms") &&
             (!row.contains("asked_ago_ms") || number_in(row, "answered_ago_ms") <= number_in(row, "asked_ago_ms")))
        out += "spare, answered " + ago(number_in(row, "answered_ago_ms"));
    else if (row.contains("asked_ago_ms"))
        out += "no answer, asked " + ago(number_in(row, "asked_ago_ms"));
    else
        out += "not tried";
    if (row.contains("rtt_us")) out += ", rtt " + milliseconds_text(real_in(row, "rtt_us"));
    return out;
}

std::string address_text(const object& row) {
    std::string out = text_in(row, "addr") + " (" + with_spaces(text_in(row, "source")) + "): ";
    const std::string fate = text_in(row, "fate");
    if (fate.empty())
        out += "not tried";
    else if (fate == "in_use")
        out += "in use";
    else
        out += with_spaces(fate) + ", " + ago(number_in(row, "tried_ago_ms"));
    if (row.contains("worked_ago_ms")) out += "; worked last " + ago(number_in(row, "worked_ago_ms"));
    return out;
}

std::string events_table(const Terminal& terminal, const object& answer) {
    std::vector<std::vector<Cell>> rows;
    for_each_row(answer, "events", [&](const object& row) {
        const std::string who = names_in(row, "who");
        const std::uint64_t times = number_in(row, "times");
        std::string text = base::printable(text_in(row, "text"), kTextMax);
        if (!who.empty()) text += (text.empty() ? "by " : ", by ") + who;
        if (times > 1)
            text += " (" + std::to_string(times) + " times, first " + ago(number_in(row, "first_ago_ms")) + ")";
        rows.push_back({{ago(number_in(row, "ago_ms"))}, {with_spaces(text_in(row, "kind"))}, {std::move(text)}});
    });
    std::string out;
    for (const std::string& line :
         rows.empty() ? std::vector<std::string>()
                      : table_lines(terminal, {{"WHEN", Align::right}, {"WHAT"}, {"DETAIL"}}, std::move(rows))) {
        out += "  " + line + "\n";
    }
    return out;
}

std::string history_of_peer(const Terminal& terminal, const object& answer) {
    const std::string id = text_in(answer, "id").substr(0, 10);
    std::string out = tinted(terminal, Tint::bold, base::printable(text_in(answer, "name"))) +
                      (id.empty() ? "" : " (" + id + ")") + ", as " + base::printable(text_in(answer, "by")) +
                      " tells it\n";
    out += "  " + tinted(terminal, tint_of(answer), base::printable(text_in(answer, "verdict"), kTextMax)) + "\n";
    const std::size_t head = out.size();
    append_line(out, "known since", known_text(answer));
    append_line(out, "digest", digest_text(answer));
    append_line(out, "overlay", overlay_text(answer));
    for_each_row(answer, "connections",
                 [&](const object& row) { append_line(out, "connection", connection_text(row)); });
    for_each_row(answer, "paths", [&](const object& row) { append_line(out, "path", path_text(row)); });
    for_each_row(answer, "addresses", [&](const object& row) { append_line(out, "address", address_text(row)); });
    if (out.size() > head) out.insert(head, "\n");
    const std::string events = events_table(terminal, answer);
    if (!events.empty()) out += "\n" + events;
    if (const std::uint64_t forgotten = number_in(answer, "forgotten"); forgotten > 0)
        out += "  and " + std::to_string(forgotten) + " older entries that are not kept\n";
    return out;
}

std::string question_about(const std::string& name) {
    return boost::json::serialize(object{{"op", "why"}, {"name", cli::json_text(name)}});
}

int show(const cli::Parsed& parsed, const base::Result<Reply>& reply) {
    return show_reply(parsed, reply,
                      [](const object& answer) { return history_of_peer(inspect_terminal(io::kStdout), answer); });
}

// Extracts the id from a ticket or a prefixed dumbpipe name.
std::string subject_of(const std::string& word) {
    if (const auto ticket = wire::parse_ticket(word)) return ticket->id.hex();
    return word.substr(word.starts_with(services::forward::kDumbpipePrefix) ? services::forward::kDumbpipePrefix.size()
                                                                            : 0);
}

int run_one(const cli::Parsed& parsed) {
    const std::string about = subject_of(parsed.positionals[0]);
    if (about.find('/') != std::string::npos || about.ends_with(".internal")) return run_why_service(parsed);
    const Summary summary{question_about(about), {{"VERDICT"}}, [](const object& answer) {
                              return Summary::Rows{{{text_in(answer, "verdict"), tint_of(answer)}}};
                          }};
    if (const auto code = parsed.has("--all") ? show_many(parsed, parsed.text("--node"), summary) : std::nullopt)
        return *code;
    // Ask another member of the mesh, which knows more about the node than the node itself.
    const auto reply = ask(connect_nearest(parsed, Target::any), question_about(about));
    const int shown = show(parsed, reply);
    const bool has_history =
        reply && (text_in(reply->value, "acquaintance") != "unknown" || reply->value.contains("events"));
    return shown == 0 && !has_history ? cli::exit_code(cli::Exit::not_found) : shown;
}

// Asks each of the two nodes about the other. One answer is enough, because the other node may be the one that is gone.
int run_pair(const cli::Parsed& parsed) {
    for (const std::string& name : parsed.positionals)
        if (const auto named = check_target(name, Target::any); !named) return cli::fail_with(named.error());
    std::array ends{connect_named(parsed, parsed.positionals[0]), connect_named(parsed, parsed.positionals[1])};
    for (const auto& end : ends)
        if (!end && end.error().code == base::ErrorCode::invalid) return cli::fail_with(end.error());
    std::vector<base::Error> errors;
    for (std::size_t i = 0; i < 2; ++i) {
        // The other's full name is used if it is known, because a host name means nothing in another mesh.
        const std::string other = ends[1 - i] ? ends[1 - i]->name : parsed.positionals[1 - i];
        const auto reply = ends[i] ? ends[i]->ask(question_about(other)) : tl::unexpected(ends[i].error());
        if (!reply) {
            errors.push_back(reply.error());
            continue;
        }
        if (i > errors.size() && !parsed.has("--json")) (void)print("\n");
        if (const int shown = show(parsed, reply); shown != 0) return shown;
    }
    if (!errors.empty()) cli::complain(errors.front().message);
    return errors.size() == 2 ? fail_query(errors.back()) : 0;
}

int run_why(const cli::Parsed& parsed) {
    if (parsed.positionals.size() == 1) return run_one(parsed);
    if (parsed.has("--node") || parsed.has("--all"))
        return cli::fail_usage("--node and --all cannot be used with two names, since each is asked about the other");
    return run_pair(parsed);
}

}  // namespace

Command why_command() {
    return {.name = "why",
            .arguments = {"NAME [NAME]", 1, 2},
            .summary = "say why a node or a name is gone, unreachable or relayed",
            .details =
                "Shows when and how a node was discovered, its last digest, how it is connected, which addresses were "
                "tried and with what result, who suspects it, why it was declared dead, and why messages to it "
                "failed. With one NAME (or an id, or its prefix), it asks another node of that mesh, or the one in "
                "--node. With two, it asks each about the other. A service (home.db/pg) is tried "
                "with one connection.",
            .codes =
                "0 shown, 1 failed, 2 usage or ambiguous, 4 never heard of, or no such node runs, 5 denied, 124 "
                "timed out",
            .flags = joined_flags(
                {{"--json", cli::Arity::none, "", "one JSON object a line, as the control socket gives it"}, kAllFlag},
                query_flags()),
            .run = run_why};
}

}  // namespace grapevine::apps
