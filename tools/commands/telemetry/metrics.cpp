// `grapevine telemetry metrics`: lists a collector's metrics, or shows the latest values and history of one.

#include <algorithm>
#include <chrono>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "cli/shared/text.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/commands/telemetry/collector_query.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kTextShown = 60;
constexpr std::size_t kSparkColumns = 30;
constexpr std::size_t kSparkColumnsNarrow = 12;
constexpr std::size_t kMetricsWide = 110;

std::string metrics_text(const object& answer) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::vector<std::vector<Cell>> rows;
    for (const object* metric : objects_in(answer, "metrics")) {
        rows.push_back({{shown_in(*metric, "name").substr(0, kTextShown), Tint::bold},
                        {shown_in(*metric, "unit").substr(0, 12)},
                        {shown_in(*metric, "kind")},
                        {std::to_string(integer_in(*metric, "resources"))},
                        {std::to_string(integer_in(*metric, "series"))},
                        {ago_text(integer_in(*metric, "last_unix_us"))},
                        {shown_in(*metric, "description").substr(0, kTextShown), Tint::dim}});
    }
    if (rows.empty()) return "no metrics; a node that exports here sends them at its metric interval\n";
    return table_text(terminal,
                      {{"METRIC"},
                       {"UNIT", Align::left, 1},
                       {"KIND", Align::left, 3},
                       {"NODES", Align::right},
                       {"SERIES", Align::right, 4},
                       {"LAST", Align::right, 2},
                       {"MEANING", Align::left, 5}},
                      std::move(rows));
}

// Reads a JSON array of numbers. A missing array is empty; non-numeric items become 0.
std::vector<double> numbers_of(const boost::json::value* list) {
    std::vector<double> out;
    if (list == nullptr || !list->is_array()) return out;
    for (const boost::json::value& item : list->get_array()) {
        boost::system::error_code error;
        const double number = item.is_number() ? item.to_number<double>(error) : 0.0;
        out.push_back(error ? 0.0 : number);
    }
    return out;
}

struct Sample {
    double seconds = 0;
    double value = 0;
    double count = 0;
};

std::vector<Sample> history_of(const object& series) {
    std::vector<Sample> out;
    for (const boost::json::value& item : array_in(series, "history")) {
        const std::vector<double> point = numbers_of(&item);
        if (point.size() == 3) out.push_back({point[0] / 1e6, point[1], point[2]});
    }
    return out;
}

// The values to plot: a gauge's values, a counter's rate per second, or a histogram's mean. A decrease in a counter is
// treated as a reset.
std::vector<double> course_of(const std::string& kind, bool monotonic, const std::vector<Sample>& history) {
    std::vector<double> out;
    for (std::size_t i = 0; i < history.size(); ++i) {
        if (kind == "gauge" || (kind == "sum" && !monotonic)) {
            out.push_back(history[i].value);
        } else if (i > 0) {
            const Sample& from = history[i - 1];
            const double over = kind == "sum" ? history[i].seconds - from.seconds : history[i].count - from.count;
            const double gained = history[i].value - from.value;
            out.push_back(over > 0 && gained >= 0 ? gained / over : 0.0);
        }
    }
    return out;
}

// Estimates a histogram's `part` quantile, assuming that each bucket is filled evenly.
double quantile(const object& series, double part) {
    const std::vector<double> bounds = numbers_of(series.if_contains("bounds"));
    const std::vector<double> buckets = numbers_of(series.if_contains("buckets"));
    double wanted = part * real_in(series, "count");
    for (std::size_t i = 0; i < buckets.size() && i < bounds.size(); ++i) {
        if (wanted <= buckets[i]) {
            const double low = i == 0 ? 0.0 : bounds[i - 1];
            return low + (buckets[i] > 0 ? wanted / buckets[i] : 0.0) * (bounds[i] - low);
        }
        wanted -= buckets[i];
    }
    return has_number(series, "max") ? real_in(series, "max") : bounds.empty() ? 0.0 : bounds.back();
}

std::string attributes_text(const object& series) {
    const object* attributes = object_in(series, "attributes");
    std::string out;
    for (const auto& [key, value] : attributes != nullptr ? *attributes : object()) {
        out += (out.empty() ? "" : " ") + std::string(key) + "=" +
               (value.is_string() ? std::string(value.get_string()) : boost::json::serialize(value));
    }
    return base::printable(out, kTextShown);
}

