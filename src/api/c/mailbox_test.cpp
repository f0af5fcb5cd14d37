#include "api/c/mailbox.hpp"

#include <gtest/gtest.h>

#include "api/c/event_reader.hpp"

namespace grapevine::capi {
namespace {

std::vector<Item> drain(Mailbox& mailbox) {
    std::vector<Item> all;
    for (auto some = mailbox.receive(); !some.empty(); some = mailbox.receive())
        all.insert(all.end(), some.begin(), some.end());
    return all;
}

TEST(Mailbox, DroppedChangesAreToldOnceAndLeaveRoomForTheLog) {
    Mailbox mailbox([] {});
    for (int round = 0; round < 2; ++round) {
        std::vector<Item> items(5000,
                                {.kind = GRAPEVINE_MEMBER, .tag = 7, .charge = {.lane = Lane::changes, .handle = 3}});
        items.push_back({.kind = GRAPEVINE_LOG, .charge = {Lane::log}});
        mailbox.put(items);
        const std::vector<Item> got = drain(mailbox);
        ASSERT_EQ(got.size(), 4096U + 2U);
        EXPECT_EQ(std::pair(got[4096].kind, got[4096].tag), std::pair(GRAPEVINE_LOST, std::uint64_t{7}));
        EXPECT_EQ(got[4097].kind, GRAPEVINE_LOG);
    }
}

TEST(Mailbox, AMessageIsNotReceivedAfterItsDeadline) {
    Mailbox mailbox([] {});
    std::vector<Item> items{
        {.kind = GRAPEVINE_MESSAGE, .data = "late", .time_ms = -1, .answerer = [](const Answer&) {}},
        {.kind = GRAPEVINE_MESSAGE, .data = "due", .time_ms = 60'000, .answerer = [](const Answer&) {}}};
    mailbox.put(items);
    const std::vector<Item> got = drain(mailbox);
    ASSERT_EQ(got.size(), 1U);
    EXPECT_EQ(got[0].data, "due");
    EXPECT_TRUE(mailbox.take_answerer(got[0].handle));
    EXPECT_FALSE(mailbox.take_answerer(got[0].handle));
}

TEST(PartialCursor, KeepsOldHolesAndTakesNoMoreThanWasProcessed) {
    const wire::LogId known{{}, "known"}, fresh{{}, "fresh"}, unread{{}, "unread"};
    const auto done = [](std::initializer_list<wire::Run> runs) {
        wire::LogCursor log;
        for (const wire::Run& run : runs)
            log.done.add(run);
        return log;
    };
    const wire::Run one{{1, 0}, {1, 5}}, two{{2, 9}, {2, 10}, 1};
    const wire::Cursor before{"**", {}, {{known, done({one, two})}}};
    const wire::Cursor after{
        "**",
        {},
        {{known, done({{{1, 0}, {1, 9}}, two, {{3, 10}, {3, 30}, 2}})}, {fresh, done({one})}, {unread, done({one})}},
        false};
    const wire::Cursor part =
        rewind(after, before, {{known, {{1, 7}}}, {known, {{3, 25}}}, {fresh, {{1, 3}}}, {unread, {{1, 0}}}});
    EXPECT_EQ(part.logs.at(known), done({{{1, 0}, {1, 7}}, two, {{3, 10}, {3, 25}, 2}}));
    EXPECT_EQ(part.logs.at(fresh), done({{{1, 0}, {1, 3}}}));
    EXPECT_TRUE(part.logs.at(unread).done.empty() && part.is_new);
}

TEST(CursorAfterPartOfABatch, StillOwesTheLateLastEventsThatWereNotTaken) {
    const wire::LogId log{{}, "acme"};
    const wire::Cursor after{"acme/**", {}, {{log, {wire::RunSet({{}, {1, 9}})}}}, false, true};
    wire::Cursor before = after;
    before.logs.at(log).owed_last = {{}, {1, 6}};
    const wire::LogCursor part = rewind(after, before, {{log, {{1, 3}}}, {log, {{1, 5}}}}).logs.at(log);
    EXPECT_TRUE(part.done == after.logs.at(log).done);
    EXPECT_TRUE(part.owed_last == (wire::Span{{1, 3}, {1, 6}}));
}

}  // namespace
}  // namespace grapevine::capi
