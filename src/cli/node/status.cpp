// `grapevine status`: one running node in detail. `grapevine debug ping`: a round trip to another.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/shared/health_text.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "cli/shared/text.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::uint64_t kPingsMax = 1'000'000;

std::string field(const Terminal& terminal, std::string_view name, const std::string& value) {
    std::string left(name);
    left.resize(12, ' ');
    return tinted(terminal, Tint::dim, left) + value + "\n";
}

std::string neighbors_table(const Terminal& terminal, const object& answer) {
    std::vector<std::vector<Cell>> rows;
    for_each_row(answer, "neighbors", [&](const object& row) {
        rows.push_back({{text_or_dash(row, "name")},
                        {text_or_dash(row, "id").substr(0, 10), Tint::dim},
                        {text_or_dash(row, "remote")},
                        {short_number(real_in(row, "rtt_us") / 1000.0)},
                        {duration_text(number_in(row, "silence_ms"))},
                        {flag_in(row, "eager") ? "eager" : "lazy"}});
    });
    return "\n" + table_text(terminal,
                             {{"NEIGHBOUR"},
                              {"ID", Align::left, 2},
                              {"REMOTE", Align::left, 1},
                              {"RTT MS", Align::right},
                              {"SILENT", Align::right},
                              {"LINK"}},
                             std::move(rows));
}

// The traffic totals include bytes that a relay never accepted. This line says how many.
std::string unsent_line(const object* counters) {
    if (counters == nullptr) return {};
    const double unsent = real_in(*counters, "relay.bytes_offered") - real_in(*counters, "relay.bytes_sent");
    if (unsent <= 0) return {};
    return amount_text(unsent, "By") + " of these have not left this host: their relay was unreachable or too slow\n";
}

std::string traffic_table(const Terminal& terminal, const object& answer) {
    const object* counters = object_in(answer, "counters");
    std::vector<std::vector<Cell>> rows;
    for (const std::string purpose : {"data", "membership", "paths", "relaying", "strangers"})
        if (counters != nullptr && counters->contains("traffic.sent." + purpose))
            rows.push_back({{purpose},
                            {amount_text(real_in(*counters, "traffic.sent." + purpose), "By")},
                            {amount_text(real_in(*counters, "traffic.received." + purpose), "By")},
                            {std::to_string(number_in(*counters, "traffic.handshakes." + purpose))}});
    return "\n" +
           table_text(terminal,
                      {{"TRAFFIC SINCE START"},
                       {"SENT", Align::right},
                       {"RECEIVED", Align::right},
                       {"HANDSHAKES", Align::right}},
                      std::move(rows)) +
           unsent_line(counters);
}

std::string ledger_table(const Terminal& terminal, const object& answer) {
    const object* ledger = object_in(answer, "ledger");
    if (ledger == nullptr) return {};
    std::vector<std::vector<Cell>> rows;
    for (const auto& item : *ledger) {
        if (const object* tally = item.value().if_object()) {
            rows.push_back({{std::string(item.key())},
                            {std::to_string(number_in(*tally, "born"))},
                            {std::to_string(number_in(*tally, "ended"))},
                            {std::to_string(number_in(*tally, "alive"))},
                            {std::to_string(number_in(*tally, "peak"))}});
        }
    }
    return "\n" + table_text(terminal,
                             {{"LEDGER"},
                              {"BORN", Align::right},
                              {"ENDED", Align::right},
                              {"ALIVE", Align::right},
                              {"PEAK", Align::right}},
                             std::move(rows));
}

std::string status_text(const object& answer) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::string out = field(terminal, "name", tinted(terminal, Tint::bold, text_or_dash(answer, "name")));
    if (!text_in(answer, "host").empty()) out += field(terminal, "host name", text_in(answer, "host"));
    out +=
        field(terminal, "id", text_or_dash(answer, "id")) + field(terminal, "ticket", text_or_dash(answer, "ticket"));
    out += field(terminal, "addresses", joined(texts_in(answer, "addrs"), " "));
    out += field(terminal, "process",
                 std::to_string(number_in(answer, "pid")) + ", up " + duration_text(number_in(answer, "uptime_ms")));
    out += field(terminal, "data", text_or_dash(answer, "data_dir"));
    out += field(terminal, "directory", std::to_string(number_in(answer, "directory_size")) + " nodes");
    const object* said = object_in(answer, "health");
    const object health = said != nullptr ? *said : object();
    out += field(terminal, "health", health_text(terminal, health)) + issue_lines(terminal, health);
    return out + neighbors_table(terminal, answer) + traffic_table(terminal, answer) + ledger_table(terminal, answer);
}

