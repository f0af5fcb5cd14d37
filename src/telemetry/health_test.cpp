#include "telemetry/health.hpp"

#include <set>

#include <gtest/gtest.h>

#include "telemetry/health_codes.hpp"

namespace grapevine::telemetry {
namespace {

using namespace std::chrono_literals;
using NewsKind = HealthNews::Kind;

constexpr base::TimePoint moment(base::Duration when) {
    return base::TimePoint(when);
}

// What is told until nothing is left.
std::vector<NewsKind> told(HealthBoard& board, base::Duration when) {
    std::vector<NewsKind> kinds;
    while (const auto news = board.poll_news(moment(when)))
        kinds.push_back(news->kind);
    return kinds;
}

TEST(HealthBoard, AnIssueKeepsItsAgeWhileItsWordsChange) {
    HealthBoard board;
    EXPECT_EQ(board.raise(kSeedSilent, "ab", "does not answer", moment(5s)), HealthBoard::Raised::began);
    EXPECT_EQ(board.raise(kSeedSilent, "ab", "still does not", moment(9s)), HealthBoard::Raised::known);
    ASSERT_EQ(board.issues().size(), 1U);
    EXPECT_EQ(board.issues()[0], (HealthIssue{kSeedSilent, "ab", "still does not", moment(5s)}));
}

TEST(HealthBoard, SubjectsAreTheirOwnIssues) {
    HealthBoard board;
    board.raise(kSeedSilent, "ab", "", moment(1s));
    board.raise(kSeedSilent, "cd", "", moment(2s));
    EXPECT_TRUE(board.clear(kSeedSilent, "ab"));
    EXPECT_FALSE(board.clear(kSeedSilent, "ab"));
    EXPECT_EQ(board.find(kSeedSilent, "ab"), nullptr);
    ASSERT_NE(board.find(kSeedSilent, "cd"), nullptr);
}

TEST(HealthBoard, WarningsThatAreTooManyAreCountedAndKeepNoCriticalIssueOut) {
    HealthBoard board;
    for (std::size_t i = 0; i < HealthBoard::kIssuesMax; ++i)
        board.raise(kSeedSilent, std::to_string(i), "", moment(1s));
    EXPECT_EQ(board.worst(), Severity::warning);
    EXPECT_EQ(board.raise(kSeedSilent, "more", "", moment(1s)), HealthBoard::Raised::refused_full);
    EXPECT_EQ(board.refused(), 1U);
    EXPECT_EQ(board.raise(kNoNeighbor, "", "", moment(1s)), HealthBoard::Raised::began);
    EXPECT_EQ(board.worst(), Severity::critical);
}

TEST(HealthBoard, TellsTheBeginningThenRarelyThenTheEnd) {
    HealthBoard board;
    EXPECT_EQ(board.worst(), std::nullopt);
    board.raise(kNoNeighbor, "", "alone", moment(100s));
    std::vector<base::Duration> reminders;
    EXPECT_EQ(told(board, 100s), std::vector<NewsKind>{NewsKind::began});
    for (base::Duration age = 1min; age < 72h; age += 1min) {
        board.raise(kNoNeighbor, "", "alone", moment(100s + age));
        for (const NewsKind kind : told(board, 100s + age)) {
            EXPECT_EQ(kind, NewsKind::lasts);
            reminders.push_back(age);
        }
    }
    EXPECT_EQ(reminders, (std::vector<base::Duration>{10min, 1h, 24h, 48h}));
    board.clear(kNoNeighbor);
    const auto end = board.poll_news(moment(100s + 72h));
    ASSERT_TRUE(end);
    EXPECT_EQ(end->kind, NewsKind::ended);
    EXPECT_EQ(end->lasted, 72h);
    EXPECT_EQ(told(board, 200h), std::vector<NewsKind>{});
}

TEST(HealthBoard, WhatNobodySawIsNoNews) {
    int calls = 0;
    HealthBoard board([&] { ++calls; });
    board.raise(kNoNeighbor, "", "", moment(1s));
    board.clear(kNoNeighbor);
    EXPECT_EQ(told(board, 1s), std::vector<NewsKind>{});
    board.raise(kNoNeighbor, "", "", moment(2s));
    EXPECT_EQ(told(board, 2s), std::vector<NewsKind>{NewsKind::began});
    board.clear(kNoNeighbor);
    board.raise(kNoNeighbor, "", "again", moment(3s));
    EXPECT_EQ(told(board, 3s), std::vector<NewsKind>{});
    EXPECT_EQ(board.find(kNoNeighbor)->since, moment(2s));
    EXPECT_EQ(calls, 3);  // Two beginnings and an end, which was taken back before it was told.
}

}  // namespace
}  // namespace grapevine::telemetry
