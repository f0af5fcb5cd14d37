#include "platform/process/load_sampler.hpp"

#include <gtest/gtest.h>

#include "platform/loop/clock.hpp"

namespace grapevine::io {
namespace {

void burn(base::Duration time) {
    for (const base::Duration until = process_processor_time() + time; process_processor_time() < until;) {
    }
}

constexpr base::TimePoint kSamplingStart{std::chrono::hours(1)};

TEST(LoadSampler, AShortBurstIsNoWholeCore) {
    LoadSampler sampler(kSamplingStart);
    burn(std::chrono::milliseconds(55));
    const ProcessLoad load = sampler.sample(kSamplingStart + std::chrono::milliseconds(50));
    EXPECT_GE(load.cpu_millicores, 50U);
    EXPECT_LT(load.cpu_millicores, 500U) << "50 ms are 50 millicores of a second";
    EXPECT_GT(load.memory_kib, 0U);
}

TEST(LoadSampler, AveragesSinceTheLastSample) {
    LoadSampler sampler(kSamplingStart);
    burn(std::chrono::milliseconds(205));
    EXPECT_GE(sampler.sample(kSamplingStart + std::chrono::seconds(2)).cpu_millicores, 100U);
    EXPECT_LT(sampler.sample(kSamplingStart + std::chrono::seconds(12)).cpu_millicores, 20U);
}

}  // namespace
}  // namespace grapevine::io
