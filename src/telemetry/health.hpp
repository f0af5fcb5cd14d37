#pragma once

// The current health issues of a node. `grapevine health`, `status`, `top`, the console and the log all read this
// board, so they agree.
//
//  1. An *issue* is a lasting condition that an operator should know of, such as a seed that does not answer. The code
//     that detects it raises and clears it, and applies any grace period.
//  2. An issue is identified by its code (health_codes.hpp) and its subject, such as a seed's id. Raising it again
//     updates its text and keeps its age.
//  3. It is reported when it begins, after 10 minutes, after an hour, then daily, and when it ends. One that begins and
//     ends between two polls is not reported.
//
// Not thread-safe: a board belongs to its node's loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

namespace grapevine::telemetry {

enum class Severity : std::uint8_t {
    warning,   // The node does its work, but something needs attention.
    critical,  // The node does not do what it was started for.
};

std::string_view name(Severity severity);

// A kind of issue. Each is a constant in a health_codes.hpp.
struct HealthCode {
    std::string_view name;  // For programs, such as "no_neighbor".
    Severity severity = Severity::warning;
    friend auto operator<=>(const HealthCode&, const HealthCode&) = default;
};

struct HealthIssue {
    HealthCode code{};
    std::string subject;  // What it is about: an id, an address, a path. May be empty.
    std::string text;     // One sentence for people: what is wrong, with whom, and what to do if that is known.
    base::TimePoint since;
    friend bool operator==(const HealthIssue&, const HealthIssue&) = default;
};

struct HealthNews {
    enum class Kind : std::uint8_t { began, lasts, ended };
    Kind kind = Kind::began;
    HealthIssue issue;
    base::Duration lasted{};  // How long the issue has lasted, or lasted until its reported end.
    friend bool operator==(const HealthNews&, const HealthNews&) = default;
};

// The issues that hold now, in the order in which they began.
class HealthBoard {
public:
    static constexpr std::size_t kIssuesMax = 64;
    // Extra slots beyond kIssuesMax for critical issues, so that warnings cannot crowd them out.
    static constexpr std::size_t kCriticalRoom = 16;

    // `on_news` is called when poll_news() has a new item, except for reminders.
    explicit HealthBoard(std::function<void()> on_news = {}) : on_news_(std::move(on_news)) {}

    enum class Raised : std::uint8_t { began, known, refused_full };
    Raised raise(HealthCode code, std::string_view subject, std::string text, base::TimePoint now);
    // Returns false if the issue was not active.
    bool clear(HealthCode code, std::string_view subject = {});

    [[nodiscard]] std::vector<HealthIssue> issues() const;
    [[nodiscard]] const HealthIssue* find(HealthCode code, std::string_view subject = {}) const;
    // Returns nullopt if there are no issues.
    [[nodiscard]] std::optional<Severity> worst() const;
    // Issues that were not taken because the board was full.
    [[nodiscard]] std::uint64_t refused() const { return refused_; }

    // Call until it returns nullopt, during the node's regular turns.
    std::optional<HealthNews> poll_news(base::TimePoint now);

private:
    struct Entry {
        HealthIssue issue;
        std::optional<base::TimePoint> remind_at;  // Unset until the issue is first reported.
    };
    void tell_news() const;

    std::function<void()> on_news_;
    std::vector<Entry> entries_;
    std::vector<Entry> ended_;  // Cleared issues whose end has not been reported yet.
    std::uint64_t refused_ = 0;
};

}  // namespace grapevine::telemetry