std::string node_of(const object& series) {
    for (const char* key : {"node", "service", "instance"})
        if (std::string text = shown_in(series, key); !text.empty()) return text.substr(0, kTextShown);
    return "-";
}

std::vector<Cell> row_of(const Terminal& terminal, const object& metric, const object& series) {
    const std::string kind = shown_in(metric, "kind");
    const std::string unit = shown_in(metric, "unit");
    const auto course = course_of(kind, flag_in(metric, "monotonic"), history_of(series));
    std::vector<Cell> row{{node_of(series)}, {attributes_text(series), Tint::dim}};
    if (kind == "histogram") {
        const double count = real_in(series, "count");
        row.push_back({amount_text(count, "1")});
        row.push_back({count > 0 ? amount_text(real_in(series, "value") / count, unit) : "-"});
        row.push_back({count > 0 ? amount_text(quantile(series, 0.5), unit) : "-"});
        row.push_back({count > 0 ? amount_text(quantile(series, 0.99), unit) : "-"});
    } else {
        row.push_back({amount_text(real_in(series, "value"), unit), Tint::bold});
        if (kind == "sum" && flag_in(metric, "monotonic"))
            row.push_back({course.empty() ? "-" : amount_text(course.back(), unit) + "/s"});
    }
    row.push_back({ago_text(integer_in(series, "unix_us")), Tint::dim});
    const std::size_t columns = terminal.columns >= kMetricsWide ? kSparkColumns : kSparkColumnsNarrow;
    row.push_back({painted(terminal, 0, filled_to(sparkline(terminal, course, columns), columns))});
    return row;
}

std::vector<Column> columns_for(const object& metric) {
    const std::string kind = shown_in(metric, "kind");
    std::vector<Column> columns{{"NODE"}, {"ATTRIBUTES", Align::left, 2}};
    if (kind == "histogram") {
        for (const char* title : {"COUNT", "MEAN", "P50", "P99"})
            columns.push_back({title, Align::right});
    } else {
        columns.push_back({"VALUE", Align::right});
        if (kind == "sum" && flag_in(metric, "monotonic")) columns.push_back({"RATE", Align::right});
    }
    columns.push_back({"LAST", Align::right, 3});
    columns.push_back({""});  // The sparkline.
    return columns;
}

std::string metric_text(const object& metric) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    std::vector<std::vector<Cell>> rows;
    for (const object* series : objects_in(metric, "series"))
        rows.push_back(row_of(terminal, metric, *series));
    const std::string unit = shown_in(metric, "unit");
    return lines_text({tinted(terminal, Tint::bold, shown_in(metric, "name")) + "  " + shown_in(metric, "kind") +
                       (unit.empty() ? "" : " in " + unit) + "  " +
                       tinted(terminal, Tint::dim, shown_in(metric, "description"))}) +
           (rows.empty() ? "no values in this time\n" : table_text(terminal, columns_for(metric), std::move(rows)));
}

int run_metrics(const cli::Parsed& parsed) {
    const auto since = parse_time("--since", parsed.text("--since", "10m"));
    if (!since) return cli::fail_with(since.error());
    std::string target = "/api/metrics";
    if (!parsed.positionals.empty()) {
        target += "/" + path_segment(parsed.positionals[0]);
        append_parameter(target, "since_s",
                         std::to_string(std::max<std::int64_t>(*since / std::chrono::seconds(1), 1)));
        for (const char* name : {"service", "mesh", "node"})
            append_parameter(target, name, parsed.text("--" + std::string(name)));
    }
    return show_reply(parsed, ask_collector(parsed, target), parsed.positionals.empty() ? metrics_text : metric_text);
}

}  // namespace

Command metrics_command() {
    return {.name = "telemetry metrics",
            .arguments = {"NAME", 0, 1},
            .details =
                "With NAME, one line for each node: the newest value and its history. Counters are shown as a rate per "
                "second, and histograms as a mean, with quantiles from the buckets.",
            .codes = kCollectorCodes,
            .flags = joined_flags({{"--since", cli::Arity::one, "TIME", "how far back, as in 10m", "10m"},
                                   {"--service", cli::Arity::one, "NAME", "of this service (node type)"},
                                   {"--mesh", cli::Arity::one, "NAME", "in this mesh"},
                                   {"--node", cli::Arity::one, "NAME", "of this node (name or id)"}},
                                  collector_flags()),
            .run = run_metrics};
}

}  // namespace grapevine::apps
