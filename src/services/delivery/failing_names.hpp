#pragma once

// Tracks the names to which this node's messages keep failing, for its health.
//
// Rules
//  1. A message fails if no handler answered it. A handler's error is an answer. Cancelled and oversized messages are
//     ignored.
//  2. A name is failing after kFailuresMin failures in a row that span at least kFailingAfter. So neither a restart of
//     the receiver nor one mistyped name is an issue.
//  3. It stops failing at the first answer, or kFailingFor after the last failure.
//  4. At most kFailingNamesMax names are tracked. The one with the fewest failures is dropped first.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::services {

inline constexpr std::uint64_t kFailuresMin = 3;
inline constexpr base::Duration kFailingAfter = std::chrono::seconds(5);
inline constexpr base::Duration kFailingFor = std::chrono::minutes(2);
inline constexpr std::size_t kFailingNamesMax = 64;

struct FailingName {
    std::string name;
    std::uint64_t failures = 0;  // Consecutive failures.
    base::TimePoint first{}, last{};
    delivery::Ending ending = delivery::Ending::deadline;  // How the last failed message ended.
    std::string text{};                                    // The receiver's error text.
};

class FailingNames {
public:
    // Finished carries the name only on failure, so messages to a tracked name are recorded at submission.
    [[nodiscard]] bool follows(const std::string& name) const { return names_.contains(name); }
    void on_submitted(delivery::MessageSequence message, std::string name) { open_[message] = std::move(name); }
    void on_finished(const delivery::Finished& finished, base::TimePoint now);
    [[nodiscard]] std::vector<FailingName> failing(base::TimePoint now) const;

private:
    std::map<std::string, FailingName> names_;
    std::map<delivery::MessageSequence, std::string> open_;  // Bounded by the outbox.
};

}  // namespace grapevine::services
