#pragma once

// Answers and events about experiments as lines of JSON. docs/reference/supervisor.md is their specification.

#include <deque>
#include <string>

#include <boost/json/object.hpp>

#include "base/time.hpp"
#include "tools/supervisor/experiments.hpp"

namespace grapevine::apps {

// {"ok":true,"run":{...}}
std::string encode_run_answer(const ExperimentRun& run);
// {"event":"experiment","unix_ms":...,"run":{...},"news":{...}}; `news` is null where only the run has changed.
std::string encode_experiment_news(const ExperimentRun& run, const boost::json::object* news, base::WallTime wall);
// Encodes the available experiments, whether they are allowed, and the past runs with their events.
std::string encode_experiments(const std::deque<ExperimentRun>& runs, const TestCatalogue& tests, bool allow_faults);

}  // namespace grapevine::apps
