#include "cli/events/sync_topics.hpp"

#include <gtest/gtest.h>

namespace grapevine::apps {
namespace {

TEST(SyncTopics, ALineWithoutNumbersStandsForTheWholeLog) {
    EXPECT_EQ(parse_sync_topics("farm/a 1 2 1 4\n\nfarm//b 1 2 1 4\nfarm/c\n"),
              (SyncTopics{{"farm/a", {{1, 2}, {1, 4}}}, {"farm/c", {{}, wire::kBeyondAll}}}));
}

TEST(SyncTopics, TooManyAreMergedAndNotForgotten) {
    SyncTopics topics{{"barn/door", {{1, 7}, {1, 8}}}};
    for (std::uint64_t i = 1; i < kSyncTopicsMax; ++i)
        topics.push_back({"farm/" + std::to_string(i), {{1, i}, {1, i + 1}}});
    add_sync_topic(topics, "farm/new", {2, 256});
    EXPECT_EQ(parse_sync_topics(sync_topics_text(topics)), (SyncTopics{{"barn/**", {{1, 7}, {1, 8}}},
                                                                       {"farm/**", {{1, 1}, {1, 256}}},
                                                                       {"farm/new", {{2, 256}, wire::kBeyondAll}}}));
}

}  // namespace
}  // namespace grapevine::apps
