#pragma once

// Simulates the long-term operation of a closed mesh with one-day tickets, on whole nodes. Ten virtual seconds are one
// hour of wall time.
//
// Two issuers go offline for up to six hours, sometimes together. Members are suspended or off for up to six days; they
// restart, join and are removed. Clocks are wrong by up to two hours. A removed node keeps trying to join after its
// removal record has expired, and forgets at each restart that it was removed.
//
// A node is *settled* once it has run for three hours with an issuer available. These invariants are checked hourly:
//  1. The ticket of each settled member is valid by every clock.
//  2. No settled member was expelled by another.
//  3. Settled members have each other in their directories, or miss each other for less than half a day.
//  4. No settled member lists a removed node, once the issuer that removed it has been settled for three hours.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace grapevine::sim {

struct ClosedYearConfig {
    std::uint64_t seed = 1;
    std::size_t nodes = 100;
    std::size_t days = 365;
    bool has_grace = true;  // If false, the run is expected to find a sleeping node locked out.
    std::function<void(std::size_t days)> on_day{};  // Called after each day with the number of days passed.
};

struct ClosedYearReport {
    std::vector<std::string> findings;  // The run stops at the end of the first hour with a finding.
    std::uint64_t renewals = 0, joins = 0, removals = 0, restarts = 0, sleeps = 0;
    std::uint64_t returns_after_expiry = 0;
    std::uint64_t hours_without_issuer = 0;
    std::size_t records_most = 0;  // The peak number of records at the first issuer.
};

ClosedYearReport run_closed_year(const ClosedYearConfig& config);

}  // namespace grapevine::sim