Summary::Rows status_row(const object& answer) {
    const object* said = object_in(answer, "health");
    const object health = said != nullptr ? *said : object();
    std::vector<std::string> codes;
    for_each_row(health, "issues", [&](const object& issue) { codes.push_back(text_in(issue, "code")); });
    const auto neighbors = objects_in(answer, "neighbors");
    const auto is_relayed = [](const object* row) { return text_in(*row, "remote").starts_with("relay "); };
    return {{{text_or_dash(answer, "version")},
             {duration_text(number_in(answer, "uptime_ms"))},
             {std::to_string(neighbors.size())},
             {std::to_string(std::ranges::count_if(neighbors, is_relayed))},
             {text_or_dash(health, "state") + (codes.empty() ? "" : ": " + joined(codes)),
              codes.empty() ? Tint::good : Tint::warn}}};
}

int run_status(const cli::Parsed& parsed) {
    const Summary summary{
        R"({"op":"status"})",
        {{"VERSION"}, {"UP", Align::right}, {"NEIGHBOURS", Align::right}, {"RELAYED", Align::right}, {"HEALTH"}},
        status_row};
    if (const auto code = show_many(parsed, subject_in(parsed), summary)) return *code;
    return show_reply(parsed, ask(connect_subject(parsed), R"({"op":"status"})"), status_text);
}

std::string ping_line(const cli::Parsed& parsed, const object& answer, std::uint64_t sequence) {
    if (parsed.has("--json")) {
        return cli::json_line({{"name", text_or_dash(answer, "name")},
                               {"id", text_or_dash(answer, "id")},
                               {"sequence", sequence},
                               {"rtt_us", number_in(answer, "rtt_us")}});
    }
    return text_or_dash(answer, "name") + " (" + text_or_dash(answer, "id").substr(0, 10) +
           "): " + milliseconds_text(real_in(answer, "rtt_us")) + "\n";
}

// Sends pings back to back and stops at the first failure.
int run_ping(const cli::Parsed& parsed) {
    const auto count = base::parse_number("--count", parsed.text("--count", "1"), 1, kPingsMax);
    if (!count) return cli::fail_with(count.error());
    auto node = connect_nearest(parsed, Target::node);
    if (!node) return fail_query(node.error());
    const std::string request =
        boost::json::serialize(object{{"op", "ping"}, {"name", cli::json_text(parsed.positionals[0])}});
    for (std::uint64_t sequence = 0; sequence < *count; ++sequence) {
        const auto reply = node->ask(request);
        if (!reply) return fail_query(reply.error());
        if (const int printed = print(ping_line(parsed, reply->value, sequence)); printed != 0) return printed;
    }
    return 0;
}

}  // namespace

Command status_command() {
    return {.name = "status",
            .arguments = {"[NODE]", 0, 1},
            .summary = "show a running node: addresses, neighbours, ledger",
            .details = "NODE may run on another host. A type, a mesh or --all gives one table of many nodes.",
            .codes = kQueryCodes,
            .flags = joined_flags({{"--json", cli::Arity::none, "", "one JSON object, with every counter"}, kAllFlag},
                                  query_flags()),
            .run = run_status};
}

Command ping_command() {
    return {.name = "debug ping",
            .arguments = {"NAME", 1, 1},
            .summary = "measure a round trip from a running node to another",
            .details =
                "NAME is a node's whole name (home.db.239dc9) or its id. It measures the round trip of one frame of "
                "the mesh protocol.",
            .codes = kQueryCodes,
            .flags = joined_flags({{"--count", cli::Arity::one, "N", "the number of pings (default 1)"},
                                   {"--json", cli::Arity::none, "", "one JSON object a line"}},
                                  query_flags()),
            .run = run_ping};
}

}  // namespace grapevine::apps
