#include "platform/process/process_stat.hpp"
#include "platform/process/process.hpp"

#include <string>

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

TEST(Process, NumbersComeFromTheirOwnLine) {
    const std::string text =
        "Name:\tx\nnonvoluntary_ctxt_switches:\t7\nvoluntary_ctxt_switches:\t42\nVmRSS:\t  123 kB\n";
    EXPECT_EQ(proc_number(text, "voluntary_ctxt_switches:"), 42U);
    EXPECT_EQ(proc_number(text, "VmRSS:"), 123U);
    EXPECT_EQ(proc_number(text, "Pss:"), 0U);
}

TEST(Process, SamplesItself) {
    const auto sample = sample_process(static_cast<int>(process_id()), base::TimePoint{}, Detail::with_pss);
    ASSERT_TRUE(sample.has_value());
    EXPECT_GT(sample->rss_kib, 100U);
    EXPECT_GT(sample->cpu_ns, 0U);
}

TEST(Process, RatesArePerSecondOfTheInterval) {
    ProcessSample from;
    ProcessSample to;
    from.cpu_ns = 1'000'000;
    from.wakeups = 10;
    to.at = from.at + std::chrono::seconds(2);
    to.cpu_ns = from.cpu_ns + 20'000'000;  // 20 ms in 2 s.
    to.wakeups = 40;
    EXPECT_DOUBLE_EQ(rates_between(from, to).cpu_percent, 1.0);
    EXPECT_DOUBLE_EQ(rates_between(from, to).wakeups_per_s, 15.0);
    EXPECT_DOUBLE_EQ(rates_between(to, from).cpu_percent, 0.0);
}

}  // namespace
}  // namespace grapevine::io
