#include "tools/console/collector/open_metrics.hpp"

#include <cmath>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tools/console/collector/open_metrics_testing.hpp"

namespace grapevine::console {
namespace {

constexpr OpenMetrics::Family kRefused{"refused", OpenMetrics::Kind::counter, "Requests refused."};
constexpr OpenMetrics::Family kDropped{"dropped", OpenMetrics::Kind::counter, "What was given up."};
constexpr OpenMetrics::Family kTimes{"time", OpenMetrics::Kind::histogram, "Times."};

TEST(OpenMetrics, AFamilyStandsTogetherHoweverItsSamplesCome) {
    OpenMetrics metrics;
    EXPECT_TRUE(metrics.add(kRefused, {{"cause", "host"}}, 1));
    EXPECT_TRUE(metrics.add(kDropped, {}, 2));
    EXPECT_TRUE(metrics.add(kRefused, {{"cause", "token"}}, 3));
    EXPECT_EQ(metrics.text(),
              "# TYPE dropped counter\n# HELP dropped What was given up.\ndropped_total 2\n"
              "# TYPE refused counter\n# HELP refused Requests refused.\n"
              "refused_total{cause=\"host\"} 1\nrefused_total{cause=\"token\"} 3\n# EOF\n");
    EXPECT_EQ(open_metrics_fault(metrics.text()), "");
}

TEST(OpenMetrics, HoldsWhateverComesFromOutside) {
    OpenMetrics metrics;
    const OpenMetrics::Family odd{"1 odd.name\n", OpenMetrics::Kind::gauge, "A \"help\"\nwith \\ two lines"};
    EXPECT_TRUE(metrics.add(odd, {{"no-de", "a\"b\\c\nd"}, {"no.de", "second"}, {"", "x"}, {"empty", ""}}, 1.5));
    EXPECT_EQ(metrics.text(),
              "# TYPE _1_odd_name_ gauge\n# HELP _1_odd_name_ A \\\"help\\\"\\nwith \\\\ two lines\n"
              "_1_odd_name_{no_de=\"a\\\"b\\\\c\\nd\",_=\"x\"} 1.5\n# EOF\n");
    EXPECT_EQ(open_metrics_fault(metrics.text()), "");
}

TEST(OpenMetrics, LeavesOutAndCountsWhatWouldBeInvalid) {
    OpenMetrics metrics;
    EXPECT_TRUE(metrics.add(kRefused, {{"a", "b"}}, 1));
    EXPECT_FALSE(metrics.add(kRefused, {{"a", "b"}}, 2)) << "the same labels";
    EXPECT_FALSE(metrics.add({"refused", OpenMetrics::Kind::gauge, ""}, {}, 1)) << "another kind";
    EXPECT_FALSE(metrics.add({"refused_total", OpenMetrics::Kind::gauge, ""}, {}, 1)) << "the name of a sample";
    EXPECT_TRUE(metrics.add({"refused_total", OpenMetrics::Kind::counter, ""}, {}, 1))
        << "a counter that names its suffix itself";
    EXPECT_FALSE(metrics.add(kRefused, {{"a", "c"}}, std::nan("")));
    EXPECT_FALSE(metrics.add(kRefused, {{"a", "c"}}, -1));
    EXPECT_EQ(metrics.left_out(), 5U);
    EXPECT_EQ(open_metrics_fault(metrics.text()), "");
}

TEST(OpenMetrics, OthersCannotSpeakForUs) {
    OpenMetrics metrics;
    EXPECT_TRUE(metrics.add(kRefused, {}, 1));
    metrics.claim(kDropped);
    metrics.speak_for(OpenMetrics::Author::others);
    EXPECT_FALSE(metrics.add(kRefused, {{"cause", "forged"}}, 0));
    EXPECT_FALSE(metrics.add(kDropped, {}, 0)) << "ours, though it has no sample yet";
    EXPECT_TRUE(metrics.add({"theirs", OpenMetrics::Kind::gauge, ""}, {}, 1));
    metrics.speak_for(OpenMetrics::Author::us);
    EXPECT_TRUE(metrics.add(kDropped, {}, 3));
    EXPECT_EQ(metrics.left_out(), 2U);
    EXPECT_NE(metrics.text().find("dropped_total 3"), std::string::npos) << metrics.text();
}

TEST(OpenMetrics, HistogramsAreCumulativeAndTheirBoundsHaveOneForm) {
    OpenMetrics metrics;
    EXPECT_TRUE(metrics.add_histogram(kTimes, {{"node", "n"}}, std::vector{0.00005, 0.5, 100000.0, 2500000.0},
                                      std::vector<std::uint64_t>{1, 2, 0, 0, 4}, 12.25));
    EXPECT_EQ(metrics.text(),
              "# TYPE time histogram\n# HELP time Times.\n"
              "time_bucket{node=\"n\",le=\"5e-05\"} 1\ntime_bucket{node=\"n\",le=\"0.5\"} 3\n"
              "time_bucket{node=\"n\",le=\"100000.0\"} 3\ntime_bucket{node=\"n\",le=\"2.5e+06\"} 3\n"
              "time_bucket{node=\"n\",le=\"+Inf\"} 7\ntime_count{node=\"n\"} 7\ntime_sum{node=\"n\"} 12.25\n# EOF\n");
    EXPECT_EQ(open_metrics_fault(metrics.text()), "");
    EXPECT_FALSE(metrics.add_histogram(kTimes, {}, std::vector{1.0}, std::vector<std::uint64_t>{1}, 1));
    EXPECT_FALSE(metrics.add_histogram(kTimes, {}, std::vector{1.0, 1.0}, std::vector<std::uint64_t>{1, 2, 3}, 1));
    EXPECT_FALSE(metrics.add_histogram(kTimes, {}, std::vector{HUGE_VAL}, std::vector<std::uint64_t>{1, 2}, 1));
    EXPECT_EQ(metrics.left_out(), 3U);
}

TEST(OpenMetrics, HasABound) {
    OpenMetrics metrics;
    for (std::size_t i = 0; i < OpenMetrics::kSamplesMax + 7; ++i)
        metrics.add(kDropped, {{"n", std::to_string(i)}}, 1);
    EXPECT_EQ(metrics.left_out(), 7U);
}

// The reader of the tests finds what it is there for.
TEST(OpenMetricsReader, FindsFaults) {
    for (const char* bad :
         {"", "# EOF", "a 1\n# EOF\n", "# TYPE a gauge\na 1\n", "# TYPE a gauge\n# TYPE a gauge\n# EOF\n",
          "# TYPE a counter\na 1\n# EOF\n",
          "# TYPE a counter\na_total 1\n# TYPE b gauge\nb 1\na_total{x=\"1\"} 1\n# EOF\n",
          "# TYPE a gauge\na 1\na 1\n# EOF\n", "# TYPE a gauge\na{x=\"\"\"} 1\n# EOF\n",
          "# TYPE a gauge\na one\n# EOF\n", "# TYPE a gauge\na{x=\"1\",x=\"2\"} 1\n# EOF\n",
          "# TYPE a gauge\na{x=\"1\",} 1\n# EOF\n", "# TYPE a histogram\na_bucket{le=\"1.0\"} 1\na_count 1\n# EOF\n",
          "# TYPE a histogram\na_bucket{le=\"1.0\"} 2\na_bucket{le=\"+Inf\"} 1\na_count 1\n# EOF\n"}) {
        EXPECT_NE(open_metrics_fault(bad), "") << bad;
    }
}

}  // namespace
}  // namespace grapevine::console
