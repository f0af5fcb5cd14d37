#include "tools/supervisor/experiment_views.hpp"

#include <array>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/json.hpp"
#include "base/units.hpp"
#include "tools/chaos/primitive.hpp"
#include "tools/supervisor/supervisor_views.hpp"

namespace grapevine::apps {
namespace {

using boost::json::array;
using boost::json::object;

constexpr std::array<std::string_view, 4> kRunStates{"starting", "running", "stopping", "ended"};
constexpr std::array<std::string_view, 3> kParameterUnits{"number", "percent", "ms"};

object run_object(const ExperimentRun& run) {
    boost::json::value ended;
    if (run.ended_unix_ms != 0) ended = run.ended_unix_ms;
    return {{"id", run.id},
            {"kind", name(run.kind)},
            {"command", cli::json_text(run.command)},
            {"state", kRunStates.at(static_cast<std::size_t>(run.state))},
            {"reported", run.is_reported},
            {"started_unix_ms", run.started_unix_ms},
            {"ended_unix_ms", ended},
            {"outcome", text_or_null(run.outcome)},
            {"why", text_or_null(run.why)}};
}

object primitive_object(const chaos::PrimitiveSpec& spec) {
    array parameters;
    for (const chaos::ParameterSpec& one : spec.parameters) {
        if (one.parameter == chaos::Parameter::count_) continue;
        parameters.emplace_back(object{{"name", chaos::name(one.parameter)},
                                       {"unit", kParameterUnits.at(static_cast<std::size_t>(one.unit))},
                                       {"usual", one.usual},
                                       {"least", one.least},
                                       {"most", one.most}});
    }
    return {{"name", spec.name},
            {"summary", spec.summary},
            {"target", spec.target == chaos::TargetKind::relay ? "relay" : "node"},
            {"targets", spec.targets},
            {"parameters", std::move(parameters)},
            {"noticed_within_ms", base::in_ms(spec.notice.within)},
            {"healed_within_ms", base::in_ms(spec.heal.within)}};
}

}  // namespace

std::string encode_run_answer(const ExperimentRun& run) {
    return boost::json::serialize(object{{"ok", true}, {"run", run_object(run)}});
}

std::string encode_experiment_news(const ExperimentRun& run, const object* news, base::WallTime wall) {
    return boost::json::serialize(object{{"event", "experiment"},
                                         {"unix_ms", wall.unix_ms},
                                         {"run", run_object(run)},
                                         {"news", news != nullptr ? boost::json::value(*news) : nullptr}});
}

std::string encode_experiments(const std::deque<ExperimentRun>& runs, const TestCatalogue& tests, bool allow_faults) {
    array list;
    for (const ExperimentRun& run : runs) {
        if (run.state == ExperimentRun::State::starting) continue;
        object row = run_object(run);
        row["events"] = base::array_of(run.events, [](const std::string& event) { return boost::json::parse(event); });
        row["left_out"] = run.left_out;
        list.emplace_back(std::move(row));
    }
    array names;
    for (const TestCatalogue::Test& test : tests.tests())
        names.emplace_back(object{{"name", cli::json_text(test.name)}, {"summary", cli::json_text(test.summary)}});
    return boost::json::serialize(object{{"ok", true},
                                         {"allows_faults", allow_faults},
                                         {"primitives", base::array_of(chaos::primitives(), primitive_object)},
                                         {"tests", std::move(names)},
                                         {"why_no_tests", text_or_null(tests.why_none())},
                                         {"runs", std::move(list)}});
}

}  // namespace grapevine::apps
