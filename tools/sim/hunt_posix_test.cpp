// Hunts for failing workloads, with runs that only pretend: what is found, how small it becomes, and what is kept.

#include "tools/sim/hunt.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include <gtest/gtest.h>

#include "tools/sim/workload_case.hpp"

namespace grapevine::sim {
namespace {

constexpr std::uint64_t kBadSeed = 3;

// On some seeds a message is lost if operations 2 and 4 are done, and the first spare node is there.
WorkloadReport pretend(const WorkloadOptions& options, Memory) {
    WorkloadReport report;
    report.nodes = 10 - options.absent.size();
    report.simulated = std::chrono::seconds(10);
    std::size_t needed = 0;
    for (const WorkloadStep& step : plan_workload(options)) {
        report.done.push_back(std::to_string(step.number) + " " + step.operation);
        needed += step.number == 2 || step.number == 4 ? 1 : 0;
    }
    report.operations = report.done.size();
    report.faults = 1;
    const std::size_t needed_node = spare_nodes(options).front();
    const auto& absent = options.absent;
    const bool is_there = std::find(absent.begin(), absent.end(), needed_node) == absent.end();
    if (options.seed % 7 == kBadSeed && needed == 2 && is_there)
        report.findings.push_back("message " + std::to_string(options.seed) + " is lost");
    return report;
}

class HuntTest : public ::testing::Test {
protected:
    HuntTest() {
        command_.folder = testing::TempDir() + "/hunt-" + testing::UnitTest::GetInstance()->current_test_info()->name();
        std::filesystem::remove_all(command_.folder);
        command_.jobs = 2;
        command_.operations = 8;
        command_.time = base::Duration(1);  // One seed for each job.
        command_.run = pretend;
    }
    void TearDown() override { std::filesystem::remove_all(command_.folder); }

    int run() {
        out_.str("");
        return run_hunt(command_, out_, err_);
    }
    HuntTotals totals() const {
        const auto text = read_file("totals", command_.folder + "/totals.toml");
        return text ? parse_totals(*text, "totals").value_or(HuntTotals{}) : HuntTotals{};
    }

    HuntCommand command_;
    std::ostringstream out_, err_;
};

TEST_F(HuntTest, GoesOnWhereTheLastOneEndedAndAddsUp) {
    EXPECT_EQ(run(), 0) << out_.str() << err_.str();
    EXPECT_EQ(totals(), (HuntTotals{2, 16, 2, 0, 200'000, 3}));
    EXPECT_EQ(run(), 1) << "seeds 3 and 4";
    EXPECT_EQ(totals(), (HuntTotals{4, 32, 4, 1, 400'000, 5}));
    EXPECT_NE(out_.str().find("this hunt  2 seeds, 16 operations"), std::string::npos) << out_.str();
    EXPECT_NE(out_.str().find("all hunts  4 seeds, 32 operations"), std::string::npos) << out_.str();
}

TEST_F(HuntTest, MakesWhatItFindsSmallAndKeepsItAsACase) {
    command_.first_seed = kBadSeed;
    EXPECT_EQ(run(), 1);
    const std::string file = command_.folder + "/seed-3.toml";
    EXPECT_NE(out_.str().find("it needs 2 of 8 operations, and "), std::string::npos) << out_.str();
    EXPECT_NE(out_.str().find("replay: grapevine lab sim workload --case " + file + "\n"), std::string::npos);
    const auto kept = load_case(file);
    ASSERT_TRUE(kept) << kept.error().message;
    EXPECT_EQ(kept->finding, "message 3 is lost");
    ASSERT_EQ(kept->options.steps->size(), 2U);
    EXPECT_EQ(kept->options.steps->front().number, 2U);
    std::vector<std::size_t> all_but_one = spare_nodes({kBadSeed});
    all_but_one.erase(all_but_one.begin());
    EXPECT_EQ(kept->options.absent, all_but_one);
    EXPECT_FALSE(pretend(kept->options, Memory::plain).findings.empty()) << "it fails as it was kept";
}

TEST_F(HuntTest, TellsTheSameFindingAgainInOneLineAndEndsWhenItIsInterrupted) {
    command_.first_seed = kBadSeed;
    command_.jobs = 1;
    command_.time.reset();
    command_.is_interrupted = [this] { return out_.str().find("seed 10 FAILED as seed 3 did") != std::string::npos; };
    EXPECT_EQ(run(), 1);
    EXPECT_GE(totals().failed, 2U);
    EXPECT_FALSE(std::filesystem::exists(command_.folder + "/seed-10.toml"));
}

TEST_F(HuntTest, SaysThatAFolderCannotBeUsed) {
    command_.folder = "/proc/hunt";
    EXPECT_EQ(run(), 1);
    EXPECT_EQ(err_.str().find("grapevine: --out: /proc/hunt"), 0U) << err_.str();
}

}  // namespace
}  // namespace grapevine::sim
