#include "tools/sim/workload_search.hpp"

#include <algorithm>
#include <sstream>

#include "tools/sim/shrink.hpp"

namespace grapevine::sim {

namespace {

constexpr const char* kAnotherRun = "two runs of the same seed differ";

// `all` minus `some`. Both must be sorted.
std::vector<std::size_t> others(const std::vector<std::size_t>& all, const std::vector<std::size_t>& some) {
    std::vector<std::size_t> rest;
    std::set_difference(all.begin(), all.end(), some.begin(), some.end(), std::back_inserter(rest));
    return rest;
}

}  // namespace

// Strips incarnation markers and words with digits (numbers, names, ids).
std::string kind_of(const std::string& finding) {
    std::istringstream words(finding);
    std::string kind;
    for (std::string word; words >> word;)
        if (word != "(life" && std::none_of(word.begin(), word.end(), [](char c) { return c >= '0' && c <= '9'; }))
            kind += word + ' ';
    return kind;
}

WorkloadReport run_workload_twice(const WorkloadOptions& options, const RunWorkload& run) {
    WorkloadReport report = run(options, Memory::plain);
    if (report.findings.empty() && run(options, Memory::jumbled).trace_hash != report.trace_hash)
        report.findings.emplace_back(kAnotherRun);
    return report;
}

WorkloadReport try_workload(const WorkloadOptions& options, const RunWorkload& run) {
    return options.seed % kTwiceEvery == 0 ? run_workload_twice(options, run) : run(options, Memory::plain);
}

WorkloadOptions shrink_workload(const WorkloadOptions& options, const std::string& finding, const RunWorkload& run) {
    const std::string kind = kind_of(finding);
    const auto fails = [&](const WorkloadOptions& attempt) {
        const auto findings =
            (finding == kAnotherRun ? run_workload_twice(attempt, run) : run(attempt, Memory::plain)).findings;
        return !findings.empty() && kind_of(findings.front()) == kind;
    };
    std::vector<std::size_t> numbers;
    for (const WorkloadStep& step : plan_workload(options))
        numbers.push_back(step.number);
    WorkloadOptions shorter = options;
    const auto with = [](const std::vector<std::size_t>& some) {
        return some.empty() ? std::vector<std::size_t>{0} : some;
    };
    shorter.only = with(shrink(std::move(numbers), kShrinkTriesMax * 4 / 5, [&](const std::vector<std::size_t>& some) {
        WorkloadOptions attempt = options;
        attempt.only = with(some);
        return fails(attempt);
    }));
    const std::vector<std::size_t> nodes = spare_nodes(options);
    const auto kept = shrink(nodes, kShrinkTriesMax / 5, [&](const std::vector<std::size_t>& some) {
        WorkloadOptions attempt = shorter;
        attempt.absent = others(nodes, some);
        return fails(attempt);
    });
    shorter.absent = others(nodes, kept);
    return shorter;
}

}  // namespace grapevine::sim
