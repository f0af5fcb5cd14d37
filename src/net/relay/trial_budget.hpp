#pragma once

// Limits the connections to relays that only other nodes have named. Without it, any member could make the whole mesh
// connect to any host and port.
//
//  1. At most urls_of_host URLs of one host are tried at a time, each with the usual RelayBackoff. A host is a name, an
//     IPv4 address or an IPv6 /64. Further URLs are refused until a slot expires, kept_for after its first attempt.
//  2. New URLs also have a shared budget, because an attacker can point thousands of names at one victim.
//  3. A relay that works keeps its slot for works_for.
//  4. The budget keeps the table within urls_max. Beyond that, new URLs are refused.

#include <cstddef>
#include <map>
#include <string>

#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::relay {

struct TrialBudgetConfig {
    std::size_t urls_of_host = 8;
    base::Duration kept_for = std::chrono::minutes(10);
    base::Duration works_for = std::chrono::hours(24);
    base::RateLimit all{1, 64};
    std::size_t urls_max = 1024;
};

class TrialBudget {
public:
    explicit TrialBudget(const TrialBudgetConfig& config = {}) : config_(config) {}

    [[nodiscard]] bool may_try(const wire::RelayUrl& relay, base::TimePoint now);
    // Records that the relay accepted this node and answered.
    void worked(const wire::RelayUrl& relay, base::TimePoint now);

private:
    struct Known {
        std::string host;
        base::TimePoint until;
    };

    TrialBudgetConfig config_;
    std::map<wire::RelayUrl, Known> known_;
    base::TokenBucket all_;
};

}  // namespace grapevine::relay
