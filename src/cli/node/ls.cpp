// `grapevine ls`: lists the nodes of all meshes that the local nodes know.
//
// With --watch it follows one node of each mesh, and switches to another if that one ends or falls silent. On a
// terminal the table is redrawn once a second, with the newest events below it. Otherwise events follow the table line
// by line, as text or JSON, and the table is printed again after a switch, because events may have been missed.

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/node/fabric_view.hpp"
#include "cli/shared/event_text.hpp"
#include "cli/shared/health_text.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/node_view.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/node_follower.hpp"
#include "platform/loop/task.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kStateColumn = 8;

// Self-reported health states, by node name.
using States = std::map<std::string, std::string>;

States states_in(const object& directory) {
    States states;
    if (const object* own = object_in(directory, "health")) states[text_in(directory, "name")] = text_in(*own, "state");
    for_each_row(directory, "health",
                 [&](const object& node) { states[text_in(node, "name")] = text_in(node, "state"); });
    return states;
}

// A node's liveness comes from other nodes, but its health only from the node itself.
Cell state_cell(const object& row, const States& states) {
    const std::size_t accusers = array_in(row, "suspected_by").size();
    if (accusers > 0) return {"suspected by " + std::to_string(accusers), Tint::warn};
    if (flag_in(row, "cut_off")) return {"cut off", Tint::warn};
    const auto own = states.find(text_in(row, "name"));
    if (own == states.end() || own->second.empty() || own->second == "healthy") return {"ok", Tint::good};
    return {base::printable(own->second), own->second == "critical" ? Tint::bad : Tint::warn};
}

// Prefers the first direct address, since all nodes of a mesh may share one relay.
std::string address_of(const object& row) {
    for (const std::string& addr : texts_in(row, "addrs"))
        if (addr.find("://") == std::string::npos) return addr;
    return first_in(row, "addrs");
}

std::vector<Cell> cells_of(const object& row, const States& states) {
    const bool self = text_in(row, "known_via") == "self";
    return {{base::printable(text_in(row, "name")), self ? Tint::bold : Tint::plain},
            {base::printable(text_in(row, "id").substr(0, 10)), Tint::dim},
            {base::printable(address_of(row))},
            {std::to_string(array_in(row, "neighbors").size())},
            {short_number(real_in(row, "cpu_millicores") / 10.0)},
            {memory_text(number_in(row, "memory_kib"))},
            {duration_text(number_in(row, "age_ms"))},
            {base::printable(text_in(row, "known_via"))},
            state_cell(row, states)};
}

// Adds a local node that does not answer. Other nodes may still list it.
void add_silent(std::map<std::string, std::vector<Cell>>& rows, const object& node) {
    const std::string id = text_in(node, "id");
    std::vector<Cell>& cells = rows[id];
    if (cells.empty()) {
        cells.assign(kStateColumn, {"-"});
        cells[0] = {base::printable(text_in(node, "name"))};
        cells[1] = {base::printable(id.substr(0, 10)), Tint::dim};
        cells.emplace_back();
    }
    cells[kStateColumn] = {base::printable(text_in(node, "error")), Tint::bad};
}

// Only members of closed meshes have host names.
void add_host_column(const object& directory, std::vector<Column>& columns, std::vector<std::vector<Cell>>& rows) {
    std::map<std::string, std::string> hosts;
    for_each_row(directory, "nodes", [&](const object& row) {
        if (!text_in(row, "host").empty()) hosts[text_in(row, "name")] = text_in(row, "host");
    });
    if (hosts.empty()) return;
    columns.insert(columns.begin() + 1, Column{"HOST"});
    for (std::vector<Cell>& cells : rows)
        cells.insert(cells.begin() + 1,
                     Cell{hosts.contains(cells[0].text) ? base::printable(hosts[cells[0].text]) : "-"});
}

// Formats one or several merged {"op":"ls"} answers (fabric_view.hpp): one row per node, sorted by name.
std::vector<std::string> directory_lines(const Terminal& terminal, const object& directory) {
    std::map<std::string, std::vector<Cell>> by_id;
    const States states = states_in(directory);
    for_each_row(directory, "nodes", [&](const object& row) { by_id[text_in(row, "id")] = cells_of(row, states); });
    for_each_row(directory, "silent", [&](const object& node) { add_silent(by_id, node); });
    std::vector<std::vector<Cell>> rows;
    for (auto& [id, cells] : by_id)
        rows.push_back(std::move(cells));
    std::sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) { return a[0].text < b[0].text; });
    std::vector<Column> columns{{"NAME"},
                                {"ID", Align::left, 4},
                                {"ADDRESS", Align::left, 2},
                                {"PEERS", Align::right, 1},
                                {"CPU %", Align::right, 3},
                                {"MEMORY", Align::right, 3},
                                {"AGE", Align::right},
                                {"VIA", Align::left, 5},
                                {"STATE"}};
    add_host_column(directory, columns, rows);
    return table_lines(terminal, std::move(columns), std::move(rows));
}

