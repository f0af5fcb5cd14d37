#pragma once

// Raises health issues when events have too few copies or were lost. An issue is raised:
//
//  1. on a publisher, when events have had fewer copies than it wants (copies.hpp) for kCopyPatience, or when a
//     keeper that is present has not confirmed them for as long; at once if the cause is the lack of a grant;
//  2. on a keeper, when another keeper of its tenants has been absent for as long, or when it has lost events or has a
//     hole. If no node has those events, the issue is cleared after kIncidentShownFor; the metric stays;
//  3. for an incident, such as a damaged file, for kIncidentShownFor;
//  4. on a node with copies or groups of a tenant that it no longer keeps, until a keeper has taken them over;
//  5. on a keeper, for as long as all readers of last events are told of a loss (store.hpp, rule 11).
//
// The checks run every kCopiesLookedAt, and only while one of these conditions may hold.

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/publisher.hpp"
#include "services/topics/wire/group_records.hpp"

namespace grapevine::services::topics {

// How long a problem must last before it is reported. Longer than a keeper needs to restart.
inline constexpr base::Duration kCopyPatience = std::chrono::minutes(1);
inline constexpr base::Duration kIncidentShownFor = std::chrono::minutes(10);
inline constexpr base::Duration kCopiesLookedAt = std::chrono::seconds(5);

// What a former keeper has, and no keeper is known to have taken over.
struct SoleCopies {
    std::set<std::string> tenants;  // Of events.
    std::vector<wire::GroupId> groups;
};

class CopyWatch {
public:
    using AwayKeepers = std::function<std::vector<base::EndpointId>()>;  // Absent keepers of our kept tenants.
    struct Parts {                                                       // All must outlive this object.
        const Config& config;
        Port& port;
        Store& store;
        const StateFile& state;
        const Publisher& publisher;
        const SoleCopies& sole;
    };
    CopyWatch(const Parts& parts, AwayKeepers away);

    // Schedules a check of the rules after a relevant change.
    void look_soon();
    void look_now() { look_at_ = port_.now(); }
    // Call when a copy of a log may have gained a hole.
    void on_copy_changed(const Log& log);
    void on_retained_changed(const Log& log);
    void on_incident(const Incident& incident);
    // A grant that is lost with uncopied events is an incident, until the grant is back. Readers skip a publisher
    // without a grant, so only this node can notice.
    void on_publish_grants(const wire::Patterns& before, const wire::Patterns& after);

    [[nodiscard]] bool has_issues() const { return !shown_.empty(); }
    // The total over all logs. The age is the maximum.
    [[nodiscard]] wire::Shortfall shortfall() const;
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return look_at_; }

private:
    using Issues = std::map<std::string, std::string>;  // By subject.
    struct Hole {
        std::uint64_t events = 0;
        base::TimePoint since;
    };

    struct Lag {
        wire::Position awaited;  // The end of the log at `since`.
        base::TimePoint since;
    };

    void add_retired(Issues& issues) const;
    void add_retained_losses(Issues& issues);
    // Each returns true if another check is needed.
    bool add_own_logs(Issues& issues) const;
    bool add_lagging_keepers(Issues& issues);
    bool add_away_keepers(Issues& issues);
    bool add_holes(Issues& issues);

    const Config& config_;
    Port& port_;
    Store& store_;
    const StateFile& state_;
    const Publisher& publisher_;
    const SoleCopies& sole_;
    AwayKeepers away_;
    std::map<wire::LogId, Hole> holes_;
    std::set<wire::LogId> doubted_;                                 // Logs with a recent loss of retained events.
    std::map<std::pair<std::string, base::EndpointId>, Lag> lags_;  // By tenant and keeper.
    std::map<base::EndpointId, base::TimePoint> away_since_;
    std::map<std::string, std::pair<std::string, base::TimePoint>> incidents_;  // By subject: a few for each tenant.
    Issues shown_;
    std::optional<base::TimePoint> look_at_;
};

}  // namespace grapevine::services::topics
