// Cases as files; and those that were kept, each a test of its own.

#include "tools/sim/workload_case.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include <gtest/gtest.h>

#include "tools/sim/expected_failures.hpp"
#include "tools/sim/workload_search.hpp"

namespace grapevine::sim {
namespace {

std::string case_folder() {
    const char* source = std::getenv("GRAPEVINE_SOURCE_DIR");  // style: allow environment, because ctest gives it
    return std::string(source == nullptr ? "." : source) + "/tools/sim/cases/";
}

std::vector<std::string> kept_cases() {
    std::vector<std::string> names;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(case_folder(), error))
        if (entry.path().extension() == ".toml") names.push_back(entry.path().stem().string());
    std::sort(names.begin(), names.end());
    return names;
}

class KeptCase : public testing::TestWithParam<std::string> {};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(KeptCase);
INSTANTIATE_TEST_SUITE_P(Workload, KeptCase, testing::ValuesIn(kept_cases()), [](const auto& name) {
    std::string text = name.param;
    std::replace(text.begin(), text.end(), '-', '_');
    return text;
});

TEST_P(KeptCase, IsMended) {
    const std::string file = case_folder() + GetParam() + ".toml";
    const auto kept = load_case(file);
    ASSERT_TRUE(kept) << kept.error().message;
    const WorkloadReport report = run_workload_twice(kept->options);
    EXPECT_EQ(report.findings, std::vector<std::string>{}) << "grapevine lab sim workload --case " << file;
    EXPECT_EQ(report.operations, kept->options.steps->size()) << "a step does nothing any more: record the case again";
}

class WorkloadSeed : public testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(First, WorkloadSeed, testing::Range<std::uint64_t>(1, 49));

TEST_P(WorkloadSeed, FindsNothingUnexpected) {
    const WorkloadReport report = run_workload_apart({GetParam()});
    if (expected_failure(report) == nullptr)
        EXPECT_EQ(report.findings, std::vector<std::string>{}) << "grapevine lab sim workload --seed " << GetParam();
}

TEST(WorkloadCase, EachExpectedFailureStillFails) {
    for (const ExpectedFailure& expected : expected_failures()) {
        const auto kept = load_case(case_folder() + "expected/" + std::string(expected.name) + ".toml");
        ASSERT_TRUE(kept) << kept.error().message;
        EXPECT_EQ(expected_failure(run_workload(kept->options)), &expected) << expected.name;
    }
}

TEST(WorkloadCase, IsTheRunOfItsSeed) {
    WorkloadOptions options;
    options.seed = 5;
    options.operations = 20;
    const auto read = parse_case(to_text(make_case(options, "a \"bad\" thing")), "case");
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->finding, "a \"bad\" thing");
    EXPECT_EQ(*read->options.steps, plan_workload(options));
    EXPECT_EQ(run_workload(read->options).trace_hash, run_workload(options).trace_hash);
}

TEST(WorkloadCase, KeepsWhatAShortOneLeavesOut) {
    WorkloadOptions options;
    options.only = {3, 5};
    options.absent = {1, 2};
    const WorkloadCase made = make_case(options, "bad");
    const auto read = parse_case(to_text(made), "case");
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, made);
    EXPECT_EQ(read->options.steps->size(), 2U);
}

TEST(WorkloadCase, SaysWhatIsWrongWithAFile) {
    const auto error_of = [](std::string_view text) {
        const auto read = parse_case(text, "c.toml");
        return read ? std::string() : read.error().message;
    };
    EXPECT_EQ(error_of("[[step]]\nnumber = 1\ndo = \"fly\""),
              "c.toml:3: [[step]]: key 'do' is not a workload operation");
    EXPECT_EQ(error_of("sed = 4"), "c.toml:1: key 'sed' is unknown here");
    EXPECT_EQ(error_of("seed = -4"), "c.toml:1: key 'seed' must be a whole number from 0 to 9223372036854775807");
    EXPECT_NE(error_of("seed ="), "");
    EXPECT_EQ(load_case("/nonexistent.toml").error().code, base::ErrorCode::not_found);
}

}  // namespace
}  // namespace grapevine::sim
