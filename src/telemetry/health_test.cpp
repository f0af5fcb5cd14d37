#include "telemetry/health.hpp"

#include <fstream>
#include <set>
#include <sstream>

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
    EXPECT_EQ(board.raise(HealthCode::seed_silent, "ab", "does not answer", moment(5s)), HealthBoard::Raised::began);
    EXPECT_EQ(board.raise(HealthCode::seed_silent, "ab", "still does not", moment(9s)), HealthBoard::Raised::known);
    ASSERT_EQ(board.issues().size(), 1U);
    EXPECT_EQ(board.issues()[0], (HealthIssue{HealthCode::seed_silent, "ab", "still does not", moment(5s)}));
}

TEST(HealthBoard, SubjectsAreTheirOwnIssues) {
    HealthBoard board;
    board.raise(HealthCode::seed_silent, "ab", "", moment(1s));
    board.raise(HealthCode::seed_silent, "cd", "", moment(2s));
    EXPECT_TRUE(board.clear(HealthCode::seed_silent, "ab"));
    EXPECT_FALSE(board.clear(HealthCode::seed_silent, "ab"));
    EXPECT_EQ(board.find(HealthCode::seed_silent, "ab"), nullptr);
    ASSERT_NE(board.find(HealthCode::seed_silent, "cd"), nullptr);
}

TEST(HealthBoard, WarningsThatAreTooManyAreCountedAndKeepNoCriticalIssueOut) {
    HealthBoard board;
    for (std::size_t i = 0; i < HealthBoard::kIssuesMax; ++i)
        board.raise(HealthCode::seed_silent, std::to_string(i), "", moment(1s));
    EXPECT_EQ(board.worst(), Severity::warning);
    EXPECT_EQ(board.raise(HealthCode::seed_silent, "more", "", moment(1s)), HealthBoard::Raised::refused_full);
    EXPECT_EQ(board.refused(), 1U);
    EXPECT_EQ(board.raise(HealthCode::no_neighbor, "", "", moment(1s)), HealthBoard::Raised::began);
    EXPECT_EQ(board.worst(), Severity::critical);
}

TEST(HealthBoard, TellsTheBeginningThenRarelyThenTheEnd) {
    HealthBoard board;
    EXPECT_EQ(board.worst(), std::nullopt);
    board.raise(HealthCode::no_neighbor, "", "alone", moment(100s));
    std::vector<base::Duration> reminders;
    EXPECT_EQ(told(board, 100s), std::vector<NewsKind>{NewsKind::began});
    for (base::Duration age = 1min; age < 72h; age += 1min) {
        board.raise(HealthCode::no_neighbor, "", "alone", moment(100s + age));
        for (const NewsKind kind : told(board, 100s + age)) {
            EXPECT_EQ(kind, NewsKind::lasts);
            reminders.push_back(age);
        }
    }
    EXPECT_EQ(reminders, (std::vector<base::Duration>{10min, 1h, 24h, 48h}));
    board.clear(HealthCode::no_neighbor);
    const auto end = board.poll_news(moment(100s + 72h));
    ASSERT_TRUE(end);
    EXPECT_EQ(end->kind, NewsKind::ended);
    EXPECT_EQ(end->lasted, 72h);
    EXPECT_EQ(told(board, 200h), std::vector<NewsKind>{});
}

TEST(HealthBoard, WhatNobodySawIsNoNews) {
    int calls = 0;
    HealthBoard board([&] { ++calls; });
    board.raise(HealthCode::no_neighbor, "", "", moment(1s));
    board.clear(HealthCode::no_neighbor);
    EXPECT_EQ(told(board, 1s), std::vector<NewsKind>{});
    board.raise(HealthCode::no_neighbor, "", "", moment(2s));
    EXPECT_EQ(told(board, 2s), std::vector<NewsKind>{NewsKind::began});
    board.clear(HealthCode::no_neighbor);
    board.raise(HealthCode::no_neighbor, "", "again", moment(3s));
    EXPECT_EQ(told(board, 3s), std::vector<NewsKind>{});
    EXPECT_EQ(board.find(HealthCode::no_neighbor)->since, moment(2s));
    EXPECT_EQ(calls, 3);  // Two beginnings and an end, which was taken back before it was told.
}

// The codes in the table of docs/reference/health.md, with their severities: lines that begin with "| `".
std::set<std::string> documented() {
    std::ifstream file("docs/reference/health.md");
    std::set<std::string> rows;
    for (std::string line; std::getline(file, line);) {
        std::istringstream words(line);
        std::string bar, code, severity;
        words >> bar >> code >> bar >> severity;
        if (line.starts_with("| `")) rows.insert(code.substr(1, code.size() - 2) + " " + severity);
    }
    return rows;
}

TEST(HealthCodes, AreThoseOfTheDocumentation) {
    std::set<std::string> codes;
    for (int i = 0; i < static_cast<int>(HealthCode::count_); ++i) {
        const auto code = static_cast<HealthCode>(i);
        codes.insert(std::string(name(code)) + " " + std::string(name(severity(code))));
    }
    EXPECT_EQ(codes.size(), static_cast<std::size_t>(HealthCode::count_));
    EXPECT_EQ(documented(), codes);
}

}  // namespace
}  // namespace grapevine::telemetry