constexpr base::Duration kEvery = std::chrono::seconds(1);
constexpr base::Duration kSoon = kEvery / 20;
constexpr int kCostShare = 10;         // Polling takes at most 1/kCostShare of the nodes' time.
constexpr std::size_t kRecentMax = 8;  // Events below the table.
constexpr std::size_t kRowsMin = 3;

// Asks the nodes once, or with --watch again and again.
class Ls {
public:
    Ls(const cli::Parsed& parsed, base::Duration timeout)
        : parsed_(parsed),
          timeout_(timeout),
          watch_(parsed.has("--watch")),
          form_(parsed.has("--json")                           ? Form::json
                : watch_ && inspect_terminal(io::kStdout).live ? Form::table
                                                               : Form::words),
          screen_(io::kStdout) {}
    Ls(const Ls&) = delete;
    Ls& operator=(const Ls&) = delete;

    int run() {
        if (watch_) runtime_.on_signal(io::kEndSignals, [this](io::Signal) { end(0); });
        look();
        runtime_.run();
        return code_;
    }

private:
    enum class Form : std::uint8_t { table, words, json };  // `table` is redrawn in place.
    // The node whose events are followed for one mesh.
    struct Observer {
        host::NodeRecord node;
        enum class State : std::uint8_t { opening, open, lost } state = State::opening;
        bool is_retry = false;
        std::unique_ptr<host::NodeFollower> follower;
    };

    void end(int code) {
        code_ = code;
        runtime_.stop();
    }

    void look() {
        auto nodes = asked_nodes(parsed_);  // Listed again each time, because nodes come and go.
        if (!nodes) return end(fail_query(nodes.error()));
        nodes_ = std::move(*nodes);
        if (!watch_) return ask();
        observe();
        if (is_settled() && (!is_current_ || form_ == Form::table))
            ask();
        else
            look_again(is_current_ ? kEvery : kSoon);
    }

    void look_again(base::Duration delay) {
        next_.after(runtime_, delay, delay / 4, [this] { look(); });
    }

    // Follows one node per mesh, preferring the one whose connection was lost least often.
    void observe() {
        std::erase_if(observers_, [this](const auto& item) {
            const bool lost = item.second.state == Observer::State::lost;
            losses_[item.second.node.id] += lost ? 1 : 0;
            return lost;
        });
        std::map<std::string, const host::NodeRecord*> best;
        const auto rank = [this](const host::NodeRecord& node) {
            return std::pair(losses_[node.id], node.type == kObserverType);
        };
        for (const host::NodeRecord& node : nodes_) {
            const host::NodeRecord*& chosen = best[node.mesh];
            if (chosen == nullptr || rank(node) < rank(*chosen)) chosen = &node;
        }
        for (const auto& [mesh, node] : best)
            if (!observers_.contains(mesh)) listen_to(*node);
        for (const auto& [mesh, observer] : observers_)
            observer.follower->ask(host::NodeFollower::Query::status);  // Or a frozen node would pass for a quiet one.
    }

    void listen_to(const host::NodeRecord& node) {
        Observer& observer = observers_[node.mesh];
        observer.node = node;
        observer.is_retry = losses_[node.id] > 0;
        observer.follower = std::make_unique<host::NodeFollower>(
            runtime_, node.data_dir,
            host::NodeFollower::Handlers{[this, &observer] { on_open(observer); },
                                         [this, &observer](const object& event) { take(observer.node, event); },
                                         [](host::NodeFollower::Query, std::string_view) {},
                                         [this, &observer](const base::Error&) { on_lost(observer); }});
    }

    void on_open(Observer& observer) {
        observer.state = Observer::State::open;
        is_current_ = false;
        round_.reset();
        look_again(kSoon);
    }

    // Another node must take over before the others declare this one dead.
    void on_lost(Observer& observer) {
        if (std::exchange(observer.state, Observer::State::lost) == Observer::State::open) look_again(kSoon);
    }

    // A table waits for the observers to subscribe, so that no later event is missed. It does not wait for a node that
    // was lost before, which may never answer.
    [[nodiscard]] bool is_settled() const {
        return std::ranges::none_of(observers_, [](const auto& item) {
            return item.second.state == Observer::State::opening && !item.second.is_retry;
        });
    }

    void ask() {
        asked_ = runtime_.now();
        round_ =
            std::make_unique<DirectoryRound>(runtime_, nodes_, timeout_, [this](std::vector<DirectoryAnswer> answers) {
                round_.reset();
                show(answers);
                look_again(std::max<base::Duration>(kEvery, kCostShare * (runtime_.now() - asked_)));
            });
    }

