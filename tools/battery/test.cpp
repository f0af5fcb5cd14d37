// `grapevine test`: runs the battery of tests against the nodes of a running `grapevine up`.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/battery/battery.hpp"
#include "tools/commands/chaos/arena.hpp"
#include "tools/commands/chaos/run_events.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {

namespace {

using boost::json::object;

constexpr const char* kTestCodes =
    "0 passed, 1 not, 2 usage, 3 nothing was tested (skipped), 4 no grapevine up, 5 denied";
constexpr std::size_t kTestsMax = 100;  // Test names per command line.

enum class Format : std::uint8_t { text, json, events };

struct Counts {
    std::size_t passed = 0, failed = 0, skipped = 0;
    void add(TestOutcome outcome) {
        ++(outcome == TestOutcome::passed ? passed : outcome == TestOutcome::failed ? failed : skipped);
    }
    void write(object& to) const {
        to["passed"] = passed;
        to["failed"] = failed;
        to["skipped"] = skipped;
    }
};

int run_test_ls(const cli::Parsed& parsed) {
    std::string lines;
    std::vector<std::vector<Cell>> rows;
    for (const TestSpec& test : battery()) {
        const std::string_view faults = test.faults == TestFaults::needed ? "needed"
                                        : test.faults == TestFaults::also ? "also"
                                                                          : "-";
        lines += cli::json_line({{"name", cli::json_text(test.name)},
                                 {"summary", cli::json_text(test.summary)},
                                 {"takes", cli::json_text(test.takes)},
                                 {"faults", cli::json_text(faults == "-" ? "none" : faults)}});
        rows.push_back({{std::string(test.name), Tint::bold},
                        {std::string(test.takes)},
                        {std::string(faults)},
                        {std::string(test.summary)}});
    }
    if (parsed.has("--json")) return print(lines);
    return print(table_text(inspect_terminal(io::kStdout),
                            {{"TEST"}, {"TAKES", Align::right, 1}, {"FAULTS", Align::left, 2}, {"WHAT MUST HOLD"}},
                            std::move(rows)));
}

object object_of(const TestResult& result) {
    const bool is_passed = result.finding.outcome == TestOutcome::passed;
    return {{"test", cli::json_text(result.test->name)},
            {"faults", result.is_under_faults},
            {"outcome", cli::json_text(name(result.finding.outcome))},
            {"why", cli::json_text(is_passed ? "" : result.finding.text)},
            {"detail", cli::json_text(is_passed ? result.finding.text : "")},
            {"at_work", cli::json_texts(result.faults)},
            {"started_unix_ms", result.started_unix_ms},
            {"took_ms", base::in_ms(result.took)}};
}

// "passed   stream-echo  1.2 s  3.4 MiB there and back"
std::string line_of(const TestResult& result) {
    const Terminal terminal = inspect_terminal(io::kStdout);
    const TestOutcome outcome = result.finding.outcome;
    const Tint tint = outcome == TestOutcome::passed   ? Tint::good
                      : outcome == TestOutcome::failed ? Tint::bad
                                                       : Tint::warn;
    const auto padded = [](std::string text, std::size_t columns) {
        text.resize(std::max(text.size(), columns), ' ');
        return text;
    };
    std::string line = tinted(terminal, tint, padded(std::string(name(outcome)), 7)) + "  " +
                       padded(std::string(result.test->name), 22) + "  " +
                       padded(nanoseconds_text(result.took.count()), 7) + "  " + harmless(result.finding.text) + "\n";
    for (const std::string& fault : result.faults)
        line += tinted(terminal, Tint::dim, "         while: " + harmless(fault)) + "\n";
    return line;
}

// Reports progress in the requested output format.
class Reporter {
public:
    Reporter(const cli::Parsed& parsed, std::uint64_t seed)
        : events_(parsed, ExperimentKind::test),
          output_(parsed.has("--events") ? Format::events
                  : parsed.has("--json") ? Format::json
                                         : Format::text),
          seed_(seed),
          began_unix_ms_(wall_now().unix_ms) {}

