#pragma once

// The state of a lookup in flight: who waits for it, which gateways were asked, and what they answered. resolver.hpp
// has the rules.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::fabric {

struct LocalAsker {
    QueryId query;
    bool wants_new = false;  // A cached answer is not acceptable.
};
struct PeerAsker {
    base::EndpointId peer;
    AskRef ref;
};
struct Renewal {};  // Background refresh of a cached answer that lost a candidate.
struct Waiter {
    std::variant<LocalAsker, PeerAsker, Renewal> who;
    base::TimePoint deadline;
};

struct Try {
    TryId id;
    base::EndpointId gateway;
    base::TimePoint next_at;   // When to ask another gateway.
    base::TimePoint given_up;  // When to stop waiting for the answer.
};

// The gateways of one side of the target mesh, asked one after another.
struct Walk {
    std::vector<wire::EndpointAddr> left;  // Gateways not yet asked, taken from the back.
    std::vector<Try> open;
    bool answered = false;  // A gateway returned candidates, so no more are asked.

    // Whether the next gateway should be asked now.
    [[nodiscard]] bool may_ask(base::TimePoint now) const;
    [[nodiscard]] bool is_over() const { return answered || (open.empty() && left.empty()); }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
};

// The hop limit is part of the key, so that two gateways cannot wait for each other.
struct FlightKey {
    std::string name;
    std::uint8_t hops = 0;
    friend auto operator<=>(const FlightKey&, const FlightKey&) = default;
};

struct Flight {
    base::TimePoint began;
    std::vector<Step> steps;
    std::vector<Walk> walks;
    std::vector<Waiter> waiters;
    std::map<base::EndpointId, Candidate> found;
    std::map<base::EndpointId, base::TimePoint> heard_at;  // When each candidate's age was reported.
    LookupStatus worst_case = LookupStatus::unreachable;   // The status to report if nothing is found.
    std::string text;
    bool ambiguous = false;  // A gateway reported the name as ambiguous.
    std::optional<base::TimePoint> gathered_at;
    base::TimePoint due = base::TimePoint::max();

    // Records a negative result, unless a more informative one is already known.
    void note(LookupStatus verdict, const std::string& why);
    void take(std::vector<Candidate> candidates, base::TimePoint now);
    void begin_step(const base::EndpointId& gateway, std::uint8_t hops, base::TimePoint now);
    // `verdict` is the gateway's answer, if it gave one.
    void end_step(const base::EndpointId& gateway, StepEnd end, LookupStatus verdict, base::TimePoint now);
    [[nodiscard]] bool is_over(base::TimePoint now) const;
    [[nodiscard]] Outcome outcome(const wire::NameParts& name, base::TimePoint now) const;
    [[nodiscard]] base::TimePoint next_deadline() const;
};

}  // namespace grapevine::fabric