    void show(const std::vector<DirectoryAnswer>& answers) {
        const bool all_silent = std::none_of(
            answers.begin(), answers.end(), [](const DirectoryAnswer& answer) { return answer.directory.has_value(); });
        if (all_silent && !shown_) return end(fail_query(answers.front().directory.error()));
        directory_ = merge_directories(answers);
        const Terminal terminal = inspect_terminal(io::kStdout);
        std::string out = form_ == Form::json    ? cli::json_line(directory_)
                          : form_ == Form::words ? lines_text(directory_lines(terminal, directory_))
                                                 : "";
        // Also print health issues, which may explain missing nodes.
        if (!watch_) return end(print(form_ == Form::json ? out : out + issues_of_asked(terminal, directory_)));
        for_each_row(directory_, "nodes",
                     [this](const object& row) { names_[text_in(row, "id")] = text_in(row, "name"); });
        shown_ = is_current_ = true;
        if (form_ == Form::table) return draw();
        for (const std::string& line : std::exchange(recent_, {}))
            out += line;
        write(out);
    }

    void draw() {
        const Terminal terminal = inspect_terminal(io::kStdout);
        std::vector<std::string> lines = directory_lines(terminal, directory_);
        const std::size_t taken = recent_.size() + 2;
        const std::size_t room = std::max(kRowsMin, terminal.rows > taken ? terminal.rows - taken : 0);
        if (lines.size() > room) {
            const std::size_t hidden = lines.size() - room + 1;
            lines.resize(room - 1);
            lines.push_back(tinted(terminal, Tint::dim, "and " + std::to_string(hidden) + " more"));
        }
        for (const std::string& line : recent_)
            lines.push_back(tinted(terminal, Tint::dim, line));
        screen_.draw(lines);
    }

    void take(const host::NodeRecord& from, const object& event) {
        const std::string id = text_in(event, "id");
        if (const std::string name = text_in(event, "name"); !name.empty() && !id.empty()) names_[id] = name;
        std::string line;
        if (form_ == Form::json) {
            object out = event;
            out["source"] = cli::json_text(from.name);
            line = cli::json_line(out);
        } else if (const std::string words = node_event_text(event, [this](const auto& of) { return name_of(of); });
                   !words.empty()) {
            const std::string at = clock_text(integer_in(event, "unix_ms") * 1000);
            line = at + "  " + from.name + "  " + words + (form_ == Form::table ? "" : "\n");
        }
        if (line.empty()) return;
        if (is_current_ && form_ != Form::table) return write(line);
        recent_.push_back(std::move(line));
        if (form_ == Form::table && recent_.size() > kRecentMax) recent_.pop_front();
    }

    [[nodiscard]] std::string name_of(const std::string& id) const {
        const auto found = names_.find(id);
        return base::printable(found == names_.end() ? id.substr(0, 10) : found->second);
    }

    void write(const std::string& text) {
        if (print(text) != 0) end(0);  // The reader went away.
    }

    const cli::Parsed& parsed_;
    base::Duration timeout_;
    bool watch_;
    Form form_;
    io::Runtime runtime_;
    Screen screen_;
    int code_ = 0;
    bool shown_ = false;
    bool is_current_ = false;  // The last table and the events since then tell all.
    std::vector<host::NodeRecord> nodes_;
    std::map<std::string, std::string> names_;   // By id. Departed nodes keep their entries.
    std::map<std::string, std::size_t> losses_;  // By id.
    std::map<std::string, Observer> observers_;  // By mesh.
    object directory_;
    // With Form::table, the newest events. Otherwise, events that wait for a table.
    std::deque<std::string> recent_;
    std::unique_ptr<DirectoryRound> round_;
    base::TimePoint asked_{};
    io::Task next_;
};

int run_ls(const cli::Parsed& parsed) {
    if (parsed.has("--leaves")) return run_ls_leaves(parsed);
    const auto timeout = query_timeout(parsed);
    if (!timeout) return cli::fail_with(timeout.error());
    if (!parsed.has("--node") || parsed.has("--watch") || asked_nodes(parsed)) return Ls(parsed, *timeout).run();
    return show_reply(parsed, ask(connect_node(parsed), R"({"op":"ls"})"), [](const object& directory) {
        const Terminal terminal = inspect_terminal(io::kStdout);
        return lines_text(directory_lines(terminal, directory)) + issues_of_asked(terminal, directory);
    });
}

}  // namespace

Command ls_command() {
    return {.name = "ls",
            .summary = "list the nodes that are present",
            .details =
                "Asks all your nodes on this machine for their directories, and merges them into one table. With "
                "--node or --data-dir it asks only that node, and with --node MESH only that mesh's nodes.",
            .codes = "0 done, 1 failed, 2 usage, 4 no such node runs, 5 denied, 124 timed out",
            .flags = joined_flags(
                {{"--json", cli::Arity::none, "",
                  "one JSON object; with --watch then one for each change, and the list again if some may be missing"},
                 {"--leaves", cli::Arity::none, "",
                  "list the leaves of all parents instead; with --json, a page in each line"},
                 {"--watch", cli::Arity::none, "", "keep the list up to date until interrupted"}},
                query_flags()),
            .run = run_ls};
}

}  // namespace grapevine::apps
