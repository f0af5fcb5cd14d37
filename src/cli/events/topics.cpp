// `grapevine topics`: the topics, who holds their logs, and who reads them.

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/events/event_lines.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/files/files.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::apps {
namespace {

using TopicRows = std::vector<std::vector<Cell>>;

Cell count_cell(const boost::json::object& row, std::string_view key) {
    return {std::to_string(number_in(row, key))};
}

Cell size_cell(const boost::json::object& row) {
    return {amount_text(static_cast<double>(number_in(row, "bytes")), "By")};
}

// Appends a table, separated from earlier output by a blank line. Empty tables are skipped.
void add_table(std::string& out, std::vector<Column> columns, TopicRows rows) {
    if (rows.empty()) return;
    out += (out.empty() ? "" : "\n") + table_text(inspect_terminal(io::kStdout), std::move(columns), std::move(rows));
}

std::string shortfall_words(const boost::json::object& row) {
    const auto number = [&](std::string_view key) { return std::to_string(number_in(row, key)); };
    std::vector<std::string> parts;
    if (flag_in(row, "is_partial")) parts.emplace_back("keeps only some topics");
    if (number_in(row, "missing") > 0) parts.push_back("lacks " + number("missing"));
    if (number_in(row, "under_copied") > number_in(row, "uncopied"))
        parts.push_back(number("under_copied") + " with too few copies");
    if (number_in(row, "uncopied") > 0)
        parts.push_back(number("uncopied") + " on no keeper, the oldest for " + number("uncopied_age_s") + " s");
    return parts.empty() ? "-" : joined(parts, "; ");
}

std::string topics_text(const boost::json::object& answer) {
    constexpr Align right = Align::right;
    TopicRows topics, holders, readers, subscriptions;
    for (const boost::json::object* row : objects_in(answer, "topics"))
        topics.push_back({{shown_in(*row, "topic")},
                          count_cell(*row, "publishers"),
                          count_cell(*row, "events"),
                          size_cell(*row),
                          {short_number(real_in(*row, "events_per_minute") / 60)}});
    for (const boost::json::object* log : objects_in(answer, "logs")) {
        const Cell tenant{shown_in(*log, "tenant")}, publisher{shown_in(*log, "name")};
        for (const boost::json::object* row : objects_in(*log, "holders"))
            holders.push_back({tenant,
                               publisher,
                               {text_in(*row, "role") == "keeper" ? shown_in(*row, "name") : "itself"},
                               count_cell(*row, "first"),
                               count_cell(*row, "end"),
                               count_cell(*row, "events"),
                               size_cell(*row),
                               {shortfall_words(*row)}});
        for (const boost::json::object* row : objects_in(*log, "readers"))
            readers.push_back({tenant,
                               publisher,
                               {shown_in(*row, "name")},
                               {shown_in(*row, "role")},
                               {shown_in(*row, "holder")},
                               count_cell(*row, "lag")});
    }
    for (const boost::json::object* row : objects_in(answer, "subscriptions")) {
        std::vector<std::string> awaited;
        for (const boost::json::object* one : objects_in(*row, "waiting_for"))
            awaited.push_back(awaited_words(*one));
        subscriptions.push_back({{joined(texts_in(*row, "patterns"))},
                                 {text_in(*row, "role")},
                                 count_cell(*row, "lag"),
                                 {awaited.empty() ? "-" : joined(awaited, "; ")}});
    }
    std::string out = holders.empty() ? "no reachable node holds events\n" : "";
    add_table(out, {{"TOPIC"}, {"PUBLISHERS", right}, {"EVENTS", right}, {"SIZE", right}, {"PER SECOND", right}},
              std::move(topics));
    add_table(out,
              {{"TENANT"},
               {"PUBLISHER"},
               {"HELD BY"},
               {"FIRST", right},
               {"END", right},
               {"EVENTS", right},
               {"SIZE", right},
               {"AT RISK"}},
              std::move(holders));
    add_table(out, {{"TENANT"}, {"PUBLISHER"}, {"READ BY"}, {"AS"}, {"FROM"}, {"LAG", right}}, std::move(readers));
    add_table(out, {{"READ BY " + text_in(answer, "node")}, {"AS"}, {"LAG", right}, {"WAITING FOR"}},
              std::move(subscriptions));
    for (const boost::json::object* row : objects_in(answer, "unanswered"))
        cli::complain("there may be more: " + awaited_words(*row));
    if (flag_in(answer, "is_cut")) cli::complain("there are more than can be shown; give a pattern");
    return out;
}

std::vector<wire::Span> spans_in(const boost::json::object& holder) {
    const auto position = [](const boost::json::object& span, std::string_view end) {
        const boost::json::value* value = span.if_contains(end);
        if (value == nullptr || !value->is_object()) return wire::Position();
        return wire::Position{std::strtoull(text_in(value->get_object(), "epoch").c_str(), nullptr, 16),
                              number_in(value->get_object(), "offset")};
    };
    std::vector<wire::Span> spans;
    for (const boost::json::object* span : objects_in(holder, "spans"))
        spans.push_back({position(*span, "from"), position(*span, "to")});
    return spans;
}

// Adds the cursor as a reader of each log.
base::Status add_cursor(const cli::Parsed& parsed, Reply& reply) {
    const std::string file = parsed.text("--cursor");
    const auto text = io::read_file("cursor file", file, wire::kCursorTextMax, io::Privacy::anyone);
    if (!text) return base::invalid(text.error().message);
    const auto cursor = text->empty() ? wire::Cursor() : wire::parse_cursor(*text, parsed.positionals[0]);
    if (!cursor) return tl::unexpected(cursor.error());
    boost::json::array logs;
    for (const boost::json::object* listed : objects_in(reply.value, "logs")) {
        const auto publisher = base::EndpointId::parse(text_in(*listed, "publisher")).value_or(base::EndpointId());
        const auto read = cursor->logs.find({publisher, text_in(*listed, "tenant")});
        const wire::RunSet done = read == cursor->logs.end() ? wire::RunSet() : read->second.done;
        std::uint64_t lag = 0;
        for (const boost::json::object* holder : objects_in(*listed, "holders"))
            lag = std::max(lag, done.count_lacking(spans_in(*holder)));
        boost::json::object log = *listed;
        if (boost::json::array* readers = log["readers"].if_array())
            readers->push_back({{"name", cli::json_text(file)}, {"role", "cursor"}, {"holder", "-"}, {"lag", lag}});
        logs.push_back(std::move(log));
    }
    reply.value["logs"] = std::move(logs);
    reply.line = boost::json::serialize(reply.value);
    return {};
}

Summary::Rows topic_rows(const boost::json::object& answer) {
    Summary::Rows rows;
    for (const boost::json::object* row : objects_in(answer, "topics"))
        rows.push_back(
            {{shown_in(*row, "topic")}, count_cell(*row, "publishers"), count_cell(*row, "events"), size_cell(*row)});
    return rows;
}

int run_topics(const cli::Parsed& parsed) {
    boost::json::object request{{"op", "topics"}};
    if (!parsed.positionals.empty()) request["pattern"] = cli::json_text(parsed.positionals[0]);
    if (parsed.has("--cursor") && parsed.positionals.empty())
        return cli::fail_with(base::invalid("--cursor: needs the PATTERN of that cursor").value());
    const Summary summary{
        boost::json::serialize(request),
        {{"SEES TOPIC"}, {"PUBLISHERS", Align::right}, {"EVENTS", Align::right}, {"SIZE", Align::right}},
        topic_rows};
    if (const auto code = parsed.has("--all") ? show_many(parsed, parsed.text("--node"), summary) : std::nullopt)
        return *code;
    auto reply = ask(connect_any_mesh(parsed), boost::json::serialize(request));
    if (reply && parsed.has("--cursor"))
        if (const auto added = add_cursor(parsed, *reply); !added) return cli::fail_with(added.error());
    return show_reply(parsed, reply, topics_text);
}

}  // namespace

Command topics_command() {
    return {.name = "topics",
            .arguments = {"[PATTERN]", 0, 1},
            .summary = "list topics, with their publishers, keepers and readers",
            .details =
                "A running node asks all holders. They count the events of each topic since their own start. FIRST and "
                "END are the offsets that a holder has; after a restore they repeat, so compare EVENTS too. Readers "
                "are listed while they read. The last table shows the "
                "node's own subscriptions, and the holders that they wait for.",
            .codes = "0 listed, 1 failed, 2 usage, 4 no such node runs, 5 not granted, 124 timed out",
            .flags = joined_flags(
                {{"--cursor", cli::Arity::one, "FILE", "also show how far this cursor is behind"}, kAllFlag, kJsonFlag},
                query_flags()),
            .run = run_topics};
}

}  // namespace grapevine::apps
