#include "services/topics/wire/event_runs.hpp"

#include <set>

#include <gtest/gtest.h>

#include "base/rng.hpp"

namespace grapevine::wire {
namespace {

RunSet run_set(std::initializer_list<wire::Run> runs) {
    RunSet set;
    for (const wire::Run& run : runs)
        set.add(run);
    return set;
}

std::optional<Span> lacking(const RunSet& own, const RunSet& other, Position needed = {}) {
    return own.first_lacking(other.spans(8), {}, needed);
}

constexpr wire::Run kEpochOne{{1, 0}, {1, 10}, 0}, kEpochThree{{3, 10}, {3, 20}, 1};

TEST(RunSet, AgreesWithASetOfOffsets) {
    base::Rng rng(1);
    RunSet runs;
    std::set<std::uint64_t> offsets;
    for (int step = 0; step < 2000; ++step) {
        const std::uint64_t from = rng.below(60), to = from + rng.below(8);
        const bool adds = rng.chance(0.5);
        adds ? runs.add({{1, from}, {1, to}, 1}) : runs.remove({{1, from}, {1, to}});
        for (std::uint64_t offset = from; offset < to; ++offset)
            adds ? (void)offsets.insert(offset) : (void)offsets.erase(offset);
        for (std::uint64_t offset = 0; offset < 70; ++offset) {
            ASSERT_EQ(runs.at({1, offset}) != nullptr, offsets.contains(offset));
            ASSERT_EQ(runs.reaches({1, offset + 1}), offsets.contains(offset));
        }
    }
}

TEST(RunSet, NothingLiesBetweenEpochsThatContinueEachOther) {
    const RunSet both = run_set({kEpochOne, kEpochThree});
    EXPECT_EQ(both.spans(8), (std::vector{Span{{1, 0}, {3, 20}}}));
    EXPECT_EQ(lacking(both, both), std::nullopt);
    EXPECT_TRUE(both.has_chain({}, {3, 15}));
    EXPECT_EQ(lacking(run_set({kEpochOne}), both), (Span{{1, 10}, kBeyondAll}));
}

TEST(RunSet, LacksAHoleALostTailAndALowerEpoch) {
    const RunSet both = run_set({kEpochOne, kEpochThree});
    const RunSet holed = run_set({{{1, 0}, {1, 4}, 0}, kEpochThree});
    EXPECT_EQ(lacking(holed, both), (Span{{1, 4}, {3, 10}}));
    EXPECT_FALSE(holed.has_chain({}, {3, 20}));
    EXPECT_EQ(holed.first_lacking(both.spans(8), RunSet({{1, 4}, {3, 10}})), std::nullopt);
    EXPECT_EQ(lacking(both, run_set({{{1, 0}, {1, 12}, 0}, kEpochThree})), (Span{{1, 10}, {3, 10}}));
    const RunSet restored = run_set({kEpochOne, {{2, 10}, {2, 11}, 1}, {{4, 11}, {4, 12}, 2}});
    EXPECT_EQ(lacking(both, restored), (Span{{3, 20}, kBeyondAll}));
    EXPECT_EQ(lacking(both, restored, {2, 11}), (Span{{1, 10}, {3, 10}}));
}

TEST(RunSet, ALimitKeepsAHoleAsLongAsItCan) {
    RunSet set = run_set({{{1, 0}, {1, 4}, 0}, {{1, 6}, {1, 10}, 1}, kEpochThree});
    set.limit(2);
    EXPECT_EQ(set, run_set({{{1, 0}, {1, 4}, 0}, {{1, 6}, {3, 20}, 1}}));
}

TEST(RunSet, CountsWhatItLacksOfEachBranch) {
    const RunSet own = run_set({{{1, 0}, {1, 1}}, {{2, 1}, {2, 4}, 1}});
    EXPECT_EQ(own.count_lacking(std::vector<Span>{{{1, 0}, {2, 4}}}), 0U);
    EXPECT_EQ(own.count_lacking(std::vector<Span>{{{1, 0}, {2, 9}}}), 5U);
    EXPECT_EQ(own.count_lacking(std::vector<Span>{{{1, 0}, {1, 3}}, {{2, 1}, {2, 4}}}), 2U);
}

}  // namespace
}  // namespace grapevine::wire