    void begin() { tell("begun", {{"command", "test"}, {"seed", seed_}}); }
    void begin(const TestSpec& test, Ground::State state) {
        tell("test_began", {{"test", cli::json_text(test.name)}, {"faults", state == Ground::State::hurt}});
    }
    void end(const TestResult& result) {
        counts_.add(result.finding.outcome);
        if (output_ == Format::text) say(line_of(result));
        if (output_ == Format::json) tests_.emplace_back(object_of(result));
        tell("test_ended", object_of(result));
    }
    int end() {
        object totals;
        counts_.write(totals);
        tell("ended", totals);
        if (output_ == Format::json) say(report(std::move(totals)));
        if (output_ == Format::text)
            say(std::to_string(counts_.passed) + " passed, " + std::to_string(counts_.failed) + " failed, " +
                std::to_string(counts_.skipped) + " skipped in " + duration_text(wall_now().unix_ms - began_unix_ms_) +
                "\n");
        if (is_lost_ || interrupted != 0 || counts_.failed > 0) return cli::exit_code(cli::Exit::failed);
        return cli::exit_code(counts_.passed > 0 ? cli::Exit::done : cli::Exit::not_ready);
    }
    // True if output could not be written.
    [[nodiscard]] bool is_lost() const { return is_lost_; }

private:
    void say(const std::string& text) { is_lost_ = is_lost_ || print(text) != 0; }
    void tell(std::string_view event, const object& members) { is_lost_ = !events_.tell(event, members) || is_lost_; }
    std::string report(object totals) {
        object all{{"build", GRAPEVINE_VERSION},
                   {"seed", seed_},
                   {"started_unix_ms", began_unix_ms_},
                   {"took_ms", wall_now().unix_ms - began_unix_ms_}};
        all.insert(totals.begin(), totals.end());
        all["tests"] = std::move(tests_);
        return cli::json_line(all);
    }

    RunEvents events_;
    Format output_;
    std::uint64_t seed_;
    std::uint64_t began_unix_ms_;
    Counts counts_;
    boost::json::array tests_;
    bool is_lost_ = false;
};

struct TestRun {
    const TestSpec* test;
    Ground::State state;
};

// Returns each selected test once, in the battery's order, followed by the reruns for --with-faults.
base::Result<std::vector<TestRun>> chosen_runs(const cli::Parsed& parsed) {
    if (parsed.has("--all") == !parsed.positionals.empty())
        return base::invalid("NAME, --all: one of them is required; grapevine test ls lists the names");
    std::vector<const TestSpec*> named;
    for (const std::string& name : parsed.positionals) {
        const auto test = find_test(name);
        if (!test) return tl::unexpected(test.error());
        named.push_back(*test);
    }
    std::vector<TestRun> calm, hurt;
    for (const TestSpec& test : battery()) {
        if (!parsed.has("--all") && std::find(named.begin(), named.end(), &test) == named.end()) continue;
        calm.push_back({&test, Ground::State::calm});
        if (parsed.has("--with-faults") && test.faults == TestFaults::also)
            hurt.push_back({&test, Ground::State::hurt});
    }
    calm.insert(calm.end(), hurt.begin(), hurt.end());
    return calm;
}

void run_tests(const std::vector<TestRun>& runs, Ground& ground, Reporter& reporter) {
    for (const auto& [test, state] : runs) {
        reporter.begin(*test, state);
        TestResult result = run_test(*test, ground, state);
        if (interrupted != 0 && result.finding.outcome != TestOutcome::passed) result.finding = skipped("interrupted");
        reporter.end(result);
        if (interrupted != 0 || reporter.is_lost()) return;
    }
}

int run_test_run(const cli::Parsed& parsed) {
    const auto runs = chosen_runs(parsed);
    const auto seed = base::parse_number("--seed", parsed.text("--seed", "1"), 0, UINT64_MAX);
    if (!runs) return cli::fail_with(runs.error());
    if (!seed) return cli::fail_with(seed.error());
    if (const auto supervisor = connect_supervisor(parsed); !supervisor) return fail_query(supervisor.error());
    auto arena = enter(parsed, parsed.has("--with-faults") ? Faults::needed : Faults::welcome);
    if (!arena) return fail_query(arena.error());
    end_on_signals();
    Ground ground(parsed, *arena->cluster, *seed);
    Reporter reporter(parsed, *seed);
    reporter.begin();
    run_tests(*runs, ground, reporter);
    return reporter.end();
}

}  // namespace

Command test_ls_command() {
    return {.name = "test ls",
            .details = "FAULTS shows which tests --with-faults repeats, and which need nodes that allow faults.",
            .codes = "0 done",
            .flags = {{"--json", cli::Arity::none, "", "one JSON object a line"}},
            .run = run_test_ls};
}

Command test_run_command() {
    return {.name = "test run",
            .arguments = {"[NAME...]", 0, kTestsMax},
            .details =
                "Tests use real connections to all nodes. Some start extra nodes or inject faults; both are removed "
                "when this command ends.",
            .codes = kTestCodes,
            .flags = {{"--all", cli::Arity::none, "", "all tests"},
                      {"--with-faults", cli::Arity::none, "",
                       "repeat them while three random faults are active; for grapevine up --allow-faults"},
                      {"--seed", cli::Arity::one, "N", "of every choice", "1"},
                      {"--up", cli::Arity::one, "DIR", "the run directory of the grapevine up (default: the only one)"},
                      {"--events", cli::Arity::none, "", "one JSON object a line, as things happen"},
                      kJsonFlag},
            .run = run_test_run};
}

}  // namespace grapevine::apps
