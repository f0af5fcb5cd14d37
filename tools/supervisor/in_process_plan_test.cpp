#include "tools/supervisor/in_process_plan.hpp"

#include <gtest/gtest.h>

namespace grapevine::apps {
namespace {

TEST(InProcessPlan, ManyNodesAreDividedIntoMeshesUnlessTheUserChooses) {
    EXPECT_EQ(InProcessPlan{1000}.meshes(), 1U);
    EXPECT_EQ(InProcessPlan{10'000}.meshes(), 100U);
    const InProcessPlan uneven{10, 3};
    EXPECT_EQ(uneven.size_of(0) + uneven.size_of(1) + uneven.size_of(2), 10U);
}

TEST(InProcessPlan, NodesProbeLessOftenWhereTheLoopsCouldNotCarryThem) {
    EXPECT_EQ(InProcessPlan{1000}.probe_interval(2).count(), 1);
    EXPECT_EQ(InProcessPlan{10'000}.probe_interval(4).count(), 8);
    EXPECT_EQ(InProcessPlan{100'000}.probe_interval(2).count(), 15);
}

TEST(InProcessPlan, WhatDoesNotFitIsRefusedWithTheNumberThatDoes) {
    const InProcessPlan plan{1000};
    EXPECT_TRUE(check_room(plan, {1200, plan.memory_bytes()}));
    EXPECT_TRUE(check_room(plan, {1200, std::nullopt}));
    const std::string descriptors = check_room(plan, {1024, std::nullopt}).error().message;
    EXPECT_NE(descriptors.find("so 824 nodes fit"), std::string::npos) << descriptors;
    EXPECT_NE(descriptors.find("ulimit -n 1200"), std::string::npos) << descriptors;
    const std::string memory = check_room(plan, {1024, InProcessPlan{300}.memory_bytes()}).error().message;
    EXPECT_NE(memory.find("so 300 nodes fit"), std::string::npos) << memory;
}

}  // namespace
}  // namespace grapevine::apps
